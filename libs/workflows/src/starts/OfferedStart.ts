/**
 * Offers the start of an `execute` to the owner of its run, like a call. That saves the message in the inbox, and its way through a
 * watch. `owner/DirectStarts.ts` is the side of the owner.
 *
 * A start without a wait for the result always takes the inbox, so that it needs no runner.
 */
import { Effect } from "effect"
import type { Answer, Message } from "@dkv/shards/storage/encoding/Message"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Format from "../journal/Format.ts"
import type * as Exits from "../journal/Exits.ts"

/**
 * `exists`: the run has a key already, so nothing was written. `declined`: the start has to take the inbox. `unknown`: only the store
 * shows whether it has committed. It cannot commit later. A short run answers with its result, and any other with `started` when its
 * youth ends.
 */
export type Reply = "started" | "exists" | "declined" | "unknown" | Exits.Json

/** Sends a message once. See `Router.offer`. */
export type Offer = (address: Address, message: Message) => Effect.Effect<Answer | { readonly lost: string }>

export const send = (offer: Offer, start: Format.Row): Effect.Effect<Reply> =>
  Effect.map(
    offer(start.envelope.address, { name: Format.directStart, input: start, takesResult: true }),
    (answer) => "output" in answer ? answer.output as Reply : "wait" in answer ? "declined" : "unknown"
  )
