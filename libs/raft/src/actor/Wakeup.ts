/**
 * Lets an actor sleep until there is work. Several rings before it wakes count as one. It wakes in a separate turn of
 * the scheduler, never on the stack of the caller that rang. Only one fiber may wait.
 */
import { Effect } from "effect"
import type { Scheduler } from "effect"

export class Wakeup {
  /** Waits until `ringUnsafe` is called. Returns at once if that happened since the last wait. */
  readonly wait: Effect.Effect<void>
  private readonly dispatcher: Scheduler.SchedulerDispatcher
  private waiter: (() => void) | undefined
  private rung = false

  constructor(dispatcher: Scheduler.SchedulerDispatcher) {
    this.dispatcher = dispatcher
    const sleep = this.repeat(() => false)
    this.wait = Effect.suspend(() => {
      if (!this.rung) return sleep
      this.rung = false
      return Effect.void
    })
  }

  /**
   * Calls `work` after each ring, until it returns false. If it throws, the effect dies. The fiber sleeps meanwhile, because
   * to resume it costs more than a short piece of work.
   */
  repeat(work: () => boolean): Effect.Effect<void> {
    return Effect.callback<void>((resume) => {
      this.waiter = () => {
        const exit = exitOf(work)
        if (exit === undefined) return
        this.waiter = undefined
        resume(exit)
      }
      if (this.rung) this.dispatcher.scheduleTask(this.wake, 0)
      return this.leave
    })
  }

  ringUnsafe(): void {
    if (this.rung) return
    this.rung = true
    if (this.waiter !== undefined) this.dispatcher.scheduleTask(this.wake, 0)
  }

  private readonly wake = (): void => {
    if (this.waiter === undefined || !this.rung) return
    this.rung = false
    this.waiter()
  }

  private readonly leave = Effect.sync(() => {
    this.waiter = undefined
  })
}

/** Undefined if the work goes on. */
const exitOf = (work: () => boolean): Effect.Effect<void> | undefined => {
  try {
    return work() ? undefined : Effect.void
  } catch (defect) {
    return Effect.die(defect)
  }
}

/** A wake-up whose waiter runs on the scheduler of the present fiber. */
export const make: Effect.Effect<Wakeup> = Effect.withFiber((fiber) =>
  Effect.succeed(new Wakeup(fiber.currentDispatcher))
)

/** A function that creates wake-ups outside of an effect, on the scheduler of the present fiber. */
export const maker: Effect.Effect<() => Wakeup> = Effect.withFiber((fiber) => {
  const dispatcher = fiber.currentDispatcher
  return Effect.succeed(() => new Wakeup(dispatcher))
})
