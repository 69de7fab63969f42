/**
 * A lock that lets one run at a time use a little of the reserve, while runs wait for space. Otherwise they could wait for each other:
 *
 *     250 runs wake together, and store their first steps. Now none has space for its end, so retention frees nothing.
 */
import { Effect } from "effect"

/** The run that holds the lock, and those that wait for it. */
export class ReserveLock {
  private holder: object | undefined
  private readonly waiting = new Set<() => void>()

  /** Whether this run has it. It gets it if no other one has. */
  take(run: object): boolean {
    return (this.holder ??= run) === run
  }

  release(run: object): void {
    if (this.holder !== run) return
    this.holder = undefined
    this.waiting.values().next().value?.()
  }

  /** Returns after a release. Each one wakes only the run that has waited longest. */
  readonly released: Effect.Effect<void> = Effect.callback<void>((resume) => {
    const wake = (): void => {
      this.waiting.delete(wake)
      resume(Effect.void)
    }
    this.waiting.add(wake)
    return Effect.sync(() => void this.waiting.delete(wake))
  })
}
