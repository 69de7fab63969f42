/**
 * A step may work for minutes, and its shard must not wait for that. So its run stays behind when the shard moves:
 *
 * 1. The owner writes a lock for the run, while it still holds that of the shard. The new lock fences the later commits of the run.
 * 2. The shard moves. The next owner finds the lock in the journal, and leaves the run alone.
 * 3. The run stores the results of its steps, and starts no others. It watches its events, so that they can still win a race.
 * 4. Its lock is deleted, and a message wakes it.
 *
 * The lock names a lease, but does not end with it. So the next owner can tell a crash from an end in order.
 */
import type { Client } from "@dkv/client"
import { Effect, Exit, Fiber, Option, Scope, Stream } from "effect"
import { persistently } from "@dkv/shards/base/Retries"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Format from "../journal/Format.ts"
import type { Journal } from "../journal/Journal.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import type { RunServices } from "./RunServices.ts"
import type { Write } from "./Writer.ts"
import { ranks } from "@dkv/shards/storage/space/Thresholds"

export interface Holder {
  readonly address: Address
  readonly fiber: Fiber.Fiber<void>
  /** Commits under the lock of the shard. */
  readonly commit: (fill: Write["fill"]) => Effect.Effect<void>
  readonly onLock: (lock: Lock) => Effect.Effect<void>
  /** Gets all events of the run, after each change. */
  readonly onEvents: (events: Iterable<Client.KeyValue>) => void
  readonly isInDoubt: () => boolean
  /** Ends when the run has had its time. */
  readonly overdue: Effect.Effect<void>
}

/** Keeps a lock for a run until its fiber has ended. */
export const hold = Effect.fnUntraced(function*(shared: RunServices, holder: Holder) {
  const { commits, fences, nextId, session, store: { client, layout } } = shared
  const { address, fiber } = holder
  const key = layout.runLock(address)
  const row = Format.row(nextId(), address, "lock", "", null)
  let isSent = false
  let revision: number | undefined
  const keep = Effect.gen(function*() {
    const { lease, scope: tenure } = yield* session.tenure
    yield* holder.commit(({ onCommit, writes }) => {
      isSent = fiber.pollUnsafe() === undefined
      if (!isSent) return
      writes.set(key, Records.encode({ ...row, lease } satisfies Format.Row))
      onCommit.push((committed) => revision = committed)
    })
    const scope = yield* Effect.acquireRelease(Scope.fork(tenure), (scope) => Scope.close(scope, Exit.void))
    const lock = { shard: key, key, revision: revision!, scope }
    yield* Scope.addFinalizer(scope, Effect.sync(() => fiber.interruptUnsafe()))
    yield* Effect.andThen(fences.adopt(lock), holder.onLock(lock))
    const deleted = Stream.runDrain(
      Stream.takeUntil(client.follow({ key }), (found) => found.get(key)?.createRevision !== revision)
    )
    const events = (tag: string) =>
      Stream.runForEach(
        client.follow({ prefix: layout.requests(address, tag) }),
        (found) => Effect.sync(() => holder.onEvents(found.values()))
      )
    yield* Effect.raceAllFirst([
      persistently("watch the lock of a run")(deleted),
      ...["deferred", Format.queuedTag].map((tag) => persistently("watch the events of a run")(events(tag))),
      holder.overdue
    ])
  })
  yield* Effect.andThen(Effect.raceFirst(Effect.scoped(keep), Fiber.await(fiber)), Fiber.await(fiber))
  if (!isSent) return

  // A commit of the lock may still be under way. It fails if the key exists.
  const left = revision === undefined || holder.isInDoubt() ? Records.encode({ ...row, lease: 0 }) : undefined
  const release = Effect.gen(function*() {
    const found = Option.getOrUndefined(yield* client.get(key))
    const isOwn = found === undefined
      ? revision === undefined
      : Records.decode<Format.Row>(found).envelope.requestId === row.envelope.requestId
    return !isOwn || (yield* commits.attempt((changes) => {
      changes.rank = ranks.control
      changes.expected.set(key, found?.modRevision ?? 0)
      changes.writes.set(key, left)
      RunRequests.wake(layout, changes, nextId(), address)
    }))
  })
  yield* Effect.repeat(persistently("hand a run over")(release), { until: (isDone) => isDone })
})

/** Whether the next owner has to wait. A kill does not wait for steps, so it takes the run. */
export const isHeld = ({ sender }: RunServices, { events, lock }: Journal): boolean =>
  lock !== undefined && sender.owners.isAlive(lock.lease!) &&
  !events.has(Format.control.kill) && !events.has(Format.control.interruptNow)
