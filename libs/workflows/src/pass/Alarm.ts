/** One timer for many times. It rings at the earliest one that was set, and its owner then sets the next. */
import { type Context, Effect, type Fiber } from "effect"

export class Alarm {
  private readonly context: Context.Context<never>
  private readonly sleepUntil: (at: number) => Effect.Effect<void>
  private readonly ring: () => void
  private fiber: Fiber.Fiber<void> | undefined
  private at = Infinity

  constructor(context: Context.Context<never>, sleepUntil: (at: number) => Effect.Effect<void>, ring: () => void) {
    this.context = context
    this.sleepUntil = sleepUntil
    this.ring = ring
  }

  set(at: number): void {
    if (at >= this.at) return
    this.clear()
    this.at = at
    this.fiber = Effect.runForkWith(this.context)(Effect.map(this.sleepUntil(at), () => {
      this.at = Infinity
      this.ring()
    }))
  }

  clear(): void {
    if (this.at < Infinity) this.fiber?.interruptUnsafe()
    this.at = Infinity
  }
}

/**
 * An alarm that most passes clear long before it rings. So it shares the timer of its `Alarms` at first. When that rings, each alarm
 * that is still set gets its own.
 */
export class LazyAlarm {
  private readonly all: Alarms
  private readonly ring: () => void
  private own: Alarm | undefined
  private waiting: Waiting | undefined
  private at = Infinity

  constructor(all: Alarms, ring: () => void) {
    this.all = all
    this.ring = ring
  }

  set(at: number): void {
    if (this.own !== undefined) return this.own.set(at)
    if (at >= this.at) return
    this.at = at
    this.all.add(this.waiting ??= { alarm: this }, at)
  }

  clear(): void {
    this.own?.clear()
    if (this.waiting !== undefined) this.all.delete(this.waiting)
    this.own = this.waiting = undefined
    this.at = Infinity
  }

  /** From now on, it has a timer of its own. */
  leave(): void {
    this.own = this.all.make(this.ring)
    this.own.set(this.at)
  }
}

/** It lets its pass go when it is deleted. See `OwnedRun.release`. */
interface Waiting {
  alarm: LazyAlarm | undefined
}

/** Mutable. */
export class Alarms {
  readonly make: (ring: () => void) => Alarm
  private readonly waiting = new Set<Waiting>()
  private readonly shared: Alarm

  constructor(make: Alarms["make"]) {
    this.make = make
    this.shared = make(() => {
      for (const one of this.waiting) if (this.waiting.delete(one)) one.alarm!.leave()
    })
  }

  add(one: Waiting, at: number): void {
    this.waiting.add(one)
    this.shared.set(at)
  }

  /** A test that skips time must not stop for an alarm that is cleared. */
  delete(one: Waiting): void {
    one.alarm = undefined
    if (this.waiting.delete(one) && this.waiting.size === 0) this.shared.clear()
  }
}
