/** The undos and the finalizers of a body. Each finalizer has a scope of its own, so that its failure is known before the next. */
import { Cause, Effect, Exit, Scope } from "effect"
import type { Doubt } from "../core/State.ts"
import type * as Exits from "../journal/Exits.ts"
import type { Journal } from "../journal/Journal.ts"
import * as OlderEntries from "../journal/OlderEntries.ts"

export type Undo = (exit: Exits.Any) => Effect.Effect<void>

interface Finalizer {
  readonly code: Scope.Closeable | Undo
  /** The position of the result before it, or the key of the step that it undoes. */
  origin: number | string
  /** Why the run must not simply succeed. */
  readonly doubt?: (() => Doubt | undefined) | undefined
}

export class Finalizers {
  private all: Array<Finalizer> = []
  private reserved: Scope.Closeable | undefined

  get isEmpty(): boolean {
    return !this.all.some(isUsed)
  }

  /** The scope for the next finalizer. */
  scope(origin: number): Scope.Closeable {
    const last = this.all.at(-1)
    if (typeof last?.code === "object" && last.code.state._tag === "Empty" && last.code !== this.reserved) {
      last.origin = origin
      return last.code
    }
    const code = Scope.makeUnsafe()
    this.all.push({ code, origin })
    return code
  }

  /** A scope that no other finalizer gets. */
  reserve(origin: number): Scope.Closeable {
    return this.reserved = this.scope(origin)
  }

  add(code: Undo, origin: Finalizer["origin"], doubt?: Finalizer["doubt"]): void {
    this.all.push({ code, origin, doubt })
  }

  /** The first one is enough to explain a pause. */
  doubts(): Array<Doubt> {
    return this.all.values().flatMap(({ doubt }) => [doubt?.() ?? []].flat()).take(1).toArray()
  }

  /** An undoing that an older layout has begun keeps its order. Returns false if one of its finalizers is missing. */
  arrange(journal: Journal): boolean {
    const slots = this.all.filter(isUsed).map((one) => ({
      one,
      origin: typeof one.origin === "number" ? one.origin : -(journal.entries.get(one.origin)?.position ?? Infinity)
    }))
    const { isComplete, sorted } = OlderEntries.arranged(journal, slots)
    this.all = sorted.map(({ one }) => one)
    return isComplete
  }

  /** Runs all, the last one first. */
  close(exit: Exits.Any, onFailure?: (cause: Cause.Cause<never>) => void): Effect.Effect<void> {
    return Effect.gen(() => this.closeEach(exit, onFailure))
  }

  private *closeEach(exit: Exits.Any, onFailure?: (cause: Cause.Cause<never>) => void): Effect.fn.Return<void> {
    let failures: Cause.Cause<never> = Cause.empty
    for (let last = this.all.pop(); last !== undefined; last = this.all.pop()) {
      const { code } = last
      const closed = yield* Effect.exit(typeof code === "object" ? Scope.close(code, exit) : code(exit))
      if (Exit.isSuccess(closed)) continue
      onFailure?.(closed.cause)
      failures = Cause.combine(failures, closed.cause)
    }
    if (failures.reasons.length > 0) return yield* Effect.failCause(failures)
  }
}

const isUsed = ({ code }: Finalizer): boolean => typeof code === "function" || code.state._tag === "Open"
