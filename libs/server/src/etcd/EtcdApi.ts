/** The etcd v3 API on the client port: its gRPC services, and its JSON gateway. */
import { Effect, Layer } from "effect"
import type { Backend } from "../backend/Backend.ts"
import { Endpoints } from "../http/Endpoints.ts"
import * as Gateway from "./Gateway.ts"
import * as JsonGateway from "./json/JsonGateway.ts"
import * as JsonPaths from "./json/JsonPaths.ts"
import * as AuthService from "./services/AuthService.ts"
import * as ClusterService from "./services/ClusterService.ts"
import * as KvService from "./services/KvService.ts"
import * as LeaseService from "./services/LeaseService.ts"
import * as LockServices from "./services/LockServices.ts"
import * as MaintenanceService from "./services/MaintenanceService.ts"
import * as WatchService from "./services/WatchService.ts"

const services = [KvService, WatchService, LeaseService, ClusterService, MaintenanceService, AuthService, LockServices]

export const layer: Layer.Layer<never, never, Endpoints | Backend> = Layer.effectDiscard(Effect.gen(function*() {
  const { addProxy, grpc } = yield* Endpoints
  const gateway = yield* Gateway.make
  yield* grpc.add(services.flatMap(({ methods }) => methods(gateway)))
  for (const segment of JsonPaths.segments) yield* addProxy(segment, JsonGateway.handle(grpc))
}))
