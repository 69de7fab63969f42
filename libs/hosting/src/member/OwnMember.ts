/** The member within an application. It runs in a child process, so it goes on whatever the handlers do. */
import { Client } from "@dkv/client"
import type { MemberConfig, MemberStopped } from "@dkv/member"
import {
  BackupHook,
  BackupNames,
  ConfigOptions,
  WorkerLayers,
  Dkv,
  OpenPorts,
  SingleMemberCheck
} from "@dkv/member/internal/start"
import { ActorsError } from "@dkv/runtime"
import { ClusterTls, Limits } from "@dkv/runtime/internal"
import type { Directory, Durable } from "@dkv/runtime/internal"
import type { UserToken } from "@dkv/tls/internal"
import { Console, Context, Effect, Exit, Fiber, Layer, type LogLevel, References, Scope, String } from "effect"
import * as Path from "node:path"
import * as Rest from "../rest.ts"
import * as ConsoleLink from "./ConsoleLink.ts"
import * as MemberDefaults from "./MemberDefaults.ts"
import * as PortToken from "./PortToken.ts"

export const open: Durable.OpenMember = Effect.fnUntraced(
  function*(directory: Directory, runner: Durable.RunnerState) {
    const { isListed, ...config } = yield* MemberDefaults.read(directory)
    if (config.witness) {
      return yield* new ActorsError({
        message: "a witness has no data for actors: unset DKV_WITNESS, or run it with the program dkv"
      })
    }
    const refusal = OpenPorts.refusalOf(config)
    if (refusal !== undefined) return yield* new ActorsError({ message: refusal })
    // A wrong `DKV_ACTORS_TLS` is refused before the member starts.
    yield* ClusterTls.ofReplica({}, config)
    if (!isListed) yield* SingleMemberCheck.check(config)
    const warning = OpenPorts.warningOf(config)
    if (warning !== undefined) yield* Effect.logWarning(MemberDefaults.withoutFlags(warning))
    const others = config.join ??
      config.initialCluster.filter(({ name }) => name !== config.name).map(({ address }) => address)
    const token = yield* PortToken.of(config, others.length > 0)
    if (others.length > 0) yield* say(config, `${config.name} waits for its cluster at ${others.join(", ")}`)

    const scope = yield* Scope.fork(yield* Effect.scope)
    const level: LogLevel.LogLevel = String.capitalize(config.logLevel)
    const options = { ...ConfigOptions.fromConfig(config), listensFirst: true, token }
    const context = yield* WorkerLayers.layerProcess(options, runner)
      .pipe(
        Layer.provide([Rest.layer, Layer.succeed(References.MinimumLogLevel, level)]),
        Layer.buildWithScope(scope)
      )
    const member = Context.get(context, Dkv)
    yield* Effect.forkScoped(Effect.catch(member.stopped, (error) => Effect.uninterruptible(endProcess(error, scope))))
    const { configuration } = yield* member.status
    if (!isListed) yield* SingleMemberCheck.checkStarted(config, configuration)
    const isAlone = others.length === 0 && configuration.voters.length <= 1
    yield* say(config, greeting(config, isAlone, OpenPorts.clientsNeedToken(config) ? token : undefined))
    if (member.hasFounded) yield* say(config, "this start has made a new, empty store")
    if (directory.onBackup !== undefined) yield* offerBackups(config, member.clusterId, directory.onBackup)
    const { listenPeerAddress, peerAddress } = config
    return {
      client: Context.get(context, Client.Client),
      isAlone,
      certificates: config,
      listenPeerAddress,
      peerAddress
    }
  },
  Effect.mapError((cause): ActorsError | Durable.InUse => {
    const what = inUseOf(cause)
    const advice = what === "peer port" ? " with the option port, or in DKV_INITIAL_CLUSTER for a replica" : ""
    const error = new ActorsError({ message: MemberDefaults.withoutFlags(cause.message) + advice })
    return what === undefined ? error : { _tag: "InUse", error, isLocked: what === "directory" }
  })
)

const offerBackups = Effect.fnUntraced(function*(
  { backupDirectory, backupInterval, dataDirectory, name }: MemberConfig.MemberConfig,
  clusterId: string,
  hook: BackupHook.Hook
): Effect.fn.Return<void, never, Scope.Scope> {
  if (backupInterval === undefined) return
  const path = Path.resolve(backupDirectory ?? BackupNames.defaultDirectory(dataDirectory))
  yield* Effect.forkScoped(BackupHook.run({ path, member: name, clusterId }, hook))
})

/** The standard output belongs to the program. */
const say = ({ logLevel }: MemberConfig.MemberConfig, line: string): Effect.Effect<void> =>
  logLevel === "error" || logLevel === "none" ? Effect.void : Console.error(`dkv: ${line}`)

const greeting = (
  config: MemberConfig.MemberConfig,
  isAlone: boolean,
  token: UserToken.UserToken | undefined
): string => {
  const url = `${config.clientTls === undefined ? "http" : "https"}://${config.clientAddress}`
  return `${
    config.console === false ? `API at ${url}` : `console at ${ConsoleLink.of(url, config.listenClientAddress, token)}`
  }, ` +
    `${isAlone ? "data" : `replica ${config.name}`} in ${Path.resolve(config.dataDirectory)}`
}

const inUseOf = (
  { _tag, reason }: { readonly _tag: string; readonly reason?: unknown }
): "directory" | "peer port" | "client port" | undefined => {
  if (reason === "Locked") return "directory"
  if (reason === "Taken") return _tag === "TransportError" ? "peer port" : "client port"
  return undefined
}

/**
 * Without its member, the process would stay up and fail every call. A layer cannot fail once it is built, so this ends the process,
 * with the exit codes of `dkv`.
 */
const endProcess = Effect.fnUntraced(function*({ message, reason }: MemberStopped, member: Scope.Closeable) {
  yield* Console.error(
    `dkv: this process ends, because its member has stopped: ${MemberDefaults.withoutFlags(message)}`
  )
  const closing = yield* Effect.forkDetach(Scope.close(member, Exit.void))
  yield* Effect.timeoutOption(Effect.interruptible(Fiber.await(closing)), Limits.exitMillis)
  return process.exit(reason === "Removed" ? 3 : 1)
})
