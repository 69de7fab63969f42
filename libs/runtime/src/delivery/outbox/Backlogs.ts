/**
 * Keeps the messages of Effect's entities, and the elements of its queues, from taking the last room of the store:
 *
 *     The workers are down, and the offers fill the store. A worker then cannot claim an element, so none is ever removed.
 *
 * Only new work is refused. A handler would fail at a refusal, and its own message or element would be lost.
 */
import { Context, Effect, Option } from "effect"
import type { Scope } from "effect"
import { Entity } from "effect/cluster"
import type { Store } from "../../storage/Store.ts"
import * as Headroom from "./Headroom.ts"
import * as Room from "./Room.ts"

export const refusal = (): Headroom.NoRoom =>
  new Headroom.NoRoom({
    message: "the store is full, but for the room that is needed to work off a backlog: " +
      "wait for the handlers, delete keys, or raise the limit with dkvctl cluster-settings --space-limit"
  })

/** New work may use three quarters of the reserve. */
export const make = (store: Pick<Store, "client">): Effect.Effect<Room.Admit, never, Scope.Scope> =>
  Effect.map(
    Room.leaving(store, 1 / 4),
    ({ admit }) => (bytes) =>
      Effect.withFiber((fiber) =>
        fiber.getRef(Headroom.InWorker) || Option.isSome(Context.getOption(fiber.context, Entity.CurrentAddress))
          ? Effect.succeed(true)
          : admit(bytes)
      )
  )
