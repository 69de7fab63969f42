/** The gRPC methods and REST routes of the client port. A layer adds its own while it is built. */
import { type Exchange, GrpcServer } from "@dkv/http2"
import { Context, Effect, Layer } from "effect"
import type { Scope } from "effect"
import type { HttpPeer } from "./HttpPeer.ts"
import type { Handler } from "./RestCall.ts"

/** Gets a request as soon as its headers have arrived. */
export type Proxy = (exchange: Exchange.Exchange, peer: HttpPeer) => Exchange.Listener

export class Endpoints extends Context.Service<Endpoints, {
  readonly grpc: GrpcServer.GrpcServer<HttpPeer>
  /** By the first segment of the path. */
  readonly rest: ReadonlyMap<string, Handler>
  /** Serves paths under `/segment` until the scope closes. Dies if the segment has a handler already. */
  readonly addRest: (segment: string, handler: Handler) => Effect.Effect<void, never, Scope.Scope>
  /** The same for dkv's own gateways that pass requests on to `grpc`. A REST handler for the same segment comes first. */
  readonly proxies: ReadonlyMap<string, Proxy>
  readonly addProxy: (segment: string, proxy: Proxy) => Effect.Effect<void, never, Scope.Scope>
}>()("@dkv/server/Endpoints") {
  /** Within one program, the gateway and all layers that add endpoints share it. */
  static readonly layer: Layer.Layer<Endpoints> = Layer.effect(
    Endpoints,
    Effect.map(GrpcServer.make<HttpPeer>({ metrics: true }), (grpc) => {
      const rest = new Map<string, Handler>()
      const proxies = new Map<string, Proxy>()
      return Endpoints.of({ grpc, rest, addRest: adding(rest), proxies, addProxy: adding(proxies) })
    })
  )
}

const adding = <A>(all: Map<string, A>) => (segment: string, handler: A): Effect.Effect<void, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.suspend(() =>
      all.has(segment)
        ? Effect.die(new Error(`two handlers want to serve /${segment}`))
        : Effect.succeed(void all.set(segment, handler))
    ),
    () => Effect.sync(() => all.delete(segment))
  )
