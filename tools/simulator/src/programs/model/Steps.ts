/** The rules for the work of steps, and for calls and sends. Source: `steps.md`. */
import type { Work } from "../execution/History.ts"
import * as Service from "../execution/Service.ts"
import * as Names from "../language/Names.ts"
import {
  ancestorsOf,
  byAddress,
  commitMillis,
  crashes,
  type Facts,
  isInParallel,
  jumps,
  stops,
  titleOf
} from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"
import type { Visit } from "../execution/History.ts"

/** A stop waits 15 s for a step. */
const stopMillis = 14_000

/** The clocks of two runners differ by less. */
const skewMillis = 500

/** Each body of a program replays far less often. */
const passesMax = 300

export function* check(run: Facts): Breaches {
  for (const works of [...byAddress(run.works), ...byAddress(run.undos)]) {
    yield* keys(run, works)
    if (run.restarts === 0) yield* repeats(run, works)
  }
  // A blocked run is replayed from time to time.
  if (run.passes.length > passesMax * (run.hasChanges ? 10 : 1)) {
    yield breach("bounded", `${run.key} has begun its body ${run.passes.length} times`)
  }
  yield* messages(run)
  if (run.restarts === 0) yield* begun(run)
}

function* keys(run: Facts, works: ReadonlyArray<Work>): Breaches {
  const { undoes, visit } = works[0]!
  const own = new Set(works.map(({ key }) => key))
  const other = run.history.works.find((work) => own.has(work.key) && !works.includes(work))
  if (other !== undefined) {
    yield breach("ownKey", `${titleOf(visit)} and ${titleOf(other.visit)} have the key ${other.key}`)
  }
  if (own.size > 1 + run.restarts) {
    yield breach("sameKey", `${undoes === undefined ? "" : "the undo of "}${titleOf(visit)} has had ${own.size} keys`)
  }
}

function* repeats(run: Facts, works: ReadonlyArray<Work>): Breaches {
  const { step, undoes, visit } = works[0]!
  const title = `${undoes === undefined ? "" : "the undo of "}${titleOf(visit)}`
  const result = run.seen.find(({ address }) => address === visit.address)
  if (undoes === undefined && result !== undefined && works.at(-1)!.begun.order > result.ended.order) {
    yield breach("once", `${title} has worked again after the body had got its result`)
  }
  const isResumed = run.accepted("resume").some(({ begun }) => begun.order < works.at(-1)!.begun.order)
  if (works.length > Service.crashesMax && !isResumed) {
    yield breach("bounded", `${title} has had ${works.length} attempts`)
  }
  if (step.trouble === "breaks and fails" && undoes === undefined && works.length > Service.attemptsMax) {
    const isCut = works.some(({ ended }) => ended?.how !== "threw") || run.has(crashes) || isInParallel(visit)
    if (!isCut && !isResumed) yield breach("bounded", `${title} has had ${works.length} attempts`)
  }
  for (const [at, { begun, ended }] of works.slice(0, -1).entries()) {
    const again = works[at + 1]!.begun.millis
    if (ended?.how === "threw" && step.trouble === "asks for a pause" && undoes === undefined) {
      const isLost = run.has(crashes, ended.millis, ended.millis + commitMillis)
      // A step that the body no longer awaits has its last attempts soon, so that its undo can begin.
      // A resume ends the pause too.
      const mayBeHurried = isInParallel(visit) || run.stopMillis < again ||
        run.accepted("resume").some((resume) =>
          resume.begun.millis < again && resume.ended.millis + commitMillis > begun.millis
        )
      if (
        again < ended.millis + Service.pauseMillis - skewMillis && !isLost && !mayBeHurried &&
        !run.has(jumps, begun.millis, again)
      ) {
        yield breach("retryAfter", `${title} has worked again after ${Math.round(again - ended.millis)} ms`)
      }
    }
    if (ended?.how === "threw" || run.has(crashes, begun.millis, again)) continue
    const mayBeCut = (isInParallel(visit) && !run.isAsync) || run.stopMillis < again
    const outlastsStop = again - begun.millis > stopMillis && step.millis > stopMillis &&
      run.has(stops, begun.millis, again)
    if (outlastsStop || (mayBeCut && undoes === undefined)) continue
    if (ended?.how === "declined" && undoes !== undefined) {
      yield breach("undoFailure", `${title} has had ${works.length} attempts`)
    } else if (ended?.how === "returned" || ended?.how === "declined") {
      yield breach("once", `${title} has ${ended.how}, and has worked again without a crash`)
    } else if (step.trouble !== "hangs once" && !isInParallel(visit)) {
      yield breach("handover", `${title} was cut off, and has worked again without a crash`)
    }
  }
}

function* messages(run: Facts): Breaches {
  const { tally } = run.history
  for (const visit of byAddress(run.visits).map(([first]) => first!)) {
    const count = tally.filter((address) => address === visit.address).length
    if (count > 1 + run.restarts) {
      yield breach("message", `${titleOf(visit)} has taken effect ${count} times`)
    }
  }
  for (const visit of run.seen) {
    const isConfirmed = (visit.op.kind === "call" || visit.op.kind === "send") && visit.ended.isOk
    if (isConfirmed && !tally.includes(visit.address)) {
      yield breach("message", `${titleOf(visit)} has had no effect`)
    }
  }
}

/** In JavaScript, a promise goes on also if nothing awaits it. Effect interrupts a fiber instead. */
function* begun(run: Facts): Breaches {
  const { history: { program, tally }, key } = run
  for (const pass of run.isAsync ? run.realPasses : []) {
    const { ended } = pass
    const hasSucceeded = ended?.isOk && (pass.round < run.lastRound || run.final?.status === "completed")
    if (!hasSucceeded || run.has(crashes, pass.begun.millis, ended.millis + commitMillis)) continue
    if (run.stopMillis < ended.millis + commitMillis) continue
    for (const visit of pass.visits.filter(({ begun }) => begun.order < ended.order)) {
      const { address, op } = visit
      // The loser of a race need not begin.
      if (ancestorsOf(visit).some(({ op }) => op.kind === "race" || op.kind === "any")) continue

      // A forgotten branch that has begun before the end of a race looks like a part of its loser (`undetected.md`).
      const branch = ancestorsOf(visit).findLast(({ op }) => op.kind === "detach")
      if (branch !== undefined && pass.visits.some((other) => mayHide(other, branch))) continue
      const isMissing = op.kind === "step"
        ? !op.isLimited &&
          !run.works.some((work) => work.visit.address === address)
        : op.kind === "call" || op.kind === "send"
        ? !tally.includes(address)
        : op.kind === "start" && run.family[op.run]!.final === undefined
      const name = op.kind === "step" ? Names.present(program.number, op) : undefined
      if (isMissing && !run.isReported(name, key, run.final?.id)) {
        yield breach("begun", `${titleOf(visit)} has not taken place`)
      }
    }
  }
}

/** Whether this is an open part of a race that was not over, in the code before this branch, when that began. */
const mayHide = (loser: Visit, branch: Visit): boolean => {
  const races = ancestorsOf(loser).filter(({ op }) => ["race", "any", "all"].includes(op.kind))
  if (loser.ended !== undefined || races.length === 0) return false
  const isBefore = races.length === 1 && (races[0]!.ended?.order ?? Infinity) < branch.begun.order
  return !isBefore || isInParallel(races[0]!) || isInParallel(branch) || loser.op.kind === "never"
}
