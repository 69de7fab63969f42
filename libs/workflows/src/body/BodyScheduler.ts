/** The scheduler of one body. Its fibers run only in its turns, so they take the same path in every replay. */
import { type Clock, Duration, Effect, type Scheduler } from "effect"

export interface Owner {
  readonly isInTurn: () => boolean
  /** Other code has woken a fiber, which stops where it is. */
  readonly onStray: () => void
}

/** A test may replace it with a fake. */
export const nextTick: (task: () => void) => void = process.nextTick.bind(process)

/** A body that yields so often in a row gives the event loop a pass. */
const roundsMax = 64

export class BodyScheduler implements Scheduler.Scheduler, Scheduler.SchedulerDispatcher {
  readonly executionMode = "async"
  private readonly tasks: Array<() => void> = []
  private readonly base: Scheduler.Scheduler
  private readonly owner: Owner
  private isPlanned = false
  private rounds = 0
  /** Once the body is over, its fibers only release what they hold. */
  private free: Scheduler.SchedulerDispatcher | undefined

  constructor(base: Scheduler.Scheduler, owner: Owner) {
    this.base = base
    this.owner = owner
  }

  /** Whether a fiber waits for the next slice. */
  get hasTasks(): boolean {
    return this.tasks.length > 0
  }

  readonly shouldYield: Scheduler.Scheduler["shouldYield"] = (fiber) => {
    if (this.free !== undefined || this.owner.isInTurn()) return this.base.shouldYield(fiber)
    this.owner.onStray()
    return true
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this
  }

  scheduleTask(task: () => void): void {
    if (this.free !== undefined) return this.free.scheduleTask(task, 0)
    this.tasks.push(task)
    if (this.isPlanned || !this.owner.isInTurn()) return
    this.isPlanned = true
    nextTick(() => this.flush())
  }

  /** Begins a slice with this code. */
  run(begin: (() => void) | undefined): void {
    this.rounds = 0
    this.isPlanned = true
    begin?.()
    this.flush()
  }

  flush(): void {
    while (this.tasks.length > 0 && this.rounds++ < roundsMax) for (const task of this.tasks.splice(0)) task()
    this.isPlanned = false
  }

  release(): void {
    const free = this.free = this.base.makeDispatcher()
    for (const task of this.tasks.splice(0)) free.scheduleTask(task, 0)
  }
}

/** The same clock with another sleep. */
export const withSleep = (base: Clock.Clock, sleep: (millis: number) => Effect.Effect<void>): Clock.Clock => ({
  currentTimeMillis: base.currentTimeMillis,
  currentTimeNanos: base.currentTimeNanos,
  monotonicTimeNanos: base.monotonicTimeNanos,
  currentTimeMillisUnsafe: () => base.currentTimeMillisUnsafe(),
  currentTimeNanosUnsafe: () => base.currentTimeNanosUnsafe(),
  monotonicTimeNanosUnsafe: () => base.monotonicTimeNanosUnsafe(),
  sleep: (duration) => Effect.suspend(() => sleep(Duration.toMillis(duration)))
})
