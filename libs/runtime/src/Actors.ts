/**
 * Effect's cluster and workflows on dkv. Entities, singletons, cron jobs and workflows need no database with these layers.
 *
 * **Example** (A runner on a remote cluster)
 *
 * ```ts
 * import { Actors } from "dkv/actors"
 * import { Client } from "dkv/client"
 * import { Layer } from "effect"
 *
 * const runner = Actors.layer({ address: "10.0.0.7:4000" }).pipe(
 *   Layer.provide(Client.layer({ endpoints: ["a:3000", "b:3000", "c:3000"] }))
 * )
 * ```
 */
import { Quotes } from "@dkv/cli/internal"
import { Client } from "@dkv/client"
import { type Config, Effect, Layer } from "effect"
import type { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { starting } from "@dkv/shards/base/Retries"
import * as ClusterTls from "./start/ClusterTls.ts"
import * as Durable from "./start/Durable.ts"
import { overTcp } from "./start/TcpLayers.ts"
import * as QuotedVariables from "./start/QuotedVariables.ts"
import * as UnusedVariables from "./start/UnusedVariables.ts"
import type { DurableOptions } from "./start/StoreLocation.ts"
import { type CallerOptions, type Options, withVariables } from "./Options.ts"
import * as Runtime from "./start/Runtime.ts"

export type { CallerOptions, DurableOptions, Options }
export { as, caller } from "./actors/CallerIdentity.ts"
export { checkStored, type Problem } from "./actors/StoredCheck.ts"
export { onTrouble, type Trouble } from "./actors/TroubleHook.ts"
export type { Authorize } from "./http/Authorization.ts"
export { expose, type Exposed } from "./http/Exposing.ts"
export { type Handler, handler, type HandlerOptions } from "./http/Handler.ts"
export { nodeListener } from "./http/NodeListener.ts"
export { Actors, type Services } from "./start/Runtime.ts"

/** Waits until every shard has an owner, and until this process has its share if it is a runner. Use it for a readiness probe. */
export const ready: Effect.Effect<void, never, Runtime.Actors> = Runtime.Actors.use(({ ready }) => ready)

/** Makes this process a runner: it gets a share of the shards, and runs their entities. When it closes, it hands them over. */
export const layer = (options: Options): Layer.Layer<Runtime.Services, ActorsError, Client.Client> =>
  overTcp(options, true)

/** A process that calls entities and starts workflows, but runs none. */
export const layerCaller = (options: CallerOptions = {}): Layer.Layer<Runtime.Services, ActorsError, Client.Client> =>
  overTcp(options, false)

/**
 * A runner from the variables `DKV_ACTORS_*`, or a caller if `DKV_ACTORS_ADDRESS` is not set. A variable wins over the same
 * option in `defaults`.
 */
export const layerConfig = (
  defaults: Partial<Options> = {}
): Layer.Layer<Runtime.Services, ActorsError | Config.ConfigError, Client.Client> =>
  Layer.unwrap(Quotes.stripping(Effect.gen(function*() {
    yield* UnusedVariables.checkRunner
    const options = yield* starting(
      QuotedVariables.withPrefix(yield* Client.Client, defaults, yield* withVariables(defaults))
    )
    const isRunner = options.address !== undefined
    return overTcp(options, isRunner, yield* ClusterTls.withoutMember(options, isRunner))
  })))

/** A runner on a remote cluster. In the whole package `dkv`, this layer can also hold a member. */
export const layerDurable = (
  options: DurableOptions = {}
): Layer.Layer<Runtime.Services | Client.Client, ActorsError> => Durable.runner(options, Durable.noMember)
