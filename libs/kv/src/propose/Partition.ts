/** Operations that are refused at once, and the results of the others in their places. */
import type { Session } from "@dkv/raft"
import type { Failed, Invalid } from "../Types.ts"

/**
 * Separates the operations that `check` refuses. `results` has the refusals at their positions, and the other positions
 * are free.
 */
export const partition = <Op, Result, Refusal extends Invalid | Failed = Invalid>(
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

/** The sequence numbers of the operations whose positions are free. */
export const stampOf = (
  stamp: Session.Stamp | undefined,
  results: ReadonlyArray<unknown>
): Session.Stamp | undefined => {
  if (stamp === undefined) return undefined
  const runs: Array<{ readonly sequence: number; count: number }> = []
  let position = 0
  for (const run of stamp.runs) {
    for (let offset = 0; offset < run.count; offset++) {
      if (results[position++] !== undefined) continue
      const sequence = run.sequence + offset
      const last = runs.at(-1)
      if (last !== undefined && last.sequence + last.count === sequence) last.count++
      else runs.push({ sequence, count: 1 })
    }
  }
  return { ...stamp, runs }
}
