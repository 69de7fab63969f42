/**
 * `checkStored` without a write. Even a process that only calls takes a lease, and founds an application under an unused prefix. So the
 * program gets the services of such a process on a scratch store, and the stored data is read with a plain client.
 */
import { Quotes } from "@dkv/cli/internal"
import { Client, type ClientError } from "@dkv/client"
import { Loopback } from "@dkv/protocol"
import { type Config, ConfigProvider, Context, Effect, Option, type Scope } from "effect"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Transport from "@dkv/shards/network/Transport"
import * as FirstFields from "@dkv/shards/storage/encoding/FirstFields"
import { Layout } from "@dkv/shards/storage/Layout"
import * as SharedSettings from "@dkv/shards/storage/SharedSettings"
import type { Store } from "@dkv/shards/storage/Store"
import { Actors } from "../actors/ActorsService.ts"
import * as StoredCheck from "../actors/StoredCheck.ts"
import * as Options from "../Options.ts"
import * as App from "../promise/App.ts"
import * as QuotedVariables from "./QuotedVariables.ts"
import * as Runtime from "./Runtime.ts"
import { programOf, type ServeOptions } from "./Serve.ts"

export interface Clients {
  /** It has the data of the application, and is only read. */
  readonly stored: Client.Client["Service"]
  /** An empty store. It gets what the layer of the program writes. */
  readonly scratch: Client.Client["Service"]
}

/** Fails with `ActorsError` if the store has no application that this version can read. */
export const run = Effect.fnUntraced(function*(
  options: ServeOptions,
  { scratch, stored }: Clients
): Effect.fn.Return<Array<StoredCheck.Problem>, ActorsError | ClientError | Config.ConfigError, Scope.Scope> {
  const written = yield* QuotedVariables.withPrefix(stored, options, yield* Options.withVariables(options))
  // A runner would choose its address.
  yield* Effect.fromResult(Options.check({ ...written, address: written.address ?? "localhost:1" }, true))
  const checked = yield* Effect.fromResult(Options.check({ prefix: written.prefix, sharding: options.sharding }, false))
  const store: Store = { client: stored, layout: new Layout(checked.prefix) }
  yield* checkApplication(store)
  const own = yield* Effect.provideService(
    Runtime.make(checked, Transport.ofLoopback(Loopback.make())),
    Client.Client,
    scratch
  )
  const services = own.pipe(
    // The scratch store never gets a runner.
    Context.add(Actors, { ...Context.get(own, Actors), ready: Effect.void }),
    Context.add(Client.Client, scratch),
    Context.add(FirstFields.Current, yield* FirstFields.load(store))
  )
  return yield* Effect.provideContext(
    StoredCheck.checkIn(store, App.layerOf(programOf(options))),
    services
  )
})

/** A check reads the variables as a runner does: as they are now, and without their quotes. */
export const withVariables = <A, E, R>(check: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.suspend(() =>
    Effect.provideService(Quotes.stripping(check), ConfigProvider.ConfigProvider, ConfigProvider.fromEnv())
  )

/** A wrong address or prefix has no problems, and must not pass for that. */
const checkApplication = Effect.fnUntraced(
  function*({ client, layout }: Store): Effect.fn.Return<void, ActorsError | ClientError> {
    const settings = Option.flatMap(yield* client.get(layout.settings), SharedSettings.decode)
    if (Option.isNone(settings)) {
      return yield* new ActorsError({
        message: `it has no application under the prefix ${layout.prefix}: check that this is the right store, ` +
          "and the option prefix (or DKV_ACTORS_PREFIX). A first deploy needs no check"
      })
    }
    if (settings.value.layout > SharedSettings.knownLayout) {
      return yield* new ActorsError({ message: SharedSettings.newerMessage(layout) })
    }
  }
)
