/** What follows when a body ends with an error. Only an expected error is final, and undoes the run. Any other is a bug or an outage. */
import { Failure } from "@dkv/shards/base/errors/Failure"
import { Cause, Context } from "effect"
import { Workflow } from "effect/workflow"
import type { Failure as Ended, Style } from "../core/Phase.ts"
import { isUnstorable, Mistake } from "./Task.ts"

/** An annotation of a workflow. Without it, only a body of plain Effect fails at a defect, as on Effect's engine. */
export const OnError: Context.Reference<"pause" | "fail" | undefined> = Context.Reference<"pause" | "fail" | undefined>(
  "@dkv/actors/OnError",
  { defaultValue: () => undefined }
)

/** Those of one execution of a body. Mutable. */
export class Errors {
  private readonly finals = new Set<unknown>()
  private readonly results = new Set<unknown>()

  /** The body gets this error as the result of an operation. */
  allow(error: unknown): void {
    this.results.add(error)
  }

  /** Any other error of an operation is a refusal of dkv. */
  isAllowed(error: unknown): boolean {
    return this.results.has(error) || this.isFinal(error)
  }

  /** These defects count as expected: that of a step with `then: "fail"`, or of a child that has ended. */
  expect(cause: Cause.Cause<unknown>): void {
    for (const reason of cause.reasons) if (reason._tag === "Die") this.finals.add(reason.defect)
  }

  nextAfter(cause: Cause.Cause<unknown>, annotations: Context.Context<never>, style: Style): Ended["next"] {
    if (Context.get(annotations, Workflow.SuspendOnFailure)) return "suspend"
    if (!Cause.hasDies(cause)) return "undo"
    const error = Cause.squash(cause)
    if (!Context.get(annotations, Workflow.CaptureDefects)) return "block"
    if (error instanceof Mistake || isUnstorable(error)) return "pause"
    const onError = Context.get(annotations, OnError) ?? (style === "plain" ? "fail" : "pause")
    const isFinal = cause.reasons.every((reason) => reason._tag !== "Die" || this.isFinal(reason.defect))
    return isFinal || onError === "fail" ? "undo" : "pause"
  }

  /** `Promise.any` collects the errors of its members. */
  private isFinal(error: unknown): boolean {
    return error instanceof Failure || this.finals.has(error) ||
      (error instanceof AggregateError && error.errors.length > 0 && error.errors.every((one) => this.isFinal(one)))
  }
}
