/** The health service of gRPC (`doc/health-checking.md`). All services of a server have the same health. */
import { Effect, Schedule, Stream } from "effect"
import { Health, HealthCheckResponse_ServingStatus as Serving } from "./gen/grpc/health/v1/health_pb.ts"
import * as GrpcServer from "./GrpcServer.ts"
import * as Limits from "./Limits.ts"
import * as Status from "./Status.ts"

export { Health, Serving }

/** `isServing` runs for each check, and every `Limits.checkMillis` for each watch. */
export const methods = <Peer>(
  server: GrpcServer.GrpcServer<Peer>,
  isServing: Effect.Effect<boolean>
): ReadonlyArray<GrpcServer.Method<Peer>> => {
  const statusOf = (service: string): Effect.Effect<Serving> =>
    Effect.suspend((): Effect.Effect<Serving> =>
      service === "" || server.services().some(({ typeName }) => typeName === service)
        ? Effect.map(isServing, (serves) => serves ? Serving.SERVING : Serving.NOT_SERVING)
        : Effect.succeed(Serving.SERVICE_UNKNOWN)
    )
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
