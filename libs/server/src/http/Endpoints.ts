/** The gRPC methods and REST routes of the client port. A layer adds its own while it is built. */
import { GrpcServer } from "@dkv/http2"
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import type { HttpPeer } from "./HttpPeer.ts"
import type { Handler } from "./RestCall.ts"

export class Endpoints extends Context.Service<Endpoints, {
  readonly grpc: GrpcServer.GrpcServer<HttpPeer>
  /** By the first segment of the path. */
  readonly rest: ReadonlyMap<string, Handler>
  /** Serves paths under `/segment` until the scope closes. Dies if the segment has a handler already. */
  readonly addRest: (segment: string, handler: Handler) => Effect.Effect<void, never, Scope.Scope>
}>()("@dkv/server/Endpoints") {
  /** Within one program, the gateway and all layers that add endpoints share it. */
  static readonly layer: Layer.Layer<Endpoints> = Layer.effect(
    Endpoints,
    Effect.map(GrpcServer.make<HttpPeer>({ metrics: true }), (grpc) => {
      const rest = new Map<string, Handler>()
      return Endpoints.of({
        grpc,
        rest,
        addRest: (segment, handler) =>
          Effect.acquireRelease(
            Effect.suspend(() =>
              rest.has(segment)
                ? Effect.die(new Error(`two handlers want to serve /${segment}`))
                : Effect.succeed(void rest.set(segment, handler))
            ),
            () => Effect.sync(() => rest.delete(segment))
          )
      })
    })
  )
}
