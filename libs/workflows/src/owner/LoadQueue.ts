/**
 * The runs of one workflow that wait for memory to load their large values, in the order of their arrival. One of them may always go on,
 * whatever the memory has, because the runs that fill it may wait for that one.
 */
import { Effect } from "effect"

interface Waiter {
  readonly fits: () => boolean
  readonly admit: () => void
}

/** Mutable. */
export class LoadQueue {
  private readonly waiting = new Set<Waiter>()
  private readonly admitted = new Set<object>()

  /** `take` counts the memory of the run. It is called when the run may load. */
  enter(run: object, fits: () => boolean, take: () => void): Effect.Effect<void> {
    return Effect.callback((resume) => {
      const admit = (): void => {
        this.admitted.add(run)
        take()
        resume(Effect.void)
      }
      const waiter = { fits, admit }
      this.waiting.add(waiter)
      this.advance()
      return Effect.sync(() => void (this.waiting.delete(waiter) && this.advance()))
    })
  }

  /** The run has freed its memory. */
  leave(run: object): void {
    this.admitted.delete(run)
    this.advance()
  }

  private advance(): void {
    for (const waiter of this.waiting) {
      if (this.admitted.size > 0 && !waiter.fits()) return
      this.waiting.delete(waiter)
      waiter.admit()
    }
  }
}
