/**
 * Turns settings as typed into the configuration of a member, or into one line that says what to correct. `config`
 * reads the variables `DKV_*` from any `ConfigProvider`; the program `dkv` adds its flags. Pure: uses no file and no
 * port.
 */
import { Config, Effect, Record, Result, Schema, SchemaIssue, SchemaTransformation } from "effect"
import {
  addresses,
  defaultName,
  hostOf,
  memberName,
  Named,
  namedAddresses,
  ownAddress,
  ownEntry,
  reachable
} from "./AddressSettings.ts"
import * as BackupSettings from "./BackupSettings.ts"
import { choice, Given, isSet, MemberConfigError, wrong } from "./GivenSettings.ts"
import type { Typed, TypedSettings } from "./GivenSettings.ts"
import * as GossipSettings from "./GossipSettings.ts"
import * as ListenSettings from "./ListenSettings.ts"
import { defaultClientPort, defaultPeerPort } from "./ListenSettings.ts"
import { keys, logFormats, logLevels, settings } from "./MemberSettings.ts"
import type { SettingKey } from "./MemberSettings.ts"
import * as OriginSettings from "./OriginSettings.ts"
import * as TlsSettings from "./TlsSettings.ts"
import * as TuningSettings from "./TuningSettings.ts"
import * as V0Variables from "./V0Variables.ts"

export { MemberConfigError }
export type { Named, Typed, TypedSettings }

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
  insecure: Schema.optionalKey(Schema.Boolean),
  insecurePeers: Schema.optionalKey(Schema.Boolean),
  /** Only etcd's URLs set it. */
  insecureClients: Schema.optionalKey(Schema.Boolean),
  listenPeerAddress: Schema.String,
  listenClientAddress: Schema.String,
  moreClientAddresses: Schema.optionalKey(Schema.Array(Schema.String)),
  plainClientAddresses: Schema.optionalKey(Schema.Array(Schema.String)),
  listenHealthAddress: Schema.optionalKey(Schema.String),
  allowOrigins: Schema.optionalKey(Schema.Array(Schema.String)),
  console: Schema.optionalKey(Schema.Boolean),
  /** The address at which the other members reach this one: its own entry in the initial cluster. */
  peerAddress: Schema.String,
  /** The address that clients get for this member. */
  clientAddress: Schema.String,
  dataDirectory: Schema.String,
  ...BackupSettings.fields,
  /** In milliseconds. Absent without backups. */
  backupInterval: Schema.optionalKey(Schema.Number),
  backupDirectory: Schema.optionalKey(Schema.String),
  electionTimeoutMillis: Schema.Number,
  heartbeatMillis: Schema.Number,
  logMaxBytes: Schema.Number,
  logRetainEntries: Schema.Number,
  /** Absent for the memory of the container or machine. */
  memoryBytes: Schema.optionalKey(Schema.Number),
  etcd: Schema.optionalKey(TuningSettings.Etcd),
  logLevel: Schema.Literals(logLevels),
  /** Absent for the default, which is `text`. */
  logFormat: Schema.optionalKey(Schema.Literals(logFormats)),
  otlpEndpoint: Schema.optionalKey(Schema.String),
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

export { defaultClientPort, defaultName, defaultPeerPort, hostOf, reachable }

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
    const host = ListenSettings.defaultHost([...listed.map(({ address }) => address), ...join])
    const listen = yield* ListenSettings.read(given, host, listed.find((each) => each.name === name)?.address)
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
      ...(yield* isSet(given, "insecure")) && { insecure: true },
      ...(yield* isSet(given, "insecurePeers")) && { insecurePeers: true },
      ...listen,
      ...allowOrigins.length > 0 && { allowOrigins },
      ...!(yield* isSet(given, "console")) && { console: false },
      peerAddress,
      clientAddress: ownAdvertised?.address ?? reachable(listenClientAddress, hostOf(peerAddress)),
      dataDirectory: given.text("dataDir"),
      ...yield* BackupSettings.read(given, given.text("dataDir")),
      ...yield* TuningSettings.read(given),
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

/** The values of the variables, as strings; all are optional. */
export type Variables = typeof VariableTexts.Type

/**
 * The variables `DKV_*` as one schema. Decodes their strings to the configuration of a member. Encodes a configuration to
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
  const { progressMillis, requestBytesMax, transactionOperationsMax } = config.etcd ?? {}
  return {
    DKV_NAME: config.name,
    DKV_ADVERTISE_NODES: `${config.name}=${config.clientAddress}`,
    DKV_LISTEN_PEER_ADDRESS: config.listenPeerAddress,
    DKV_LISTEN_CLIENT_ADDRESS: clientAddressesOf(config).join(","),
    ...config.plainClientAddresses !== undefined && { DKV_LISTEN_PLAIN_ADDRESS: config.plainClientAddresses.join(",") },
    ...config.listenHealthAddress !== undefined && { DKV_LISTEN_HEALTH_ADDRESS: config.listenHealthAddress },
    ...config.allowOrigins !== undefined && { DKV_ALLOW_ORIGIN: config.allowOrigins.join(",") },
    DKV_INITIAL_CLUSTER: config.initialCluster.map(({ address, name }) => `${name}=${address}`).join(","),
    DKV_INITIAL_CLUSTER_STATE: config.initialClusterState,
    ...config.join !== undefined && { DKV_JOIN: config.join.join(",") },
    DKV_WITNESS: String(config.witness),
    DKV_DATA_DIR: config.dataDirectory,
    ...BackupSettings.toVariables(config),
    ...config.backupInterval !== undefined && { DKV_BACKUP_INTERVAL: `${config.backupInterval}ms` },
    ...config.backupDirectory !== undefined && { DKV_BACKUP_DIR: config.backupDirectory },
    DKV_ELECTION_TIMEOUT: `${config.electionTimeoutMillis}ms`,
    DKV_HEARTBEAT_INTERVAL: `${config.heartbeatMillis}ms`,
    DKV_LOG_MAX_BYTES: String(config.logMaxBytes),
    DKV_LOG_RETAIN_ENTRIES: String(config.logRetainEntries),
    ...config.memoryBytes !== undefined && { DKV_MEMORY: String(config.memoryBytes) },
    ...transactionOperationsMax !== undefined && { DKV_MAX_TXN_OPS: String(transactionOperationsMax) },
    ...requestBytesMax !== undefined && { DKV_MAX_REQUEST_BYTES: String(requestBytesMax) },
    ...progressMillis !== undefined && { DKV_WATCH_PROGRESS_NOTIFY_INTERVAL: `${progressMillis}ms` },
    DKV_LOG_LEVEL: config.logLevel,
    ...config.logFormat !== undefined && { DKV_LOG_FORMAT: config.logFormat },
    ...config.otlpEndpoint !== undefined && { DKV_OTLP_ENDPOINT: config.otlpEndpoint },
    DKV_FORCE_NEW_CLUSTER: String(config.forceNewCluster),
    DKV_CONSOLE: String(config.console ?? true),
    DKV_KEEP_LEVEL: String(config.keepLevel ?? false),
    DKV_DISABLE_AUTH: String(config.disableAuth ?? false),
    ...config.insecure === true && { DKV_INSECURE: "true" },
    ...config.insecurePeers === true && { DKV_INSECURE_PEERS: "true" },
    ...TlsSettings.toVariables(config),
    ...config.gossip !== undefined && GossipSettings.toVariables(config.gossip)
  }
}

/** The addresses on which the member listens for clients, except `plainClientAddresses`. */
export const clientAddressesOf = (
  config: Pick<MemberConfig, "listenClientAddress" | "moreClientAddresses">
): ReadonlyArray<string> => [config.listenClientAddress, ...config.moreClientAddresses ?? []]

/**
 * The configuration of a member from the variables `DKV_*` of the present `ConfigProvider`. Without any of them, it is
 * a cluster of one.
 */
export const config: Config.Config<MemberConfig> = Config.all(
  // `Config.schema` would take DKV_INSECURE for a record, once DKV_INSECURE_PEERS is set.
  Record.map(VariableTexts.fields, (_, name) => Config.option(Config.String(name)))
).pipe(
  Config.mapEffect((texts) =>
    Effect.mapError(Schema.decodeEffect(schema)(Record.getSomes(texts)), (cause) => new Config.ConfigError(cause))
  )
)
