/**
 * The main rule: the effects are those of a run without crashes, or the run has stopped and they are a part of those. `Plain.ts` is that
 * run. The other rules look closer at single features.
 */
import { blocksOf, type Block, opsOf } from "../language/Program.ts"
import * as Releases from "../language/Releases.ts"
import { isFinished, type Pass } from "../execution/History.ts"
import { type Facts, titleOf } from "./Facts.ts"
import { Interpreter } from "./Plain.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check(run: Facts): Breaches {
  if (run.restarts > 0) return
  yield* [...draws(run), ...requests(run)]
  if (run.accepted("skip").length > 0) return
  for (const passes of Map.groupBy(run.realPasses, ({ round }) => round).values()) yield* effects(run, passes)
}

/** The world has seen the values of the first attempt. */
function* draws(run: Facts): Breaches {
  for (const { begun, visit } of run.works) {
    const other = run.visits.find((one) =>
      one.address === visit.address && one.begun.order > begun.order && one.drawn !== visit.drawn &&
      one.pass.release === visit.pass.release &&
      (!mayBeWoken(one.pass) || run.works.some((work) => work.visit.pass === one.pass))
    )
    if (other !== undefined) yield breach("exact", `${titleOf(visit)} has got ${visit.drawn}, and then ${other.drawn}`)
  }
}

/** Code that a foreign promise has woken is outside of the turns, up to its next operation. The run then pauses. */
const mayBeWoken = ({ visits }: Pass): boolean =>
  visits.some(({ op }) => op.kind === "busy" || (op.kind === "compensated" && op.hasGap))

function* requests({ history, index }: Facts): Breaches {
  for (const visit of history.fetched.filter(({ pass }) => pass.run === index && !mayBeWoken(pass))) {
    yield breach("exact", `${titleOf(visit)} was sent`)
  }
}

function* effects(run: Facts, passes: ReadonlyArray<Pass>): Breaches {
  const { final, history, key, lastRound } = run
  const { round } = passes[0]!
  const prefix = `${key}/${round}/`
  const undoing = new Set(run.visits.filter(({ isUndo }) => isUndo).map(({ address }) => address))
  const done = new Set(
    [...run.works.map(({ visit }) => visit.address), ...history.tally]
      .filter((address) => address.startsWith(prefix) && !undoing.has(address))
      .map((address) => address.slice(prefix.length))
  )
  const isStopped = round === lastRound &&
    (!isFinished(final) || (run.stopMillis < Infinity && final!.status !== "completed"))
  const ended = isStopped ? undefined : passes.findLast(({ ended }) => ended !== undefined)
  const candidates = ended === undefined ? passes : [ended]
  const faults = candidates.map((pass) => {
    const body = Releases.of(run.script.body, pass.release)
    const interpreter = new Interpreter(pass)
    const outcome = interpreter.block(body, "")
    const possible = (path: string): boolean =>
      outcome === "open" ? reachable(body).has(Number.parseInt(path)) : interpreter.done.has(path)
    const extra = [...done].filter((path) => !possible(path))
    if (extra.length > 0) return `has also done ${extra.join(", ")}`
    if (ended === undefined || outcome === "open") return undefined
    const missing = [...interpreter.done.difference(done)]
    if (missing.length > 0) return `has left out ${missing.join(", ")}`
    const actual = round < lastRound
      ? ended.ended!.text.split(" ").join()
      : final!.status === "failed"
      ? "fails"
      : String(final!.result)
    return actual === String(outcome) ? undefined : `gives ${actual}, and the interpreter ${String(outcome)}`
  })
  if (!faults.includes(undefined)) yield breach("exact", `${key} ${faults.at(-1)}`)
}

/** The ids of the operations that some timing leads to. */
const reachable = (body: Block): Set<number> => {
  const untaken = opsOf(body).flatMap((op) => op.kind === "branch" ? opsOf(blocksOf(op)[op.test.value ? 2 : 1]!) : [])
  return new Set(opsOf(body).filter((op) => !untaken.includes(op)).map(({ id }) => id))
}
