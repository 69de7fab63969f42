/** An increment as programs ask for it. The clients and REST share this rule about the lifetime of a counter. */
import * as Bytes from "../Bytes.ts"
import type * as Operation from "./Operation.ts"

type Put = Extract<Operation.Step, { readonly _tag: "Put" }>

/**
 * A key that exists keeps its lease or its time to live, as in Redis. So `lease` and `ttl` are for a new key, unless
 * `keepLease` is false.
 */
export const stepOf = (
  key: Uint8Array,
  by: number,
  { keepLease = true, lease, ttl }: Pick<Put, "keepLease" | "lease" | "ttl">
): Operation.Step => {
  const put: Put = { _tag: "Put", key, value: Bytes.empty, increment: by }
  if (!keepLease) return { ...put, lease, ttl }
  const keeping: Put = { ...put, keepLease }
  return lease === undefined && ttl === undefined ? keeping : {
    _tag: "Transaction",
    conditions: [{ key, end: Bytes.empty, target: "version", relation: "=", expected: 0 }],
    success: [{ ...put, lease, ttl }],
    failure: [keeping]
  }
}

/** The sum in the result of `stepOf`. Undefined for the result of another kind of step. */
export const sumOf = (result: Operation.StepResult | undefined): number | undefined =>
  result?._tag === "Transaction" ? sumOf(result.results[0]) : result?._tag === "Put" ? result.sum : undefined
