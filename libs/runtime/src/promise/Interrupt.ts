/**
 * The interrupt of a run, as its async function gets it: all that it awaits is rejected. Its `catch` and `finally` blocks then run in
 * the first turn of the undoing.
 *
 * Such a block may clean up, or it may only pass over an error and go on with the work. So if one asks for anything, the run pauses
 * until the program or an operator has chosen.
 */
import { Cause, Context, Exit, Predicate } from "effect"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { Body } from "@dkv/workflows/body/Body"
import { OnError } from "@dkv/workflows/body/Errors"
import * as Exits from "@dkv/workflows/journal/Exits"
import { textOf } from "@dkv/workflows/turns/Surroundings"
import type { OperationPromise } from "./OperationPromise.ts"

/** The name is that of the web's standard, so libraries do not retry it. Source: DOM Standard, "Aborting ongoing activities". */
class Interrupted extends Error {
  override readonly name = "AbortError"
}

/** Whether an error is an interrupt, or only passes one on. */
export const isInterrupt = (error: unknown, depth = 8): boolean =>
  error instanceof Interrupted || (depth > 0 && (
    error instanceof AggregateError
      ? error.errors.some((one) => isInterrupt(one, depth - 1))
      : Predicate.hasProperty(error, "cause") && isInterrupt(error.cause, depth - 1)
  ))

/** That of one execution of a body. Mutable. */
export class Interrupt {
  readonly error: Error = new Interrupted("the run is interrupted")
  private readonly body: Body
  private readonly mayAsk: boolean
  /** What the function has asked for since, and where. */
  private readonly asked = new Map<OperationPromise<unknown>, CallSites.Place>()
  private hasEnded = false

  constructor(body: Body, mayAsk: boolean) {
    this.body = body
    this.mayAsk = mayAsk
  }

  /** Whether the undos must still wait. After the end of the function, they wait only for the work of its branches. */
  get isOpen(): boolean {
    for (const [operation, place] of this.asked) {
      if (operation.isSettled) this.asked.delete(operation)
      else if (!this.mayAsk) return this.pause(place, `asks for ${titleOf(operation)}`)
      else if (operation.kind !== "wait" || (operation.isWanted && !this.hasEnded)) return true
    }
    return false
  }

  /** Returns false if the operation must not begin. */
  onAsk(operation: OperationPromise<unknown>): boolean {
    const place = CallSites.capture(undefined, depth)
    if (this.hasEnded && CallSites.isCalledByPackage(place)) return false
    this.asked.set(operation, place)
    return true
  }

  onWithdrawn(operation: OperationPromise<unknown>): void {
    this.asked.delete(operation)
  }

  onUndo(): void {
    if (!this.mayAsk) this.pause(CallSites.capture(undefined, depth), "adds a compensation")
  }

  /**
   * Returns the operations that must not begin. A queue takes each rejection as the sign to start its next job:
   *
   *     In `Promise.all(items.map((item) => limit(() => run.step(…))))`, no `catch` has asked for those steps.
   */
  onEnd(exit: Exit.Exit<unknown, unknown>): Array<OperationPromise<unknown>> {
    this.hasEnded = true
    if (Exit.isFailure(exit)) this.onError(exit.cause)
    return [...this.asked].flatMap(([operation, place]) => CallSites.isCalledByPackage(place) ? [operation] : [])
  }

  /** A cleanup that has failed is like an undo that has. A bug may have kept one from its step. */
  private onError(cause: Cause.Cause<unknown>): void {
    const { body, body: { instance, state: { last, turn } } } = this
    const error = Cause.squash(cause)
    if (isInterrupt(error)) return
    if (last?.entry.isUndo === true && last.entry.exit?._tag === "Failure") {
      return body.onFailedUndo("the cleanup after its interrupt", Exits.reasonOf(cause))
    }
    const isBug = Cause.hasDies(cause) && Context.get(instance.workflow.annotations, OnError) !== "fail"
    if (!isBug || turn.kind !== "new") return
    if (this.mayAsk) body.pause(error)
    else {
      this.pause({ stack: Predicate.hasProperty(error, "stack") ? error.stack : "" }, `dies (${Exits.reasonOf(cause)})`)
    }
  }

  private pause(place: CallSites.Place, what: string): true {
    this.body.pause(
      new Error(textOf(CallSites.lineOf(place), `${what} when it gets its interrupt as an error. ${choice}`))
    )
    return true
  }
}

/** A library may be far below the line that has called it. */
const depth = 40

const titleOf = ({ kind, name }: OperationPromise<unknown>): string =>
  name !== undefined ? `the step "${name}"` : kind === "wait" ? "a sleep or a wait" : "more work"

const choice =
  `To run that catch or finally, give the workflow onInterrupt: "throw". To run only its undos, write "undo". ` +
  "For this run, call dkvctl workflows interrupt with --mode throw or --mode undo"
