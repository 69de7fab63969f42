/**
 * Time and processors of a simulation: a queue of runnable tasks, a heap of timers, and machines that fibers run on.
 * Everything runs on one thread and nothing depends on the host. The seed decides which task runs next, and time
 * advances only when no task is runnable. So each run of a seed is identical, bit for bit.
 *
 * A machine can be paused: its tasks and timers wait, as after SIGSTOP. It can be killed: its fibers stop without
 * finalizers, as after SIGKILL.
 *
 * Source: FoundationDB's simulator and TigerBeetle's VOPR, on Effect's `Scheduler`, `Clock` and `Random`.
 */
import { Clock, Context, Duration, Effect, Logger, Metric, Random, Scheduler } from "effect"
import type { Fiber } from "effect"
import { Prng } from "./Prng.ts"
import { type Timed, TimerHeap } from "./TimerHeap.ts"

interface Timer extends Timed {
  readonly machine: Machine | undefined
  task: (() => void) | undefined
}

interface Task {
  readonly run: () => void
  readonly machine: Machine | undefined
}

/** A fiber yields after so many operations, as with Effect's own scheduler. */
const operationsMax = 2048

export class World {
  /** Milliseconds since the start. */
  now = 0
  /** When a timer of `afterSkipping` has fired last. */
  skippableFiredAt = 0
  /** Tasks run so far. */
  steps = 0
  /** A hash of all events and their times. */
  hash = 0x811c9dc5
  /** Random numbers for networks, disks and faults. */
  readonly prng: Prng
  private readonly order: Prng | undefined
  private readonly runnable: Array<Task> = []
  private head = 0
  private readonly timers = new TimerHeap<Timer>()
  private readonly skippable = new TimerHeap<Timer>()
  private skipped = 0
  private sequence = 0

  /** With `shuffle`, tasks run in random order. Without, they run in the order in which they became runnable. */
  constructor(seed: number, options: { readonly shuffle: boolean }) {
    this.prng = new Prng(seed)
    const order = this.prng.fork()
    this.order = options.shuffle ? order : undefined
  }

  /** Milliseconds since the start, with those that were skipped. */
  get skippingNow(): number {
    return this.now + this.skipped
  }

  /** Creates a machine with its own clock. */
  machine(options: MachineOptions = {}): Machine {
    return new Machine(this, this.prng.fork(), options)
  }

  /**
   * Runs `task` after `millis` milliseconds, on a machine or outside of all machines. The returned function cancels it.
   */
  after(millis: number, task: () => void, machine?: Machine): () => void {
    return this.add(this.timers, this.now + Math.max(0, millis), task, machine)
  }

  /** The same, but skipped time counts too. */
  afterSkipping(millis: number, task: () => void, machine?: Machine): () => void {
    return this.add(this.skippable, this.skippingNow + Math.max(0, millis), task, machine)
  }

  /** Adds an event to the hash. */
  mix(value: number): void {
    this.hash = Math.imul(this.hash ^ (value | 0), 0x01000193) >>> 0
  }

  /** Makes a task runnable now. */
  schedule(run: () => void, machine?: Machine): void {
    this.runnable.push({ run, machine })
  }

  /** Runs all runnable tasks, then the next timer. Returns false if there is no timer left. */
  step(): boolean {
    this.drain()
    const hasFired = this.fire()
    this.drain()
    return hasFired
  }

  /** Runs the tasks that are runnable now, or the next timer if there are none. Unlike `step`, it returns even if a fiber never waits. */
  turn(): void {
    if (this.runnable.length === 0) this.fire()
    else for (const task of this.runnable.splice(0)) this.run(task)
  }

  /** Like `turn`, but runs only one task. */
  single(): void {
    const task = this.runnable.shift()
    if (task === undefined) this.fire()
    else this.run(task)
  }

  /** Runs all that is due within `millis`. */
  pass(millis: number): void {
    let isOver = false
    this.after(millis, () => isOver = true)
    while (!isOver) this.step()
  }

  /** Moves the skipping clocks to their next timer, by `millisMax` at most. Returns how far. */
  skip(millisMax: number): number {
    const untilNext = (firstOf(this.skippable)?.at ?? Infinity) - this.skippingNow
    const millis = Math.max(0, Math.min(untilNext, millisMax))
    this.skipped += millis
    return millis
  }

  private add(timers: TimerHeap<Timer>, at: number, task: () => void, machine?: Machine): () => void {
    const timer: Timer = { at, sequence: this.sequence++, machine, task }
    timers.push(timer)
    return () => {
      timer.task = undefined
    }
  }

  private fire(): boolean {
    const plainAt = firstOf(this.timers)?.at ?? Infinity
    const skippableAt = (firstOf(this.skippable)?.at ?? Infinity) - this.skipped
    const timer = (skippableAt < plainAt ? this.skippable : this.timers).pop()
    if (timer === undefined) return false
    this.now = Math.max(this.now, Math.min(plainAt, skippableAt))
    if (skippableAt < plainAt) this.skippableFiredAt = this.now
    this.mix(this.now * 1000)
    this.mix(timer.sequence)
    this.run({ run: timer.task!, machine: timer.machine })
    return true
  }

  private run(task: Task): void {
    const { machine } = task
    if (machine !== undefined) {
      if (machine.isDead) return
      if (machine.isPaused) return void machine.waiting.push(task.run)
    }
    this.steps++
    if (machine !== undefined) machine.steps++
    task.run()
  }

  private drain(): void {
    const { order, runnable } = this
    while (this.head < runnable.length) {
      if (order !== undefined) {
        const chosen = this.head + order.below(runnable.length - this.head)
        const first = runnable[this.head]!
        runnable[this.head] = runnable[chosen]!
        runnable[chosen] = first
      }
      this.run(runnable[this.head++]!)
    }
    runnable.length = 0
    this.head = 0
  }
}

/** Drops the timers before it that will never fire. */
const firstOf = (timers: TimerHeap<Timer>): Timer | undefined => {
  for (let timer = timers.first; timer !== undefined; timer = timers.first) {
    if (timer.task !== undefined && timer.machine?.isDead !== true) return timer
    timers.pop()
  }
  return undefined
}

export interface MachineOptions {
  /** The speed of its clock. The default is 1. */
  readonly rate?: number
  /** The difference between its wall clock and the world's time. */
  readonly wallMillis?: number
  /** Called with each log message. By default, messages are dropped. */
  readonly onLog?: (message: string) => void
}

/** One boot of a computer, or of a process. Mutable; owned by its world. */
export class Machine {
  isDead = false
  isPaused = false
  /** The end of its last pause. */
  resumedAt = -Infinity
  /** Tasks run here so far. If the number is unchanged, the state of the machine is unchanged. */
  steps = 0
  /** Tasks that became runnable during a pause. */
  waiting: Array<() => void> = []
  /** Scheduler, clock and random numbers of the fibers that run here. */
  readonly context: Context.Context<never>
  private readonly world: World
  private readonly rate: number
  private wallMillis: number

  constructor(world: World, prng: Prng, options: MachineOptions) {
    this.world = world
    this.rate = options.rate ?? 1
    this.wallMillis = options.wallMillis ?? 0
    const { onLog } = options
    const loggers = onLog === undefined ? [] : [Logger.make(({ message }) => onLog(String(message)))]
    const dispatcher: Scheduler.SchedulerDispatcher = {
      scheduleTask: (task) => world.schedule(task, this),
      flush: () => {}
    }
    const scheduler: Scheduler.Scheduler = {
      executionMode: "async",
      shouldYield: (fiber) => fiber.currentOpCount >= operationsMax,
      makeDispatcher: () => dispatcher
    }
    this.context = Context.empty().pipe(
      Context.add(Scheduler.Scheduler, scheduler),
      Context.add(Clock.Clock, this.clock(() => world.now, "after")),
      Context.add(Random.Random, prng.service),
      // A crash closes no scope. In the registry of the process, its series would keep the whole run in memory.
      Context.add(Metric.MetricRegistry, new Map()),
      Context.add(Logger.CurrentLoggers, new Set(loggers))
    )
  }

  /** Starts a fiber on this machine. */
  fork<A, E>(effect: Effect.Effect<A, E>): Fiber.Fiber<A, E> {
    return Effect.runForkWith(this.context)(effect)
  }

  /** Returns false if it was paused already. */
  pause(): boolean {
    const wasPaused = this.isPaused
    this.isPaused = true
    return !wasPaused
  }

  /** Ends the pause. Waiting tasks run now and see the new time. */
  resume(): void {
    if (!this.isPaused) return
    this.isPaused = false
    this.resumedAt = this.world.now
    const { waiting } = this
    this.waiting = []
    for (const run of waiting) this.world.schedule(run, this)
  }

  kill(): void {
    this.isDead = true
    this.waiting = []
  }

  /** Moves the wall clock forward or back. The monotonic clock does not change. */
  jump(millis: number): void {
    this.wallMillis += millis
  }

  /** A second clock, which follows the skips of the world. */
  skippingClock(): Clock.Clock {
    return this.clock(() => this.world.skippingNow, "afterSkipping")
  }

  private clock(now: () => number, after: "after" | "afterSkipping"): Clock.Clock {
    const local = () => now() * this.rate
    const wall = () => Math.floor(local() + this.wallMillis)
    const nanos = (millis: number) => BigInt(Math.round(millis * 1e6))
    return {
      currentTimeMillisUnsafe: wall,
      currentTimeMillis: Effect.sync(wall),
      currentTimeNanosUnsafe: () => nanos(wall()),
      currentTimeNanos: Effect.sync(() => nanos(wall())),
      monotonicTimeNanosUnsafe: () => nanos(local()),
      monotonicTimeNanos: Effect.sync(() => nanos(local())),
      sleep: (duration) => {
        const millis = Duration.toMillis(duration)
        if (!Number.isFinite(millis)) return Effect.never
        return Effect.callback<void>((resume) =>
          Effect.sync(this.world[after](millis / this.rate, () => resume(Effect.void), this))
        )
      }
    }
  }
}
