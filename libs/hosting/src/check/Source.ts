/** What `checkDeploy` reads: a cluster, a backup file, or a continuous backup. */
import { Client } from "@dkv/client"
import { ClientConfig } from "@dkv/client/internal"
import { UrlText } from "@dkv/protocol/internal"
import { ActorsError } from "@dkv/runtime"
import { Options, type Serve, StoreLocation } from "@dkv/runtime/internal"
import { type Config, Context, Effect, Layer, type Scope } from "effect"
import { existsSync, statSync } from "node:fs"

export type Source =
  | { readonly _tag: "Cluster"; readonly options: StoreLocation.Remote }
  | { readonly _tag: "File"; readonly path: string }
  | { readonly _tag: "Bucket"; readonly url: string }

export interface Opened {
  readonly client: Client.Client["Service"]
  /** That of a backup. */
  readonly time?: string
}

const usage = "give one argument: the address of a member, such as localhost:2380, a backup file, " +
  "or the URL of a continuous backup. With npm run, write -- before it"

/** The argument wins over the variables and the options. Without one, the source is the cluster that `connect` would use. */
export const of = Effect.fnUntraced(function*(
  args: ReadonlyArray<string>,
  options: Serve.ServeOptions
): Effect.fn.Return<Source, ActorsError | Config.ConfigError> {
  const [given] = args
  if (given === undefined) {
    return {
      _tag: "Cluster",
      options: yield* StoreLocation.remoteOf(options, `no cluster or backup is named: ${usage}`)
    }
  }
  // An unset variable of a script gives an empty argument, which must not check another cluster.
  if (args.length > 1 || given.trim() === "" || given.startsWith("-")) {
    return yield* new ActorsError({ message: `the arguments ${JSON.stringify(args)} are wrong: ${usage}` })
  }
  if (existsSync(given) && statSync(given).isDirectory()) {
    return yield* new ActorsError({
      message: `${given} is a directory, and no backup: give a file of dkvctl backup save, ` +
        "or write the directory of a continuous backup as file:///PATH"
    })
  }
  if (existsSync(given)) return { _tag: "File", path: given }
  const endpoints = given.split(",").map((one) => one.trim())
  if (endpoints.every(isEndpoint)) return { _tag: "Cluster", options: { ...yield* ClientConfig.config, endpoints } }
  if (UrlText.isUrl(given)) return { _tag: "Bucket", url: given }
  return yield* new ActorsError({ message: `${given} is no file, and no address with a port: ${usage}` })
})

/** For messages. It has no login of a URL. */
export const titleOf = (source: Source): string =>
  (source._tag === "Cluster"
    ? `the cluster at ${source.options.endpoints.join(",")}`
    : `the backup ${source._tag === "File" ? source.path : source.url}`).replaceAll(/(?<=:\/\/)[^,]*@/g, "")

/** A backup is restored into a temporary directory, which goes with the scope. Only that loads native code. */
export const open = Effect.fnUntraced(function*(
  source: Source
): Effect.fn.Return<Opened, { readonly message: string }, Scope.Scope> {
  if (source._tag === "Cluster") {
    return { client: Context.get(yield* Layer.build(Client.layer(source.options)), Client.Client) }
  }
  const { BackupCopy } = yield* Effect.promise(() => import("@dkv/member/node"))
  if (source._tag === "File") return yield* BackupCopy.open({ file: source.path })
  return yield* BackupCopy.open({
    backupUrl: source.url,
    backupKey: yield* Options.variable("DKV_BACKUP_KEY"),
    backupKeyFile: yield* Options.variable("DKV_BACKUP_KEY_FILE")
  })
})

const isEndpoint = (text: string): boolean => /^(?:(?:https?:\/\/|unix:).+|[^/]+:\d+)$/.test(text)
