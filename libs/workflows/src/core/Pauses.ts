/** Stops a run before it does harm. */
import type { State } from "./State.ts"
import { type Step, titleOf } from "./Step.ts"

/** The body has done what no replay can repeat. */
export const atBreach = (state: State, reason: string): void =>
  state.drain({ _tag: "Suspended", pause: { status: "paused", error: new Error(reason), isBreach: true } })

/** The run cannot undo these steps. Returns false if an operator has resumed it from that pause. The log then names each step. */
export const atUnreached = (state: State, steps: ReadonlyArray<Step>, text: string): boolean => {
  const { excused = [] } = state.journal.head ?? {}
  const named = steps.slice(0, 10)
  if (named.every(({ key }) => excused.includes(key))) {
    for (const step of steps) state.act({ _tag: "Warn", step, text, isLoss: true })
    return false
  }
  const error = new Error(`${named.map(titleOf).join(", and ")} ${text}. Then resume the run`)
  state.phase = {
    _tag: "Draining",
    outcome: { _tag: "Suspended", pause: { status: "paused", error, unreached: named.map(({ key }) => key) } }
  }
  return true
}
