/** Sends each call to the owner of its shard, and again until it has a result or its deadline has passed. One fiber keeps all times. */
import { Monotonic, Signal } from "@dkv/protocol"
import { Effect, FiberSet, Random } from "effect"
import type { Scope } from "effect"
import type { Socket } from "effect/socket"
import type { Answer, Message, Trace } from "@dkv/shards/storage/encoding/Message"
import * as Limits from "@dkv/shards/base/Limits"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import type { Body } from "@dkv/shards/network/Frames"
import { repeatMillis } from "@dkv/shards/base/Retries"
import type { Owner } from "@dkv/shards/placement/ShardOwners"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import { type Address, shardOf } from "@dkv/shards/storage/Layout"
import { Channel, type Lost, type Outgoing } from "./Channel.ts"
import * as Credential from "./Credential.ts"

export interface Request {
  readonly address: Address
  readonly message: Message
  readonly trace: Trace | undefined
  /** On the monotonic clock. */
  readonly deadline: number
}

export interface Router {
  /** The answer is `wait` only at the deadline. */
  readonly call: (request: Request) => Effect.Effect<Answer | Lost>
  /**
   * Sends a small message once, and only on a connection that is open already. After `wait`, it has had no effect. It has no receipt,
   * so it is lost if its connection ends. Its commit has the fence of that connection, and cannot arrive after the answer.
   */
  readonly offer: (address: Address, message: Message) => Effect.Effect<Answer | Lost>
}

/** One call that has no result yet, with the state of its retries. */
interface Call extends Outgoing {
  readonly request: Request
  readonly resume: (answer: Effect.Effect<Answer | Lost>) => void
  readonly isOffer: boolean
  isDone: boolean
  /** When it is sent again. Infinity while it is under way. */
  dueAt: number
  failures: number
  trouble: string | undefined
  channel: Channel<Call> | undefined
  /** The leases of the runners that had it when their connections ended. */
  cutAt: Set<number> | undefined
  /** Its part of `doubtfulMax` while it is under way. */
  weight: number
}

/** A call may be what ends its runners. After two cuts, so many are under way together, and after three each is alone. */
const doubtfulMax = 16

const weightOf = ({ cutAt }: Call): number => [0, 0, 1][cutAt?.size ?? 0] ?? doubtfulMax

export const make = Effect.fnUntraced(function*(
  { nextId, owners, store }: Sender,
  connect: (address: string) => Effect.Effect<Socket.Socket>
): Effect.fn.Return<Router, never, Scope.Scope> {
  const [now, random] = [yield* Monotonic.reader, yield* Random.Random]
  const calls = new Set<Call>()
  let isClosed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      for (const call of calls) finish(call, stopped)
    })
  )
  const credential = yield* Credential.share(store)
  const fork = yield* FiberSet.makeRuntime<never>()
  /** By the lease of their runner. */
  const channels = new Map<number, Channel<Call>>()
  /** When an offer has last opened a channel, by the same leases. */
  const triedAt = new Map<number, number>()
  const moved = new Signal()
  let earliest = Infinity
  let doubtful = 0
  const routerId = nextId()
  let callCount = 0

  const lookAt = (time: number): void => {
    if (time >= earliest) return
    earliest = time
    moved.raise()
  }

  const land = (call: Call): void => {
    doubtful -= call.weight
    call.weight = 0
  }

  const drop = (call: Call): void => {
    land(call)
    call.isDone = true
    calls.delete(call)
  }

  const finish = (call: Call, answer: Answer | Lost): void => {
    drop(call)
    call.resume(Effect.succeed(answer))
  }

  const settle = (call: Call, answer: Answer | Lost): void => {
    if (call.isDone) return
    land(call)
    call.channel = undefined
    if (!("wait" in answer) || call.isOffer) return finish(call, answer)
    const deaths = [...call.cutAt ?? []].filter((lease) => !owners.isListed(lease)).length
    if (deaths >= Limits.callDeathsMax) {
      return finish(call, {
        lost: `${deaths} runners have ended while they had it, so its handler may end its process`
      })
    }
    call.trouble = answer.wait
    lookAt(call.dueAt = now() + repeatMillis(call.failures++, random.nextDoubleUnsafe()))
  }

  const open = ({ address, lease }: Owner, first?: Call): void => {
    const channel = new Channel<Call>({
      store,
      now,
      address,
      credential,
      socket: connect(address),
      settle: (call, answer, wasCut) => {
        if (wasCut) (call.cutAt ??= new Set()).add(lease)
        settle(call, wasCut && call.isOffer ? unconfirmed : answer)
      },
      onEnd: () => channels.delete(lease)
    })
    channels.set(lease, channel)
    if (first !== undefined) (first.channel = channel).send(first)
    fork(channel.run())
  }

  const dispatch = (call: Call): void => {
    const shard = shardOf(call.request.address)
    const owner = owners.of(shard)
    call.dueAt = Infinity
    if (owner === undefined) {
      return settle(call, {
        wait: `no runner has answered, because none has the shard ${shard} of ${store.layout.prefix}`
      })
    }
    if (doubtful + weightOf(call) > doubtfulMax) {
      call.trouble = "several runners have ended while they had it, so it waits for its turn"
      return lookAt(call.dueAt = now() + Limits.repeatMillis)
    }
    doubtful += call.weight = weightOf(call)
    if (channels.has(owner.lease)) (call.channel = channels.get(owner.lease)!).send(call)
    else open(owner, call)
  }

  const sweep = Effect.sync(() => {
    const time = now()
    earliest = Infinity
    for (const call of [...calls]) {
      if (call.isDone) continue
      if (call.deadline <= time) {
        finish(call, { wait: call.channel?.trouble ?? call.trouble ?? "no runner has answered" })
      } else if (call.dueAt <= time) dispatch(call)
      if (!call.isDone) earliest = Math.min(earliest, call.deadline, call.dueAt)
    }
  })
  const keepTime = Effect.suspend(() =>
    earliest === Infinity
      ? moved.wait
      : earliest > now()
      ? Effect.asVoid(Effect.timeoutOption(moved.wait, Math.ceil(earliest - now())))
      : Effect.andThen(Effect.yieldNow, Effect.andThen(sweep, Effect.sleep(Limits.repeatMillis)))
  )
  yield* Effect.forkScoped(Effect.forever(keepTime))

  owners.listen(() => {
    for (const [lease, channel] of channels) if (!owners.isAlive(lease)) channel.end("its lease has ended")
    for (const lease of triedAt.keys()) if (!owners.isAlive(lease)) triedAt.delete(lease)
    for (const call of calls) {
      if (call.dueAt === Infinity) continue
      call.failures = 0
      lookAt(call.dueAt = now())
    }
  })

  const send = (request: Request, isOffer: boolean): Effect.Effect<Answer | Lost> =>
    Effect.callback((resume) => {
      const { address: { entityId, entityType, shardId }, deadline, message, trace = null } = request
      const id = `${routerId}.${callCount++}`
      const body = JSON.stringify([entityType, entityId, shardId.group, shardId.id, message, trace, id] satisfies Body)
      if (isClosed) return resume(Effect.succeed(stopped))
      if (isOffer && Buffer.byteLength(body) > Limits.youngBytesMax) return resume(Effect.succeed(notSent))
      if (body.length > Limits.callBytesMax) {
        return resume(
          Effect.die(
            new Mistake(
              `the call has ${body.length} bytes, and the limit is ${Limits.callBytesMax}: store the data elsewhere`
            )
          )
        )
      }
      const call: Call = {
        request,
        body,
        deadline,
        resume,
        isOffer,
        isDone: false,
        dueAt: Infinity,
        failures: 0,
        trouble: undefined,
        channel: undefined,
        cutAt: undefined,
        weight: 0
      }
      calls.add(call)
      lookAt(deadline)
      dispatch(call)
      return Effect.sync(() => drop(call))
    })

  const offer: Router["offer"] = (address, message) =>
    Effect.suspend(() => {
      const owner = owners.of(shardOf(address))
      if (owner === undefined || isClosed) return Effect.succeed(notSent)
      const channel = channels.get(owner.lease)
      if (channel?.isAnswering === true) {
        return send({ address, message, trace: undefined, deadline: Infinity }, true)
      }
      // A process that only starts workflows need not be able to reach the runners.
      if (channel === undefined && now() >= (triedAt.get(owner.lease) ?? -Infinity) + Limits.connectionIdleMillis) {
        triedAt.set(owner.lease, now())
        open(owner)
      }
      return Effect.succeed(notSent)
    })

  return { call: (request) => send(request, false), offer }
})

const notSent: Answer = { wait: "it was not sent" }

const unconfirmed: Lost = { lost: "its runner has not answered" }

const stopped: Lost = { lost: "the layer of Actors has closed" }
