/** Cancels the timers of an actor that a handler has cleared. They would run on its initial state, and store it again. */
import { Effect, Option } from "effect"
import { patiently } from "../../base/Retries.ts"
import type { Changes } from "../../storage/Changes.ts"
import * as Message from "../../storage/encoding/Message.ts"
import type { Address } from "../../storage/Layout.ts"
import * as Records from "../../storage/Records.ts"
import * as NamedTimers from "./NamedTimers.ts"
import type { Sender } from "./Sender.ts"

/**
 * Adds that to the commit of the handler. Other delayed messages stay, because their senders rely on them.
 *
 * @param kept the keys of the timers that the handler has set after the clear
 */
export const cancel = Effect.fnUntraced(
  function*(sender: Sender, changes: Changes, address: Address, kept: ReadonlySet<string>): Effect.fn.Return<void> {
    const { client, layout } = sender.store
    yield* NamedTimers.cancelAll(sender, changes, address, kept)
    for (const [key, value] of yield* changes.readBelow(client, layout.requests(address, Message.tag))) {
      const { deliverAt, envelope, envelope: { requestId } } = Records.decode<Records.Request>({ value })
      if (Message.of(envelope).isTimer !== true || kept.has(key)) continue
      // A failed message is no timer any more.
      if (Option.isSome(yield* patiently(client.get(layout.replies(requestId))))) continue
      NamedTimers.removeMessage(sender, changes, address, { requestId, deliverAt: deliverAt! })
      // It may be the next message of an actor that runs ahead, and must not share this commit.
      changes.handler!.usesOtherKeys = true
    }
  }
)
