/**
 * Finds the call that a compensation has died of, so that the core can try it again. No step may have followed its result:
 *
 *     In `putBack().catch(alertAndThrow)`, a replay comes to the recorded `alert` only through the defect of `putBack`.
 */
import { Cause } from "effect"
import * as Causes from "@dkv/shards/base/errors/Causes"
import type { State } from "../core/State.ts"
import type { Step } from "../core/Step.ts"

/** The calls of the compensations of one body that have ended with a defect. */
export class FailedUndoCalls {
  private readonly state: State
  /** Each has the text of its defect, and the number of steps that the body had asked for when it got that. */
  private readonly calls: Array<{ readonly call: Step; readonly reason: string; readonly askedCount: number }> = []

  constructor(state: State) {
    this.state = state
  }

  onResult(call: Step): void {
    const { exit, isUndo, kind } = call.entry
    if (!isUndo || kind !== "call" || exit?._tag !== "Failure") return
    const askedCount = this.state.cursor.taken.size
    for (const each of exit.cause) {
      if (each._tag !== "Die") continue
      this.calls.push({ call, askedCount, reason: Causes.reasonOf(Cause.die(Causes.decode(each.defect))) })
    }
  }

  /** The compensation may have wrapped the defect of that call. It may also have caught it, and died of its `own` error. */
  find(reason: string): Step | "own" | undefined {
    const { cursor, last } = this.state
    if (cursor.missing(true) !== undefined) return undefined
    const calls = this.calls.filter(({ askedCount }) => askedCount === cursor.taken.size)
    const cause = calls.find((each) => reason.includes(each.reason))
    return cause?.call ?? (calls.some(({ call }) => call === last) ? "own" : undefined)
  }
}
