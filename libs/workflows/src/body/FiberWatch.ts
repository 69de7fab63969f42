/** What Effect's `Supervisor` shows of the fibers of one body, and of its attempts. */
// @effect-diagnostics experimentalApiUsage:off
import { Context, Effect, Exit, Fiber, type Scheduler, Supervisor } from "effect"
import type { Step } from "../core/Step.ts"
import * as KeptFrames from "./KeptFrames.ts"
import { Within } from "./Task.ts"

type AnyFiber = Fiber.Fiber<unknown, unknown>

/** For the waits of dkv itself. */
export const forStep: { readonly blockedOn: object } = { blockedOn: {} }

const outside = {}

/** Mutable. */
export class FiberWatch implements Supervisor.Supervisor {
  private readonly scheduler: Scheduler.Scheduler
  /** The fibers that have forked or joined one, directly or not, within their `withCompensation`. */
  private readonly enclosers = new WeakMap<AnyFiber, ReadonlyArray<AnyFiber>>()
  private readonly parents = new WeakMap<AnyFiber, { readonly parent: AnyFiber; readonly isRacer: boolean }>()
  private readonly forever = new Set<AnyFiber>()
  private readonly promises = new Set<AnyFiber>()
  /** What the fibers of the attempts wait for. */
  private readonly others = new Map<AnyFiber, object>()

  /** @param scheduler that of the body */
  constructor(scheduler: Scheduler.Scheduler) {
    this.scheduler = scheduler
  }

  provide(context: Context.Context<never>): Context.Context<never> {
    const other = Context.get(context, Supervisor.Supervisor)
    return Context.add(context, Supervisor.Supervisor, other === undefined ? this : Supervisor.combine(other, this))
  }

  /** Whether a fiber of the body waits for `Effect.never`. */
  get waitsForever(): boolean {
    return this.forever.size > 0
  }

  /** Whether one waits for a promise or a callback. */
  get awaitsPromise(): boolean {
    return this.promises.size > 0
  }

  /** The attempts that wait for something besides their steps. */
  get busyAttempts(): ReadonlySet<Step> {
    const busy = this.others.entries().filter(([, wait]) => partsOf(wait).some(isBeyondAttempts))
    const steps = busy.flatMap(([fiber]) => [fiber.getRef(Within)?.step ?? []].flat())
    return new Set(steps.filter(({ state }) => state === "working"))
  }

  enclosersOf(fiber: AnyFiber): ReadonlyArray<AnyFiber> {
    return this.enclosers.get(fiber) ?? []
  }

  /** Whether a race or a timeout has interrupted this fiber, or one around it. The outermost interrupt counts. */
  hasLostRace(fiber: AnyFiber): boolean {
    let hasLost = false
    for (let own = this.parents.get(fiber); own !== undefined; own = this.parents.get(fiber = own.parent)) {
      const exit = fiber.pollUnsafe()
      if (exit !== undefined && Exit.hasInterrupts(exit)) hasLost = own.isRacer
    }
    return hasLost
  }

  onStart(fiber: AnyFiber, forker: AnyFiber | undefined): void {
    // A race starts its fibers without a parent.
    const parent = forker ?? Fiber.getCurrent()
    if (fiber.cache.scheduler === this.scheduler && parent?.cache.scheduler === this.scheduler) {
      this.parents.set(fiber, { parent, isRacer: forker === undefined })
      this.enclose(fiber, parent)
    }
  }

  onBlock(fiber: AnyFiber, blockedOn: object = outside): void {
    if (fiber.cache.scheduler !== this.scheduler) this.others.set(fiber, blockedOn)
    else if (blockedOn === Effect.never) this.forever.add(fiber)
    else if (blockedOn === outside) this.promises.add(fiber)
    else if (Fiber.isFiber(blockedOn)) this.enclose(blockedOn, fiber)
  }

  onUnblock(fiber: AnyFiber): void {
    if (!this.others.delete(fiber) && !this.forever.delete(fiber)) this.promises.delete(fiber)
  }

  onEnd(): void {}

  private enclose(fiber: AnyFiber, outer: AnyFiber): void {
    const added = KeptFrames.isCompensated(outer) ? [outer, ...this.enclosersOf(outer)] : this.enclosersOf(outer)
    if (added.length > 0) this.enclosers.set(fiber, [...new Set([...this.enclosersOf(fiber), ...added])])
  }
}

const partsOf = (wait: object): Array<object> => wait instanceof Set || Array.isArray(wait) ? [...wait] : [wait]

const isBeyondAttempts = (wait: object): boolean =>
  Fiber.isFiber(wait) ? wait.getRef(Within) === undefined : wait !== forStep.blockedOn && wait !== Effect.never
