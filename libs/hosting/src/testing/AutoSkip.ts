/** Skips time while a test awaits a result. A promise that it only keeps for later skips nothing. */
// @effect-diagnostics newPromise:off
import { ActorsError } from "@dkv/runtime"
import { Stacks } from "@dkv/runtime/internal"
import { Effect, type Fiber } from "effect"
import type { Timeline } from "./Timeline.ts"

export class AutoSkip {
  /** Each rejects one awaited result. */
  private readonly awaited = new Set<() => void>()
  private readonly timeline: Timeline
  private readonly guard: <A>(result: Promise<A>) => Promise<A>
  private readonly whyStuck: () => Promise<string>
  private skipping: Fiber.Fiber<void> | undefined
  private isClosed = false

  constructor(timeline: Timeline, guard: AutoSkip["guard"], whyStuck: AutoSkip["whyStuck"]) {
    this.whyStuck = whyStuck
    this.guard = guard
    this.timeline = timeline
  }

  /** `await` does not call the `then` of a native promise, so this is another object. `stopped` rejects one `await`. */
  of<A>(result: Promise<A>, stopped?: () => Promise<never>): Promise<A> {
    // It may fail during a skip, before the test awaits it.
    result.catch(() => {})
    const awaited = (): Promise<A> => stopped === undefined ? result : Promise.race([result, stopped()])
    return {
      [Symbol.toStringTag]: "Promise",
      then: (onValue, onError) => this.add(awaited()).catch(Stacks.rejectAtCaller).then(onValue, onError),
      catch: (onError) => this.of(awaited().catch(onError)),
      finally: (onEnd) => this.of(awaited().finally(onEnd))
    }
  }

  close(): void {
    this.isClosed = true
    this.stop()
  }

  private add<A>(result: Promise<A>): Promise<A> {
    if (this.isClosed) return result
    let fail: () => void
    this.skipping ??= Effect.runFork(Effect.map(this.timeline.skipOn(), () => this.failAll()))
    return new Promise<A>((resolve, reject) => {
      this.awaited.add(
        fail = () =>
          void this.whyStuck().then(
            (why) => reject(new ActorsError({ message: `the test awaits a result, but no timer is left: ${why}` })),
            reject
          )
      )
      this.guard(result).then(resolve, reject)
    }).finally(() => this.awaited.delete(fail) && this.awaited.size === 0 && this.stop())
  }

  private failAll(): void {
    this.skipping = undefined
    for (const fail of this.awaited) fail()
  }

  private stop(): void {
    this.skipping?.interruptUnsafe()
    this.skipping = undefined
  }
}
