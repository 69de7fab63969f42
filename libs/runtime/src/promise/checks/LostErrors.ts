/**
 * The rejected promises of a body that no code has handled. The body may still await one, so they count only at its end:
 *
 *     items.forEach(async (item) => { if (!await run.step(…)) throw new Failure("sold out") })
 */
import * as CallSites from "@dkv/shards/base/CallSites"
import { shown } from "@dkv/shards/base/ValueText"
import { textOf } from "@dkv/workflows/turns/Surroundings"

/** Those of one execution of a body. Mutable. */
export class LostErrors {
  private readonly errors = new Map<object, unknown>()

  add(promise: Promise<unknown>, error: unknown): void {
    this.errors.set(promise, error)
    // An `await` and a `then` read the constructor.
    const inherited: object = Object.getPrototypeOf(promise)
    const get = (): unknown => (this.errors.delete(promise), Reflect.get(inherited, "constructor", promise))
    Object.setPrototypeOf(promise, Object.create(inherited, { constructor: { get } }))
  }

  /** Why the run must not succeed, if there is such an error. */
  get reason(): string | undefined {
    if (this.errors.size === 0) return undefined
    const [error] = this.errors.values()
    const text =
      `ends, and has never awaited a branch that has thrown "${
        error instanceof Error ? error.message : shown(error)
      }": ` +
      "await or catch it. A loop needs for…of or Promise.all, because forEach does not wait"
    return textOf(CallSites.lineOf(error instanceof Error ? error : {}), text)
  }
}
