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
  private resume: ((effect: Effect.Effect<void>) => void) | undefined
  private rung = false

  constructor(dispatcher: Scheduler.SchedulerDispatcher) {
    this.dispatcher = dispatcher
    const sleep = Effect.callback<void>((resume) => {
      this.resume = resume
      return Effect.sync(() => {
        this.resume = undefined
      })
    })
    this.wait = Effect.suspend(() => {
      if (!this.rung) return sleep
      this.rung = false
      return Effect.void
    })
  }

  ringUnsafe(): void {
    if (this.rung) return
    this.rung = true
    if (this.resume !== undefined) this.dispatcher.scheduleTask(this.wake, 0)
  }

  private readonly wake = (): void => {
    const resume = this.resume
    if (resume === undefined) return
    this.resume = undefined
    this.rung = false
    resume(Effect.void)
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
