/**
 * While the cause of a failure is held, the loser of its race wins the replay. The code after that race is then _astray_. It may
 * add compensations, but must start no work, although other uninterruptible parts still run:
 *
 *     In `raceFirst(pay, cancel)` and then `uninterruptible(ship)`, `cancel` has failed. The result of `pay` must not start `ship`.
 *
 * Effect does not show what a fiber waits for. So any fiber may have waited for the cause, unless it has waited for another step.
 */
import { Context, Exit, type Fiber, Scope } from "effect"
import type { State } from "../core/State.ts"
import type { Request } from "../core/Step.ts"
import * as Format from "../journal/Format.ts"

type Any = Fiber.Fiber<unknown, unknown>

/** Mutable. */
export class Overtaking {
  private readonly state: State
  private readonly cause: Format.Entry
  private readonly first: Any
  private readonly seen = new Set<Any>()
  /** The fibers that have waited for other steps. They are beside the cause, and not after it. */
  private readonly beside = new Set<Any>()
  /** `held` begins with the first result that has come after the cause. */
  private stage: "before" | "held" | "overtaken" | "over" = "before"

  private constructor(state: State, cause: Format.Entry, first: Any) {
    this.state = state
    this.cause = cause
    this.first = first
  }

  /** @param first is the fiber of the body. The failure has ended it, so it has waited for the cause. */
  static of(state: State, first: Any): Overtaking | undefined {
    const cause = state.phase._tag === "Stopping" ? state.journal.heldCause : undefined
    return cause === undefined || cause.isInOrder ? undefined : new Overtaking(state, cause, first)
  }

  /** Called before the body gets a result. */
  onResult({ failure, position = Infinity }: Format.Entry): void {
    const isAfter = position > this.cause.position! && this.state.steps.open.has(Format.keyOf(this.cause))
    if (failure !== undefined) this.stage = "over"
    else if (this.stage === "before" && isAfter) this.stage = "held"
  }

  /** Called before each operation of a fiber. A race interrupts its losers before the code after it runs. */
  onRun(fiber: Any): void {
    if (this.stage !== "held" || this.seen.has(fiber)) return
    if (fiber === this.first) this.stage = "overtaken"
    this.seen.add(fiber)
    fiber.addObserver((exit) => {
      if (this.stage === "held" && Exit.hasInterrupts(exit) && !this.beside.has(fiber)) this.stage = "overtaken"
    })
  }

  /** Called before a fiber asks for a step. */
  onAsk(fiber: Any, request: Request, ofBody: Scope.Scope | undefined): "usual" | "astray" | "releasing" {
    if (!this.isAstray(fiber)) return "usual"
    if (isReleasing(fiber, ofBody)) return "releasing"
    // Version 0.2.0 starts such work. An uninterruptible part that it has begun must come to its end.
    const key = Format.keyOf(request)
    const entry = this.state.cursor.taken.has(key) ? undefined : this.state.journal.entries.get(key)
    const isWork = request.wait === undefined && request.kind !== "read" && request.isAlwaysWanted !== true
    if (!isWork || entry === undefined || entry.isUndo || entry.isLate) return "astray"
    this.stage = "over"
    return "usual"
  }

  /** A fiber is interrupted in its wait for a step, or gets a result while it is not astray. */
  onWaitEnded(fiber: Any, key: string): void {
    if (this.stage !== "before" && key !== Format.keyOf(this.cause) && fiber !== this.first) this.beside.add(fiber)
  }

  isAstray(fiber: Any): boolean {
    return this.stage === "overtaken" && !this.beside.has(fiber)
  }
}

/** Whether a fiber runs the finalizer of a scope. The loser may have added that, so its steps take place. */
const isReleasing = ({ context }: Any, ofBody: Scope.Scope | undefined): boolean =>
  [Context.getOrUndefined(context, Scope.Scope), ofBody].some((scope) => scope?.state._tag === "Closed")
