/** Reads a range with details: at an old revision, in another order, between revisions, without values, or counted. */
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import { fromText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as KeyScan from "../mvcc/KeyScan.ts"
import type { Invalid, RangeDetails, RangeOp, RangeResult } from "../Types.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import { Selection } from "../mvcc/Selection.ts"
import { loadValues } from "../apply/Store.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"

/** Whether the range is read at an older revision than that of the store. */
export const isOld = (op: RangeOp, revision: number): boolean =>
  op.details?.revision !== undefined && op.details.revision > 0 && op.details.revision < revision

/** Why the revision cannot be read; undefined if it can. */
export const refusal = ({ details }: RangeOp, store: StoreMeta): Invalid | undefined => {
  const revision = details?.revision ?? 0
  if (revision > store.revision) {
    return {
      _tag: "Invalid",
      reason: "FutureRevision",
      message: `there is no revision ${revision} yet: the newest one is ${store.revision}`
    }
  }
  return revision === 0 || revision >= store.compactedRevision ? undefined : {
    _tag: "Invalid",
    reason: "Compacted",
    message: `revision ${revision} was compacted: the oldest that can be read is ${store.compactedRevision}`
  }
}

const lost = (revision: number): Invalid => ({
  _tag: "Invalid",
  reason: "Compacted",
  message:
    `this member has lost changes from before revision ${revision} to disk damage: read a newer revision, or read from another member`
})

/**
 * The result of a range that `refusal` accepts. `source` has the rows of the store's revision, or, if the range is
 * `isOld`, the stored rows of any revision from there on.
 */
export const read: (
  source: KeyScan.Source,
  op: RangeOp,
  details: RangeDetails,
  store: StoreMeta,
  bytesMax: number
) => Effect.Effect<{ readonly result: RangeResult; readonly bytes: number }, StateMachine.StateMachineError> = Effect
  .fnUntraced(function*(source, op, details, { revision }, bytesMax) {
    const at = isOld(op, revision) ? details.revision! : Infinity
    const selection = new Selection(op, details, bytesMax)

    const add = (key: string, row: CurrentRow.CurrentRow) => {
      if (!CurrentRow.exists(row)) return true
      if (!selection.needsValues || row.value !== undefined) return selection.add(key, row)
      return Effect.map(loadValues(source.reader, [row], () => key), ([whole]) => selection.add(key, whole!))
    }

    const isWhole = selection.isSorted || details.count === true || details.countOnly === true
    const bounds = KeyScan.boundsOf(op)
    const options = {
      reverse: op.reverse && !selection.isSorted,
      rowsWanted: isWhole || op.limit === 0 ? Limits.scanRowsMax : op.limit + 8
    }
    if (at === Infinity) yield* KeyScan.scan(source, bounds, options, add)
    else if (!(yield* KeyScan.scanAt(source.reader, bounds, at, options, add))) return { result: lost(at), bytes: 0 }
    selection.sort()
    const { count, entries, more } = selection
    const rows = details.keysOnly === true
      ? entries.map(({ row }) => CurrentRow.withoutValue(row))
      : yield* loadValues(source.reader, entries.map(({ row }) => row), (position) => entries[position]!.key)
    const result: RangeResult = {
      _tag: "Range",
      revision,
      kvs: rows.map((row, position) => Outcome.toKeyValue(fromText(entries[position]!.key), row)),
      more,
      ...details.count === true || details.countOnly === true ? { count } : {}
    }
    return { result, bytes: entries.reduce((sum, entry) => sum + entry.bytes, 0) }
  })
