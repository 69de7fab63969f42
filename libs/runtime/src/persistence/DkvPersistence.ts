/** Effect's `Persistence` over a dkv cluster, for `PersistedCache`. `docs/guides/effect/stores.md` has an example. */
import { Client, deleteAll } from "@dkv/client"
import { Array as Arr, Clock, Duration, Effect, Layer, Option, Schema } from "effect"
import * as Persistence from "effect/persistence/Persistence"
import * as Limits from "@dkv/shards/base/Limits"
import { part } from "@dkv/shards/storage/Layout"
import * as Entries from "./Entries.ts"

export interface Options {
  /** All keys begin with it, for example `"cache/"`. A missing slash at its end is added. */
  readonly prefix: string
}

/** The store alone. Reads are linearizable, and an entry ends at its exact time. `setMany` is not atomic. */
export const layerBacking = (
  { prefix }: Options
): Layer.Layer<Persistence.BackingPersistence, never, Client.Client> =>
  Layer.effect(
    Persistence.BackingPersistence,
    Effect.map(Client.Client, (client) => ({
      make: (storeId) => Effect.succeed(makeStore(client, `${Entries.withSlash(prefix)}${part(storeId)}/`))
    }))
  )

/** `Persistence` for the keys of the cluster that begin with `prefix`. */
export const layer = (options: Options): Layer.Layer<Persistence.Persistence, never, Client.Client> =>
  // Without `fresh`, two prefixes in one program would share Effect's layer.
  Layer.provide(Layer.fresh(Persistence.layer), layerBacking(options))

const decode = Entries.decoder(
  Schema.Struct({ value: Schema.ObjectKeyword, expiresAt: Schema.optional(Schema.Finite) })
)

const makeStore = (client: Client.Client["Service"], prefix: string): Persistence.BackingPersistenceStore => {
  const keyOf = (key: string): string => prefix + part(key)
  const failed = (action: string) =>
    Effect.mapError((cause: { readonly message: string }) =>
      new Persistence.PersistenceError({ message: `could not ${action} ${prefix}: ${cause.message}`, cause })
    )

  const valueOf = Effect.fnUntraced(function*(stored: Option.Option<Client.KeyValue>) {
    if (Option.isNone(stored)) return undefined
    const { expiresAt = Infinity, value } = yield* decode(Client.keyText(stored.value.key), stored.value.value)
    return expiresAt > (yield* Clock.currentTimeMillis) ? value : undefined
  })

  const set = Effect.fnUntraced(function*(key: string, value: object, ttl: Duration.Duration | undefined) {
    const millis = Duration.toMillis(ttl ?? Duration.infinity)
    const expiresAt = millis === Infinity ? undefined : (yield* Clock.currentTimeMillis) + Math.max(0, millis)
    yield* client.put(keyOf(key), yield* Entries.encode({ value, expiresAt }), Entries.removalAfter(millis))
  }, failed("write to"))

  return {
    get: (key) => failed("read from")(Effect.flatMap(client.get(keyOf(key)), valueOf)),
    getMany: (keys) =>
      failed("read from")(
        Effect.flatMap(
          client.getMany(keys.map(keyOf)),
          ({ kvs }) => Effect.forEach(Arr.map(keys, (_, at) => kvs[at]!), valueOf)
        )
      ),
    set,
    setMany: (entries) =>
      Effect.forEach(
        // The last entry of a key counts.
        new Map(entries.map((entry) => [entry[0], entry])).values().toArray(),
        (entry) => set(...entry),
        { concurrency: Limits.cacheWritesMax, discard: true }
      ),
    remove: (key) => failed("remove from")(Effect.asVoid(client.delete(keyOf(key)))),
    clear: failed("clear")(Effect.asVoid(deleteAll(client, { prefix })))
  }
}
