import { Printing } from "@dkv/protocol/internal"
import { Schema } from "effect"

/** A runner or a caller could not start. The message says why, and what to do. */
export class ActorsError extends Schema.TaggedError<ActorsError>()("ActorsError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {
  static {
    Printing.asError(this)
  }
}
