import { Printing } from "@dkv/protocol/internal"
import { Schema } from "effect"

/**
 * A call or a send has had no answer in time, or the cluster has refused it. **It may have taken effect.** With an idempotency key
 * it is safe to repeat.
 *
 * With a `reason`, a start or an event was refused, and has had no effect. Only after `Full` can a repeat succeed.
 */
export class ActorError extends Schema.TaggedError<ActorError>()("ActorError", {
  message: Schema.String,
  reason: Schema.optional(Schema.Literals(["Ended", "Duplicate", "OtherPayload", "Full", "TooLarge"])),
  cause: Schema.optional(Schema.Defect())
}) {
  static {
    Printing.asError(this)
  }
}
