/** The options of a runner or a caller, their checks, and their variables. */
import { MemoryShare } from "@dkv/base"
import type { Client } from "@dkv/client"
import { Address, SizeText } from "@dkv/protocol"
import { Config, Duration, Effect, Option, Result } from "effect"
import { RunnerAddress, ShardingConfig } from "effect/cluster"
import { ActorsError } from "@dkv/shards/base/errors/ActorsError"
import { millisOf, retentionMillisOf } from "@dkv/shards/base/time/Durations"
import * as Limits from "@dkv/shards/base/Limits"
import * as Retention from "./retention/Retention.ts"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"

type Sharding = ShardingConfig.ShardingConfig["Service"]

export interface CallerOptions {
  /** All keys begin with it. Processes with the same prefix are one application. Default `actors/`. */
  readonly prefix?: string | undefined
  /**
   * Mutual TLS between the processes. Runners and callers each need `caFile`, `certFile` and `keyFile`: `peer-ca.pem`, `peer.pem`
   * and `peer.key` of `dkvctl cert create --dir actor-certs NAME=HOST`. For a runner, HOST is the host of its `address`. Do not
   * use the directory of the cluster: with its `peer.pem`, a process can act as a member. Replicas need no second set: see
   * `docs/guides/applications/security.md`.
   */
  readonly tls?: Client.TlsFiles | undefined
  /** The shards of a runner move when it was silent for this time. At least 2 seconds. Default 3 seconds. */
  readonly leaseTtl?: Duration.Input | undefined
  /**
   * The memory that the application may use, such as `"512MiB"` or a number of bytes, from 256 MiB up. All its caches and queues
   * follow it, also those of its own member. Variable `DKV_MEMORY`. Default: that of the container or machine.
   */
  readonly memory?: string | number | undefined
  /** Settings of Effect's `Sharding`, such as `shardsPerGroup` and `maxResidentEntities`. */
  readonly sharding?: Partial<Omit<Sharding, Fixed>> | undefined
}

/** dkv sets these. */
type Fixed =
  | "runnerAddress"
  | "runnerListenAddress"
  | "shardLockRefreshInterval"
  | "shardLockExpiration"
  | "shardLockDisableAdvisory"
  | "refreshAssignmentsInterval"

export interface Options extends CallerOptions {
  /** `host:port`, at which the other processes reach this runner. */
  readonly address: string
  /** Where it listens, if that differs, such as `0.0.0.0:4000`. */
  readonly listenAddress?: string | undefined
  /** The memory for waiting workflows, which go on without a replay while they are in it. Default: 1/64 of `memory`, at most 64 MiB. */
  readonly workflowCacheBytes?: number | undefined
  /** How long finished work is kept. `Infinity` keeps it for good. Give all runners the same times. */
  readonly retention?: {
    /** Messages without a primary key, and their replies. Default 10 minutes. */
    readonly replies?: Duration.Input | undefined
    /** Messages with a primary key or an idempotency key. After it, the same key is a new message. Default 7 days. */
    readonly idempotencyKeys?: Duration.Input | undefined
    /** Workflows with all their steps. Default 7 days. */
    readonly workflows?: Duration.Input | undefined
  } | undefined
}

export const defaultPrefix = "actors/"

export interface Checked {
  readonly prefix: string
  readonly leaseMillis: number
  /** The factor for all budgets of memory. */
  readonly memoryShare: number
  readonly sharding: Sharding
  /** This runner must not take over from an older layout. */
  readonly keepsLayout?: boolean
  /** Undefined for a process that only calls. */
  readonly runner: {
    readonly address: Address.Address
    readonly listen: Address.Address
    readonly retention: Retention.Times
    readonly workflowCacheBytes: number
    /** Besides `maxResidentEntities`. */
    readonly workingRunsMax: number
  } | undefined
}

export const check = (options: CallerOptions | Options, isRunner: boolean): Result.Result<Checked, ActorsError> =>
  Result.gen(function*() {
    const { prefix = defaultPrefix, sharding = {} } = options
    if (
      typeof prefix !== "string" || prefix === "" || !prefix.isWellFormed() || prefix.length > Limits.namePartLengthMax
    ) {
      return yield* wrong(
        `the prefix must be a string of 1 to ${Limits.namePartLengthMax} characters, such as "shop/", and is ${
          ValueText.shown(prefix)
        }`
      )
    }
    const leaseMillis = yield* millisOf("leaseTtl", options.leaseTtl ?? Limits.leaseMillis)
    if (leaseMillis < 2000 || leaseMillis === Infinity) {
      return yield* wrong(
        `leaseTtl must be at least 2 seconds, and finite, but is ${leaseMillis} ms: write for example "10s"`
      )
    }
    const memoryShare = MemoryShare.of((yield* memoryBytesOf(options)) ?? Infinity)
    const runner = isRunner ? yield* runnerOf(options as Options, memoryShare) : undefined
    const config: Sharding = {
      ...ShardingConfig.defaults,
      ...yield* shardingOf(sharding),
      runnerAddress: Option.fromUndefinedOr(runner && RunnerAddress.make(runner.address.host, runner.address.port)),
      shardLockRefreshInterval: Limits.lockCheckMillis,
      shardLockExpiration: ShardingConfig.defaults.shardLockExpiration,
      refreshAssignmentsInterval: Limits.assignmentsMillis
    }
    const { shardsPerGroup } = config
    if (
      !Number.isInteger(shardsPerGroup) || shardsPerGroup < 1 ||
      shardsPerGroup * config.availableShardGroups.length > Limits.shardsMax
    ) {
      return yield* wrong(
        `shardsPerGroup must be an integer from 1, and all groups may have ${Limits.shardsMax} shards together`
      )
    }
    return { prefix: prefix.endsWith("/") ? prefix : `${prefix}/`, leaseMillis, memoryShare, sharding: config, runner }
  })

export const memoryBytesOf = ({ memory }: CallerOptions): Result.Result<number | undefined, ActorsError> => {
  if (memory === undefined) return Result.succeed(undefined)
  const bytes = SizeText.parse(String(memory))
  return bytes !== undefined && bytes >= MemoryShare.bytesMin
    ? Result.succeed(bytes)
    : wrong(`memory (or DKV_MEMORY) "${memory}" is no size from 256 MiB up: write for example "512MiB" or "2GB"`)
}

/** Reads each setting as what its default is: a time, a flag or a number. */
const shardingOf = (given: object): Result.Result<Partial<Sharding>, ActorsError> =>
  Result.gen(function*() {
    const mistake = OptionChecks.mistyped("sharding", given, Object.keys(ShardingConfig.defaults))
    if (mistake !== undefined) return yield* wrong(mistake)
    const settings: Record<string, unknown> = { ...defined(given) }
    for (const [name, byDefault] of Object.entries(ShardingConfig.defaults)) {
      const value = settings[name]
      if (value === undefined || value === "unbounded") continue
      if (Duration.isDuration(byDefault)) settings[name] = yield* millisOf(`sharding.${name}`, value as Duration.Input)
      if (typeof byDefault === "boolean") settings[name] = OptionChecks.isOn(`sharding.${name}`, value)
      if (typeof byDefault !== "number") continue
      if (value === "" || !(Number(value) >= 0)) {
        return yield* wrong(`sharding.${name} is ${ValueText.shown(value)}: write a number, such as ${byDefault}`)
      }
      settings[name] = Number(value)
    }
    return settings
  })

const runnerOf = (options: Options, memoryShare: number): Result.Result<Checked["runner"], ActorsError> =>
  Result.gen(function*() {
    const address = yield* addressOf("address", options.address)
    if (["", "0.0.0.0", "::"].includes(address.host)) {
      return yield* wrong(
        `others cannot reach the address "${options.address}": give a host, and this one as listenAddress`
      )
    }
    const listen = yield* addressOf("listenAddress", options.listenAddress ?? options.address)
    const mistake = OptionChecks.mistyped("retention", options.retention, Retention.kinds)
    if (mistake !== undefined) return yield* wrong(mistake)
    const retention: Record<string, number> = {}
    for (const kind of Retention.kinds) {
      retention[kind] = yield* retentionMillisOf(
        `retention.${kind}`,
        options.retention?.[kind] ?? Limits.retentionMillis[kind]
      )
    }
    const { workflowCacheBytes = Limits.workflowCacheBytes * memoryShare } = options
    if (typeof workflowCacheBytes !== "number" || !(workflowCacheBytes >= 0)) {
      return yield* wrong(
        `workflowCacheBytes must be a number of bytes, such as 64 * 1024 * 1024, or 0, and is ${
          ValueText.shown(workflowCacheBytes)
        }`
      )
    }
    const isChosen = options.sharding?.maxResidentEntities !== undefined
    const workingRunsMax = isChosen ? Infinity : Math.ceil(Limits.workingRunsMax * memoryShare)
    return { address, listen, retention: retention as Retention.Times, workflowCacheBytes, workingRunsMax }
  })

const wrong = (message: string): Result.Result<never, ActorsError> => Result.fail(new ActorsError({ message }))

const addressOf = (name: string, text: string): Result.Result<Address.Address, ActorsError> => {
  const address = Address.parse(String(text).trim())
  return address === undefined || address.port === 0
    ? wrong(`${name} "${text}" is not valid: write host:port, such as localhost:4000`)
    : Result.succeed(address)
}

/** An empty variable counts as not set. */
export const variable = (name: string): Config.Config<string | undefined> =>
  Config.map(
    Config.option(Config.String(name)),
    (text) => Option.getOrUndefined(text)?.trim() || undefined
  )

/** A variable with true or false. Default false. */
export const flag = (name: string): Effect.Effect<boolean, ActorsError> =>
  variable(name).pipe(
    Effect.mapError((cause) => new ActorsError({ message: cause.message, cause })),
    Effect.flatMap((text) =>
      Effect.try({ try: () => OptionChecks.isOn(name, text), catch: (error) => error as ActorsError })
    )
  )

/** The user accepts that other machines call without TLS. */
export const isInsecure: Effect.Effect<boolean, ActorsError> = flag("DKV_INSECURE")

const optional = (name: string): Config.Config<string | undefined> => variable(`DKV_ACTORS_${name}`)

const time = (name: string) => optional(name) as Config.Config<Duration.Input | undefined>

/** Without `DKV_ACTORS_ADDRESS`, the options are those of a caller. */
export const config: Config.Config<CallerOptions & Partial<Options>> = Config.all({
  address: optional("ADDRESS"),
  listenAddress: optional("LISTEN_ADDRESS"),
  prefix: optional("PREFIX"),
  leaseTtl: time("LEASE_TTL"),
  memory: variable("DKV_MEMORY"),
  retention: Config.all({
    replies: time("RETAIN_REPLIES"),
    idempotencyKeys: time("RETAIN_IDEMPOTENCY_KEYS"),
    workflows: time("RETAIN_WORKFLOWS")
  }),
  tls: Config.all({
    caFile: optional("CA_FILE"),
    certFile: optional("CERT_FILE"),
    keyFile: optional("KEY_FILE"),
    crlFile: optional("CRL_FILE")
  })
}).pipe(Config.map(({ address, memory, tls, ...others }) => ({
  ...others,
  ...address !== undefined && { address },
  ...memory !== undefined && { memory },
  ...Object.values(tls).some((path) => path !== undefined) && { tls }
})))

/** A variable wins over the same option. */
export const withVariables = (options: Partial<Options>): Config.Config<Partial<Options>> =>
  Config.map(config, (given) => {
    const retention = { ...options.retention, ...defined(given.retention ?? {}) }
    const tls = given.tls === undefined ? options.tls : { ...options.tls, ...defined(given.tls) }
    return { ...options, ...defined(given), retention, tls }
  })

const defined = <A extends object>(options: A): A =>
  Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as A
