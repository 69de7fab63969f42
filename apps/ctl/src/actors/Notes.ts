/** What a row has no room for, such as a stack. Scripts parse the rows, so these lines are apart from them. */
import type { RunQueries, Views } from "@dkv/runtime/internal/admin"
import { Predicate } from "effect"
import * as Limits from "../Limits.ts"
import * as Cells from "./Cells.ts"

/** The remedy is the last line. The stack of the run comes first, and then those of its newest steps. */
export const ofRun = ({ earlierRounds = [], remedy, stack, steps }: RunQueries.Details): Array<string> => {
  const ofSteps = (all: ReadonlyArray<Views.Step>, where = ""): Array<Thrown> =>
    all.map(({ kind, name, stack }) => ({ title: `the ${kind} ${name}${where}`, stack })).reverse()
  const own = ofSteps(steps)
  const thrown = stacks([
    own.find((step) => step.stack === stack) ?? { title: "the run", stack },
    ...own,
    ...earlierRounds.flatMap(({ number, steps }) => ofSteps(steps, ` of round ${number}`))
  ])
  return remedy === undefined ? thrown : [...thrown, "", Cells.text(remedy)]
}

export const ofFailed = (messages: ReadonlyArray<Views.Failed>): Array<string> =>
  stacks(messages.map(({ defect, id, name, type }) => ({
    title: `${name} of ${type} ${id}`,
    stack: Predicate.hasProperty(defect, "stack") && typeof defect.stack === "string" ? defect.stack : undefined
  })))

/** All paused messages have the same remedy, so the first one is the example. */
export const ofStuck = (messages: ReadonlyArray<Views.Stuck>): Array<string> =>
  messages.filter(({ remedy }) => remedy !== undefined).slice(0, 1).map(({ id, remedy, type }) =>
    Cells.text(`the inbox of ${type} ${id} is paused: ${remedy}`)
  )

export const ofCounts = (counts: ReadonlyArray<RunQueries.Count>): Array<string> =>
  [...Map.groupBy(counts.filter(({ failing }) => failing !== undefined), ({ name }) => name)].map(([name, all]) => {
    const sum = all.reduce((sum, { failing = 0 }) => sum + failing, 0)
    return `${Cells.text(name)} has ${sum} failing run${
      sum === 1 ? "" : "s"
    }: dkvctl workflows list --failing shows why`
  })

export const ofHeld = (runs: ReadonlyArray<Pick<Views.Workflow, "name" | "isHeld">>): Array<string> => {
  const names = [...new Set(runs.filter(({ isHeld }) => isHeld).map(({ name }) => Cells.text(name)))]
  return names.length === 0 ? [] : [`the runs of ${names.join(", ")} are held: dkvctl workflows holds shows since when`]
}

interface Thrown {
  readonly title: string
  readonly stack: string | undefined
}

/** Each is shown once. */
const stacks = (all: ReadonlyArray<Thrown>): Array<string> => {
  const distinct = [...Map.groupBy(all.filter(({ stack }) => stack !== undefined), ({ stack }) => stack!)]
  const lines = distinct.slice(0, Limits.shownStacksMax).flatMap(([stack, [first]]) => [
    "",
    `${Cells.text(first!.title)} has thrown:`,
    ...stack.split("\n").map((line) => `  ${Cells.text(line)}`)
  ])
  return distinct.length > Limits.shownStacksMax ? [...lines, "", "-w json has the other stacks"] : lines
}
