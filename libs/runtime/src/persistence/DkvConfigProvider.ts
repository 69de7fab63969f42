/** Effect's `ConfigProvider` over the keys of a prefix. `docs/guides/effect/stores.md` has an example. */
import { Client, Transaction } from "@dkv/client"
import { ConfigProvider, Effect, Option } from "effect"
import type { Layer } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Entries from "./Entries.ts"

export interface Options {
  /** The path `["database", "port"]` is the key `database/port` after it. A missing slash at its end is added. */
  readonly prefix: string
  /** An empty value counts as missing unless this is true, as in Effect's own providers. */
  readonly preserveEmptyStrings?: boolean | undefined
}

/** Each evaluation of a `Config` reads the cluster, one path at a time. The keys `0`, `1` and so on below a path are an array. */
export const make = (options: Options): Effect.Effect<ConfigProvider.ConfigProvider, never, Client.Client> =>
  Effect.map(Client.Client, (client) => ConfigProvider.make((path) => load(client, options, path)))

/** Replaces the provider of the program. To keep the environment too, use `ConfigProvider.layerAdd(make(options))`. */
export const layer = (options: Options): Layer.Layer<never, never, Client.Client> => ConfigProvider.layer(make(options))

const load = Effect.fnUntraced(function*(
  client: Client.Client["Service"],
  { prefix, preserveEmptyStrings = false }: Options,
  path: ConfigProvider.Path
): Effect.fn.Return<ConfigProvider.Node | undefined, ConfigProvider.SourceError> {
  const key = Entries.withSlash(prefix) + path.join("/")
  const folder = path.length === 0 ? key : `${key}/`
  const read = yield* Effect.mapError(
    client.transact({
      then: {
        ...path.length > 0 && { own: Transaction.get(key) },
        below: Transaction.page({ prefix: folder, keysOnly: true, limit: Limits.configKeysMax })
      }
    }),
    (cause) => new ConfigProvider.SourceError({ message: `could not read ${key}: ${cause.message}`, cause })
  )
  const { below, own = Option.none() } = read.results as Found
  if (below.more) {
    return yield* new ConfigProvider.SourceError({
      message: `${folder} has more than ${Limits.configKeysMax} keys: give the configuration a prefix of its own`
    })
  }
  const text = Option.getOrUndefined(Option.map(own, ({ value }) => Client.text(value)))
  const names = below.kvs.map(({ key }) => Client.keyText(key).slice(folder.length).split("/", 1)[0]!)
  return nodeOf(text === "" && !preserveEmptyStrings ? undefined : text, names.filter((name) => name !== ""))
})

interface Found {
  readonly own?: Option.Option<Client.KeyValue>
  readonly below: Client.Page
}

const nodeOf = (value: string | undefined, names: ReadonlyArray<string>): ConfigProvider.Node | undefined => {
  if (names.length === 0) return value === undefined ? undefined : ConfigProvider.makeValue(value)
  const isIndex = (name: string): boolean => /^(0|[1-9]\d*)$/.test(name) && Number(name) < Limits.configKeysMax
  return names.every(isIndex)
    ? ConfigProvider.makeArray(Math.max(...names.map(Number)) + 1, value)
    : ConfigProvider.makeRecord(new Set(names), value)
}
