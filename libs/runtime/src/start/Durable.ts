/** A runner or a caller together with its store, from options and variables. */
import { Quotes } from "@dkv/cli/internal"
import { Client } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { Context, Effect, Layer, Schedule, type Scope } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Limits from "@dkv/shards/base/Limits"
import type * as Security from "@dkv/shards/network/Security"
import * as Options from "../Options.ts"
import { isFull, isOutage, starting, untilAnswered } from "@dkv/shards/base/Retries"
import * as StalledMember from "@dkv/shards/placement/failover/StalledMember"
import * as DiskLimit from "@dkv/shards/storage/space/DiskLimit"
import * as Runtime from "./Runtime.ts"
import { Layout } from "@dkv/shards/storage/Layout"
import * as ClusterTls from "./ClusterTls.ts"
import * as DefaultAddress from "./DefaultAddress.ts"
import * as HeapFlags from "./HeapFlags.ts"
import * as NodeVersion from "./NodeVersion.ts"
import * as AvailableMemory from "./AvailableMemory.ts"
import { overTcp } from "./TcpLayers.ts"
import * as StaleLeases from "./StaleLeases.ts"
import * as QuotedVariables from "./QuotedVariables.ts"
import * as StoreLocation from "./StoreLocation.ts"
import * as UnusedVariables from "./UnusedVariables.ts"

type Durable = Layer.Layer<Runtime.Services | Client.Client, ActorsError>

export interface Member extends DefaultAddress.Peer {
  readonly client: Client.Client["Service"]
  /** Whether it is the only member of its cluster. */
  readonly isAlone: boolean
  readonly certificates: ClusterTls.OfMember
}

/** Starts a member in this process. This library has no code for that. */
export type OpenMember = (
  directory: StoreLocation.Directory,
  runner: RunnerState
) => Effect.Effect<Member, ActorsError | InUse, Scope.Scope>

/** Another process has a port or the directory of the member. */
export interface InUse {
  readonly _tag: "InUse"
  /** It has the directory. A member opens its ports first, so a taken port may mean that too. */
  readonly isLocked: boolean
  readonly error: ActorsError
}

export interface RunnerState {
  readonly isReady: () => boolean
  readonly isStopping: () => boolean
}

export const noMember: OpenMember = ({ dataDirectory }) =>
  Effect.fail(
    new ActorsError({
      message: `the light package cannot keep data in "${dataDirectory}": ` +
        "install the whole package dkv, or set DKV_ACTORS_ENDPOINTS to use a remote cluster"
    })
  )

export const runner = (given: StoreLocation.DurableOptions, openMember: OpenMember): Durable =>
  unwrap(Effect.gen(function*() {
    // `overTcp` checks it too, but only after the member has opened its data.
    yield* NodeVersion.check
    yield* StoreLocation.check(given, StoreLocation.durableFields)
    yield* UnusedVariables.checkRunner
    const store = yield* StoreLocation.storeOf(given)
    if ("endpoints" in store) yield* UnusedVariables.checkClient
    const written = yield* Options.withVariables(given)
    yield* Effect.fromResult(Options.check(written, false))
    const memoryBytes = yield* Effect.fromResult(Options.memoryBytesOf(written))
    yield* HeapFlags.fit(memoryBytes ?? AvailableMemory.availableBytes())
    if ("endpoints" in store) {
      if (given.port !== undefined && given.endpoints !== undefined) {
        return yield* new ActorsError({ message: idlePort })
      }
      yield* ClusterTls.withoutMember(written, true)
      yield* UnusedVariables.checkWithoutData(given.onBackup !== undefined)
      const client = yield* remote(store)
      const options = yield* starting(QuotedVariables.withPrefix(client, given, written))
      return Layer.provideMerge(
        overTcp(yield* located(options, DefaultAddress.forCluster(store.endpoints, options.tls)), true),
        Layer.succeed(Client.Client, client)
      )
    }
    let started: Runtime.Actors["Service"] | undefined
    const { certificates, client, isAlone, ...peer } = yield* openMember(
      { ...store, memoryBytes, onBackup: given.onBackup },
      stateOf(() => started)
    ).pipe(Effect.catchTag("InUse", ({ error }) => Effect.fail(error)))
    const ofCluster = yield* ClusterTls.ofReplica(written, certificates)
    const takeOver = Effect.gen(function*() {
      const options = yield* QuotedVariables.withPrefix(client, given, written)
      const layout = new Layout((yield* Effect.fromResult(Options.check(options, false))).prefix)
      yield* StaleLeases.end({ client, layout })
      return { layout, options }
    })
    const { layout, options } = yield* Effect.catchIf(
      takeOver,
      isOutage,
      ({ message }) =>
        Effect.andThen(
          Effect.logWarning(`the application starts when a majority of its replicas runs: ${message}`),
          untilAnswered(takeOver)
        )
    )
    yield* Effect.forkScoped(DiskLimit.run({ client, layout }))
    const full = yield* located(options, DefaultAddress.beside(peer, ofCluster?.own ?? options.tls))
    // Only a lease on loopback is ended by the next start.
    const leaseTtl = full.leaseTtl ?? (isAlone && Address.isLoopback(full.address) ? Limits.soleLeaseMillis : undefined)
    return whenSpace({ ...full, leaseTtl }, ofCluster).pipe(
      Layer.tap((context) => {
        started = Context.get(context, Runtime.Actors)
        return Effect.forkScoped(StalledMember.watch(started.store, started.session))
      }),
      Layer.provideMerge(Layer.succeed(Client.Client, client))
    )
  }))

const idlePort = "the option port has no effect beside endpoints, because this process holds no member: remove it. " +
  "The option address sets the port of the runner"

const stateOf = (started: () => Runtime.Actors["Service"] | undefined): RunnerState => ({
  isReady: () => started()?.isReady() === true,
  isStopping: () => Effect.runSync(started()?.sharding.isShutdown ?? Effect.succeed(false))
})

/** A runner cannot start on a store that refuses all puts. Its process must stay up, because only a running member can free space. */
const whenSpace = (options: Options.Options, ofCluster: Security.OfCluster | undefined): ReturnType<typeof overTcp> => {
  const start = Effect.suspend(() => Layer.build(overTcp(options, true, ofCluster)))
  const lacksSpace = ({ cause }: ActorsError): boolean => isFull(cause)
  return Layer.effectContext(Effect.catchIf(start, lacksSpace, ({ cause }) =>
    Effect.andThen(
      Effect.logWarning(`the application starts when its store takes writes: ${(cause as Error).message}`),
      Effect.retry(start, { while: lacksSpace, schedule: Schedule.spaced(Limits.fullRetryMillis) })
    )))
}

/** It never holds a member, so it can run with the variables of a runner. */
export const caller = (given: StoreLocation.RemoteOptions): Durable =>
  unwrap(Effect.gen(function*() {
    yield* UnusedVariables.checkCaller
    const store = yield* StoreLocation.remoteOf(
      given,
      `this process needs the address of the running application: give endpoints (or DKV_ACTORS_ENDPOINTS), such as "localhost:2380"`
    )
    const written = yield* Options.withVariables(given)
    const ofCluster = yield* ClusterTls.withoutMember(written, false)
    const client = yield* remote(store)
    const options = yield* starting(QuotedVariables.withPrefix(client, given, written))
    return Layer.provideMerge(overTcp(options, false, ofCluster), Layer.succeed(Client.Client, client))
  }))

const remote = Effect.fnUntraced(function*(options: StoreLocation.Remote) {
  return Context.get(yield* Layer.build(Client.layer(options)), Client.Client)
})

const located = (
  { address, ...options }: Partial<Options.Options>,
  byDefault: Effect.Effect<Options.Options, ActorsError>
): Effect.Effect<Options.Options, ActorsError> =>
  address !== undefined
    ? Effect.succeed({ ...options, address })
    : options.listenAddress === undefined
    ? Effect.map(byDefault, (chosen) => ({ ...options, ...chosen }))
    : Effect.fail(
      new ActorsError({
        message: "listenAddress needs address (or DKV_ACTORS_ADDRESS), at which others reach the runner"
      })
    )

const unwrap = <E extends { readonly message: string }>(make: Effect.Effect<Durable, E, Scope.Scope>): Durable =>
  Layer.unwrap(Effect.mapError(
    Quotes.stripping(make),
    (cause) => cause instanceof ActorsError ? cause : new ActorsError({ message: cause.message, cause })
  ))
