/**
 * A start that a taken key does not make void. It is stored as a _request_ beside the run, where no removal of that run reaches it:
 *
 * - `rerun` is void if the run has not finished.
 * - `replace` stays until the run has finished. A key has one such request, and the newest counts.
 * - One with an event stays until a wait takes that event. The same commit deletes both.
 *
 * `NextRun.ts` acts on them. A message asks the owner to do so, so a sender may crash, or be part of a transaction.
 */
import * as Uploads from "../large/Uploads.ts"
import { Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Changes from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import type { Address, Entity, Layout } from "@dkv/shards/storage/Layout"
import * as Records from "@dkv/shards/storage/Records"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as EventQueue from "../requests/EventQueue.ts"
import * as IdempotencyReceipts from "../requests/IdempotencyReceipts.ts"
import * as RunRequests from "../requests/RunRequests.ts"

export const choices = ["keep", "rerun", "replace"] as const
export type IfExists = (typeof choices)[number]

export interface Options extends IdempotencyReceipts.Keyed {
  readonly ifExists: IfExists
  /** The program has chosen `ifExists`, so the run of the key may have another payload. */
  readonly mayDiffer?: boolean
  readonly event: Pick<Format.Event, "name" | "exit"> | undefined
}

/** The value of a request. One that replaces has its event in a second request. */
export interface Stored {
  readonly start: Format.Row
  readonly event?: Format.Queued | undefined
}

export const keyOf = (layout: Layout, run: Entity, startId: string): string => layout.startRequests(run) + startId

/** Stores the request, unless its idempotency key has been used. Within a transaction, it joins that. */
export const send = Effect.fnUntraced(
  function*(access: RunRequests.Access, start: Format.Row, options: Options) {
    const { nextId, store } = access
    const { layout } = store
    const { address: own, requestId } = start.envelope
    const { event: carried, ifExists } = options
    const bytes = Records.encode(start).length
    if (bytes > Limits.recordBytesMax) return yield* Effect.die(Records.tooLarge(start, bytes))
    // A request without an event has the limits of a small one.
    const event = yield* carried === undefined
      ? EventQueue.make(nextId(), own, { name: "start", exit: Exits.success() })
      : Effect.map(EventQueue.make(nextId(), own, carried, bytes), (event) => ({ ...event, start: requestId }))
    const transaction = yield* Changes.current
    while (true) {
      const { address, count, isRunning, requests } = yield* EventQueue.look(store, own, event)
      const receipt = yield* orPersistenceError(IdempotencyReceipts.read(store, address, Format.startPrefix, options))
      if (receipt.exists) return
      if (carried !== undefined) {
        yield* EventQueue.checkCapacity(address, event, ifExists === "replace" ? requests : count)
      }
      const fill = (changes: Changes.Changes): void => {
        const put = (key: string, request: Stored): void => void changes.writes.set(key, Records.encode(request))
        if (ifExists === "replace") put(layout.replacement(address), { start })
        if (ifExists !== "replace" || carried !== undefined) {
          put(keyOf(layout, address, requestId), { start, event: carried && event })
        }
        // The run that is replaced must not take the event.
        if (ifExists !== "replace" && carried !== undefined) EventQueue.add(layout, changes, address, event)
        notify(layout, changes, nextId(), address, requestId)
        receipt.put(changes, requestId)
      }
      // The handler may send an event next. The run must have its interrupt by then, or it would take that event.
      if (transaction !== undefined && ifExists === "replace" && isRunning) {
        yield* RunRequests.send(access, interruptOf(nextId(), address))
      }
      const large = [start.large, event.exit.large]
      if (yield* Uploads.before(access, address, large, RunRequests.joinOrAttempt(access, fill))) return
    }
  }
)

export const interruptOf = (id: string, address: Address): Format.Row => {
  const name = Format.control.interrupt
  return Format.row(id, address, "deferred", name, { name, exit: Exits.success() })
}

/** Adds a message that lets the owner look at one request, or at all. */
export const notify = (layout: Layout, changes: Changes.Changes, id: string, address: Address, startId = ""): void =>
  RunRequests.wake(layout, changes, id, address, Format.startPrefix + startId)

/** Whether a request stands behind this unread event. An event has no further one after it has begun a run itself. */
export const isPending = (event: Format.Queued, start: Format.Row | undefined): boolean =>
  event.start !== undefined && event.start !== start?.envelope.requestId &&
  start?.inherited?.includes(event.start) !== true
