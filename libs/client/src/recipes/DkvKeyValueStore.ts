/**
 * Effect's `KeyValueStore` over a dkv cluster, for whatever is written against that service: `Persistence`,
 * `PersistedCache`, schema stores, a program's own code.
 *
 * **Example** (A cache that all processes share)
 *
 * ```ts
 * import { Client } from "dkv/client"
 * import { DkvKeyValueStore } from "dkv/client/persistence"
 * import { Layer } from "effect"
 * import { Persistence } from "effect/persistence"
 *
 * const layer = Persistence.layerKvs.pipe(
 *   Layer.provide(DkvKeyValueStore.layer({ prefix: "cache/" })),
 *   Layer.provide(Client.layer({ endpoints: ["localhost:3000"] }))
 * )
 * ```
 */
import { Effect, Layer, Option, Stream } from "effect"
import * as KeyValueStore from "effect/persistence/KeyValueStore"
import * as Is from "../arguments/Arguments.ts"
import { deleteAll } from "./DeleteAll.ts"
import { Client } from "../Client.ts"
import type { ClientError } from "../ClientError.ts"
import * as KeyText from "../arguments/KeyText.ts"
import { textOf } from "../keys/Range.ts"
import type { Bytes } from "../keys/Range.ts"
import { update } from "./Update.ts"

export interface Options {
  /**
   * Every key of the store begins with this in the cluster, for example `"cache/"`. `clear` deletes all keys with the
   * prefix, including those of other programs. An empty prefix means the whole cluster.
   */
  readonly prefix: string
}

/**
 * Reads are linearizable. `modify` is atomic: it reads and writes again if others change the key in the meantime.
 * Values are stored unchanged, so `dkvctl` shows text as text. `keys` and `size` also read the values, page by page,
 * which takes time in a large store.
 */
export const make = ({ prefix }: Options): Effect.Effect<KeyValueStore.KeyValueStore, never, Client> =>
  Effect.map(Client, (client) => {
    const failed = (method: string, key?: string) => (cause: ClientError) =>
      new KeyValueStore.KeyValueStoreError({ method, message: cause.message, cause, ...key !== undefined && { key } })

    /** Makes a call with the key that the cluster has. */
    const at = <A>(method: string, key: string, call: (key: string) => Effect.Effect<A, ClientError>) =>
      Effect.mapError(
        Is.checked(method, { key: Is.name }, (key: string) => call(prefix + key))(key),
        failed(method, key)
      )
    const value = (method: string, key: string) =>
      Effect.map(at(method, key, client.get), (found) => Option.getOrUndefined(found)?.value)
    const modify = <A extends Bytes>(method: string, key: string, read: (value: Uint8Array) => A, f: (value: A) => A) =>
      at(method, key, (key) => update(client, key, ({ value }) =>
        Effect.sync(() => {
          if (Option.isNone(value)) return undefined
          const next = f(read(value.value))
          return { value: next, result: next }
        })))
    const clearPrefix = (method: string, more: string) =>
      Effect.asVoid(Effect.mapError(deleteAll(client, { prefix: prefix + more }), failed(method)))

    return KeyValueStore.make({
      get: (key) => Effect.map(value("get", key), (bytes) => bytes === undefined ? undefined : textOf(bytes)),
      getUint8Array: (key) => value("getUint8Array", key),
      set: (key, value) => Effect.asVoid(at("set", key, (key) => client.put(key, value))),
      remove: (key) => Effect.asVoid(at("remove", key, client.delete)),
      clear: clearPrefix("clear", ""),
      clearPrefix: (more) => clearPrefix("clearPrefix", more),
      size: Effect.mapError(Stream.runCount(client.stream({ prefix })), failed("size")),
      keys: client.stream({ prefix }).pipe(
        Stream.map(({ key }) => KeyText.of(key).slice(prefix.length)),
        Stream.runCollect,
        Effect.mapError(failed("keys"))
      ),
      modify: (key, f) => modify("modify", key, textOf, f),
      modifyUint8Array: (key, f) => modify("modifyUint8Array", key, (bytes) => bytes, f),
      isEmpty: Effect.mapError(
        Effect.map(client.page({ prefix, limit: 1 }), ({ kvs }) => kvs.length === 0),
        failed("isEmpty")
      )
    })
  })

/** `KeyValueStore` for the keys of the cluster that begin with `prefix`. */
export const layer = (options: Options): Layer.Layer<KeyValueStore.KeyValueStore, never, Client> =>
  Layer.effect(KeyValueStore.KeyValueStore, make(options))
