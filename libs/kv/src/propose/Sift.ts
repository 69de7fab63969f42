/** Operations that are refused at once, and the results of the others in their places. */
import type { Failed, Invalid } from "../Types.ts"

/**
 * Separates the operations that `check` refuses. `results` has the refusals at their positions, and the other positions
 * are free.
 */
export const sift = <Op, Result, Refusal extends Invalid | Failed = Invalid>(
  ops: ReadonlyArray<Op>,
  check: (op: Op) => Refusal | undefined
): { readonly accepted: Array<Op>; readonly results: Array<Result | Refusal> } => {
  const accepted: Array<Op> = []
  const results: Array<Result | Refusal> = new Array(ops.length)
  for (let i = 0; i < ops.length; i++) {
    const invalid = check(ops[i]!)
    if (invalid === undefined) accepted.push(ops[i]!)
    else results[i] = invalid
  }
  return { accepted, results }
}

/** Fills the free positions in order. */
export const merge = <Result, Answer>(
  results: Array<Result>,
  answers: ReadonlyArray<Answer>,
  toResult: (answer: Answer, at: number) => Result
): ReadonlyArray<Result> => {
  let next = 0
  for (let i = 0; i < results.length; i++) if (results[i] === undefined) results[i] = toResult(answers[next]!, next++)
  return results
}
