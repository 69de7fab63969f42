/** The operator of a seed. No message that has paused its inbox or has failed goes away without one. */
import { Actors } from "@dkv/hosting"
import { PausedMessages, Purging } from "@dkv/runtime/internal/admin"
import { Effect, Stream } from "effect"
import { Bomb } from "./Program.ts"

/** Discards the message that ends its process, and retries all other paused ones. */
export const endPauses: Effect.Effect<void, unknown, Actors.Actors> = Actors.Actors.use(({ store }) =>
  Stream.runForEach(PausedMessages.all(store, {}), (paused) => {
    const { address, requestId } = paused.record.envelope
    return address.entityType === Bomb.name
      ? Effect.asVoid(Purging.message(store, requestId))
      : Effect.asVoid(PausedMessages.resume(store, paused))
  })
)

export const purgeFailed: Effect.Effect<number, unknown, Actors.Actors> = Actors.Actors.use(({ store }) =>
  Purging.failed(store, {})
)
