/** Reads the activities of layout 1. As in Effect's cluster engine, each is a request with a reply. */
import type { ClientError } from "@dkv/client"
import { Array as Arr, Effect } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import type { Store } from "@dkv/shards/storage/Store"
import * as StoredRequests from "@dkv/shards/storage/StoredRequests"
import * as Format from "./Format.ts"
import type { Journal } from "./Journal.ts"

export const isActivity = (row: Format.Row): boolean => row.envelope.tag === "activity" && row.entry === undefined

/** Adds the rows that `isActivity` has accepted to a journal. */
export const addActivities = (
  store: Store,
  journal: Journal,
  rows: ReadonlyArray<Format.Row>
): Effect.Effect<void, ClientError> => {
  journal.hasLayout1Steps = true
  return Effect.forEach(Arr.chunksOf(rows, Limits.batchMax), (some) => addSome(store, journal, some), { discard: true })
}

/** Layout 1 has the result of an activity in its reply. It does not show which activities were inside others, so all are optional. */
const addSome = Effect.fnUntraced(function*(store: Store, journal: Journal, rows: ReadonlyArray<Format.Row>) {
  for (const replies of yield* StoredRequests.replies(store, rows.map(({ envelope }) => envelope.requestId))) {
    const result = Format.resultOf(replies)
    if (result?._tag !== "Complete") continue
    const [startedAt, endedAt] = [Format.timeOf(replies.requestId), Format.timeOf(Records.exitOf(replies)!.id)]
    const entry: Format.Entry = {
      kind: "activity",
      name: replies.key!,
      startedAt,
      endedAt,
      position: endedAt,
      exit: result.exit,
      isOptional: true
    }
    journal.entries.set(Format.keyOf(entry), entry)
  }
})
