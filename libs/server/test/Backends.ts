/** A backend over a store that the test controls. */
import { Kv } from "@dkv/kv"
import { Context, Effect, Layer } from "effect"
import * as Backend from "../src/backend/Backend.ts"
import { Gateways } from "../src/Gateways.ts"

/** Reads and writes that the test does not give get no answer. */
export const backendOver = Effect.fnUntraced(function*(kv: Partial<Kv.Kv["Service"]>) {
  const store = Layer.succeed(Kv.Kv, { write: () => Effect.never, read: () => Effect.never, ...kv })
  return Context.get(
    yield* Layer.build(Layer.provide(Backend.layerOfGateway, [store, Gateways.layer])),
    Backend.Backend
  )
})
