/** The rules for the option `undo`, and for compensations. Source: `undo.md`. */
import { isFinished, type Moment, type Visit, type Work } from "../execution/History.ts"
import * as Names from "../language/Names.ts"
import {
  abandonmentOf,
  ancestorsOf,
  byAddress,
  commitMillis,
  crashes,
  type Facts,
  isInParallel,
  titleOf
} from "./Facts.ts"
import { breach, type Breaches } from "./Rules.ts"
import type { Compensated } from "../language/Program.ts"

export function* check(run: Facts): Breaches {
  for (const { undoes, visit } of run.undos) {
    const isOwn = run.works.some(({ key, visit: { address } }) =>
      address === visit.address && undoes === `${address} ${key}`
    )
    if (!isOwn && run.restarts === 0) {
      yield breach("result", `the undo of ${titleOf(visit)} has got the receipt ${undoes}`)
    }
  }
  // A restart undoes nothing.
  if (run.restarts > 0 || !isFinished(run.final)) return
  for (const works of byAddress(run.works.filter(({ step }) => step.undo !== undefined))) yield* step(run, works)
  for (const visits of byAddress(run.visits.filter(({ op }) => op.kind === "compensated"))) {
    yield* compensation(run, visits)
  }
  if (run.final!.status === "failed" && !run.hasChanges) yield* order(run)
}

const hasFailed = (run: Facts, { pass }: Visit): boolean =>
  run.final!.status === "failed" && pass.round === run.lastRound

const isKilled = (run: Facts): boolean => run.accepted("kill").length > 0

function* step(run: Facts, works: ReadonlyArray<Work>): Breaches {
  const { step, visit } = works[0]!
  const { number } = run.history.program
  const isUndone = run.undos.some((undo) => undo.visit.address === visit.address && undo.ended !== undefined)
  const seen = run.seen.filter(({ address }) => address === visit.address)
  const names = [Names.former(number, step), Names.present(number, { ...step, isRenamed: true })]
  const isExcused = isKilled(run) || run.accepted("skip").some(({ action }) => action.step === step.id) ||
    run.chronicle.log.some(({ isError, text }) => isError && names.some((name) => Names.isIn(text, name)))
  const isOwed = works.some(({ hasEffect }) => hasEffect) && !isUndone && !isExcused
  if (hasFailed(run, visit)) {
    if (isOwed) yield breach("undone", `${run.key} has failed, and has not undone ${titleOf(visit)}`)
    return
  }
  const endings = run.passes.flatMap(({ ended, round }) => round === visit.pass.round && ended?.isOk ? [ended] : [])
  const isKept = seen.some((each) =>
    run.isAsync
      ? each.ended.order < (each.pass.ended?.order ?? 0)
      : each.pass.ended?.text.split(" ").includes(each.ended.text)
  )
  if (isUndone && isKept) yield breach("kept", `${run.key} has got the result of ${titleOf(visit)}, and has undone it`)
  const hasLost = run.isAsync
    ? works.every(({ ended }) =>
      ended?.how !== "returned" || endings.every(({ millis }) => millis + commitMillis < ended.millis)
    )
    : true
  const isUnseen = run.visits.every(({ address, ended }) => address !== visit.address || ended === undefined)
  if (isOwed && hasLost && isUnseen && visit.pass.round === run.lastRound) {
    yield breach("undone", `${run.key} has not waited for ${titleOf(visit)}, and has not undone it`)
  }
}

function* compensation(run: Facts, visits: ReadonlyArray<Visit>): Breaches {
  const visit = visits[0]!
  if (visit.op.kind !== "compensated") return
  const { compensation, work } = visit.op
  if (!hasFailed(run, visit)) {
    if (undoingOf(run, visit).length > 0) yield breach("kept", `${run.key} has run the compensation ${visit.address}`)
    return
  }
  const inner = run.visits.filter(({ parent }) => parent?.address === visit.address)
  // A body that returns leaves the losers of its races behind, also if an interrupt comes right after that.
  const mayBeCut = isInParallel(visit) && visits.some(({ ended, pass }) => !ended && pass.ended?.isOk)
  const hasSucceeded = run.seen.some(({ address, ended }) => address === visit.address && ended.isOk) ||
    (work.kind === "call" && !mayBeCut && run.history.tally.includes(inner[0]!.address)) ||
    (work.kind === "step" && mustEnd(run, inner[0]!))
  const hasEnded = compensation.length === 0 ||
    inner.some(({ ended, isUndo, op }) =>
      isUndo && ended !== undefined && (!ended.isOk || op.id === compensation.at(-1)!.id)
    )
  if (hasSucceeded && !hasEnded && !isKilled(run) && !isUnreached(run, visit.op)) {
    yield breach("undone", `${run.key} has failed, and has not run the compensation of ${titleOf(inner[0]!)}`)
  }
}

/** An operator has resumed the run without that compensation, or the log names one that a promise has held back. */
const isUnreached = (run: Facts, { hasGap, isForked }: Compensated): boolean =>
  run.chronicle.log.some(({ text }) =>
    Names.isIn(text, run.key) &&
    ((isForked && /is paused.*(of another fiber|lacks a compensation)/.test(text)) ||
      (hasGap && text.includes("run.undo behind that")))
  )

/** "If the run fails at once, the steps beside the failure end first." This holds for a healthy step that no race can cut off. */
const mustEnd = (run: Facts, visit: Visit): boolean =>
  !run.hasChanges && !run.has(crashes) &&
  !run.ops.some((op) => op.kind === "sleep" && op.isTimeout) &&
  ancestorsOf(visit).every(({ op }) => ["compensated", "all", "loop", "branch"].includes(op.kind)) &&
  run.works.some(({ step, visit: { address } }) =>
    address === visit.address && step.trouble === undefined && !step.isInterruptible
  )

/** When the outside world has seen its undo. A send arrives at any later time. */
const undoingOf = (run: Facts, { address }: Visit): Array<Moment> => {
  const isPart = ({ isUndo, parent }: Visit) => isUndo && parent!.address === address
  const calls = run.visits.filter((visit) => isPart(visit) && visit.op.kind === "call")
  return [
    ...run.undos.filter(({ visit }) => visit.address === address).map(({ begun }) => begun),
    ...run.works.filter(({ visit }) => isPart(visit)).map(({ begun }) => begun),
    ...calls.flatMap((call) => run.history.deliveries.get(call.address) ?? [])
  ]
}

function* order(run: Facts): Breaches {
  const done = run.seen.filter((visit) =>
    hasFailed(run, visit) && visit.ended.isOk &&
    (run.isAsync ? abandonmentOf(visit) === undefined : !isInParallel(visit))
  )
  const undone = done.map((visit) => ({ visit, orders: undoingOf(run, visit).map(({ order }) => order) }))
  for (const earlier of undone.filter(({ orders }) => orders.length > 0)) {
    const from = Math.min(...earlier.orders)
    const later = undone.find(({ orders, visit }) =>
      visit.pass === earlier.visit.pass && visit.begun.order > earlier.visit.ended.order && Math.max(...orders) > from
    )
    if (later !== undefined) {
      yield breach("order", `${titleOf(earlier.visit)} was undone before ${titleOf(later.visit)}`)
    }
    const work = byAddress(run.works).find(([first]) => !first!.visit.isUndo && first!.begun.order > from)?.[0]
    if (work !== undefined && work.step.undo === undefined) {
      yield breach("order", `${titleOf(work.visit)} has begun after the undo of ${titleOf(earlier.visit)}`)
    }
  }
}
