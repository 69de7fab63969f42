/** The health service of gRPC (`doc/health-checking.md`). All services of a server have the same health. */
import { Effect, Schedule, Stream } from "effect"
import { Health, HealthCheckResponse_ServingStatus as Serving } from "../gen/grpc/health/v1/health_pb.ts"
import * as GrpcServer from "./GrpcServer.ts"
import * as Limits from "../Limits.ts"
import * as Status from "../calls/Status.ts"

export { Health, Serving }

/** `isServing` runs for each check and each list, and every `Limits.checkMillis` for each watch. */
export const methods = <Peer>(
  server: GrpcServer.GrpcServer<Peer>,
  isServing: Effect.Effect<boolean>
): ReadonlyArray<GrpcServer.Method<Peer>> => {
  const names = (): ReadonlyArray<string> => ["", ...server.services().map(({ typeName }) => typeName)]
  const present = Effect.map(isServing, (serves): Serving => serves ? Serving.SERVING : Serving.NOT_SERVING)
  const statusOf = (service: string): Effect.Effect<Serving> =>
    Effect.suspend(() => names().includes(service) ? present : Effect.succeed(Serving.SERVICE_UNKNOWN))
  return [
    GrpcServer.unary(
      Health.method.check,
      ({ service }) =>
        Effect.flatMap(statusOf(service), (status) =>
          status === Serving.SERVICE_UNKNOWN
            ? Effect.fail(
              Status.make("NotFound", "there is no such service: leave the name empty for the whole server")
            )
            : Effect.succeed({ status }))
    ),
    GrpcServer.unary(
      Health.method.list,
      () =>
        Effect.map(present, (status) => ({ statuses: Object.fromEntries(names().map((name) => [name, { status }])) }))
    ),
    GrpcServer.streaming(Health.method.watch, (requests) =>
      requests.pipe(
        Stream.flatMap(({ service }) =>
          Stream.fromEffectSchedule(statusOf(service), Schedule.spaced(Limits.checkMillis))
        ),
        Stream.changes,
        Stream.map((status) => ({ status }))
      ))
  ]
}
