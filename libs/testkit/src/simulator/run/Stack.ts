/**
 * The parts of the members in a simulated cluster (log, state machine, transport) and the load on them. `kv` has dkv's
 * own parts. To test another part, replace it there: the same rules and faults apply to it.
 */
import { Kv } from "@dkv/kv"
import { VolatileStateMachine, WitnessStateMachine } from "@dkv/raft"
import type { LogStore, MemberId, RaftError, RaftNode, SnapshotStore, StateMachine, Transport } from "@dkv/raft"
import type { Disk, Storage } from "@dkv/storage"
import { MemorySnapshot, MemoryStorage, SegmentLog, SnapshotFile } from "@dkv/storage"
import { Context, Effect, Layer } from "effect"
import * as LeaseLoad from "../loads/LeaseLoad.ts"
import type { Load } from "../cluster/Load.ts"
import * as LockLoad from "../loads/LockLoad.ts"
import type { Options } from "../cluster/Options.ts"
import type { Prng } from "@dkv/world/Prng"
import * as RangeLoad from "../loads/RangeLoad.ts"
import * as RightsLoad from "../loads/RightsLoad.ts"
import type { SimCluster } from "../cluster/SimCluster.ts"
import * as SimClientPort from "../cluster/SimClientPort.ts"
import type { SimDisk } from "../devices/SimDisk.ts"
import type { SimNetwork } from "../devices/SimNetwork.ts"
import { SimStorage } from "../devices/SimStorage.ts"
import type { SimSockets } from "@dkv/world/SimSockets"
import { name } from "../Names.ts"
import * as StoreOptions from "../cluster/StoreOptions.ts"
import * as WatchLoad from "../loads/WatchLoad.ts"
import { Workload } from "../loads/Workload.ts"
import type { Machine } from "@dkv/world/World"

/** Storage that outlives the machines that use it. Its random numbers come from Effect's `Random`. */
export interface Medium {
  /** The machine has crashed. Data that was not made durable may be lost. Nothing uses the storage meanwhile. */
  readonly crash: Effect.Effect<void>
  /** Only the process has ended. */
  readonly kill: Effect.Effect<void>
}

export interface Log extends Medium {
  /** Built again at each start. */
  readonly layer: Layer.Layer<LogStore.LogStore, LogStore.LogStoreError>
  /**
   * The disk below the log. Without it, no disk fault strikes. The log must detect damage when it opens, as far as
   * `SimDisk` says that this is possible.
   */
  readonly disk?: SimDisk
}

/** The errors with which a member may fail to start. */
type BootError = Layer.Error<ReturnType<typeof RaftNode.layer>>

export interface State<Services> extends Medium {
  /**
   * Provides the state machine to raft, and adds the services that clients use. Built again at each start. Without such
   * services, it is `Layer.provide(stateMachine)`.
   */
  readonly layer: (
    raft: Layer.Layer<RaftNode.RaftNode, BootError, StateMachine.StateMachine>,
    port: Port
  ) => Layer.Layer<RaftNode.RaftNode | Services, BootError>
  /** The storage below the state. Without it, no storage fault strikes. */
  readonly storage?: SimStorage
  /**
   * Returns the content of the state machine as text. Members that applied the same entries must return the same text.
   */
  readonly contents?: (services: Context.Context<RaftNode.RaftNode | Services>) => Effect.Effect<string, RaftError>
}

/** The member that a part is created for. */
export interface Place extends Pick<Options, "segmentBytes" | "syncMillis"> {
  readonly id: MemberId
  /** Whether it is a witness. Only `kv` without replaced parts has witnesses. */
  readonly witness: boolean
  /** The member's own disk, for any part that needs one. */
  readonly disk: SimDisk
}

/** One boot of a member, with its connections: the network between members, and byte streams to clients. */
export interface Port {
  readonly id: MemberId
  /** The address for clients. */
  readonly address: string
  readonly machine: Machine
  /** The highest cluster level that the member's program knows. */
  readonly level: number
  readonly network: SimNetwork
  readonly sockets: SimSockets
}

/** `Services` are the services that the load uses besides `RaftNode`. */
export interface Stack<Services = never> {
  readonly log: (place: Place) => Log
  readonly state: (place: Place) => State<Services>
  readonly transport: (port: Port) => Layer.Layer<Transport.Transport>
  readonly load: (cluster: SimCluster<Services>, options: Options) => Load<Services>
  /** Changes the options that a seed has drawn, for a hard case of this load. */
  readonly adapt?: (options: Options, prng: Prng) => Options
}

/** For a part that loses nothing in a crash. */
export const durable: Medium = { crash: Effect.void, kill: Effect.void }

/** A log in files. `open` creates it in `directory`, or opens it if `existed` is true. All disk faults strike it. */
export const logOnDisk = (
  { disk }: Place,
  open: (options: {
    readonly directory: string
    readonly existed: boolean
  }) => Layer.Layer<LogStore.LogStore, LogStore.LogStoreError, Disk.Disk>
): Log => {
  const { directory } = disk
  let existed = false
  const layer = Layer.suspend(() => open({ directory, existed })).pipe(
    Layer.tap(() => Effect.sync(() => void (existed = true))),
    Layer.provide(disk.layer)
  )
  return { disk, layer, crash: disk.crash, kill: disk.kill }
}

/** The storage of snapshots. Created once per member; its layer is built again at each start. */
export interface Snapshots extends Medium {
  readonly layer: Layer.Layer<SnapshotStore.SnapshotStore>
}

const snapshotsInMemory = (): Snapshots => ({
  ...durable,
  layer: MemorySnapshot.layerOf(MemorySnapshot.makeMedium())
})

/** A state machine with its state in memory. Its snapshots survive a restart. */
export const volatile =
  (
    machine: Layer.Layer<VolatileStateMachine.VolatileStateMachine>,
    snapshots: () => Snapshots = snapshotsInMemory
  ) =>
  (): State<never> => {
    const { crash, kill, layer } = snapshots()
    return { crash, kill, layer: Layer.provide(Layer.provide(VolatileStateMachine.layer, [machine, layer])) }
  }

/** The storage of the key-value service. Created once per member; its layer is built again at each start. */
export interface Rows extends Medium {
  readonly layer: Layer.Layer<Storage.Storage>
}

/** A storage that loses data that was not flushed. */
const rowsInMemory = (): Rows => {
  const medium = MemoryStorage.makeMedium({ crashes: true })
  return { layer: MemoryStorage.layerOf(medium), crash: MemoryStorage.crash(medium), kill: Effect.void }
}

/** The key-value service behind a client port. Faults can slow its storage down or make it fail. A read of the storage takes about `readMillis`. */
export const data = (rows: () => Rows = rowsInMemory, readMillis = 0) => (): State<Kv.Kv> => {
  const { crash, kill, layer } = rows()
  const storage = new SimStorage(layer, readMillis)
  const machine = Layer.provide(StoreOptions.stateMachine, storage.layer)
  return {
    storage,
    layer: (raft, port) => withPort(Kv.layer.pipe(Layer.provideMerge(raft), Layer.provide(machine)), port),
    crash,
    kill,
    contents: everything
  }
}

const ofKeysAndValues = data()

const everything = (services: Context.Context<RaftNode.RaftNode | Kv.Kv>) =>
  Effect.map(
    Context.get(services, Kv.Kv).read(
      [{ key: Uint8Array.of(0), end: Uint8Array.of(0), limit: 0, reverse: false }],
      { consistency: "stale", timeoutMillis: contentsMillis }
    ),
    (answers) => answers.map((answer) => answer._tag === "Range" ? rowsOf(answer) : answer.message).join()
  )

const rowsOf = ({ kvs, revision }: Extract<Kv.RangeResult, { readonly _tag: "Range" }>): string =>
  kvs.map(({ key, value, ...revisions }) =>
    `${Buffer.from(key).toString("hex")}=${Buffer.from(value).toString("hex")} ${JSON.stringify(revisions)}`
  ).join("; ") + ` at ${revision}`

/** The state of a witness: a snapshot file next to the log. */
const heads = ({ disk }: Place): State<Kv.Kv> => {
  const machine = WitnessStateMachine.layer.pipe(
    Layer.provide(SnapshotFile.layer({ directory: "/state" })),
    Layer.provide(disk.layer)
  )
  return {
    ...durable,
    layer: (raft, port) => withPort(Kv.layerWitness.pipe(Layer.provideMerge(raft), Layer.provide(machine)), port)
  }
}

const withPort = <E>(kv: Layer.Layer<Kv.Kv | RaftNode.RaftNode, E>, { address, id, machine, sockets }: Port) =>
  Layer.provideMerge(SimClientPort.layer({ name: name(id), address }, sockets.layer(address, machine)), kv)

/**
 * dkv's own parts: a log in segment files, the key-value service behind a client port, and clients that use simulated
 * byte streams.
 */
export const kv: Stack<Kv.Kv> = {
  log: (place) =>
    logOnDisk(
      place,
      ({ directory, existed }) => SegmentLog.layer({ directory, segmentBytes: place.segmentBytes, mustExist: existed })
    ),
  state: (place) => place.witness ? heads(place) : ofKeysAndValues(),
  transport: ({ id, level, machine, network }) => network.layer(id, machine, level),
  load: (cluster, options) => new Workload(cluster, options)
}

const ofRanges: Stack<Kv.Kv> = {
  ...kv,
  state: (place) => place.witness ? heads(place) : data(rowsInMemory, RangeLoad.readMillis)(),
  load: (cluster, options) => new RangeLoad.RangeLoad(cluster, options),
  adapt: RangeLoad.adapt
}

/** The same with clients that hold leases, watch keys, wait for locks, log in or use ranges, in one seed of ten each. */
export const of = (seed: number): Stack<Kv.Kv> =>
  LeaseLoad.isFor(seed)
    ? { ...kv, load: (cluster, options) => new LeaseLoad.LeaseLoad(cluster, options), adapt: LeaseLoad.adapt }
    : WatchLoad.isFor(seed)
    ? { ...kv, load: (cluster, options) => new WatchLoad.WatchLoad(cluster, options) }
    : LockLoad.isFor(seed)
    ? { ...kv, load: (cluster, options) => new LockLoad.LockLoad(cluster, options) }
    : RightsLoad.isFor(seed)
    ? { ...kv, load: (cluster, options) => new RightsLoad.RightsLoad(cluster, options) }
    : RangeLoad.isFor(seed)
    ? ofRanges
    : kv

/** A timeout. A read of all keys never takes that long. */
const contentsMillis = 10_000
