/** Decides when a run that only waits is evicted: it is stored as suspended, and may then stay in the cache. This is all that time decides. */
import { Context } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import type { Body } from "../body/Body.ts"
import * as Task from "../body/Task.ts"

/** A body in Effect stays in the cache from so many steps on. */
const cachedEffectStepsMin = 32

/** The least time for which a run that only waits stays. A strict test has 0, so that each wait leads to a replay, and so does a success. */
export const IdleRunMillis: Context.Reference<number> = Context.Reference<number>("@dkv/actors/LingerMillis", {
  defaultValue: () => Limits.idleRunMillis
})

export interface Setting {
  /** Whether other runs wait for its place. */
  readonly isCrowded: boolean
  /** The clock of a test may stand still. */
  readonly isTestClock: boolean
}

/** How long the run waits before it leaves. */
export const millisOf = ({ dependencies, state, style }: Body, { isCrowded, isTestClock }: Setting): number => {
  const linger = style === "plain" && isTestClock ? 0 : Context.get(dependencies.context, IdleRunMillis)
  if (isCrowded) return linger
  const isCostly = state.steps.in.waiting.values().some((step) => {
    const { isBrief, isResident } = Task.of(step)
    return isResident === true || (isBrief === true && (state.isUndoing || step.parent !== undefined))
  })
  const replayMillis = linger === 0 ? 0 : state.journal.entries.size * Limits.idleRunPerStepMillis
  return linger + Math.min(isCostly ? Infinity : replayMillis, Limits.briefMillis)
}

/**
 * A body in the cache has no attempt, and only a message can move it on. One in Effect releases its resources when it leaves, and other
 * runs may need them. So it stays only if its replay is costly, and its scope is empty.
 */
export const fitsCache = ({ scope, state: { journal, phase, steps }, style }: Body): boolean => {
  const isParked = phase._tag === "Running" && steps.in.parked.values().some(({ isAwaited }) => isAwaited)
  const isLong = style === "effect" && journal.entries.size >= cachedEffectStepsMin && scope?.state._tag !== "Open"
  return steps.in.working.size === 0 && !isParked && (style === "async" || isLong)
}
