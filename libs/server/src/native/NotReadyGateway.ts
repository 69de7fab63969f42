/** The gateway of a member that cannot serve keys yet. It asks native clients to try again, here or at another member. */
import { Effect, Layer } from "effect"
import { Gateways } from "../Gateways.ts"
import * as Handshake from "./Handshake.ts"

/** Stands in for the gateways of batches and watches. `why` returns the reason that clients get. */
export const layer = (why: () => string): Layer.Layer<never, never, Gateways> =>
  Layer.effectDiscard(Effect.gen(function*() {
    const gateways = yield* Gateways
    for (const kind of ["batch", "watch"] as const) {
      yield* gateways.register(kind, (connection) => Handshake.sendAway(connection, kind, why()))
    }
  }))
