/** Why a value or a rule is refused, or a call fails. */
import { Schema } from "effect"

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
  message: Schema.String
}) {}

export type Reason = GossipError["reason"]

/** The same as plain data, which costs no stack trace. */
export interface Refusal {
  readonly reason: Reason
  readonly message: string
}

export const refusal = (reason: Reason, message: string): Refusal => ({ reason, message })

export const invalid = (message: string): GossipError => new GossipError({ reason: "Invalid", message })
