/** The interfaces for programs in any language: gRPC, gRPC-Web, Connect and REST. `HttpGateway` carries them. */
import { GrpcHealth, GrpcReflection } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import { RaftNode } from "@dkv/raft"
import { Effect, Layer } from "effect"
import * as AdminCalls from "./http/AdminCalls.ts"
import * as DkvV0 from "./compat/DkvV0.ts"
import * as DkvV1 from "./compat/DkvV1.ts"
import { Endpoints } from "./http/Endpoints.ts"
import * as KeyCalls from "./backend/KeyCalls.ts"
import * as KeyRoutes from "./compat/KeyRoutes.ts"
import type { Gateways } from "./Gateways.ts"
import * as Limits from "./Limits.ts"
import type { MemberInfo } from "./backend/MemberInfo.ts"
import * as Rest from "./rest/Rest.ts"

export { Allowed as AllowedOrigins } from "./http/Origins.ts"
export { Api as RestApi } from "./rest/Api.ts"

/** A member is serving if it can answer a linearizable read. */
const layerStandard = Layer.effectDiscard(Effect.gen(function*() {
  const { grpc } = yield* Endpoints
  const node = yield* RaftNode.RaftNode
  const isServing = Effect.isSuccess(node.readBarrier({ timeoutMillis: Limits.healthMillis }))
  yield* grpc.add([...GrpcHealth.methods(grpc, isServing), ...GrpcReflection.methods(grpc)])
}))

export const layer: Layer.Layer<never, never, Gateways | Kv.Kv | RaftNode.RaftNode | MemberInfo> = Layer.mergeAll(
  DkvV1.layer,
  DkvV0.layer,
  KeyRoutes.layer,
  Rest.layer,
  layerStandard
).pipe(Layer.provide([Endpoints.layer, KeyCalls.layer, AdminCalls.layer]))
