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
import type { Client } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { type Config, Effect, Layer } from "effect"
import type { ActorsError } from "./ActorsError.ts"
import * as Tcp from "./network/Tcp.ts"
import * as Transport from "./network/Transport.ts"
import { type CallerOptions, check, config, type Options } from "./Options.ts"
import * as Rest from "./rest.ts"
import * as Runtime from "./Runtime.ts"

export type { CallerOptions, Options }
export { Actors, type Services } from "./Runtime.ts"

const overTcp = (
  options: CallerOptions,
  isRunner: boolean
): Layer.Layer<Runtime.Services, ActorsError, Client.Client> =>
  Layer.effectContext(Effect.gen(function*() {
    const checked = yield* Effect.fromResult(check(options, isRunner))
    return yield* Runtime.make(checked, yield* Tcp.make(options.tls, isRunner))
  }))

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
  Layer.unwrap(Effect.map(config, (given) => {
    const retention = { ...defaults.retention, ...defined(given.retention ?? {}) }
    const tls = given.tls === undefined ? defaults.tls : { ...defaults.tls, ...defined(given.tls) }
    const options = { ...defaults, ...defined(given), retention, tls }
    return overTcp(options, options.address !== undefined)
  }))

const defined = <A extends object>(options: A): A =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as A

/** For tests: one runner on a member in memory. It opens no port, and loses everything when it closes. */
export const layerMemory: Layer.Layer<Runtime.Services | Client.Client> = Layer.unwrap(Effect.gen(function*() {
  // Programs that use a remote cluster do not load the member.
  const { Dkv } = yield* Effect.promise(() => import("@dkv/member"))
  const options = yield* Effect.fromResult(check({ address: "localhost:4000" }, true))
  const runner = Layer.effectContext(Runtime.make(options, Transport.ofLoopback(Loopback.make())))
  return Layer.provideMerge(runner, Dkv.layerMemory())
})).pipe(Layer.orDie)

/**
 * Adds `/v1/actors` to the REST API of an embedded member, and so the pages of actors to its console. Provide it to the layer of
 * that member. The program `dkv` has them already.
 */
export const layerRest: Layer.Layer<never> = Rest.layer
