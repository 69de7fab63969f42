/** A row could not be measured. The message says why. The other rows still run. */
import { Schema } from "effect"

export class BenchError extends Schema.TaggedError<BenchError>()("BenchError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

/** A program that the row needs is not installed. The row is skipped, and the report has the reason. */
export class Missing extends Schema.TaggedError<Missing>()("Missing", {
  message: Schema.String
}) {}

export const toBenchError = (cause: unknown): BenchError =>
  cause instanceof BenchError ? cause : new BenchError({ message: String(cause), cause })
