/** Where a process finds its store: in a directory of its own, or at a remote cluster. A variable wins over an option. */
import type { Client } from "@dkv/client"
import { ClientConfig, only } from "@dkv/client/internal"
import { type Config, Effect, Predicate } from "effect"
import { existsSync } from "node:fs"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import * as Retention from "../retention/Retention.ts"
import { type CallerOptions, type Options, variable } from "../Options.ts"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"

export interface RemoteOptions extends CallerOptions {
  /**
   * Members of a remote cluster, each as `host:port`. Variable `DKV_ACTORS_ENDPOINTS`. The user and the certificates for that cluster
   * come from the variables of `dkvctl`, such as `DKVCTL_USER`.
   */
  readonly endpoints?: ReadonlyArray<string> | string | undefined
}

export interface DurableOptions extends RemoteOptions, Partial<Options> {
  /** This process holds a member, which keeps its data here. The directory is created if it is missing. Variable `DKV_DATA_DIR`. */
  readonly dataDirectory?: string | undefined
  /** The port of that member on loopback, for the console, the REST API and `dkvctl`. Default 2380. */
  readonly port?: number | undefined
  /**
   * Turns backups on, each hour or by `DKV_BACKUP_INTERVAL`, and gets them one at a time. The file stays at `path` until the returned promise
   * settles. After a failure, the hook is called again. `signal` aborts when the application closes, or after an hour.
   */
  readonly onBackup?:
    | ((backup: { readonly path: string; readonly name: string; readonly signal: AbortSignal }) => unknown)
    | undefined
}

export interface Directory extends Pick<DurableOptions, "onBackup"> {
  readonly dataDirectory: string
  readonly port: number | undefined
  readonly memoryBytes?: number | undefined
}

export type Remote = Client.Options & { readonly endpoints: ReadonlyArray<string> }

export const remoteFields: Readonly<Record<keyof RemoteOptions, true>> = {
  endpoints: true,
  prefix: true,
  tls: true,
  leaseTtl: true,
  memory: true,
  sharding: true
}

export const durableFields: Readonly<Record<keyof DurableOptions, true>> = {
  dataDirectory: true,
  port: true,
  onBackup: true,
  ...remoteFields,
  address: true,
  listenAddress: true,
  retention: true,
  workflowCacheBytes: true
}

const tlsFields: Readonly<Record<keyof NonNullable<CallerOptions["tls"]>, true>> = {
  caFile: true,
  certFile: true,
  keyFile: true,
  crlFile: true
}

const retentionFields = Object.fromEntries(Retention.kinds.map((kind) => [kind, true as const]))

/** Refuses what a compiler would refuse. Node runs a program without one. */
export const check = Effect.fnUntraced(function*(
  options: DurableOptions,
  fields: Readonly<Record<string, true>>
): Effect.fn.Return<void, ActorsError> {
  const fault = only(fields)(options)
  if (fault !== undefined) return yield* wrong(`options${fault}`)
  const { dataDirectory, endpoints, port, retention } = options
  const inRetention = only(retentionFields)(retention)
  if (inRetention !== undefined) return yield* wrong(`retention${inRetention}`)
  const inTls = options.tls
    ? OptionChecks.mistyped("tls", options.tls, Object.keys(tlsFields), { crlFile: /^crl/i })
    : undefined
  if (inTls !== undefined) return yield* wrong(inTls)
  if (dataDirectory !== undefined && (typeof dataDirectory !== "string" || dataDirectory.trim() === "")) {
    return yield* wrong(`dataDirectory must be a path as a string, such as "data"`)
  }
  if (endpoints !== undefined && ![endpoints].flat().every(Predicate.isString)) {
    return yield* wrong(`endpoints must be a list of addresses, such as ["db1:3000", "db2:3000"]`)
  }
  if (options.onBackup !== undefined && typeof options.onBackup !== "function") {
    return yield* wrong("onBackup must be a function, such as ({ path, name }) => upload(path, name)")
  }
  if (port !== undefined && !(/^[1-9]\d*$/.test(String(port)) && port <= 65535)) {
    return yield* wrong(`port "${port}" is no port: write a number from 1 to 65535`)
  }
})

/** `DKVCTL_ENDPOINT` comes last. People set it for `dkvctl`, and that must not move a program away from its data. */
export const storeOf = Effect.fnUntraced(function*(
  options: DurableOptions
): Effect.fn.Return<Directory | Remote, ActorsError | Config.ConfigError> {
  if (options.dataDirectory !== undefined && listOf(options.endpoints) !== undefined) {
    return yield* wrong("the options have both dataDirectory and endpoints: leave one out, because there is one store")
  }
  const dataDirectory = (yield* variable("DKV_DATA_DIR")) ?? options.dataDirectory
  if (dataDirectory !== undefined && (yield* endpointsVariable) === undefined) {
    if (/^(?:~|\$\{?\w+\}?|undefined)(?:\/|$)/.test(dataDirectory) && !existsSync(dataDirectory)) {
      return yield* wrong(
        `the data directory "${dataDirectory}" would be a folder of that very name: write its full path`
      )
    }
    return { dataDirectory, port: options.port }
  }
  return yield* remoteOf(
    options,
    `actors need a store: give dataDirectory (or DKV_DATA_DIR), such as "data", ` +
      "or the endpoints of a cluster (or DKV_ACTORS_ENDPOINTS)"
  )
})

/** Fails with the message `missing` if no endpoint is given. */
export const remoteOf = Effect.fnUntraced(function*(
  options: RemoteOptions,
  missing: string
): Effect.fn.Return<Remote, ActorsError | Config.ConfigError> {
  const client = yield* ClientConfig.config
  const endpoints = listOf(yield* endpointsVariable) ?? listOf(options.endpoints) ?? client.endpoints
  return endpoints === undefined ? yield* wrong(missing) : { ...client, endpoints }
})

const endpointsVariable = variable("DKV_ACTORS_ENDPOINTS")

const listOf = (given: RemoteOptions["endpoints"] = []): ReadonlyArray<string> | undefined =>
  [given].flat().join().match(/[^\s,]+/g) ?? undefined

const wrong = (message: string): ActorsError => new ActorsError({ message })
