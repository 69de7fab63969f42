/** The rules for how a run starts, waits and ends. Source: `undo.md`, "How a run ends", and `repair.md`. */
import { type Inspection, isFinished, type Visit } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import { bareStepOf, isMistake } from "../language/Program.ts"
import { abandonmentOf, crashes, type Facts, isInParallel, jumps, titleOf, stops as handovers } from "./Facts.ts"
import { isQueued } from "./Limits.ts"
import { lateMillis } from "./Results.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check(run: Facts): Breaches {
  const isStarted = run.accepted("start").length > 0 ||
    run.family.some(({ seen }) => seen.some((visit) => isChild(run, visit) && visit.ended.isOk))
  if (isStarted && run.final === undefined && !run.isReported(run.key)) {
    yield breach("start", `${run.key} does not exist`)
  }
  for (const inspection of Object.values(run.history.inspections)) {
    // A parent or a limit may wait for a run that is blocked.
    const isHeldUp = inspection.runs.some((other) => other?.status === "blocked" || other?.status === "paused")
    if (!isHeldUp) yield* [...stops(run, inspection), ...waits(run, inspection)]
  }
  yield* [...pauses(run), ...slip(run), ...sharing(run)]
  if (run.restarts === 0 && isFinished(run.final)) {
    yield* [...outcome(run), ...answer(run), ...delay(run), ...children(run)]
  }
}

function* answer({ final, history: { answer, program }, index, key }: Facts): Breaches {
  if (index > 0 || !program.isAwaited) return
  const result = final!.status === "completed" ? (final!.result as ReadonlyArray<string>).join(" ") : undefined
  if (answer === undefined) yield breach("answer", `${key} has ended, and its execute still waits`)
  else if (answer.isOk ? answer.text !== result : result !== undefined) {
    yield breach("answer", `${key} has ${result ?? "failed"}, and its execute has got ${answer.text}`)
  }
}

const isChild = (run: Facts, { op }: Visit): boolean =>
  (op.kind === "execute" || op.kind === "start") && op.run === run.index

function* stops(run: Facts, { at, runs }: Inspection): Breaches {
  const details = runs[run.index]
  const request = run.accepted("interrupt", "kill").findLast(({ ended }) => ended.order < at.order)
  const mayBeRestarted = run.restarts > 0 && request !== undefined &&
    request.begun.millis < run.history.inspections.rested!.at.millis
  if (request !== undefined && !isFinished(details) && !mayBeRestarted) {
    yield breach("interrupt", `${run.key} is ${details?.status} days after its ${request.action.kind}`)
  }
}

function* waits(run: Facts, { at, runs }: Inspection): Breaches {
  const details = runs[run.index]
  if (details === undefined || isFinished(details) || isQueued(run, details)) return
  const awaited = run.awaitedAt(at.order)
  const mayWait = ({ op }: Visit): boolean => {
    if (op.kind === "wait") return op.timeoutMillis === undefined
    // dkv cannot see a promise that has ended with its process.
    if (isMistake(op)) return run.has([...crashes, ...handovers])
    if (op.kind !== "execute") return op.kind === "never"
    // With Effect, the interrupt of a child is that of its lane, which the history does not show.
    return !isFinished(runs[op.run]) || (!run.isAsync && isStopped(run.family[op.run]!))
  }
  const stuck = awaited.find((visit) => !mayWait(visit))
  if (stuck !== undefined || awaited.length === 0) {
    const what = stuck === undefined ? "nothing" : titleOf(stuck)
    yield breach("stuck", `${run.key} is ${details.status} for days, and its body waits for ${what}`)
  }
}

function* pauses(run: Facts): Breaches {
  const crashCount = run.chronicle.disturbances.filter(({ kind }) => crashes.includes(kind)).length
  for (const { at, details } of run.history.pauses.filter((pause) => pause.run === run.index)) {
    if (crashCount >= 3) continue
    if (run.mistakes.some((reason) => reason.test(String(details.error)))) continue
    if (!run.mayPause || /its body |withCompensation/.test(String(details.error))) {
      yield breach("pause", `${run.key} is paused: ${String(details.error)}`)
    }
    const loser = run.seen.filter(({ ended, op }) =>
      (op.kind === "race" || op.kind === "any") && ended.order < at.order
    )
      .flatMap(({ op }) => "lanes" in op && !op.isUntil ? op.lanes.flatMap((lane) => bareStepOf(lane) ?? []) : [])
      .find((step) =>
        !step.isShared && String(details.error).includes(`"${Names.present(run.history.program.number, step)}"`)
      )
    if (loser !== undefined && run.isAsync && run.restarts === 0 && run.lastRound === 0) {
      yield breach("pause", `${run.key} is paused by the loser of a race: ${String(details.error)}`)
    }
    const isStopped = run.accepted("interrupt", "kill").some(({ ended }) => ended.order < at.order)
    const isOfUndo = /by hand/.test(String(details.error))
    if (isStopped && !isOfUndo && run.restarts === 0 && !run.works.some(({ visit }) => visit.isUndo)) {
      yield breach("interrupt", `${run.key} is paused days after its interrupt: ${String(details.error)}`)
    }
  }
}

function* slip(run: Facts): Breaches {
  const { at, runs } = run.history.inspections.rested!
  const error = runs[run.index]?.status === "failed" ? JSON.stringify(runs[run.index]!.error) : ""
  // The program turns the defect of a child into a `Failure`.
  const isOwn = error.includes("a defect") && !error.includes("unexpected")
  // The older release fails by default.
  if (run.pausesAtBug && !run.passes.some(({ isOlder }) => isOlder) && isOwn && run.stopMillis > at.millis) {
    yield breach("slip", `${run.key} has failed with ${error}`)
  }
}

/** It looks at a child that awaits none itself, and at a parent that has awaited it well before anything else has gone wrong. */
function* sharing(run: Facts): Breaches {
  const { family, history } = run
  if (run.accepted("interrupt", "kill", "restart").length > 0 || !isStopped(run)) return
  if (run.ops.some(({ kind }) => kind === "execute")) return
  const others = family.flatMap((one) => one.accepted("interrupt", "kill", "restart").map(({ begun }) => begun.millis))
  const ends = history.passes.flatMap(({ visits }) => visits).filter((visit) => isChild(run, visit))
    .map((visit) => abandonmentOf(visit)?.millis ?? Infinity)
  const firstMillis = Math.min(...others, ...ends)
  for (const parent of family.filter((one) => one.accepted("interrupt", "kill", "restart").length === 0)) {
    // An interrupt may reach this parent too, and then a lane of its own may have failed.
    if (mayBeReached(parent) || parent.hasChanges) continue
    const victim = parent.visits.find((visit) =>
      visit.op.kind === "execute" && isChild(run, visit) && visit.ended?.text.includes("was interrupted") === true &&
      !isInParallel(visit) &&
      parent.firstVisit(visit).begun.millis + lateMillis < firstMillis &&
      !run.mayBeLate(parent.firstVisit(visit).begun.millis, firstMillis)
    )
    if (victim !== undefined) yield breach("spared", `${run.key} is interrupted, although ${parent.key} awaits it`)
  }
}

/** It has failed, but not by an error of its body. */
const isStopped = (run: Facts): boolean =>
  run.restarts > 0 || (run.final?.status === "failed" && JSON.stringify(run.final.error).search(/interrupt|kill/i) >= 0)

function* outcome(run: Facts): Breaches {
  const { final, key, lastRound, passes, script } = run
  const endings = passes.flatMap(({ ended, round }) => round === lastRound && ended !== undefined ? [ended] : [])
  const error = JSON.stringify(final!.error)
  if (final!.status === "completed") {
    const text = (final!.result as ReadonlyArray<string>).join(" ")
    if (lastRound < script.continues || !endings.some((ending) => ending.isOk && ending.text === text)) {
      yield breach("ending", `${key} has the result ${text}, which its body has not returned`)
    }
  } else if (isStopped(run)) {
    if (!mayBeStopped(run)) yield breach("foreign", `${key} has ended with ${error}`)
  } else if (run.accepted("kill").length === 0 && !endings.some(({ isOk }) => !isOk) && !hasFailedUndoing(run)) {
    yield breach("ending", `${key} has failed with ${error}, but its body has not`)
  }
}

/** An interrupted run ends with the error of its compensation. */
const hasFailedUndoing = (run: Facts): boolean =>
  mayBeStopped(run) && run.visits.some(({ ended, isUndo }) => isUndo && ended?.isOk === false)

const mayBeStopped = (run: Facts): boolean =>
  mayBeReached(run) || run.visits.some(({ op }) => op.kind === "execute" && isStopped(run.family[op.run]!))

/**
 * Whether an interrupt may have come from a caller or through a parent. `below` are the runs that this one leads to.
 * A parent passes an interrupt on even if it then ends with an error of its own:
 *
 *     A is interrupted, and so is its child B. B fails before it stops. Its child C is still interrupted.
 */
const mayBeReached = (run: Facts, below: ReadonlyArray<Facts> = []): boolean => {
  if (run.accepted("interrupt", "kill").length > 0) return true
  if (below.includes(run)) return false
  return run.family.some((parent) =>
    parent.visits.filter((visit) => isChild(run, visit)).some((visit) => {
      const hasFailed = parent.final?.status === "failed"
      const isInterrupted = isStopped(parent) || parent.accepted("interrupt", "kill").length > 0 ||
        (hasFailed && mayBeReached(parent, [...below, run]))
      // `start` starts nothing if the key has a run.
      if (visit.op.kind === "start") {
        return isInterrupted && visit.begun.order < (run.passes[0]?.begun.order ?? Infinity)
      }
      // A child that has ended with an error of its own was not interrupted, unless its parent had left it by then.
      const mayBeLeft = below.length === 0 || abandonmentOf(visit) !== undefined
      return isInterrupted || (mayBeLeft && (!parent.isAsync || hasFailed || visit.pass.round < parent.lastRound))
    })
  )
}

function* delay(run: Facts): Breaches {
  const request = run.accepted("interrupt", "kill")[0]
  if (request === undefined || run.has(jumps)) return
  const stoppedMillis = run.final!.stoppedMillis! - run.chronicle.epochMillis
  if (stoppedMillis > request.ended.millis + lateMillis && !run.mayBeLate(request.ended.millis, stoppedMillis)) {
    const seconds = Math.round((stoppedMillis - request.ended.millis) / 1000)
    yield breach("interrupt", `${run.key} has ended ${seconds} s after its ${request.action.kind}`)
  }
}

/** It looks only at a child that no other run and no caller has started. */
function* children(run: Facts): Breaches {
  const { at, runs } = run.history.inspections["rolled back"]!
  if (!isFinished(runs[run.index]) || !isStopped(run)) return
  if (!run.accepted("interrupt", "kill").some(({ ended }) => ended.order < at.order)) return
  for (const child of run.family.filter((child) => runs[child.index]?.status === "suspended")) {
    const starts = run.family.flatMap(({ visits }) => visits).filter((visit) => isChild(child, visit))
    const isOwn = starts.every(({ pass }) => pass.run === run.index && pass.round === run.lastRound)
    if (isOwn && child.accepted("start", "restart").length === 0) {
      yield breach("reach", `${run.key} is interrupted, but its child ${child.key} goes on`)
    }
  }
}
