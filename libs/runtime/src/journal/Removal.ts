/** Removes a finished run. */
import type { ClientError } from "@dkv/client"
import { Effect, Option, Stream } from "effect"
import * as Limits from "../Limits.ts"
import * as Stored from "../store/Stored.ts"
import { isFull } from "../Retries.ts"
import { type Commits, orPersistenceError } from "../store/Commits.ts"
import type { Store } from "../store/Store.ts"
import * as Format from "./Format.ts"
import * as Requests from "./Requests.ts"

/** A parent may not have the result in its journal yet, and would then start the child again. */
export const hasRunningParent = Effect.fnUntraced(
  function*(store: Store, start: Format.Row): Effect.fn.Return<boolean, ClientError> {
    const { address } = start.envelope
    const others = yield* Stream.runCollect(Stored.requests(store, address, "parent"))
    for (const parent of [
      Format.firstParentOf(start),
      ...others.map(({ envelope }) => envelope.payload as Format.Reference)
    ]) {
      const found = parent && (yield* Requests.find(store, Format.entityOf(parent)))
      if (found === undefined || found.result?._tag === "Complete") continue
      if (found.head?.generation === undefined) return true
      // A parent that continues for ever needs only the children in its present journal.
      const step = Format.keyOf({ kind: "child", name: Format.childNameOf(Format.referenceOf(address)) })
      if (Option.isSome(yield* Stored.request(store, found.start.envelope.address, "journal", step))) return true
    }
    return false
  }
)

/**
 * The start goes last, so a removal that was interrupted is repeated. A run stays if it was restarted meanwhile, or replaced by a new one.
 *
 * @param replied the mod revision of its result
 */
export const remove = Effect.fnUntraced(function*(store: Store, commits: Commits, start: Format.Row, replied: number) {
  const { client, layout } = store
  const { address, requestId } = start.envelope
  const unchanged = [layout.replies(requestId), replied] as const
  // A full store takes only deletes, and the removal matters more than the mark.
  yield* Effect.catchIf(
    client.put(layout.removed(address), "", { ttl: Limits.lateEventMillis }),
    isFull,
    () => Effect.void
  )
  yield* Stored.clear(store, commits, { ...address, entityType: Format.clockType }, { unchanged })
  yield* Stored.clear(store, commits, address, {
    unchanged,
    also: Format.statuses.map((status) => Requests.listingOf(layout, start, status))
  })
}, orPersistenceError)
