/** The conditions of transactions. */
import type { Operation } from "@dkv/protocol"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { boundsOf } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import * as RangeScan from "./RangeScan.ts"
import type { Rows, Work } from "./Rows.ts"

/** Whether all keys of a condition meet it at a revision. Undefined if a change is missing, which was lost to damage. */
export function* holds(rows: Rows, condition: Operation.Condition, revision: number): Work<boolean | undefined> {
  let isMet: boolean | undefined
  const isWhole = yield* RangeScan.scan(rows, boundsOf(condition), false, revision, {
    wanted: Limits.scanRowsMax,
    needsValues: condition.target === "value",
    add: ({ row }) => isMet = meets(row, condition)
  })
  return isWhole ? isMet ?? meets(CurrentRow.absent, condition) : undefined
}

/** For a condition on the value, the row must have it. */
export const meets = (row: CurrentRow.CurrentRow, { expected, relation, target }: Operation.Condition): boolean => {
  if (typeof expected === "object") {
    if (!CurrentRow.exists(row)) return false
    const value = row.value!
    const text = typeof value === "string" ? value : toText(value, 0, value.length)
    return relates(text, relation, toText(expected, 0, expected.length))
  }
  switch (target) {
    case "version":
      return relates(row.version, relation, expected)
    case "createRevision":
      return relates(row.create, relation, expected)
    case "lease":
      return relates(row.lease, relation, expected)
    default:
      return relates(CurrentRow.exists(row) ? row.main : 0, relation, expected)
  }
}

const relates = <A extends number | bigint | string>(one: A, relation: Operation.Relation, other: A): boolean => {
  switch (relation) {
    case "=":
      return one === other
    case "!=":
      return one !== other
    case "<":
      return one < other
    case ">":
      return one > other
  }
}
