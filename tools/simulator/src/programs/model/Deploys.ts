/** The rules for runs that meet other code. Source: `deploys.md`. */
import type { Inspection, Pass } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import { changeOf, type Op } from "../language/Program.ts"
import { commitMillis, crashes, type Facts, isInParallel, jumps, stops, titleOf } from "./Facts.ts"
import { lateMillis } from "./Results.ts"
import { breach, type Breaches } from "./Rules.ts"

export function* check(run: Facts): Breaches {
  for (const inspection of Object.values(run.history.inspections)) {
    if (inspection.runs[run.index]?.status === "blocked") yield* blocked(run, inspection)
  }
  if (run.restarts === 0) yield* [...rollback(run), ...markers(run), ...sleeps(run)]
}

const passesBefore = (run: Facts, { at }: Inspection): Array<Pass> => {
  const passes = run.passes.filter(({ begun }) => begun.order < at.order)
  return passes.filter(({ round }) => round === passes.at(-1)!.round)
}

const hasGoneBack = (passes: ReadonlyArray<Pass>): boolean =>
  passes.some(({ release }, at) => release === "first" && passes[at - 1]?.release === "next")

/** The changes that "Change a workflow" lists. */
const isSafe = (op: Op): boolean =>
  [undefined, "added with since", "removed with since", "renamed with formerly"].includes(changeOf(op))

/** The changelog covers these: a run that waits at a bug, and a compensation of another fiber. */
const needsUpgradeStep = (run: Facts, passes: ReadonlyArray<Pass>): boolean =>
  passes[0]?.isOlder === true && (run.pausesAtBug || run.ops.some((op) => op.kind === "compensated" && op.isForked))

function* blocked(run: Facts, inspection: Inspection): Breaches {
  const passes = passesBefore(run, inspection)
  const title = `${run.key} is blocked on the ${inspection.release} release`
  const reason = String(inspection.runs[run.index]!.error)
  if (needsUpgradeStep(run, passes)) return
  // A fix that adds a compensation comes too late for an undoing.
  if (run.isMended && run.ops.some((op) => op.kind === "compensated" && op.hasGap)) return
  const other = passes.findLast(({ release }) => release !== inspection.release)
  const isSkipped = run.accepted("skip").length > 0
  if (other === undefined || !run.hasChanges || (run.ops.every(isSafe) && !hasGoneBack(passes) && !isSkipped)) {
    yield breach("blocked", `${title}: ${reason}`)
    return
  }
  const work = run.works.find(({ begun, visit: { pass } }) =>
    passes.includes(pass) && pass.begun.order > other.begun.order && begun.order < inspection.at.order
  )
  if (work !== undefined && run.restarts === 0 && !isSkipped) {
    yield breach("blockedLate", `${title}, after ${titleOf(work.visit)} has worked there: ${reason}`)
  }
}

/** A run that the next release has blocked at once has recorded nothing of it. */
function* rollback(run: Facts): Breaches {
  const { rested, "rolled back": rolledBack } = run.history.inspections
  const isBlocked = (inspection: Inspection) => inspection.runs[run.index]?.status === "blocked"
  if (rested!.release !== "next" || !isBlocked(rested!) || !isBlocked(rolledBack!)) return
  const passes = passesBefore(run, rested!)
  if (hasGoneBack(passes) || run.accepted("skip").length > 0 || needsUpgradeStep(run, passes)) return
  yield breach("rollback", `${run.key} is still blocked: ${String(rolledBack!.runs[run.index]!.error)}`)
}

function* markers(run: Facts): Breaches {
  for (const marker of run.seen.filter(({ op }) => op.kind === "since")) {
    const { pass } = marker
    const isNew = marker.ended.text.startsWith(`${marker.path}=true`)
    const old = run.passes.filter(({ begun, release, round }) =>
      release === "first" && round === pass.round && begun.order < pass.begun.order
    )
    if (marker.ended.isOk && !isNew && old.length === 0) {
      yield breach("since", `${titleOf(marker)} is false in a new run`)
    }
    if (!isNew || isInParallel(marker) || run.ops.some((op) => changeOf(op) === "moved")) continue
    const later = pass.visits.filter(({ begun, isUndo, op }) =>
      op.kind === "step" && !isUndo && begun.order > marker.ended.order
    )
    const passed = run.seen.find((visit) =>
      old.includes(visit.pass) && visit.ended.order < run.firstVisit(marker).begun.order && !isInParallel(visit) &&
      later.some(({ address }) => address === visit.address)
    )
    const waited = pass.visits.find((visit) =>
      (visit.op.kind === "wait" || visit.op.kind === "sleep") && !visit.isUndo &&
      visit.begun.order > marker.ended.order &&
      old.some((one) => run.realPasses.includes(one) && one.visits.includes(run.firstVisit(visit))) &&
      run.firstVisit(visit).begun.millis + lateMillis < run.firstVisit(marker).begun.millis &&
      !run.has(
        [...stops, ...crashes, ...jumps],
        run.firstVisit(visit).begun.millis - commitMillis,
        run.firstVisit(visit).begun.millis + lateMillis
      )
    )
    if (waited !== undefined && !run.hasBreach) {
      yield breach("since", `${titleOf(marker)} is true, but the old code has waited at ${titleOf(waited)}`)
    }
    if (passed !== undefined) {
      yield breach("since", `${titleOf(marker)} is true, but the old code has done ${titleOf(passed)}`)
    }
  }
}

function* sleeps(run: Facts): Breaches {
  const { number } = run.history.program
  // A sleep that the older release lacks is stored with its time in the past, and does not wait.
  for (const op of run.has(jumps) || run.passes[0]?.isOlder ? [] : run.ops) {
    if (op.kind !== "sleep" || op.change !== "renamed" || op.millis < 2 * commitMillis) continue
    const names = [Names.former(number, op), Names.present(number, { ...op, isRenamed: true })]
    const [one, other] = names.map((name) => run.final?.steps.find((step) => step.name === name))
    const [first, second] = (one?.startedMillis ?? 0) < (other?.startedMillis ?? 0) ? [one, other] : [other, one]
    if (first?.status !== "completed" || second?.dueMillis === undefined) continue
    if (first.stoppedMillis! < second.startedMillis && second.dueMillis > second.startedMillis + commitMillis) {
      yield breach("sleptAgain", `${run.key} has slept as ${first.name}, and again as ${second.name}`)
    }
  }
}
