/** The parts of a member that is a process: all data in one directory, RocksDB for the state, TCP for both ports. */
import { KvStateMachine, Limits as KvLimits } from "@dkv/kv"
import { Offline, Transport } from "@dkv/raft"
import type { LogStore, StateMachine } from "@dkv/raft"
import { ClientPort, OpenFiles } from "@dkv/server"
import type { ClientPortError, MemberInfo, PortSecurity } from "@dkv/server"
import { DataDirectory, LogRepair, SegmentLog, Quarantine, SnapshotFile } from "@dkv/storage"
import type { Disk, Storage } from "@dkv/storage"
import { NodeDisk } from "@dkv/storage/node"
import { RocksDbStorage } from "@dkv/storage/rocksdb"
import type { UserToken } from "@dkv/tls/internal"
import { Address, Limits as TransportLimits, PeerPort } from "@dkv/transport"
import { PeerPortTcp, SharedPort } from "@dkv/transport/node"
import type { PeerTls } from "@dkv/transport/node"
import { PeerPortSsh } from "@dkv/transport/ssh"
import type { PeerSsh } from "@dkv/transport/ssh"
import { Effect, Layer } from "effect"
import type * as Net from "node:net"
import * as OpenPorts from "../config/OpenPorts.ts"
import * as Limits from "../Limits.ts"
import type { MemberRecordError } from "../identity/MemberRecord.ts"
import * as DirectoryWatch from "./DirectoryWatch.ts"
import * as MemberRecordFile from "./MemberRecordFile.ts"
import * as NodeMemory from "./NodeMemory.ts"
import type { Parts } from "../Parts.ts"

export interface Options {
  /** Created if missing, with mode 0700, and locked: one process at a time. */
  readonly dataDirectory: string
  /** Both are `host:port`. `localhost` means both loopback addresses, `*` or no host means every interface. */
  readonly listenPeerAddress: string
  readonly listenClientAddress: string
  readonly moreClientAddresses?: ReadonlyArray<string> | undefined
  readonly plainClientAddresses?: ReadonlyArray<string> | undefined
  /** The advertised one. */
  readonly clientAddress?: string | undefined
  readonly listenHealthAddress?: string | undefined
  readonly peerTls?: PeerTls.Options | undefined
  readonly peerSsh?: PeerSsh.Options | undefined
  readonly clientTls?: PortSecurity.Options | undefined
  /** See `DkvNode.Options`. */
  readonly insecure?: boolean | undefined
  readonly insecurePeers?: boolean | undefined
  /** Only etcd's URLs set it. */
  readonly insecureClients?: boolean | undefined
  /** Only `serve` sets it. The ports then admit only the system user who has this token. */
  readonly token?: UserToken.UserToken | undefined
  /** See `Dkv.Options`. A segment of the log is never larger than this. */
  readonly logMaxBytes?: number | undefined
  /** See `DkvNode.Options`. Here it limits the index of the keys. */
  readonly memoryBytes?: number | undefined
}

export type NodePartsError =
  | MemberRecordError
  | DataDirectory.DataDirectoryError
  | Disk.DiskError
  | LogStore.LogStoreError
  | StateMachine.StateMachineError
  | Storage.StorageError
  | Transport.TransportError
  | ClientPortError

/** The parts that are in the data directory. The directory is locked while the record is open. */
export const dataOf = (
  { dataDirectory, logMaxBytes, memoryBytes }: Pick<Options, "dataDirectory" | "logMaxBytes" | "memoryBytes">,
  onLoss?: (error: Storage.StorageError) => void
): Pick<Parts<NodePartsError, never>,
  "record" | "log" | "state" | "snapshots" | "mend" | "setAside" | "setStateAside" | "setLogAside"> =>
{
  const logOptions = {
    directory: `${dataDirectory}/log`,
    ...logMaxBytes === undefined ? {} : { segmentBytes: Math.min(logMaxBytes, Limits.logSegmentBytesMax) }
  }
  const state = KvStateMachine.layer({
    indexBytesMax: Math.min(KvLimits.indexBytesMax, NodeMemory.bytesOf(memoryBytes) * Limits.packedRowsShare)
  }).pipe(
    Layer.provide(RocksDbStorage.layer({
      directory: `${dataDirectory}/state`,
      hasMetrics: true,
      onLoss,
      // While a state is rebuilt, two of them are open. Clients get a quarter of the files, and so does everything
      // else.
      openFilesMax: Math.floor((OpenFiles.limit() ?? Infinity) / 4)
    })),
    Layer.provide(NodeDisk.layer)
  )
  return {
    record: Layer.unwrap(
      Effect.map(DataDirectory.DataDirectory, ({ path }) => MemberRecordFile.layer({ directory: path }))
    ).pipe(
      Layer.provide(DataDirectory.layer({ path: dataDirectory })),
      Layer.provide(NodeDisk.layer)
    ),
    log: (record) =>
      SegmentLog.layer({ ...logOptions, mustExist: record.hasLog }).pipe(
        Layer.provide(Layer.effectDiscard(LogRepair.settle(logOptions.directory))),
        Layer.provide(NodeDisk.layer)
      ),
    state,
    snapshots: SnapshotFile.layer({ directory: `${dataDirectory}/state` }).pipe(Layer.provide(NodeDisk.layer)),
    mend: (entries) =>
      LogRepair.repair(logOptions, {
        applied: Effect.scoped(Effect.provide(Offline.durablyApplied, Layer.fresh(state))),
        entries
      }).pipe(Effect.provide(NodeDisk.layer)),
    setAside: (owner) => Effect.provide(Quarantine.move(dataDirectory, owner, ["log", "state"]), NodeDisk.layer),
    setLogAside: (owner) => Effect.provide(Quarantine.move(dataDirectory, owner, ["log"]), NodeDisk.layer),
    setStateAside: (owner) => Effect.provide(Quarantine.move(dataDirectory, owner, ["state"]), NodeDisk.layer)
  }
}

/** The peer port on this machine. It passes clients to `shared`. */
export const peerPortOf = (
  { listenPeerAddress, peerSsh, peerTls, token }: Pick<Options, "listenPeerAddress" | "peerSsh" | "peerTls" | "token">,
  shared?: SharedPort.SharedPort<Net.Socket>
): Layer.Layer<PeerPort.PeerPort, Transport.TransportError> => {
  const address = Address.parse(listenPeerAddress.replace(/^\*:/, ":"))
  return address === undefined
    ? Layer.effect(
      PeerPort.PeerPort,
      Effect.fail(new Transport.TransportError({ message: `"${listenPeerAddress}" is no address: write host:port` }))
    )
    : peerSsh === undefined || Address.pathOf(address.host) !== undefined
    ? PeerPortTcp.layer({ ...address, shared, tls: peerTls, token })
    : PeerPortSsh.layer({ ...address, ...peerSsh, shared })
}

/** The connections of a shared port that may wait for their first bytes. They must leave open files for the data. */
export const silentMax = (): number =>
  Math.min(TransportLimits.silentConnectionsMax, Math.ceil((OpenFiles.limit() ?? Infinity) * Limits.silentFilesShare))

const schemesOf = (
  { clientAddress = "", clientTls, peerSsh, peerTls, plainClientAddresses = [] }: Options
): MemberInfo.Schemes => ({
  peer: peerSsh !== undefined ? "ssh" : peerTls === undefined || peerTls.mode === "accept" ? "http" : "https",
  client: clientTls === undefined || plainClientAddresses.includes(clientAddress)
    ? "http"
    : clientTls.mode === "accept"
    ? undefined
    : "https"
})

/** The parts of a member on this machine. Creating them opens nothing. */
export const make = (options: Options): Parts<NodePartsError, never> => {
  const { clientTls, listenClientAddress, listenHealthAddress, listenPeerAddress } = options
  const address = Address.parse(listenPeerAddress)
  const moreAddresses = options.moreClientAddresses ?? []
  // Port 0 means a free port for each listener.
  const isShared = address?.port !== 0 && [listenClientAddress, ...moreAddresses].includes(listenPeerAddress)
  const shared = isShared ? SharedPort.makeTcp(silentMax()) : undefined
  const refusal = OpenPorts.refusalOf(options)
  const peerToken = OpenPorts.peersNeedToken(options) ? options.token : undefined
  let onLoss: (error: Storage.StorageError) => void = () => {}
  return {
    ...dataOf(options, (error) => onLoss(error)),
    removeSetAside: Effect.provide(Quarantine.remove(options.dataDirectory), NodeDisk.layer),
    watchData: (saveRecord) =>
      Effect.raceFirst(
        Effect.provide(DirectoryWatch.run(options.dataDirectory, saveRecord), NodeDisk.layer),
        Effect.callback<never, Storage.StorageError>((resume) => void (onLoss = (error) => resume(Effect.fail(error))))
      ),
    // It is the first port that opens.
    peerPort: refusal === undefined
      ? peerPortOf({ ...options, token: peerToken }, shared)
      : Layer.effect(PeerPort.PeerPort, Effect.fail(new Transport.TransportError({ message: refusal }))),
    hasPlainPeers: peerToken === undefined && !OpenPorts.checksPeers(options),
    listenPeerAddress,
    opensWhileWaiting: true,
    schemes: schemesOf(options),
    // The port for probes opens last and closes first, so that `/readyz` never answers while clients cannot connect.
    clientPort: Layer.provide(
      listenHealthAddress === undefined ? Layer.empty : ClientPort.layerHealth({ address: listenHealthAddress }),
      ClientPort.layer({
        address: listenClientAddress,
        moreAddresses,
        plainAddresses: options.plainClientAddresses,
        shared: shared && { address: listenPeerAddress, clients: shared.clients },
        tls: clientTls,
        access: OpenPorts.admitsAnyClient(options) ? undefined : { token: options.token }
      })
    )
  }
}
