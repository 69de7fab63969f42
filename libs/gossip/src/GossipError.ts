/** Why a value or a rule is refused, or a call fails. */
import { Effect, Result, Schema } from "effect"
import { attempt } from "./Bytes.ts"

/**
 * - `Invalid`: the input is malformed, too large, or has a wrong signature.
 * - `Denied`: no chain of grants leads from the root to the signer.
 * - `Ahead`: its time is more than 10 s ahead of the member's clock.
 * - `Outdated`: the key has a newer value, or a later cut-off. Sign again.
 * - `Busy`: try again later. `Full`: the member has reached a limit.
 * - `Unauthenticated`: the member asks for a login.
 * - `Untrusted`: the answer of a member does not pass the checks of the client.
 * - `Unavailable`: the member was not reached, or has stopped. Nothing was changed.
 * - `Unknown`: a change was sent, and may have taken effect.
 */
export class GossipError extends Schema.TaggedError<GossipError>()("GossipError", {
  reason: Schema.Literals([
    "Invalid",
    "Denied",
    "Ahead",
    "Outdated",
    "Busy",
    "Full",
    "Unauthenticated",
    "Untrusted",
    "Unavailable",
    "Unknown"
  ]),
  message: Schema.String,
  /** The `StorageError` that has stopped a member, in its own process. */
  cause: Schema.optional(Schema.Defect())
}) {}

export type Reason = GossipError["reason"]

/** The same as plain data, which costs no stack trace. */
export interface Refusal {
  readonly reason: Reason
  readonly message: string
}

export const refusal = (reason: Reason, message: string): Refusal => ({ reason, message })

export const invalid = (message: string): GossipError => new GossipError({ reason: "Invalid", message })

export const orInvalid = <A>(result: Result.Result<A, string>): Effect.Effect<A, GossipError> =>
  Result.isSuccess(result) ? Effect.succeed(result.success) : Effect.fail(invalid(result.failure))

/** Runs a parser, and fails as `Invalid` if it throws `Malformed`. */
export const parsed = <A>(parse: () => A): Effect.Effect<A, GossipError> =>
  Effect.suspend(() => orInvalid(attempt(parse)))
