/** Starts a member from its settings. */
import * as ActorsRest from "@dkv/hosting/internal/rest"
import { Environment } from "@dkv/cli"
import { OpenPorts } from "@dkv/member/internal/start"
import { DkvNode } from "@dkv/member/node"
import { Dkv, MemberConfig, MemberStopped } from "@dkv/member"
import { Metrics } from "@dkv/telemetry"
import { Context, Effect, Layer, Schema } from "effect"
import * as OtlpVariables from "./OtlpVariables.ts"
import type { Settings } from "./Settings.ts"
import * as Systemd from "./Systemd.ts"
import { version } from "./Version.ts"

/**
 * The member could not start, or had to stop. The message says why and what to do. Exit code 1, or 3 if the member was
 * removed from its cluster.
 */
export class LaunchError extends Schema.TaggedError<LaunchError>()("LaunchError", {
  message: Schema.String,
  isRemoved: Schema.Boolean,
  cause: Schema.Defect()
}) {}

/** Runs the member until it has to stop, and fails with the reason. An interruption stops it gracefully. */
export const run: (settings: Settings) => Effect.Effect<never, LaunchError> = Effect.fnUntraced(
  function*(settings) {
    const { listenPeerAddress, name } = settings
    const clients = [...MemberConfig.clientAddressesOf(settings), ...settings.plainClientAddresses ?? []].join(", ")
    yield* Effect.logInfo(
      `dkv ${version}: member ${name} keeps its data in ${settings.dataDirectory}, peers on ${listenPeerAddress}, clients on ${clients}`
    )
    const open = OpenPorts.warningOf(settings)
    if (open !== undefined) yield* Effect.logWarning(open)
    yield* Effect.addFinalizer(() => Effect.logInfo(`${name} has stopped`))
    const context = yield* Layer.build(
      DkvNode.layer({ ...DkvNode.fromConfig(settings), listensFirst: true, version }).pipe(
        Layer.provide([layerExport(settings), ActorsRest.layer]),
        Layer.provide(Metrics.layerOwn())
      )
    )
    const dkv = Context.get(context, Dkv.Dkv)
    yield* Effect.logInfo(`serving clients on ${clients}`)
    yield* Effect.addFinalizer(() => Effect.logInfo(`${name} stops`))
    yield* Effect.forkScoped(Systemd.reportReady(dkv))
    return yield* dkv.stopped
  },
  Effect.scoped,
  Effect.mapError((error) =>
    new LaunchError({
      message: error.message,
      isRemoved: error instanceof MemberStopped && error.reason === "Removed",
      cause: error
    })
  )
)

/** The code of the exporters is loaded only if there is a collector. */
const layerExport = ({ name, otlpEndpoint: endpoint }: Settings): Layer.Layer<never> =>
  Layer.unwrap(Effect.gen(function*() {
    const variables = OtlpVariables.of(yield* Environment.Variables, { endpoint, name, version })
    return variables === undefined
      ? Layer.empty
      : (yield* Effect.promise(() => import("./OtlpExport.ts"))).layer(variables)
  }))
