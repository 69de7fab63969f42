/**
 * The parts of the members in a simulated cluster (log, state machine, transport) and the load on them. `kv` has dkv's
 * own parts. To test another part, replace it there: the same rules and faults apply to it.
 */
import { Kv } from "@dkv/kv"
import { VolatileStateMachine, WitnessStateMachine } from "@dkv/raft"
import type { LogStore, RaftNode, SnapshotStore } from "@dkv/raft"
import type { Disk, Storage } from "@dkv/storage"
import { MemorySnapshot, MemoryStorage, SegmentLog, SnapshotFile } from "@dkv/storage"
import { Context, Effect, Layer } from "effect"
import * as LeaseLoad from "../loads/LeaseLoad.ts"
import * as LockLoad from "../loads/LockLoad.ts"
import * as RangeLoad from "../loads/RangeLoad.ts"
import * as RightsLoad from "../loads/RightsLoad.ts"
import type { Log, Medium, Place, Port, State } from "../cluster/Parts.ts"
import type { Stack } from "../cluster/SimCluster.ts"
import * as SimClientPort from "../cluster/SimClientPort.ts"
import { SimStorage } from "../devices/SimStorage.ts"
import { name } from "../Names.ts"
import * as StoreOptions from "../cluster/StoreOptions.ts"
import * as WatchLoad from "../loads/WatchLoad.ts"
import { Workload } from "../loads/Workload.ts"

export type { Log, Medium, Place, Port, Stack, State }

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
