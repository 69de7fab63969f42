/** Reads one range, at the revision of its call or at an older one. */
import * as Checks from "../command/Checks.ts"
import type { StoreMeta } from "../format/StoreMeta.ts"
import type { Rows, Work } from "../mvcc/Rows.ts"
import * as Selection from "../mvcc/Selection.ts"
import type { Invalid, RangeOp, RangeResult } from "../Types.ts"

export interface Read {
  readonly result: RangeResult
  /** What its keys and values count. */
  readonly bytes: number
}

/** `meta` is the store at the revision of the call. */
export function* read(rows: Rows, op: RangeOp, meta: StoreMeta, bytesMax: number): Work<Read> {
  const revision = op.details?.revision || meta.revision
  const refused = Checks.storedRevision(revision, meta)
  const selected = refused === undefined ? yield* Selection.read(rows, op, revision, bytesMax) : undefined
  return selected === undefined
    ? { result: refused ?? lost(revision), bytes: 0 }
    : { result: { ...selected.result, revision: meta.revision }, bytes: selected.bytes }
}

export const lost = (revision: number): Invalid => ({
  _tag: "Invalid",
  reason: "Compacted",
  message:
    `this member has lost changes from before revision ${revision} to disk damage: read a newer revision, or read from another member`
})
