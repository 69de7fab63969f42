/** Whether a row meets a condition of a transaction. */
import type { Operation } from "@dkv/protocol"
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"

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
