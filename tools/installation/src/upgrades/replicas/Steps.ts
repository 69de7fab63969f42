/** Reads the files in which `program.ts` logs its steps. */
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import assert from "node:assert"

/** One attempt of a step or of an undo. */
export interface Step {
  /** The key of its run. */
  readonly id: string
  readonly step: string
  /** The idempotency key that it got. */
  readonly key: string
  /** Its number. An undo and an activity have none. */
  readonly attempt?: number
  readonly version: "old" | "new"
  readonly pid: number
}

/** The steps of each run, in their order. */
export const read = (folder: string): ReadonlyMap<string, ReadonlyArray<Step>> =>
  Map.groupBy(linesOf(join(folder, "steps.jsonl")).map((line): Step => JSON.parse(line)), ({ id }) => id)

/** Such as `reserve, pay, pay again`. "Again" marks a key that the run has had before. */
export const describe = (steps: ReadonlyArray<Step>): string =>
  steps.map(({ key, step }, at) => steps.findIndex((other) => other.key === key) < at ? `${step} again` : step).join(
    ", "
  )

/** Leaves out the last attempt on each killed process, if the next attempt repeats it. Its result may not have been stored. */
export const withoutDoubts = (steps: ReadonlyArray<Step>, killed: ReadonlyArray<number>): ReadonlyArray<Step> =>
  steps.filter(({ key, pid }, at) => !killed.includes(pid) || steps[at + 1]?.pid === pid || steps[at + 1]?.key !== key)

/** Adds the first attempts that the log lacks. A killed process may have stored one, which counts, and died before it began. */
export const withUnbegun = (steps: ReadonlyArray<Step>): ReadonlyArray<Step> =>
  steps.flatMap((step, at) =>
    step.attempt === 2 && steps[at - 1]?.key !== step.key ? [{ ...step, attempt: 1 }, step] : step
  )

/** A key belongs to one step of one run. */
export const checkKeys = (folder: string): void => {
  for (const [key, steps] of Map.groupBy([...read(folder).values()].flat(), ({ key }) => key)) {
    const owners = new Set(steps.map(({ id, step }) => `${id}: ${step}`))
    assert(owners.size === 1, `the key ${key} was given to ${[...owners].join(" and ")}`)
  }
}

/** One step at a time was in the limit, whichever version ran it. A killed process never leaves. */
export const checkLimit = (folder: string, killed: ReadonlyArray<number>): void => {
  const lines = linesOf(join(folder, "limit.txt"))
  assert(lines.length > 0, "no step has taken the limit")
  for (const [at, line] of lines.entries()) {
    const [way, pid] = line.split(" ")
    const next = lines[at + 1]
    const isAlone = next === line.replace("enter", "leave")
    const isCutOff = killed.includes(Number(pid)) && !lines.slice(at + 1).some((later) => later.includes(` ${pid} `))
    assert(way === "leave" || isAlone || isCutOff, `two steps were in a limit of one: "${line}", and then "${next}"`)
  }
}

/** Leaves out a last line that is still being written. */
const linesOf = (file: string): ReadonlyArray<string> =>
  existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : []
