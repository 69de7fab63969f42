/**
 * Wakes one waiting fiber from synchronous code. For example, the code that fills a buffer wakes the fiber that empties
 * it. If no fiber waits, the next `wait` returns at once. Several raises before that wake it only once.
 */
import { Effect } from "effect"

export class Signal {
  private raised = false
  private waiter: ((effect: Effect.Effect<void>) => void) | undefined

  /** Wakes the waiting fiber. It runs at once, on the stack of the caller, until it suspends again. */
  raise(): void {
    const waiter = this.waiter
    if (waiter === undefined) {
      this.raised = true
      return
    }
    this.waiter = undefined
    waiter(Effect.void)
  }

  /** Waits for the next raise. Only one fiber may wait at a time. */
  readonly wait: Effect.Effect<void> = Effect.callback<void>((resume) => {
    if (this.raised) {
      this.raised = false
      return resume(Effect.void)
    }
    this.waiter = resume
    return Effect.sync(() => {
      if (this.waiter === resume) this.waiter = undefined
    })
  })
}
