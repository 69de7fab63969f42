/**
 * The attempts of a step. Those that have failed are stored, so the run can leave the memory between them.
 *
 * An attempt that ends with its process counts too. For that, the entry must show that it is running. A short attempt of a
 * healthy run does without that commit. It is noted before it begins only if there has been a crash. Any other attempt is noted once it is slow.
 */
import * as Limits from "@dkv/shards/base/Limits"
import * as RetryAfter from "@dkv/shards/base/time/RetryAfter"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { Attempted } from "./Input.ts"
import * as Reopening from "./inner/Reopening.ts"
import * as Results from "./Results.ts"
import type { State } from "./State.ts"
import { type Policy, type Step, titleOf } from "./Step.ts"
import * as Suspension from "./inner/Suspension.ts"
import type { Turn } from "../limits/Limiter.ts"
import * as LimitRules from "../limits/LimitRules.ts"
import * as Aborts from "./Aborts.ts"

export const defaults: Policy = {
  attemptsMax: Infinity,
  forMillis: Limits.stepRetryMillis,
  delayMillis: Limits.attemptPauseMillis,
  delayMillisMax: Limits.stepPauseMillisMax,
  atEnd: "pause"
}

/** Starts the next attempt when its time has come. */
export const run = (state: State, step: Step): void => {
  const { policy } = step.request
  if (policy?.isInterruptible === true && state.stops(step)) step.abortedBy = "run"
  if (step.abortedBy !== undefined) return Aborts.end(state, step)
  if (step.entry.attempts?.isRunning === true) return onLost(state, step)
  // The next pass would no longer know that an attempt may have run.
  if (step.isInDoubt && policy !== undefined && step.entry.attempts === undefined) {
    if (state.isUnwanted(step) || policy.limit !== undefined) state.save(step, { attempts: attemptsOf(state, step) })
  }
  if (isGivenUp(state, step)) return giveUp(state, step)
  const { attempts, dueAt = 0, turns = 0 } = step.entry
  // A replay must not give a loser a new series of attempts.
  if (attempts?.error !== undefined && attempts.series === undefined && step.request.hasLost?.() === true) {
    if (state.isUnwanted(step)) return giveUp(state, step)
    return pause(state, step, `${titleOf(step)} has failed in attempt ${attempts.count}: ${attempts.error}`)
  }
  // The first late attempt does not wait for the pause of the policy, which may be hours.
  const isHurried = state.isUnwanted(step) && !attempts?.late && turns === 0
  if (state.now < dueAt && !isHurried && !state.hurried.has(step.key)) return state.waitUntil(step, dueAt)
  state.hurried.delete(step.key)
  // The time by which an attempt is late, as after a hold or an outage, does not count for `retry.for`.
  if (attempts?.series !== undefined && dueAt > 0 && state.now > dueAt) {
    const series = [attempts.series[0] + state.now - dueAt, attempts.series[1]] as const
    step.entry = { ...step.entry, dueAt: state.now, attempts: { ...attempts, series } }
  }
  state.steps.move(step, "working")
  if (policy?.limit === undefined) return begin(state, step)
  // The ticket is in the journal before it is in the queue, so the run gives it up however it ends.
  if (step.entry.ticket === undefined) {
    // The steps of one moment keep their order.
    const turn = `${state.now.toFixed()}-${String(state.tickets++).padStart(6, "0")}`
    state.save(step, { ticket: LimitRules.ticketOf(policy.limit, `${turn}-${state.keyOf(step).slice(0, 16)}`) })
  }
  state.steps.listen(step, LimitRules.topicOf(step.entry.ticket!.id))
  state.act({ _tag: "Admit", step, needsTurn: LimitRules.needsTurn(policy.limit, step.entry, state.now) })
}

/** An operator wants the next attempts now. Returns the steps to wake. A replay may come to further ones later. */
export const endBackoffs = (state: State): Array<Step> => {
  const keys = state.journal.entries.values().filter(Format.isInBackoff).map(Format.keyOf).toArray()
    .filter((key) => state.steps.open.get(key)?.state !== "working")
  for (const key of keys) state.hurried.add(key)
  return keys.flatMap((key) => state.steps.open.get(key) ?? [])
}

export const onAdmitted = (state: State, step: Step, { at, isReserved, waitsFor }: Turn): void => {
  if (step.abortedBy !== undefined) return Aborts.end(state, step)
  if (!isReserved || at! > state.now) {
    step.entry = { ...step.entry, waitsFor, ...isReserved && { dueAt: at, turns: (step.entry.turns ?? 0) + 1 } }
    return state.waitUntil(step, step.isWoken ? 0 : at)
  }
  step.entry = { ...step.entry, turns: undefined, waitsFor: undefined }
  if (isGivenUp(state, step)) giveUp(state, step)
  else if (state.startsWork) begin(state, step)
  else state.waitUntil(step, 0)
}

export const onSlow = (state: State, step: Step): void => {
  if (step.request.policy === undefined || step.entry.attempts?.isRunning === true) return
  state.save(step, { attempts: { ...attemptsOf(state, step), isRunning: true } })
}

export const onAttempted = (state: State, step: Step, attempted: Attempted): void => {
  const isSuspended = attempted._tag === "Parked" && attempted.pause === undefined && step.suspension !== undefined
  if (isSuspended && step.abortedBy === undefined) Reopening.onAbandoned(state, step)
  else Reopening.forget(state, step)
  if (attempted._tag !== "Parked" || step.abortedBy !== undefined) Suspension.end(state, step)
  if (step.abortedBy !== undefined) return Aborts.end(state, step, attempted)
  switch (attempted._tag) {
    case "Result":
      return Results.end(state, step, attempted.exit, attempted.changes !== undefined)
    case "Error":
      if (step.request.policy !== undefined) return onError(state, step, attempted)
      state.steps.move(step, "parked")
      if (!step.isAwaited) {
        const text = `has no result, so it is not undone. Check whether it has taken effect: ${attempted.reason}`
        return state.act({ _tag: "Warn", step, text, isLoss: true })
      }
      return state.drain({
        _tag: "Blocked",
        reason: `${titleOf(step)} has died: ${attempted.reason}`,
        stack: attempted.stack
      })
    case "Wait":
      return state.waitUntil(step, step.isWoken ? 0 : attempted.until)
    case "Parked":
      if (step.request.outlastsBody === true) keepKey(state, step)
      step.isInDoubt = false
      step.pause = state.phase._tag === "Stopping" ? undefined : attempted.pause
      state.steps.move(step, step.pause === undefined ? "parked" : "paused")
      return forgetRunning(state, step)
  }
}

/** An attempt ends in order without a result, so the next pass must not count it as lost. */
export const forgetRunning = (state: State, step: Step): void => {
  const { attempts } = step.entry
  if (attempts?.isRunning === true) state.save(step, { attempts: { ...attempts, isRunning: undefined } })
}

/** Stores the idempotency key of a step that may have begun. */
export const keepKey = (state: State, step: Step): void => {
  const mayHaveBegun = step.state === "working" || step.isInDoubt
  if (
    mayHaveBegun && step.request.policy !== undefined && step.entry.attempts === undefined &&
    step.entry.exit === undefined
  ) {
    state.save(step, { attempts: attemptsOf(state, step) })
  }
}

const attemptsOf = (state: State, step: Step): Format.Attempts =>
  step.entry.attempts ?? { count: 0, key: state.keyOf(step), firstName: step.request.firstName }

const begin = (state: State, step: Step): void => {
  const { attempts } = step.entry
  if (step.isInDoubt || attempts?.lost !== undefined) onSlow(state, step)
  Reopening.onBegin(state, step)
  state.act({ _tag: "Attempt", step, key: state.keyOf(step), attempt: (attempts?.count ?? 0) + 1 })
}

/**
 * An attempt that has failed may have taken effect:
 *
 *     "charge" times out after the bank has booked it, and then the run is interrupted.
 *
 * So a call, or a step with an undo, keeps its policy once it has begun, and is undone if an attempt succeeds. If none does, the run
 * pauses (`Ending.ts`). Any other step gets an attempt only after a crash, because the body may still add a compensation for its result.
 */
const isGivenUp = (state: State, step: Step): boolean => {
  const { attempts } = step.entry
  const { isAlwaysWanted, kind, outlastsBody, policy } = step.request
  if (!state.isUnwanted(step) || isAlwaysWanted === true) return false
  // An attempt that ends its process must not be reopened for ever.
  if (Reopening.isDue(state, step)) return (attempts?.lost ?? 0) >= Limits.lostAttemptsMax
  // A compensation may follow a read, but a body that polls must come to an end.
  if (kind === "read") return state.lateReads++ >= Limits.lateReadsMax
  if (policy === undefined) return kind !== "activity" || !step.isInDoubt
  if (attempts === undefined || attempts.hasNoEffect === true) return true
  const { error, late = 0, lost = 0, series } = attempts
  if (error !== undefined && series === undefined && outlastsBody === true) return true
  return (outlastsBody !== true && late >= Number(step.isInDoubt)) || lost >= Limits.lostAttemptsMax
}

/** Whether the run has given this step up, although it may have an effect to undo. With `atEnd: "fail"`, it counts as failed. */
export const isUnknown = ({ entry: { attempts, exit }, request }: Step): boolean =>
  request.outlastsBody === true && request.policy!.atEnd === "pause" && exit === undefined &&
  attempts?.error !== undefined &&
  attempts.hasNoEffect !== true

/** The same for a step without an undo that would get further attempts. After its last one, an operator has been told of it. */
export const isCutInBackoff = (
  { entry: { attempts, exit }, isAwaited, request: { hasLost, outlastsBody, policy } }: Step
): boolean =>
  isAwaited && outlastsBody !== true && policy?.atEnd === "pause" && policy.isInterruptible !== true &&
  exit === undefined &&
  attempts?.error !== undefined && attempts.series !== undefined && attempts.hasNoEffect !== true &&
  hasLost?.() !== true

const giveUp = (state: State, step: Step): void => {
  state.steps.move(step, "parked")
  if (step.entry.ticket !== undefined) state.act({ _tag: "Cut", step })
}

/** The entry shows an attempt of an earlier pass, which has never ended. */
const onLost = (state: State, step: Step): void => {
  const attempts = attemptsOf(state, step)
  step.isInDoubt = true
  step.entry = { ...step.entry, attempts: { ...attempts, lost: (attempts.lost ?? 0) + 1 } }
  const reason = "its process has ended, or has lost its shard, during the attempt"
  onError(state, step, { _tag: "Error", reason, isMistake: false }, true)
}

const onError = (state: State, step: Step, failed: Extract<Attempted, { _tag: "Error" }>, isLost = false): void => {
  const { isMistake, reason: error, stack } = failed
  const { now } = state
  const policy = step.request.policy!
  const before = attemptsOf(state, step)
  const count = before.count + 1
  const series = before.series ?? [now, before.count]
  const isLate = state.isUnwanted(step)
  const late = (before.late ?? 0) + Number(isLate && !isLost)
  const attempts = {
    count,
    error,
    stack,
    series,
    key: before.key,
    firstName: before.firstName,
    late,
    lost: before.lost,
    hasNoEffect: failed.hasNoEffect || undefined
  }
  // A lost attempt still has its place in a limit.
  const ticket = isLost ? step.entry.ticket : undefined
  const backoff = backoffMillis(state, policy, count - series[1])
  const millis = isLost ? 0 : RetryAfter.pauseMillis(failed.retryAfter, backoff, now)
  // A lost attempt may be noticed days later, when no other has had a chance. A fallback must not wait for a long `retryAfter`.
  const endsAt = now + (policy.atEnd === "fail" && millis > backoff ? millis : 0)
  const isTimeUp = !isLost && endsAt - series[0] >= policy.forMillis
  // A stop must not fail a run for good.
  const isSpared = failed.isByShutdown === true && policy.atEnd === "fail"
  const isCancelled = isLate && step.hasInterruptedChild && step.request.outlastsBody !== true
  const isLast = isMistake || failed.isLast === true || isCancelled ||
    (!isSpared && (count - series[1] >= policy.attemptsMax || isTimeUp)) ||
    (before.lost ?? 0) >= Limits.lostAttemptsMax
  // A result drops the ticket from the journal, so the step releases its place first.
  if (isLast && ticket !== undefined) {
    state.steps.move(step, "working")
    return state.act({ _tag: "Release", step, attempted: { ...failed, isLast: true } })
  }
  if (isLast) {
    state.save(step, { attempts: { ...attempts, series: undefined, lost: undefined }, dueAt: undefined, ticket })
    if (!isLate) return exhaust(state, step, `${titleOf(step)} has failed in attempt ${count}`, failed)
    if (!isUnknown(step)) warnOfLoss(state, step)
    return state.steps.move(step, "parked")
  }
  state.save(step, { attempts, turns: undefined, dueAt: Math.ceil(now + millis), ticket })
  if (isGivenUp(state, step)) warnOfLoss(state, step)
  else state.act({ _tag: "Warn", step, text: `has failed, and is tried again: ${error}`, stack, isLoss: false })
  state.waitUntil(step, isGivenUp(state, step) ? 0 : step.entry.dueAt)
}

const backoffMillis = ({ jitter }: State, { delayMillis, delayMillisMax }: Policy, failures: number): number =>
  Math.min(delayMillis * 2 ** Math.min(failures - 1, 64), delayMillisMax) * (1 + jitter / 4)

const exhaust = (
  state: State,
  step: Step,
  message: string,
  { cause, isMistake }: Extract<Attempted, { _tag: "Error" }>
): void => {
  const { error, stack } = step.entry.attempts!
  if (step.request.policy?.atEnd === "fail" && !isMistake) {
    if (step.request.outlastsBody === true) warnOfLoss(state, step)
    // The body may show this message to a visitor, so the text of the program's error is only in its cause.
    const defect = Exits.defect(cause === undefined ? `${message}: ${error}` : message, cause)
    return Results.end(state, step, Exits.withStack(defect, stack))
  }
  if (step.request.hasLost?.() === true) {
    const text = `has lost a race and has used its attempts, so the run goes on without it: ${error}`
    state.act({ _tag: "Warn", step, text, stack, isLoss: false })
  }
  pause(state, step, `${message}: ${error}`)
}

/** The run pauses with it, unless it has lost a race. */
const pause = (state: State, step: Step, message: string): void => {
  step.pause = { status: "paused", error: new Error(message), stack: step.entry.attempts?.stack }
  state.steps.move(step, "paused")
}

const warnOfLoss = (state: State, step: Step): void => {
  const { error, hasNoEffect, stack } = step.entry.attempts!
  if (hasNoEffect) return
  const text = `has no result, so it is not undone. Check whether it has taken effect: ${error}`
  state.act({ _tag: "Warn", step, text, stack, isLoss: true })
}
