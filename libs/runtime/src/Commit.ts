/**
 * The keys of a handler, in one commit with its reply and its messages. That holds in an `Actor`, and in a handler or an activity
 * with `ClusterSchema.WithTransaction`. In any other handler, each write is a commit of its own. All are fenced: they have no effect
 * if the entity has moved to another runner.
 *
 * **Example** (Count in a key that other programs can watch)
 *
 * ```ts
 * import { Commit } from "dkv/actors"
 * import { Effect, Option } from "effect"
 *
 * const count = Effect.gen(function*() {
 *   const before = yield* Commit.getString("visits")
 *   yield* Commit.put("visits", String(Number(Option.getOrElse(before, () => "0")) + 1))
 * })
 * ```
 */
import { Client } from "@dkv/client"
import { Limits as WireLimits } from "@dkv/protocol"
import { Effect, Option } from "effect"
import type { PersistedQueue } from "effect/persistence"
import { Offering } from "./persistence/queue/Elements.ts"
import { Actors } from "./actors/ActorsService.ts"
import * as Changes from "@dkv/shards/storage/Changes"

/**
 * The value of a key, with the writes of this handler. If another writer changes the key before the commit, the handler runs again.
 * It waits while the cluster does not answer.
 */
export const get: (key: string) => Effect.Effect<Option.Option<Uint8Array>, never, Actors> = Effect.fnUntraced(
  function*(key) {
    const changes = (yield* transaction) ?? new Changes.Changes()
    return yield* changes.read((yield* Actors).store.client, key)
  }
)

export const getString = (key: string): Effect.Effect<Option.Option<string>, never, Actors> =>
  Effect.map(get(key), Option.map(Client.text))

/**
 * A key or a value above the limits of the store is a defect. Outside of a transaction, a handler waits while the cluster does not
 * answer, and a write that the store refuses is a defect.
 */
export const put = (key: string, value: Client.Bytes): Effect.Effect<void, never, Actors> =>
  Effect.suspend(() => write(key, Buffer.from(value)))

export const remove = (key: string): Effect.Effect<void, never, Actors> => write(key, undefined)

/**
 * Adds an element to a queue of `DkvPersistedQueue` on the same cluster, and returns its id. Workers see it only if the handler commits.
 * `queue.offer` itself adds it at once. It needs a transaction, and an element that cannot be stored is a defect.
 */
export const offer = <A, R>(
  queue: PersistedQueue.PersistedQueue<A, R>,
  ...element: Parameters<PersistedQueue.PersistedQueue<A, R>["offer"]>
): Effect.Effect<string, never, R> =>
  Effect.gen(function*() {
    const changes = yield* transaction
    if (changes === undefined) {
      return yield* Effect.die(
        new Error("Commit.offer needs an actor, or a handler with a transaction: use queue.offer")
      )
    }
    const offering = { changes, isTaken: false }
    const id = yield* Effect.orDie(Effect.provideService(queue.offer(...element), Offering, offering))
    return offering.isTaken
      ? id
      : yield* Effect.die(
        new Error("Commit.offer needs a queue of DkvPersistedQueue, so the element was added at once")
      )
  })

const transaction: Effect.Effect<Changes.Changes | undefined> = Effect.map(Changes.current, (changes) => {
  if (changes?.handler !== undefined) changes.handler.usesOtherKeys = true
  return changes
})

const write = Effect.fnUntraced(function*(key: string, value: Uint8Array | undefined) {
  if (key === "" || !key.isWellFormed() || Buffer.byteLength(key) > WireLimits.keyBytesMax) {
    return yield* Effect.die(new Error(`a key must be a string of 1 to ${WireLimits.keyBytesMax} bytes`))
  }
  if (value !== undefined && value.length > WireLimits.valueBytesMax) {
    return yield* Effect.die(
      new Error(`the value of ${key} has ${value.length} bytes, and the limit is ${WireLimits.valueBytesMax}`)
    )
  }
  const changes = yield* transaction
  if (changes !== undefined) changes.writes.set(key, value)
  else yield* writeAlone(key, value)
})

/**
 * An attempt without an answer may arrive late. The session of the client refuses it after a later write (docs/concepts/consistency.md). The
 * condition also keeps it from overwriting a newer value of another writer.
 */
const writeAlone = Effect.fnUntraced(function*(key: string, value: Uint8Array | undefined) {
  const { commits, store } = yield* Actors
  const attempt = Effect.flatMap(store.client.get(key), (stored) =>
    commits.attempt(({ expected, writes }) => {
      expected.set(key, Option.getOrUndefined(stored)?.modRevision ?? 0)
      writes.set(key, value)
    }))
  yield* Effect.repeat(commits.whileOwner(attempt), { until: (isWritten) => isWritten })
}, Effect.orDie)
