/** Checks the attempts that `serve/Logged.ts` has written. */
import { loggedSteps } from "../serve/Logged.ts"

export interface Findings {
  readonly attempts: number
  /** The attempts that a kill has cut off before their results were recorded. */
  readonly repeated: number
  readonly faults: ReadonlyArray<string>
}

interface Attempt {
  readonly id: string
  readonly step: number
  readonly value: number
  readonly pid: number
}

/** A step begins only when the one before is recorded. So only the last attempt of a run in a killed process may be repeated. */
export const check = (
  log: string,
  results: ReadonlyMap<string, ReadonlyArray<number>>,
  killed: ReadonlySet<number>
): Findings => {
  const all = log.split("\n").slice(0, -1).map(parse)
  const runs = Map.groupBy(all, ({ id }) => id)
  const faults = [...results].flatMap(([id, values]) => {
    const fault = faultOf(runs.get(id) ?? [], values, killed)
    return fault === undefined ? [] : [`${id}: ${fault}`]
  })
  return { attempts: all.length, repeated: all.length - loggedSteps * runs.size, faults }
}

const parse = (line: string): Attempt => {
  const [id, step, value, pid] = line.split(" ")
  return { id: id!, step: Number(step), value: Number(value), pid: Number(pid) }
}

const faultOf = (
  attempts: ReadonlyArray<Attempt>,
  values: ReadonlyArray<number>,
  killed: ReadonlySet<number>
): string | undefined => {
  for (const [at, { pid, step }] of attempts.slice(0, -1).entries()) {
    const next = attempts[at + 1]!
    const isRepeat = next.step === step && next.pid !== pid && killed.has(pid)
    if (next.step !== step + 1 && !isRepeat) return `step ${next.step} has followed step ${step}`
  }
  const last = [...new Map(attempts.map(({ step, value }) => [step, value])).values()]
  return last.join() === values.join()
    ? undefined
    : `its result is [${values.join()}], and its steps gave [${last.join()}]`
}
