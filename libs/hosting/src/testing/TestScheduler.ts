/**
 * The scheduler of a test. It shows whether a fiber can run, and which fibers of the program wait for real work. A fiber does so if its
 * last operation has made a promise, a timer of Node, or a request for input or output.
 *
 * Source: Node's "Async hooks", section "init".
 */
import { Effect, Fiber, Scheduler, type Scope } from "effect"
import { AsyncResource, createHook } from "node:async_hooks"
import * as RealTime from "./RealTime.ts"
import { Slices } from "@dkv/runtime/internal"

type AnyFiber = Fiber.Fiber<unknown, unknown>

export class TestScheduler implements Scheduler.Scheduler {
  readonly executionMode = "async"
  /** Of the fibers of the program, so far. */
  operations = 0
  private readonly planned = new Set<() => void>()
  private readonly waiting = new Set<AnyFiber>()
  private readonly ignored = new WeakSet<AnyFiber>()
  private readonly isOfProgram: (fiber: AnyFiber) => boolean
  private readonly base = new Scheduler.MixedScheduler("async", (task) => {
    const cancel = RealTime.soon(() => {
      this.planned.delete(cancel)
      task()
    })
    this.planned.add(cancel)
    return () => this.planned.delete(cancel) && cancel()
  })

  constructor(isOfProgram: (fiber: AnyFiber) => boolean) {
    this.isOfProgram = isOfProgram
  }

  /** Notes real work until the scope closes. */
  readonly observe: Effect.Effect<unknown, never, Scope.Scope> = Effect.acquireRelease(
    Effect.sync(() =>
      createHook({ init: (_id, type, _trigger, resource) => this.onResource(type, resource) }).enable()
    ),
    (hook) => Effect.sync(() => hook.disable())
  )

  /** Waits until no fiber can run. */
  readonly rest: Effect.Effect<void> = Effect.flatMap(
    RealTime.turn,
    () => this.planned.size === 0 && Slices.isIdle() ? Effect.void : this.rest
  )

  /** Effect calls it before each operation. */
  shouldYield(fiber: AnyFiber): boolean {
    this.waiting.delete(fiber)
    if (this.isObserved(fiber)) this.operations++
    return this.base.shouldYield(fiber)
  }

  makeDispatcher(): Scheduler.SchedulerDispatcher {
    return this.base.makeDispatcher()
  }

  realWork(): Array<AnyFiber> {
    for (const fiber of this.waiting) if (fiber.pollUnsafe() !== undefined) this.waiting.delete(fiber)
    return [...this.waiting]
  }

  /** From now on, this fiber counts as idle. */
  ignore(fiber: AnyFiber): void {
    this.ignored.add(fiber)
    this.waiting.delete(fiber)
  }

  private isObserved(fiber: AnyFiber): boolean {
    return this.isOfProgram(fiber) && !this.ignored.has(fiber)
  }

  private onResource(type: string, resource: object): void {
    // Effect makes these two when a fiber wakes another.
    if (type === "Immediate" || resource instanceof AsyncResource) return
    const fiber = Fiber.getCurrent()
    if (fiber !== undefined && this.isObserved(fiber)) this.waiting.add(fiber)
  }
}
