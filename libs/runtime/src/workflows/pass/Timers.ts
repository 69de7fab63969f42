/**
 * The short timers in the replays of one trial. A replay that has nothing else to do skips one that has elapsed before:
 *
 *     New code adds `Effect.sleep("10 seconds")` and a step. With a real sleep for each sample, the trial would seem to hang.
 */
import { type Context, Effect } from "effect"

/** Mutable. */
export class Timers {
  private readonly context: Context.Context<never>
  /** Their keys, the first one first. */
  private readonly elapsed: Set<string>
  /** How to end each one that runs. */
  private readonly running = new Map<string, () => void>()

  constructor(context: Context.Context<never>, elapsed: Iterable<string> = []) {
    this.context = context
    this.elapsed = new Set(elapsed)
  }

  run(key: string, sleep: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.callback((resume) => {
      const end = (): void => {
        this.running.delete(key)
        this.elapsed.add(key)
        resume(Effect.void)
      }
      this.running.set(key, () => {
        fiber.interruptUnsafe()
        end()
      })
      const fiber = Effect.runForkWith(this.context)(Effect.map(sleep, end))
      return Effect.sync(() => {
        this.running.delete(key)
        fiber.interruptUnsafe()
      })
    })
  }

  /** Returns false if none can be skipped. */
  skipNext(): boolean {
    const key = this.running.size === 0 ? undefined : this.elapsed.values().find((key) => this.running.has(key))
    if (key !== undefined) this.running.get(key)!()
    return key !== undefined
  }
}
