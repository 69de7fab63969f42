/** Skips time while a test awaits a result. A promise that it only keeps for later skips nothing. */
import { Effect, type Fiber } from "effect"
import type { Timeline } from "./Timeline.ts"

/** Mutable. */
export class Awaiting {
  private readonly awaited = new Set<Promise<unknown>>()
  private readonly timeline: Timeline
  private skipping: Fiber.Fiber<never> | undefined
  private isClosed = false

  constructor(timeline: Timeline) {
    this.timeline = timeline
  }

  /** `await` does not call the `then` of a native promise, so this is another object. */
  of<A>(result: Promise<A>): Promise<A> {
    // It may fail during a skip, before the test awaits it.
    result.catch(() => {})
    return {
      [Symbol.toStringTag]: "Promise",
      then: (onValue, onError) => this.add(result).then(onValue, onError),
      catch: (onError) => this.of(result.catch(onError)),
      finally: (onEnd) => this.of(result.finally(onEnd))
    }
  }

  close(): void {
    this.isClosed = true
    this.stop()
  }

  private add<A>(result: Promise<A>): Promise<A> {
    if (this.isClosed) return result
    this.awaited.add(result)
    this.skipping ??= Effect.runFork(this.timeline.skipOn())
    return result.finally(() => this.awaited.delete(result) && this.awaited.size === 0 && this.stop())
  }

  private stop(): void {
    this.skipping?.interruptUnsafe()
    this.skipping = undefined
  }
}
