/** The parts of a runner that a baseline may lack. */
import { Actors } from "@dkv/hosting"
import { Effect, Layer } from "effect"
import { createServer } from "node:http"
import * as Async from "./Async.ts"

/** Exposes the actor, and serves it at this address until the process ends. */
export const layer = (entry: Actors.Exposed, address: string): Layer.Layer<never, never, Actors.Services> => {
  const { hostname, port } = new URL(`http://${address}`)
  const listen = Effect.map(
    Actors.handler,
    (handler) => createServer(Actors.nodeListener(handler, { authorize: () => true })).listen(Number(port), hostname)
  )
  return Layer.mergeAll(Async.layer, Actors.expose([entry]), Layer.effectDiscard(listen))
}
