/**
 * `Dkv.layer` on the disk and the sockets of this machine. The program `dkv` runs it, and other programs can have a
 * durable member inside them.
 *
 * **Example** (A program with a member of its own)
 *
 * ```ts
 * import { Client } from "dkv/client"
 * import { DkvNode } from "dkv/member/node"
 * import { Effect } from "effect"
 *
 * const program = Effect.gen(function*() {
 *   const client = yield* Client.Client // reaches the member in memory, without a socket
 *   yield* client.put("greeting", "hello")
 * }).pipe(Effect.provide(DkvNode.layer({ name: "dkv-0", dataDirectory: "data" })))
 * ```
 */
import { Quotes } from "@dkv/cli/internal"
import type { Client } from "@dkv/client"
import { Address } from "@dkv/protocol"
import { Apis, type PortSecurity } from "@dkv/server"
import { Metrics } from "@dkv/telemetry"
import type { PeerTls } from "@dkv/transport/node"
import type { PeerSsh } from "@dkv/transport/ssh"
import { Config, Effect, Layer } from "effect"
import * as Dkv from "../Dkv.ts"
import * as ConfigOptions from "../config/ConfigOptions.ts"
import * as ListenSettings from "../config/ListenSettings.ts"
import * as MemberConfig from "../config/MemberConfig.ts"
import * as MemberId from "../identity/MemberId.ts"
import { MemberRecordError } from "../identity/MemberRecord.ts"
import { isAlone } from "../config/MemberOptions.ts"
import type { MemberOptions } from "../config/MemberOptions.ts"
import * as WorkerLayers from "./WorkerLayers.ts"
import * as ConsoleFiles from "./ConsoleFiles.ts"
import * as DiskMetrics from "./DiskMetrics.ts"
import * as NodeArchive from "./NodeArchive.ts"
import * as NodeBackups from "./NodeBackups.ts"
import type * as NodeGossip from "./NodeGossip.ts"
import * as NodeMemory from "./NodeMemory.ts"
import * as NodeParts from "./NodeParts.ts"
import * as ProcessMetrics from "./ProcessMetrics.ts"
import * as QuotedName from "./directory/QuotedName.ts"
import type { Parts } from "../Parts.ts"

export interface Options extends MemberOptions, NodeArchive.Options, NodeBackups.Options {
  /** Created if missing, with mode 0700, and locked: one process at a time. */
  readonly dataDirectory: string
  /**
   * The address to listen on for other members, `host:port`. `localhost` means both loopback addresses, no host means
   * every interface. Default `:2380`, and `localhost:2380` if all members are on loopback.
   */
  readonly listenPeerAddress?: string | undefined
  /**
   * The address to listen on for clients, in the same form. Default `:3000`, and `localhost:3000` if all members are on loopback.
   * If it equals `listenPeerAddress`, members and clients share that port.
   */
  readonly listenClientAddress?: string | undefined
  /** Further addresses to listen on for clients. Each serves all protocols. Default: none. */
  readonly moreClientAddresses?: ReadonlyArray<string> | undefined
  /** Further addresses to listen on for clients, without TLS even if the others have it. Default: none. */
  readonly plainClientAddresses?: ReadonlyArray<string> | undefined
  /** The address of a port without TLS that serves only `/livez`, `/readyz`, `/health`, `/version` and `/metrics`. Default: none. */
  readonly listenHealthAddress?: string | undefined
  /** The memory that the member may use, from 256 MiB up. Its caches and queues follow it. Default: that of the container or machine. */
  readonly memoryBytes?: number | undefined
  /** Serves the console at `/ui` of the client port. Default true. */
  readonly console?: boolean | undefined
  /** TLS between the members, each of which needs it. Default: none. */
  readonly peerTls?: PeerTls.Options | undefined
  /** SSH between the members, in place of TLS. Each of them needs it. */
  readonly peerSsh?: PeerSsh.Options | undefined
  /** TLS for clients. Default: none. */
  readonly clientTls?: PortSecurity.Options | undefined
  /** Lets the ports serve other machines without TLS or SSH. Anyone who reaches one can read and change all data. Default false. */
  readonly insecure?: boolean | undefined
  /** The same for the peer port alone. Default false. */
  readonly insecurePeers?: boolean | undefined
  /** Limits and times of the etcd API that differ from their defaults. */
  readonly etcd?: Partial<typeof Apis.EtcdSettings.Service> | undefined
  /** Also runs a gossip member, with its data in `gossip/` of the data directory. Default: none. */
  readonly gossip?: NodeGossip.Options | undefined
}

/** A durable member over TCP; see `Dkv.layer`. Its ids come from the random numbers of the operating system. */
export const layer = (options: Options): Layer.Layer<Dkv.Services, Dkv.DkvError | NodeParts.NodePartsError> => {
  if (options.gossip !== undefined) return layerWithGossip({ ...options, gossip: options.gossip })
  const full = withAddresses(options)
  return Layer.provide(onParts(full)(NodeParts.make(full)), Metrics.layerOwn())
}

/**
 * The same with `GossipClient` and `Members` among its services. The gossip ports serve before the layer is ready. The
 * code of gossip is loaded only here.
 */
export const layerWithGossip = (
  options: Options & { readonly gossip: NodeGossip.Options }
): Layer.Layer<Dkv.Services | NodeGossip.Services, Dkv.DkvError | NodeParts.NodePartsError> => {
  const full = { ...withAddresses(options), gossip: options.gossip }
  return Layer.unwrap(Effect.map(
    Effect.promise(() => import("./NodeGossip.ts")),
    ({ around }) => around(onParts(full), NodeParts.make(full), full)
  )).pipe(Layer.provide(Metrics.layerOwn()))
}

const onParts = (options: Options) => (parts: Parts<Dkv.DkvError | NodeParts.NodePartsError, never>) =>
  Layer.provide(NodeBackups.around(withArchive(options, parts), options), [
    MemberId.layerSecure,
    NodeMemory.layer(options.memoryBytes),
    options.console === false ? Layer.empty : ConsoleFiles.layer,
    Layer.effect(Apis.EtcdSettings, Effect.map(Apis.EtcdSettings, (others) => ({ ...others, ...options.etcd }))),
    Layer.fresh(ProcessMetrics.layer),
    DiskMetrics.layer(options.dataDirectory)
  ])

const withArchive = (options: Options, parts: Parts<Dkv.DkvError | NodeParts.NodePartsError, never>) =>
  Layer.unwrap(Effect.mapBoth(NodeArchive.open(options), {
    onFailure: ({ message }) => new MemberRecordError({ message }),
    onSuccess: (archive) => Dkv.layer(options, { ...parts, archive })
  }))

/** Converts the settings of the program `dkv` to options. */
export const fromConfig: (config: MemberConfig.MemberConfig) => Options = ConfigOptions.fromConfig

/**
 * A durable member with options from a `Config`. Without an argument, it reads the variables of the program `dkv`:
 * `DKV_NAME`, `DKV_DATA_DIR`, `DKV_INITIAL_CLUSTER` and so on (`MemberConfig` has their schema). It ignores
 * `DKV_LOG_LEVEL`, `DKV_LOG_FORMAT` and `DKV_OTLP_ENDPOINT`, which are for the program.
 *
 * **Example** (Variables of the program's own)
 *
 * ```ts
 * import { DkvNode } from "dkv/member/node"
 * import { Config } from "effect"
 *
 * const layer = DkvNode.layerConfig({
 *   name: Config.String("HOSTNAME"),
 *   dataDirectory: Config.String("STATE_DIRECTORY")
 * })
 * ```
 */
export const layerConfig = (
  options: Config.Wrap<Options> = Config.map(MemberConfig.config, fromConfig)
): Layer.Layer<Dkv.Services, Config.ConfigError | Dkv.DkvError | NodeParts.NodePartsError> =>
  Layer.unwrap(Effect.map(read(options), layer))

/**
 * The member of `layer` in a worker thread, so that it keeps its leadership while the program blocks the main thread.
 * It starts, logs, fails and stops like that one. If the thread ends by itself, `Dkv.stopped` fails, and `Dkv.status`
 * and `Dkv.fenced` die.
 *
 * The member's metrics are at its `/metrics`, and not in the registry of the program. Its spans are not exported.
 *
 * **Example** (A member beside handlers that compute for a long time)
 *
 * ```ts
 * import { DkvNode } from "dkv/member/node"
 *
 * const layer = DkvNode.layerWorker({ name: "dkv-0", dataDirectory: "data" })
 * ```
 */
export const layerWorker = (
  options: Options
): Layer.Layer<Dkv.Dkv | Client.Client, Dkv.DkvError | NodeParts.NodePartsError> => WorkerLayers.layerThread(options)

/**
 * As `layerWorker`, but in a child process. So the member also goes on while the program fills libuv's thread pool, for
 * example with password hashes. The child ends with the program. Where the program may not start Node again, as with
 * `--permission`, this is `layerWorker`.
 */
export const layerProcess = (
  options: Options
): Layer.Layer<Dkv.Dkv | Client.Client, Dkv.DkvError | NodeParts.NodePartsError> => WorkerLayers.layerProcess(options)

/** `layerWorker` with the options of `layerConfig`. */
export const layerWorkerConfig = (
  options: Config.Wrap<Options> = Config.map(MemberConfig.config, fromConfig)
): Layer.Layer<Dkv.Dkv | Client.Client, Config.ConfigError | Dkv.DkvError | NodeParts.NodePartsError> =>
  Layer.unwrap(Effect.map(read(options), layerWorker))

const read = (options: Config.Wrap<Options>): Effect.Effect<Options, Config.ConfigError> =>
  Effect.flatMap(Quotes.stripping(Config.unwrap(options)), QuotedName.keep)

/** Fills in the addresses that are missing: those to listen on, and those at which others reach the member. */
export const withAddresses = (options: Options) => {
  const alone = isAlone(options)
  const members = [...options.initialCluster?.map((each) => each.peerAddress) ?? [], ...options.join ?? []]
  const host = ListenSettings.defaultHost([
    ...members,
    ...options.peerAddress === undefined || alone ? [] : [options.peerAddress]
  ])
  const {
    listenClientAddress = `${host}:${MemberConfig.defaultClientPort}`,
    listenPeerAddress = `${host}:${MemberConfig.defaultPeerPort}`
  } = options
  const peerAddress = options.peerAddress ??
    (alone
      ? MemberConfig.reachable(listenPeerAddress, "localhost")
      : options.initialCluster?.find(({ name }) => name === options.name)?.peerAddress)
  const peerHost = MemberConfig.hostOf(peerAddress ?? "")
  const clientAddress = options.clientAddress ?? MemberConfig.reachable(listenClientAddress, peerHost)
  const { clientTls, peerTls } = options
  /** The others dial this host. No member dials one that is alone. */
  const isDialled = ((options.initialCluster?.length ?? 0) > 1 || options.join !== undefined) && peerHost !== ""
  return {
    ...options,
    ...isDialled && peerTls !== undefined && { peerTls: { host: peerHost, ...peerTls } },
    ...clientTls !== undefined &&
      { clientTls: { host: Address.parse(clientAddress)?.host || undefined, ...clientTls } },
    listenClientAddress,
    listenPeerAddress,
    peerAddress,
    clientAddress
  }
}
