/** Members on a wire: gives the failure detector its rounds, packets and channels. docs/gossip-members.md has the protocol. */
import { Clock, Effect, FiberSet, Layer, PubSub, Random, Result, Stream } from "effect"
import { monotonicMillis } from "../Pace.ts"
import * as Names from "../wire/Names.ts"
import * as Warn from "../wire/Warn.ts"
import { type Peer, Wire, WireError } from "../wire/Wire.ts"
import * as Calls from "./Calls.ts"
import { Detector } from "./Detector.ts"
import * as Limits from "./Limits.ts"
import { type Member, Members } from "./Members.ts"
import * as Message from "./Message.ts"
import { Rumors } from "./Rumors.ts"
import * as Seeds from "./Seeds.ts"

export interface Options {
  /** `HOST:PORT` of some members. The list may be empty, and may contain this member. */
  readonly seeds: ReadonlyArray<string>
}

/** Starts at once, joins in the background, and leaves when its scope closes. Fails if a seed is not an address. */
export const layer = (options: Options): Layer.Layer<Members, WireError, Wire> => Layer.effect(Members, make(options))

const make = Effect.fnUntraced(function*(options: Options) {
  const wire = yield* Wire
  const seeds = new Set(
    options.seeds.map((seed) => seed.trim()).filter((seed) => seed !== "" && seed !== wire.self.address)
  )
  const wrong = [wire.self.address, ...seeds].find((address) => Names.target(address) === undefined)
  if (wrong !== undefined) return yield* new WireError({ message: Names.notAnAddress(wrong) })
  const clock = yield* Clock.Clock
  const chance = yield* Random.Random
  const random = () => chance.nextDoubleUnsafe()
  const warn = yield* Warn.make
  const run = yield* FiberSet.makeRuntime()
  const changes = yield* Effect.acquireRelease(PubSub.sliding<Member>(Limits.backlogMax), PubSub.shutdown)
  const exchanging = new Set<string>()

  const detector: Detector = new Detector({
    self: wire.self,
    random,
    warn,
    notices: new Rumors(),
    nowMillis: () => monotonicMillis(clock),
    transmit: (address, packet) => wire.send(address, "members", packet),
    onChange: (status) => run(PubSub.publish(changes, memberOf(status))),
    exchange: (peer) => startExchange(peer)
  })
  const { roster } = detector

  const memberOf = ({ address, name, state }: Message.Status): Member => ({
    name,
    address,
    state,
    distanceMillis: detector.distanceMillis(name)
  })
  const list = () => roster.all().map((status) => Message.ofStatus(status))
  const merge = (messages: Calls.Messages) => {
    for (const message of messages) if (message.kind === "status") detector.learn(message.status)
  }
  const exchange = Effect.fnUntraced(function*(address: string) {
    const { answer, peer } = yield* Calls.call(wire, address, list())
    merge(answer)
    return peer
  })
  const startExchange = ({ address }: Peer): void => {
    if (exchanging.has(address) || exchanging.size === Limits.callsMax) return
    exchanging.add(address)
    run(
      exchange(address).pipe(
        Effect.map(() => {
          if (detector.failures < Limits.failuresBeforeWarning) return
          warn(`${address} answers over TCP, but not over UDP: open the gossip ports of both members for UDP`)
        }),
        Effect.catch(({ message }) => Effect.logDebug(message)),
        Effect.ensuring(Effect.sync(() => exchanging.delete(address)))
      )
    )
  }

  yield* wire.onPacket("members", (from, packet) => {
    const messages = Message.decode(packet)
    if (Result.isFailure(messages)) return warn(`A gossip packet of ${from.name} is malformed: ${messages.failure}`)
    for (const message of messages.success) {
      detector.receive(from, message)
    }
  })
  yield* Calls.serve(wire, (_peer, request) => {
    merge(request)
    return list()
  })
  yield* Effect.addFinalizer(() => leave(detector))
  const round = Effect.map(Effect.sleep(Limits.roundMillis), () => {
    detector.tick()
  })
  yield* Effect.forever(round, { disableYield: true }).pipe(
    Effect.delay(random() * Limits.roundMillis),
    Effect.tapDefect((defect) => Effect.logError("The gossip failure detector has stopped", defect)),
    Effect.forkScoped
  )
  for (const seed of seeds) yield* Effect.forkScoped(Seeds.follow(seed, Effect.suspend(() => exchange(seed)), roster))

  return Members.of({
    list: Effect.sync(() => roster.all().map(memberOf).sort((a, b) => a.name < b.name ? -1 : 1)),
    peers: () => roster.peers(),
    distanceMillis: (name) => detector.distanceMillis(name),
    changes: Stream.fromPubSub(changes)
  })
})

const leave = (detector: Detector) =>
  Effect.callback<void>((resume) => detector.leave(() => resume(Effect.yieldNow))).pipe(
    Effect.interruptible,
    Effect.timeout(Limits.roundMillis),
    Effect.retry({ times: Limits.leaveAttempts - 1 }),
    Effect.catch(() => Effect.logDebug("No gossip member has acknowledged that this one leaves"))
  )
