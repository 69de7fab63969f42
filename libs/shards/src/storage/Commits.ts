/**
 * Writes `Changes` to the store. The commit of an owner has the condition that the lock of its shard still has the create revision
 * with which the owner took it. So a runner that was paused or cut off changes nothing after its shard has moved.
 */
import { type Client, ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Context, Data, Effect, Option, type Scope } from "effect"
import { ClusterError, Entity } from "effect/cluster"
import * as Limits from "../base/Limits.ts"
import { isOutage } from "../base/Retries.ts"
import * as HandlerAbort from "./HandlerAbort.ts"
import * as Changes from "./Changes.ts"
import * as Layout from "./Layout.ts"
import type { Store } from "./Store.ts"
import { InWorker, withRank } from "./space/Overdraft.ts"
import { ranks } from "./space/Thresholds.ts"

/** Nothing was written. */
export class NotCommitted extends Data.TaggedError("NotCommitted")<{
  readonly reason: "Conflict" | "Fenced" | "TooLarge"
  readonly message: string
}> {}

export interface Lock {
  /** The lock of one run has its key here. */
  readonly shard: string
  readonly key: string
  /** The create revision of the key. */
  readonly revision: number
  /** Closes when the lock is lost or released. */
  readonly scope: Scope.Closeable
}

export interface Fences {
  readonly held: (shard: string) => Lock | undefined
  readonly lose: (lock: Lock) => Effect.Effect<void>
  /** Counts the lock of a run as held, until its scope closes. */
  readonly adopt: (lock: Lock) => Effect.Effect<void>
}

export const isHeld = ({ held }: Fences, { revision, shard }: Lock): boolean => held(shard)?.revision === revision

/** A key that keeps a large value from its sweep, with its revision (`workflows/large/Uploads.ts`). */
export interface Pin {
  readonly key: string
  readonly revision: number
}

/** Each commit of the fiber has the condition that they still exist. */
export const Pins: Context.Reference<ReadonlyArray<Pin>> = Context.Reference<ReadonlyArray<Pin>>("@dkv/actors/Pins", {
  defaultValue: () => []
})

export const lostPin = (): ClientError =>
  new ClientError({
    reason: "Unavailable",
    message:
      "a large value was not stored, because this process was paused or cut off while it wrote that: send it again"
  })

export type Failure = NotCommitted | ClientError

export interface Commits {
  /** Without `shard`, a commit in a handler is fenced by the shard of its entity. */
  readonly commit: (changes: Changes.Changes, shard?: string) => Effect.Effect<void, Failure>
  /** Commits what `fill` adds, at once. Returns false at a conflict. */
  readonly attempt: (
    fill: (changes: Changes.Changes) => void
  ) => Effect.Effect<boolean, ClusterError.PersistenceError>
  /**
   * Repeats a step of a handler in an outage, while this runner holds the lock of its shard. After that, the handler is abandoned.
   * Outside of a handler, the step runs once.
   */
  readonly whileOwner: <A, E, R>(step: Effect.Effect<A, E, R>) => Effect.Effect<A, E, R>
}

export const make = ({ client, layout }: Store, fences: Fences): Commits => {
  const byRank = Object.values(ranks).map((rank) => withRank({ client }, rank).client)
  const fenceOf = (address: Layout.Address): string => {
    const shard = Layout.shardOf(address)
    return (fences.held(shard) ?? fences.held(layout.runLock(address)))?.shard ?? shard
  }

  const commitFenced = (changes: Changes.Changes, shard: string | undefined): Effect.Effect<void, Failure> => {
    const lock = shard === undefined ? undefined : fences.held(shard)
    if (shard !== undefined && lock === undefined) return Effect.fail(fenced(shard))
    const excess = Changes.excessOf(changes.size)
    if (excess !== undefined) return Effect.fail(new NotCommitted({ reason: "TooLarge", message: excess }))
    const fence = lock === undefined ? [] : [Transaction.createRevision(lock.key, "=", lock.revision)]
    const written = byRank[changes.rank]!.transact(changes.toTransaction(fence))
    return Effect.flatMap(written, ({ results, revision, succeeded }) => {
      if (!succeeded) return lock === undefined ? Effect.fail(conflict) : explain(lock)
      changes.committed(revision, results)
      return Effect.void
    })
  }

  const explain = (lock: Lock): Effect.Effect<never, Failure> =>
    Effect.flatMap(
      client.get(lock.key),
      (found) =>
        Option.exists(found, ({ createRevision }) => createRevision === lock.revision)
          ? Effect.fail(conflict)
          : Effect.andThen(fences.lose(lock), Effect.fail(fenced(lock.shard)))
    )

  const commit: Commits["commit"] = (changes, shard) =>
    Effect.withFiber(({ context }) => {
      const address = Context.getOrUndefined(context, Entity.CurrentAddress)
      const fence = shard ?? (address && fenceOf(address))
      if (fence !== undefined || Context.get(context, InWorker)) changes.rank ||= ranks.backlog
      const pins = Context.get(context, Pins)
      return pins.length === 0 ? commitFenced(changes, fence) : commitPinned(changes, fence, pins)
    })

  /** After a conflict the caller would try again, and that is in vain without a pin. */
  const commitPinned = (changes: Changes.Changes, shard: string | undefined, pins: ReadonlyArray<Pin>) => {
    for (const { key, revision } of pins) changes.expected.set(key, revision)
    const checkPins = Effect.flatMap(
      client.getMany(pins.map(({ key }) => key)),
      ({ kvs }) => kvs.every(Option.isSome) ? Effect.void : lostPin()
    )
    return Effect.tapError(commitFenced(changes, shard), (error) => error === conflict ? checkPins : Effect.void)
  }

  const attempt: Commits["attempt"] = (fill) =>
    Effect.suspend(() => {
      const changes = new Changes.Changes()
      fill(changes)
      return Effect.matchEffect(commit(changes), {
        onSuccess: () => Effect.succeed(true),
        onFailure: (error) =>
          error.reason === "Conflict"
            ? Effect.succeed(false)
            : error.reason === "Fenced"
            ? HandlerAbort.afterLoss
            : Effect.fail(persistenceError(error))
      })
    })

  const whileOwner: Commits["whileOwner"] = (step) =>
    Effect.withFiber(({ context }) => {
      const address = Context.getOrUndefined(context, Entity.CurrentAddress)
      return address === undefined ? step : Effect.catchIf(
        step,
        isOutage,
        () =>
          fences.held(fenceOf(address)) === undefined
            ? HandlerAbort.afterLoss
            : Effect.delay(whileOwner(step), Limits.retryMillis)
      )
    })

  return { commit, attempt, whileOwner }
}

/** Deletes these keys in their order, except those that were created again since they were read. */
export const removeUnchanged = (
  { client }: Store,
  all: ReadonlyArray<Client.KeyValue>
): Effect.Effect<void, ClientError> =>
  Effect.forEach(Arr.chunksOf(all, Limits.batchMax), (some) => {
    const steps = some.map(({ createRevision, key }) =>
      Transaction.nested({
        if: [Transaction.createRevision(key, "=", createRevision)],
        then: { remove: Transaction.remove(key) }
      })
    )
    return client.transact({ then: Changes.stepsOf(steps) })
  }, { discard: true })

const conflict = new NotCommitted({ reason: "Conflict", message: "a key has changed since the handler read it" })

export const replyTooLarge = (bytes: number): NotCommitted =>
  new NotCommitted({
    reason: "TooLarge",
    message:
      `the reply has ${bytes} bytes, and the limit is ${Limits.recordBytesMax}: return less, or a stream from an entity`
  })

const fenced = (shard: string): NotCommitted =>
  new NotCommitted({ reason: "Fenced", message: `this runner does not own the shard ${shard} any more` })

/** Effect's error has no message of its own. */
export const persistenceError = (cause: { readonly message: string }): ClusterError.PersistenceError =>
  Object.assign(new ClusterError.PersistenceError({ cause }), { message: cause.message })

export const orPersistenceError: <A, R>(
  effect: Effect.Effect<A, Failure | ClusterError.PersistenceError, R>
) => Effect.Effect<A, ClusterError.PersistenceError, R> = Effect.mapError((error) =>
  error._tag === "PersistenceError" ? error : persistenceError(error)
)
