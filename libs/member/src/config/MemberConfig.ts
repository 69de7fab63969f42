/**
 * Turns settings as typed into the configuration of a member, or into one line that says what to correct. `config`
 * reads the variables `DKV_*` from any `ConfigProvider`; the program `dkv` adds its flags. Pure: uses no file and no
 * port.
 */
import { Address, SizeText, TimeText } from "@dkv/protocol"
import { Config, Effect, Result, Schema, SchemaIssue, SchemaTransformation } from "effect"
import { choice, Given, isSet, MemberConfigError, wrong } from "./GivenSettings.ts"
import type { Typed, TypedSettings } from "./GivenSettings.ts"
import * as GossipSettings from "./GossipSettings.ts"
import * as Limits from "../Limits.ts"
import * as ListenSettings from "./ListenSettings.ts"
import { defaultClientPort, defaultPeerPort } from "./ListenSettings.ts"
import { keys, logLevels, settings } from "./MemberSettings.ts"
import type { Setting, SettingKey } from "./MemberSettings.ts"
import * as OriginSettings from "./OriginSettings.ts"
import * as TlsSettings from "./TlsSettings.ts"
import * as V0Variables from "./V0Variables.ts"

export { MemberConfigError }
export type { Typed, TypedSettings }

const Named = Schema.Struct({
  name: Schema.String,
  /** `host:port` */
  address: Schema.String
})
export type Named = typeof Named.Type

const MemberConfigFields = Schema.Struct({
  name: Schema.String,
  initialCluster: Schema.Array(Named),
  initialClusterState: Schema.Literals(["new", "existing"]),
  /** Peer addresses of members of the cluster that this one joins. */
  join: Schema.optionalKey(Schema.Array(Schema.String)),
  forceNewCluster: Schema.Boolean,
  keepLevel: Schema.optionalKey(Schema.Boolean),
  disableAuth: Schema.optionalKey(Schema.Boolean),
  witness: Schema.Boolean,
  listenPeerAddress: Schema.String,
  listenClientAddress: Schema.String,
  moreClientAddresses: Schema.optionalKey(Schema.Array(Schema.String)),
  listenHealthAddress: Schema.optionalKey(Schema.String),
  allowOrigins: Schema.optionalKey(Schema.Array(Schema.String)),
  /** The address at which the other members reach this one: its own entry in the initial cluster. */
  peerAddress: Schema.String,
  /** The address that clients get for this member. */
  clientAddress: Schema.String,
  dataDirectory: Schema.String,
  /** In milliseconds. Absent without backups. */
  backupInterval: Schema.optionalKey(Schema.Number),
  backupDirectory: Schema.optionalKey(Schema.String),
  electionTimeoutMillis: Schema.Number,
  heartbeatMillis: Schema.Number,
  logMaxBytes: Schema.Number,
  logRetainEntries: Schema.Number,
  logLevel: Schema.Literals(logLevels),
  /** Certificate files, each with its flag or variable. */
  tls: Schema.Struct({
    files: Schema.Array(Schema.Struct({ flag: Schema.String, path: Schema.String }))
  }),
  /** TLS between members, and for clients. Absent without certificates. */
  peerTls: Schema.optionalKey(TlsSettings.PeerTls),
  clientTls: Schema.optionalKey(TlsSettings.ClientTls),
  /** SSH between members. */
  peerSsh: Schema.optionalKey(TlsSettings.PeerSsh),
  gossip: Schema.optionalKey(GossipSettings.Gossip)
})
export type MemberConfig = typeof MemberConfigFields.Type
export type LogLevelName = MemberConfig["logLevel"]

/** The name of a member that has neither a name nor a cluster in its settings. */
export const defaultName = "dkv-0"
export { defaultClientPort, defaultPeerPort }

/** Returns the configuration, or the first error. */
export const fromTyped = (typed: TypedSettings): Result.Result<MemberConfig, MemberConfigError> =>
  Result.gen(function*() {
    const given = new Given(typed)
    for (const key of keys) {
      // An empty variable counts as not set. An empty flag is an error: it usually comes from a script whose variable
      // is not set.
      if (key !== "advertiseNodes" && given.isEmptyFlag(key)) {
        return yield* wrong(`${given.from(key)} is empty: give it a value, or leave it out`)
      }
    }
    const listed = yield* namedAddresses(given, "initialCluster", defaultPeerPort)
    const join = yield* addresses(given, "join")
    const isAlone = listed.length === 0 && join.length === 0 &&
      given.text("initialClusterState").toLowerCase() !== "existing"
    const name = yield* memberName(given, isAlone)
    // Without a host, a cluster of one can only be reached from its own machine.
    const listen = yield* ListenSettings.read(given, isAlone ? "localhost" : "")
    const { listenClientAddress, listenPeerAddress } = listen
    const allowOrigins = yield* Result.mapError(
      OriginSettings.normalise(given.items("allowOrigin"), given.from("allowOrigin")),
      (message) => new MemberConfigError({ message })
    )
    const initialCluster = isAlone
      ? [{ name, address: reachable(listenPeerAddress, "localhost") }]
      : listed.length === 0 && join.length > 0
      ? [{ name, address: yield* ownAddress(given, name, listenPeerAddress, join) }]
      : listed
    const peerAddress = yield* ownEntry(given, name, initialCluster)
    const forceNewCluster = yield* isSet(given, "forceNewCluster")
    const initialClusterState = join.length > 0
      ? "existing"
      : yield* choice(given, "initialClusterState", ["new", "existing"])
    if (initialClusterState === "existing" && forceNewCluster) {
      return yield* wrong(
        `${given.from("forceNewCluster")} contradicts ${given.from("initialClusterState")}=existing: drop one of them`
      )
    }
    const keepLevel = yield* isSet(given, "keepLevel")
    const disableAuth = yield* isSet(given, "disableAuth")
    const witness = yield* isSet(given, "witness")
    if (witness && disableAuth) {
      return yield* wrong(`${given.from("disableAuth")} has no effect on a witness: start another member with it`)
    }
    if (witness && isAlone) {
      return yield* wrong(
        `${given.from("witness")} needs other members that hold the data: list all of them in --initial-cluster`
      )
    }
    const advertised = yield* namedAddresses(given, "advertiseNodes", defaultClientPort)
    const ownAdvertised = advertised.find((each) => each.name === name)
    if (advertised.length > 0 && ownAdvertised === undefined) {
      return yield* wrong(
        `${given.from("advertiseNodes")} does not list ${name}: add ${name}=HOST:PORT, where clients reach this one`
      )
    }
    return {
      name,
      initialCluster,
      initialClusterState,
      ...join.length > 0 && { join },
      forceNewCluster,
      ...keepLevel ? { keepLevel } : {},
      ...disableAuth ? { disableAuth } : {},
      witness,
      ...listen,
      ...allowOrigins.length > 0 && { allowOrigins },
      peerAddress,
      clientAddress: ownAdvertised?.address ?? reachable(listenClientAddress, hostOf(peerAddress)),
      dataDirectory: given.text("dataDir"),
      ...yield* backups(given),
      ...yield* timeouts(given),
      logMaxBytes: yield* size(given, "logMaxBytes", logMaxBytesMin),
      logRetainEntries: yield* count(given, "logRetainEntries", 0),
      logLevel: yield* logLevel(given),
      ...yield* TlsSettings.read(given),
      ...yield* GossipSettings.read(given)
    }
  })

type VariableFields = {
  readonly [Name in (typeof settings)[SettingKey]["variable"] | V0Variables.Name]: Schema.optionalKey<Schema.String>
}

const VariableTexts = Schema.Struct(
  Object.fromEntries(
    [...keys.map((key) => settings[key].variable), ...V0Variables.names].map((
      name
    ) => [name, Schema.optionalKey(Schema.String)])
  ) as unknown as VariableFields
)

/** The texts of the variables; all are optional. */
export type Variables = typeof VariableTexts.Type

/**
 * The variables `DKV_*` as one schema. Decodes their texts to the configuration of a member. Encodes a configuration to
 * variables that give it again.
 */
export const schema = VariableTexts.pipe(
  Schema.decodeTo(
    MemberConfigFields,
    SchemaTransformation.transformEffect({
      decode: (texts: Variables, options) =>
        Result.match(Result.flatMap(V0Variables.apply(fromVariables(texts), texts), fromTyped), {
          onFailure: ({ message }) => Effect.fail(new SchemaIssue.InvalidValue({ message }, texts, options)),
          onSuccess: (config) => Effect.succeed(config)
        }),
      encode: (config: MemberConfig) => Effect.succeed(toVariables(config))
    })
  )
)

const fromVariables = (texts: Variables): TypedSettings => {
  const typed: { -readonly [Key in SettingKey]?: Typed } = {}
  for (const key of keys) {
    const { variable } = settings[key]
    const text = texts[variable]
    if (text !== undefined) typed[key] = { text, from: variable }
  }
  return typed
}

/** Returns the variables that give `config`. */
export const toVariables = (config: MemberConfig): Variables => {
  return {
    DKV_NAME: config.name,
    DKV_ADVERTISE_NODES: `${config.name}=${config.clientAddress}`,
    DKV_LISTEN_PEER_ADDRESS: config.listenPeerAddress,
    DKV_LISTEN_CLIENT_ADDRESS: clientAddressesOf(config).join(","),
    ...config.listenHealthAddress !== undefined && { DKV_LISTEN_HEALTH_ADDRESS: config.listenHealthAddress },
    ...config.allowOrigins !== undefined && { DKV_ALLOW_ORIGIN: config.allowOrigins.join(",") },
    DKV_INITIAL_CLUSTER: config.initialCluster.map(({ address, name }) => `${name}=${address}`).join(","),
    DKV_INITIAL_CLUSTER_STATE: config.initialClusterState,
    ...config.join !== undefined && { DKV_JOIN: config.join.join(",") },
    DKV_WITNESS: String(config.witness),
    DKV_DATA_DIR: config.dataDirectory,
    ...config.backupInterval !== undefined && { DKV_BACKUP_INTERVAL: `${config.backupInterval}ms` },
    ...config.backupDirectory !== undefined && { DKV_BACKUP_DIR: config.backupDirectory },
    DKV_ELECTION_TIMEOUT: `${config.electionTimeoutMillis}ms`,
    DKV_HEARTBEAT_INTERVAL: `${config.heartbeatMillis}ms`,
    DKV_LOG_MAX_BYTES: String(config.logMaxBytes),
    DKV_LOG_RETAIN_ENTRIES: String(config.logRetainEntries),
    DKV_LOG_LEVEL: config.logLevel,
    DKV_FORCE_NEW_CLUSTER: String(config.forceNewCluster),
    DKV_KEEP_LEVEL: String(config.keepLevel ?? false),
    DKV_DISABLE_AUTH: String(config.disableAuth ?? false),
    ...TlsSettings.toVariables(config),
    ...config.gossip !== undefined && GossipSettings.toVariables(config.gossip)
  }
}

/** All addresses on which the member listens for clients. */
export const clientAddressesOf = (
  config: Pick<MemberConfig, "listenClientAddress" | "moreClientAddresses">
): ReadonlyArray<string> => [config.listenClientAddress, ...config.moreClientAddresses ?? []]

const electionTimeoutMillisMax = 60_000
const logMaxBytesMin = 64 * 1024

const memberName = (given: Given, isAlone: boolean): Result.Result<string, MemberConfigError> => {
  if (!given.has("name")) {
    return isAlone
      ? Result.succeed(defaultName)
      : wrong("--name is missing: name this member, for example --name dkv-0 (or DKV_NAME=dkv-0)")
  }
  const name = given.text("name")
  return new TextEncoder().encode(name).length > Limits.nameBytesMax || !isName(name)
    ? wrong(
      `${given.from("name")} "${name}" is no name: use up to ${Limits.nameBytesMax} bytes without blanks, "=" and ","`
    )
    : Result.succeed(name)
}

const isName = (text: string): boolean => /^[^\s=,]+$/.test(text)

/** Whether others can dial the address. */
const isComplete = ({ host, port }: Address.Address): boolean => host !== "" && (port !== 0 || Address.isPath(host))

const namedAddresses = (
  given: Given,
  key: SettingKey,
  defaultPort: number
): Result.Result<ReadonlyArray<Named>, MemberConfigError> => {
  const from = given.from(key)
  const all: Array<Named> = []
  for (const entry of given.items(key)) {
    const at = entry.indexOf("=")
    const name = entry.slice(0, at).trim()
    const address = at < 0 ? undefined : Address.fromText(entry.slice(at + 1), defaultPort)
    if (at < 0 || !isName(name) || address === undefined || !isComplete(address)) {
      return wrong(`${from} "${entry}" is not NAME=HOST:PORT, for example dkv-0=localhost:${defaultPort}`)
    }
    const text = Address.format(address)
    const twin = all.find((other) => other.name === name || other.address === text)
    if (twin !== undefined) {
      return wrong(
        twin.name === name
          ? `${from} names ${name} twice: give every member its own name`
          : `${from} gives ${twin.name} and ${name} the same address ${text}: give every member its own`
      )
    }
    all.push({ name, address: text })
  }
  return all.length === 0 && given.has(key)
    ? wrong(
      `${from} "${given.text(key)}" names no member: write NAME=HOST:PORT, for example dkv-0=localhost:${defaultPort}`
    )
    : Result.succeed(all)
}

/** Addresses without names, separated by commas. */
const addresses = (given: Given, key: SettingKey): Result.Result<ReadonlyArray<string>, MemberConfigError> => {
  const all: Array<string> = []
  for (const entry of given.items(key)) {
    const address = Address.fromText(entry, defaultPeerPort)
    if (address === undefined || !isComplete(address)) {
      return wrong(
        `${given.from(key)} "${entry}" is not HOST:PORT: name the peer port of a member, for example db1:2380`
      )
    }
    all.push(Address.format(address))
  }
  return Result.succeed(all)
}

/** Where the others reach a member that joins them, and lists no addresses. */
const ownAddress = (
  given: Given,
  name: string,
  listen: string,
  join: ReadonlyArray<string>
): Result.Result<string, MemberConfigError> => {
  const isNear = join.every((address) => /^(?:localhost|127\.|\[::1\]|unix:)/.test(address))
  const address = reachable(listen, isNear ? "localhost" : "")
  return address.startsWith(":")
    ? wrong(
      `${
        given.from("join")
      } needs the address at which the others reach ${name}: add --initial-cluster ${name}=HOST:PORT`
    )
    : Result.succeed(address)
}

const ownEntry = (
  given: Given,
  name: string,
  list: ReadonlyArray<Named>
): Result.Result<string, MemberConfigError> => {
  if (list.length === 0) {
    return wrong(
      `--initial-cluster is missing: list all members, this one too, for example --initial-cluster=${name}=localhost:2380`
    )
  }
  const from = given.from("initialCluster")
  if (list.length > Limits.initialMembersMax) {
    return wrong(
      `${from} lists ${list.length} members: list up to ${Limits.initialMembersMax}, and add the others later with dkvctl member-join`
    )
  }
  const own = list.find((each) => each.name === name)
  return own === undefined
    ? wrong(`${from} does not list ${name}: add ${name}=HOST:PORT, where the other members reach this one`)
    : Result.succeed(own.address)
}

/** Names that other programs use for the same levels. */
const levelNames: Readonly<Record<string, LogLevelName>> = {
  all: "trace",
  information: "info",
  warning: "warn",
  err: "error",
  fatal: "error",
  panic: "error",
  off: "none",
  silent: "none"
}

const logLevel = (given: Given): Result.Result<LogLevelName, MemberConfigError> => {
  const text = given.text("logLevel")
  const name = text.toLowerCase()
  const level = logLevels.find((each) => each === name) ?? levelNames[name]
  return level === undefined
    ? wrong(`${given.from("logLevel")} "${text}" is unknown: it is one of ${logLevels.join(", ")}`)
    : Result.succeed(level)
}

/** The host of a member with this peer address. Empty if it is not known. */
export const hostOf = (peerAddress: string): string =>
  Address.isPath(peerAddress) ? "localhost" : Address.parse(peerAddress)?.host ?? ""

/**
 * Returns an address that others can use for a listening address: `host` replaces "every interface". A text that is not
 * an address is returned unchanged.
 */
export const reachable = (listen: string, host: string): string => {
  const address = Address.parse(listen)
  if (address === undefined) return listen
  const isEverywhere = ["", "0.0.0.0", "::"].includes(address.host)
  return Address.format(isEverywhere ? { host, port: address.port } : address)
}

const time = (given: Given, key: SettingKey): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const parsed = TimeText.parse(text)
  return parsed === undefined
    ? wrong(`${given.from(key)} "${text}" is no time: write for example ${(settings[key] as Setting).default}`)
    : Result.succeed(parsed.millis)
}

const count = (given: Given, key: SettingKey, min: number): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const value = Number(text)
  return /^\d{1,12}$/.test(text) && value >= min
    ? Result.succeed(value)
    : wrong(
      `${given.from(key)} "${text}" is no number from ${min} up: write for example ${
        (settings[key] as Setting).default
      }`
    )
}

const size = (given: Given, key: SettingKey, min: number): Result.Result<number, MemberConfigError> => {
  const text = given.text(key)
  const bytes = SizeText.parse(text)
  return bytes !== undefined && bytes >= min
    ? Result.succeed(bytes)
    : wrong(`${given.from(key)} "${text}" is no size from ${min} bytes up: write for example 64MiB or 1GB`)
}

const backups = (
  given: Given
): Result.Result<Pick<MemberConfig, "backupInterval" | "backupDirectory">, MemberConfigError> =>
  Result.gen(function*() {
    const [from, text] = [given.from("backupInterval"), given.text("backupInterval")]
    // A script may have a variable `DKV_BACKUP_DIR` of its own, so only the flag is refused.
    if (!given.has("backupInterval") && given.has("backupDir") && given.from("backupDir").startsWith("--")) {
      return yield* wrong("--backup-dir needs --backup-interval: add for example --backup-interval 1h")
    }
    const backupInterval = TimeText.parse(text)?.millis
    if (backupInterval === 0) return {}
    if (backupInterval === undefined || backupInterval < Limits.backupIntervalMillisMin) {
      return yield* wrong(
        `${from} "${text}" is no time from ${Limits.backupIntervalMillisMin} ms up: write for example 1h, or 0 for no backups`
      )
    }
    return { backupInterval, ...given.has("backupDir") && { backupDirectory: given.text("backupDir") } }
  })

const timeouts = (
  given: Given
): Result.Result<Pick<MemberConfig, "electionTimeoutMillis" | "heartbeatMillis">, MemberConfigError> =>
  Result.gen(function*() {
    const electionTimeoutMillis = yield* time(given, "electionTimeout")
    const heartbeatMillis = yield* time(given, "heartbeatInterval")
    const [election, heartbeat] = [given.from("electionTimeout"), given.from("heartbeatInterval")]
    if (heartbeatMillis < 1) return yield* wrong(`${heartbeat} ${heartbeatMillis} is too short: at least 1 ms`)
    if (electionTimeoutMillis < 5 * heartbeatMillis) {
      return yield* wrong(
        `${election} ${electionTimeoutMillis} ms is too short for ${heartbeat} ${heartbeatMillis} ms: at least 5 times as long`
      )
    }
    if (electionTimeoutMillis > electionTimeoutMillisMax) {
      return yield* wrong(
        `${election} ${electionTimeoutMillis} ms is too long: at most ${electionTimeoutMillisMax} ms`
      )
    }
    return { electionTimeoutMillis, heartbeatMillis }
  })

/**
 * The configuration of a member from the variables `DKV_*` of the present `ConfigProvider`. Without any of them, it is
 * a cluster of one.
 */
export const config: Config.Config<MemberConfig> = Config.schema(schema).pipe(
  Config.withDefault(Result.getOrThrow(fromTyped({})))
)
