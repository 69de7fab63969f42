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
