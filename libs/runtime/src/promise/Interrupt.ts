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
import { choiceOfMode } from "@dkv/workflows/body/AsyncDriver"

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
  /** The sources of the work that the function had asked for. */
  private readonly sources: ReadonlySet<string | undefined>
  /** What it has asked for since, and where. */
  private readonly asked = new Map<OperationPromise<unknown>, CallSites.Place>()
  /** The errors of that. */
  private readonly errors = new Set<unknown>()
  private hasEnded = false

  constructor(body: Body, mayAsk: boolean, rejected: ReadonlyArray<OperationPromise<unknown>>) {
    const recorded = body.state.journal.entries.values().filter(({ isUndo, kind }) => kind === "step" && !isUndo)
    this.body = body
    this.mayAsk = mayAsk
    this.sources = new Set([...recorded.map(({ digest }) => digest), ...rejected.map(({ source }) => source)])
  }

  /**
   * The function has gone as far as it can. A queue takes each rejection as the sign to start its next job. Once the function has ended,
   * those jobs get the interrupt too:
   *
   *     In `Promise.all(items.map((item) => limit(() => run.step(…))))`, no `catch` has asked for those steps.
   */
  next(): { readonly isOpen: boolean; readonly queued: ReadonlyArray<OperationPromise<unknown>> } {
    const queued = [...this.asked.keys()].filter((one) =>
      this.hasEnded && one.source !== undefined && this.mayBeJob(one)
    )
    return { queued, isOpen: queued.length > 0 || this.isOpen() }
  }

  /** Whether a package has started it, and the function may have asked for such work before. */
  private mayBeJob(operation: OperationPromise<unknown>): boolean {
    const { kind, source } = operation
    return kind !== "wait" && (source === undefined || this.sources.has(source)) &&
      CallSites.isCalledByPackage(this.asked.get(operation)!)
  }

  /** Whether the undos must still wait. After the end of the function, they wait only for the work of its branches. */
  private isOpen(): boolean {
    for (const [operation, place] of this.asked) {
      const isUnsure = this.body.state.turn.kind === "new" && this.mayBeJob(operation)
      if (isUnsure || !this.mayAsk) {
        return this.pause(place, `asks for ${titleOf(operation)}`, isUnsure ? ofQueue : choiceOfMode)
      }
    }
    return this.asked.keys().some(({ isWanted, kind }) => kind !== "wait" || (isWanted && !this.hasEnded))
  }

  onAsk(operation: OperationPromise<unknown>): void {
    this.asked.set(operation, CallSites.capture(undefined, depth))
  }

  /** It has its result, or is withdrawn. */
  onOver(operation: OperationPromise<unknown>): void {
    this.asked.delete(operation)
  }

  /** A cleanup that fails is like an undo that does, unless the function catches that. A `Promise.all` that has failed would hide it. */
  onFailed(error: unknown): void {
    this.errors.add(error)
    if (this.hasEnded) this.body.onFailedUndo("the cleanup after its interrupt", Exits.reasonOf(Cause.fail(error)))
  }

  onUndo(): void {
    if (!this.mayAsk) this.pause(CallSites.capture(undefined, depth), "adds a compensation", choiceOfMode)
  }

  /** A bug may have kept a cleanup from its step. */
  onEnd(exit: Exit.Exit<unknown, unknown>): void {
    const { body, body: { instance, state: { turn } } } = this
    this.hasEnded = true
    if (Exit.isSuccess(exit)) return
    const error = Cause.squash(exit.cause)
    if (this.errors.has(error)) return this.onFailed(error)
    const isBug = Cause.hasDies(exit.cause) && Context.get(instance.workflow.annotations, OnError) !== "fail"
    if (!isBug || isInterrupt(error) || turn.kind !== "new") return
    const place = { stack: Predicate.hasProperty(error, "stack") ? error.stack : "" }
    if (this.mayAsk) body.pause(error)
    else this.pause(place, `dies (${Exits.reasonOf(exit.cause)})`, choiceOfMode)
  }

  private pause(place: CallSites.Place, what: string, remedy: string): true {
    const text = textOf(CallSites.lineOf(place), `${what} when it gets its interrupt as an error. ${causes}. ${remedy}`)
    this.body.pause(new Error(text))
    return true
  }
}

const causes = `A cancel causes that, and so does a start with ifExists: "replace"`

/** A library may be far below the line that has called it. */
const depth = 40

const titleOf = ({ kind, name }: OperationPromise<unknown>): string =>
  name !== undefined ? `the step "${name}"` : kind === "wait" ? "a sleep or a wait" : "more work"

const ofQueue =
  "A queue has started that, so it may be a cleanup or a job that was waiting. Put cleanups into undos, and write " +
  `onInterrupt: "undo". For this run, call dkvctl workflows interrupt with --mode undo`
