/** Where changes are in the storage: the rows of layout 1 (`R`) come before those of layout 2 (`E`). */
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"

/** The history, from the oldest rows to the newest. */
export const prefixes = [Layout.prefix.history, Layout.prefix.changes] as const

/** No row before this key has changes of this revision or later ones. */
export const historyFrom = (revision: number, prefix: number): Uint8Array =>
  keyFrom(Math.max(0, revision - Limits.historyRowChangesMax), 0, prefix)

export const keyFrom = (main: number, sub: number, prefix: number): Uint8Array => {
  const key = new Uint8Array(Layout.historyKeyBytes)
  Layout.putHistoryKey(key, 0, main, sub, prefix)
  return key
}

/** The key of the last row that begins at or before the revision, and so may have changes of it. */
export const rowWith: (
  reader: Storage.Reader,
  revision: number
) => Effect.Effect<Uint8Array, StateMachine.StateMachineError> = Effect.fnUntraced(function*(reader, revision) {
  for (const prefix of prefixes.toReversed()) {
    const { rows: [row] } = yield* Pages.read(
      reader,
      historyFrom(revision, prefix),
      keyFrom(revision, 1, prefix),
      true,
      1
    )
    if (row !== undefined) return row.key
  }
  return historyFrom(revision, prefixes[0]!)
})
