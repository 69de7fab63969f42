/** Retries and cancels single messages, while their runner goes on. */
import { type Client, type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Clock, Effect, Option, Stream } from "effect"
import { MachineId, type Reply, Snowflake } from "effect/cluster"
import * as Limits from "@dkv/shards/base/Limits"
import * as FinalReplies from "../retention/FinalReplies.ts"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import { Changes } from "@dkv/shards/storage/Changes"
import * as Message from "@dkv/shards/storage/encoding/Message"
import { type Entity, scheduleType } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import { AdminError } from "./AdminError.ts"
import { attempt, change, decodeOption, type Failure } from "./Application.ts"
import * as AdminKeys from "./AdminKeys.ts"
import { firstWaiting, idOf, isListingOf, requestAt } from "./MessageLists.ts"
import * as Pages from "./Pages.ts"
import * as PausedMessages from "./PausedMessages.ts"
import { defectOf } from "./Views.ts"

/** Lets a paused message run again, or puts a failed one at the end of its inbox. */
export const retry = Effect.fnUntraced(function*(store: Store, message: string): Effect.fn.Return<void, Failure> {
  const paused = yield* Effect.andThen(checkId(message), () => PausedMessages.find(store, message))
  if (paused === undefined || !(yield* PausedMessages.resume(store, paused))) yield* retryFailed(store, message)
})

const retryFailed = Effect.fnUntraced(function*(store: Store, message: string): Effect.fn.Return<void, Failure> {
  const { exit, revision } = yield* findFailed(store, message)
  if (!(yield* change(store, (commits) => StoredRequests.reset(store, commits, message, exit.id)))) {
    return yield* notFailed(message)
  }
  yield* store.client.compareAndDelete(AdminKeys.finished(store.layout, "failed", exit), revision)
})

/**
 * The same for all paused and failed messages of these actors, except those that an operator has cancelled. Those of one actor keep
 * their order. Returns their number.
 */
export const retryAll = (store: Store, filter: AdminKeys.Filter): Effect.Effect<number, Failure> => {
  if (filter.entityType === undefined && filter.entityId !== undefined) {
    return Effect.fail(AdminError.of("Invalid", "an id needs its type"))
  }
  const retryListed = Effect.fnUntraced(function*(finished: Client.KeyValue) {
    const replies = yield* Pages.read(store, store.layout.prefix + Records.decode<Records.Finished>(finished).keys[0])
    if (replies?.modRevision !== finished.modRevision) return 0
    const stored = Records.decode<Records.Replies>(replies)
    if (FinalReplies.isCancelled(Records.exitOf(stored)!)) return 0
    const retried = Effect.as(retryFailed(store, stored.requestId), 1)
    return yield* Effect.catchIf(retried, ({ reason }) => reason === "NotFound", () => Effect.succeed(0))
  })
  const actorOf = (finished: Client.KeyValue): string =>
    Records.decode<Records.Finished>(finished).keys[1]!.split("/", 3).join("/")
  return store.client.stream({ prefix: store.layout.allFinished("failed") }).pipe(
    Stream.filter((finished) => isListingOf(store, filter, finished)),
    Stream.grouped(Limits.batchMax),
    Stream.mapEffect((some) =>
      Effect.forEach(Object.values(Arr.groupBy(some, actorOf)), (own) => Effect.forEach(own, retryListed), {
        concurrency: "unbounded"
      })
    ),
    Stream.map((counts) => counts.flat().filter(Boolean).length),
    Stream.concat(
      Stream.mapEffect(
        PausedMessages.all(store, filter),
        (one) => Effect.map(PausedMessages.resume(store, one), Number),
        { concurrency: Limits.readsMax }
      )
    ),
    Stream.runSum
  )
}

/** A message that has ended with a defect: its final reply, and the revision of its listing. */
export const findFailed = Effect.fnUntraced(function*(store: Store, message: string) {
  const stored = yield* Pages.read(store, store.layout.replies(message))
  const replies = stored && Records.decode<Records.Replies>(stored)
  const exit = replies && Records.exitOf(replies)
  if (exit?.requestId !== message || defectOf(exit.exit) === undefined) return yield* notFailed(message)
  yield* checkNoWorkflow(replies!.address)
  return { exit, revision: stored!.modRevision }
})

/**
 * Ends a message or a timer with a defect. Only a retry by its id runs it again. Its caller gets an answer. Its handler is interrupted,
 * and its transaction does not commit.
 */
export const cancel = Effect.fnUntraced(function*(
  store: Store,
  entity: Entity,
  message: string
): Effect.fn.Return<void, Failure> {
  yield* Effect.all([checkId(message), checkNoWorkflow(entity), checkNoSchedule(entity)])
  if (yield* cancelAtRunner(store, entity, message)) return
  // A tick may finish first, and then the next one takes its place.
  for (let round = 0; round < Limits.cancelRoundsMax; round++) {
    const record = yield* find(store, entity, message)
    if (record === undefined) {
      return yield* AdminError.of("NotFound", `${entity.entityType} "${entity.entityId}" has no message ${message}`)
    }
    if (yield* end(store, record, FinalReplies.cancelled)) return
    if (!Message.repeats(Message.of(record.envelope).timer)) break
  }
  return yield* AdminError.of("Refused", `the message ${message} has finished already, so it cannot be cancelled`)
})

/** Asks the runner to end a call or a timer that it has listed as slow. Returns false if there is none. */
const cancelAtRunner = Effect.fnUntraced(function*({ client, layout }: Store, entity: Entity, message: string) {
  const { kvs } = yield* client.page({ prefix: layout.notices("slow") + AdminKeys.startOf(entity) })
  const found = kvs.find((stored) =>
    Option.exists(
      decodeOption<Records.Notice>(stored),
      (one) => Records.isCancelledByRunner(one) && one.message === message
    )
  )
  return found !== undefined &&
    (yield* client.compareAndSwap(found.key, found.modRevision, "", { keepLease: true })).succeeded
})

/** The id of a repeating timer is that of its first tick, which may also be a failed message. So timers come first. */
const find = Effect.fnUntraced(function*(store: Store, entity: Entity, requestId: string) {
  const search = (isMeant: (record: Records.Request) => boolean) =>
    Effect.map(Stream.runHead(Stream.filter(StoredRequests.requests(store, entity), isMeant)), Option.getOrUndefined)
  const tick = yield* search((record) => Message.of(record.envelope).timer !== undefined && idOf(record) === requestId)
  if (tick !== undefined) return tick
  const address = (yield* firstWaiting(store, entity))?.envelope.address
  const waiting = address && (yield* requestAt(store, store.layout.pending({ address, requestId })))
  return waiting ?? (yield* search(({ envelope }) => envelope.requestId === requestId))
})

/**
 * Returns false if the request has finished first. An interrupt goes ahead of the reply, because the owner may have passed the
 * message to its entity already, and would run the handler although the key is gone. A request that has ended with an
 * interrupt does not count as finished, so a second call completes one that failed halfway.
 */
export const end = Effect.fnUntraced(function*(
  store: Store,
  record: Records.Request,
  why: string
): Effect.fn.Return<boolean, ClientError> {
  const { client, layout } = store
  const key = layout.pending(record.envelope)
  for (let hasInterrupted = false;;) {
    const { expectUnchanged, pending, replies, timer } = yield* locate(store, record)
    const reply = defectFor(record.envelope.requestId, yield* Clock.currentTimeMillis, why)
    const ending = endingOf(store, record, reply)
    const guards: Array<Transaction.Condition> = []
    let signal: Effect.Effect<boolean, ClientError> = Effect.succeed(false)
    if (pending !== undefined && !hasInterrupted) {
      const signalled: Records.Pending = { ...Records.decode<Records.Pending>(pending), interrupt: reply.id }
      signal = attempt(store, ({ expected, writes }) => {
        expected.set(key, pending.modRevision)
        writes.set(key, Records.encode(signalled))
      })
      ending.created.set(key, pending.createRevision)
      // The caller of a stream writes this key too, so a new version does not show that the interrupt is there.
      guards.push(Transaction.value(key, "=", Records.encode(signalled)))
    } else if ((pending ?? timer) !== undefined || isInterrupted(replies)) expectUnchanged(ending)
    else return false
    // Both commits leave together, so the owner hardly ever answers the interrupt between them. If it does, its reply is replaced.
    const [isSignalled, { succeeded }] = yield* Effect.all([signal, client.transact(ending.toTransaction(guards))], {
      concurrency: 2
    })
    if (succeeded) return true
    hasInterrupted ||= isSignalled
  }
})

/** The writes that make a request a failed message. */
const endingOf = ({ layout }: Store, record: Records.Request, reply: Reply.WithExitEncoded): Changes => {
  const changes = new Changes()
  if (record.deliverAt !== undefined) {
    changes.writes.set(layout.timer(Records.nameOf(record), record.deliverAt), undefined)
  }
  FinalReplies.fail(layout, changes, record, reply)
  return changes
}

export interface Located
  extends Readonly<Record<"request" | "replies" | "pending" | "timer", Client.KeyValue | undefined>>
{
  /** Adds the condition that none of them has changed. */
  readonly expectUnchanged: (changes: Changes) => void
}

/** The keys of a request at one revision. */
export const locate: (store: Store, record: Records.Request) => Effect.Effect<Located, ClientError> = Effect.fnUntraced(
  function*({ client, layout }, record) {
    const name = Records.nameOf(record)
    const keys = [layout.request(name), layout.replies(name.requestId), layout.pending(name)]
    if (record.deliverAt !== undefined) keys.push(layout.timer(name, record.deliverAt))
    const found = (yield* client.getMany(keys)).kvs.map(Option.getOrUndefined)
    const [request, replies, pending, timer] = found
    const expectUnchanged = ({ expected }: Changes): void =>
      keys.forEach((key, at) => expected.set(key, found[at]?.modRevision ?? 0))
    return { request, replies, pending, timer, expectUnchanged }
  }
)

const isInterrupted = (replies: Client.KeyValue | undefined): boolean => {
  const exit = replies && Records.exitOf(Records.decode(replies))?.exit
  return exit?._tag === "Failure" && exit.cause.every(({ _tag }) => _tag === "Interrupt")
}

/** The id of a reply has to differ only from the others of its request. */
const defectFor = (requestId: string, millis: number, message: string): Reply.WithExitEncoded => ({
  _tag: "WithExit",
  id: String(Snowflake.make({ timestamp: Math.floor(millis), machineId: MachineId.make(0), sequence: 4095 })),
  requestId,
  exit: { _tag: "Failure", cause: [{ _tag: "Die", defect: { name: "Error", message } }] }
})

export const checkId = (message: string): Effect.Effect<void, AdminError> =>
  /^-?\d{1,20}$/.test(message)
    ? Effect.void
    : Effect.fail(AdminError.of("Invalid", `"${message}" is no id of a message: give the number that the lists show`))

/** A workflow depends on each of its steps. */
export const checkNoWorkflow = (entity: Entity): Effect.Effect<void, AdminError> =>
  Format.isPart(entity)
    ? Effect.fail(
      AdminError.of("Refused", `${entity.entityType} is part of a workflow: resume, interrupt or purge that workflow`)
    )
    : Effect.void

/** A schedule stops for good without its one message. */
export const checkNoSchedule = ({ entityId, entityType }: Entity): Effect.Effect<void, AdminError> =>
  entityType === scheduleType
    ? Effect.fail(AdminError.of("Refused", `the schedule ${entityId} needs this message: use dkvctl schedules pause`))
    : Effect.void

const notFailed = (message: string): AdminError =>
  AdminError.of("NotFound", `there is no paused or failed message ${message}`)
