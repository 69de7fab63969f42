/**
 * A simulated member as it runs in a program: all of `@dkv/member` over a simulated disk, storage and byte streams. It
 * finds its cluster, is fenced when its data is damaged, repairs or rebuilds itself, and may return with another peer
 * address. It has no operator.
 */
import type { KvReader } from "@dkv/kv"
import { Dkv, Limits as MemberLimits, MemberRecord } from "@dkv/member"
import type { Parts } from "@dkv/member"
import { Loopback } from "@dkv/protocol"
import { LogStore, Offline, StateMachine } from "@dkv/raft"
import type { LogIndex, MemberId, RaftNode } from "@dkv/raft"
import * as MetaCodec from "@dkv/raft/codec/MetaCodec"
import { ClientPort } from "@dkv/server"
import type { Disk } from "@dkv/storage"
import { LogRepair, MemorySnapshot, MemoryStorage, Quarantine, SegmentLog } from "@dkv/storage"
import { PeerPort } from "@dkv/transport"
import { SimPeerPort } from "@dkv/world"
import { Cause, Context, Effect, Exit, Layer, Option, Random } from "effect"
import { idOf } from "../Names.ts"
import type { Options } from "./Options.ts"
import type { Prng } from "@dkv/world/Prng"
import { SimDisk } from "../devices/SimDisk.ts"
import { SimStorage } from "../devices/SimStorage.ts"
import type { SimSockets } from "@dkv/world/SimSockets"
import * as StoreOptions from "./StoreOptions.ts"
import type { Watch } from "../rules/Watch.ts"
import type { Machine, World } from "@dkv/world/World"

export interface Surroundings {
  readonly world: World
  readonly sockets: SimSockets
  readonly watch: Watch
  /** The current name and peer address of every member, as an operator would configure them. */
  readonly list: () => ReadonlyArray<{ readonly name: string; readonly peerAddress: string }>
  readonly say: (line: string) => void
  /** Where the members keep a continuous backup, if they do. */
  readonly archive?: Parts.Parts<never, never>["archive"]
}

type DkvOptions = Pick<
  Options,
  "electionTimeoutMillis" | "heartbeatMillis" | "trailingEntries" | "compactAfterBytes" | "segmentBytes" | "syncMillis"
>

/** The start of a durable write to the log. The entries before it end at `lastIndex` or earlier. */
interface Mark {
  readonly path: string
  readonly from: number
  readonly lastIndex: LogIndex
}

type PartError = LogStore.LogStoreError | StateMachine.StateMachineError | Disk.DiskError

/** The row in which the key-value service stores the metadata that raft passes with each batch. */
const headKey = new TextEncoder().encode("Mraft")

const logDirectory = "/data/log"

/** The member's persistent data. */
interface Medium {
  readonly disk: SimDisk
  record: Option.Option<MemberRecord.Record>
  rows: MemoryStorage.Medium
  marks: Array<Mark>
}

export class DkvMember {
  readonly name: string
  /**
   * For traces and for the load. The member's id in the cluster is another one, and changes when the member is rebuilt.
   */
  readonly id: MemberId
  readonly address: string
  readonly witness = false
  peerAddress: string
  machine: Machine | undefined
  /** Why it stopped by itself. */
  stopped: string | undefined
  services: Context.Context<Dkv.Services> | undefined
  private medium: Medium
  readonly storage: SimStorage
  private readonly around: Surroundings
  private readonly options: DkvOptions
  private readonly prng: Prng
  /** Whether its log has lost its end, and the member has not yet moved the rest away. */
  isCutOff = false
  private moves = 0

  constructor(around: Surroundings, number: number, options: DkvOptions) {
    this.around = around
    this.options = options
    this.name = `m${number}`
    this.id = idOf(number)
    this.address = `${this.name}:3000`
    this.peerAddress = `${this.name}:2380`
    this.prng = around.world.prng.fork()
    this.medium = emptyMedium(options.syncMillis)
    this.storage = new SimStorage(Layer.suspend(() => MemoryStorage.layerOf(this.medium.rows)))
  }

  boot(): void {
    if (this.machine !== undefined) return
    const { say, sockets, world } = this.around
    const onLog = (message: string) => {
      say(`${this.name} ${message}`)
      const differs = /differs from that of the majority|no majority agrees/.test(message)
      this.around.watch.rules.check("members that applied the same have the same state", !differs, () => message)
    }
    const machine = this.machine = world.machine({ onLog })
    this.stopped = undefined
    say(`${this.name} starts at ${this.peerAddress}`)
    const places = Layer.build(sockets.layer(this.peerAddress, machine))
    const live = Effect.gen({ self: this }, function*() {
      const peerLoopback = Context.get(yield* places, Loopback.Loopback)
      const layer = Dkv.layer(
        {
          name: this.name,
          // Each upgrade takes a base.
          version: this.around.archive === undefined ? "simulated" : `simulated ${this.prng.pick([1, 2, 3])}`,
          initialCluster: this.around.list(),
          peerAddress: this.peerAddress,
          clientAddress: this.address,
          electionTimeout: this.options.electionTimeoutMillis,
          heartbeatInterval: this.options.heartbeatMillis,
          logMaxBytes: this.options.compactAfterBytes,
          logRetainEntries: this.options.trailingEntries
        },
        this.parts(peerLoopback)
      )
      const services = yield* Layer.build(Layer.provide(layer, sockets.layer(this.address, machine)))
      this.services = services
      return yield* Context.get(services, Dkv.Dkv).stopped
    })
    machine.fork(Effect.scoped(live)).addObserver((exit) => {
      if (this.machine !== machine || machine.isDead) return
      this.services = undefined
      this.stopped = Exit.isFailure(exit) ? String(Cause.squash(exit.cause)) : "ended"
      say(`${this.name} stopped: ${this.stopped}`)
      this.around.watch.rules.check(
        "a member stops only because of a fault",
        false,
        () => `${this.name} stops, but it should repair all injected faults: ${this.stopped}`
      )
    })
  }

  /** Kills the process. Its written data stays. Returns false if it was down. */
  kill(): boolean {
    if (!this.halt()) return false
    for (const place of [this.peerAddress, this.address]) this.around.sockets.kill(place)
    this.draw(this.medium.disk.kill)
    this.forgetHidden()
    return true
  }

  /** Stops the machine. Unsynced data may be lost. Returns false if it was down. */
  crash(): boolean {
    // A crash could remove the entries of the state that show that the log is too short.
    if (this.isCutOff) return this.kill()
    if (!this.halt()) return false
    for (const place of [this.peerAddress, this.address]) this.around.sockets.vanish(place)
    this.draw(this.medium.disk.crash)
    this.draw(MemoryStorage.crash(this.medium.rows))
    this.forgetHidden()
    return true
  }

  /**
   * Truncates the log so that it ends before the state. Call it while the member is down. Returns false if no write
   * ended at a suitable place.
   */
  cutLog(): boolean {
    const { disk, marks } = this.medium
    const applied = this.appliedIndex
    const last = marks.at(-1)
    // A later segment would say which entries are lost, and the state has them.
    if (last !== undefined && disk.hasAfter(last.path)) return false
    const ends = marks.filter(({ lastIndex, path }) => path === last?.path && lastIndex < applied)
    if (ends.length === 0) return false
    const { from, lastIndex, path } = this.prng.pick(ends)
    this.around.say(`the log of ${this.name} now ends at entry ${lastIndex} or earlier, its state at ${applied}`)
    disk.cutOff(path, from)
    this.isCutOff = true
    return true
  }

  /**
   * Flips a bit of the log. Call it while the member is down. If the member could not detect the damage, it loses its
   * whole disk.
   */
  rotLog(): boolean {
    const isRotten = this.medium.disk.rot(this.prng)
    this.forgetHidden()
    return isRotten
  }

  /** Removes all data of the member. Call it while the member is down. */
  loseDisk(): void {
    this.around.say(`${this.name} has lost its disk`)
    this.medium = emptyMedium(this.options.syncMillis)
    this.storage.repair()
    this.isCutOff = false
  }

  /** Makes one row of the state unreadable. Returns false if there is no row. */
  damageState(): boolean {
    const rows: Array<Uint8Array> = []
    const everything = { from: new Uint8Array(0), to: new Uint8Array(8).fill(0xff), reverse: false }
    this.medium.rows.map.scan({ ...everything, visit: (key) => rows.push(key) > 0 })
    if (rows.length === 0) return false
    const key = this.prng.pick(rows)
    this.around.say(`the row ${Buffer.from(key).toString("hex")} of ${this.name} is damaged`)
    this.storage.damage(key)
    return true
  }

  get hasDamagedState(): boolean {
    return this.storage.isDamaged
  }

  /** Gives the member a new peer address. Call it while the member is down. */
  move(): void {
    this.peerAddress = `${this.name}-${++this.moves}:2380`
  }

  status(): RaftNode.Status | undefined {
    return this.machine === undefined || this.machine.isPaused || this.services === undefined
      ? undefined
      : Effect.runSync(Context.get(this.services, Dkv.Dkv).status)
  }

  /** Why the member is fenced, or `undefined`. */
  get fenced(): string | undefined {
    if (this.services === undefined) return "it starts"
    return Option.getOrUndefined(Effect.runSync(Context.get(this.services, Dkv.Dkv).fenced))
  }

  /** The applied index of the stored state. */
  private get appliedIndex(): LogIndex {
    const head = this.medium.rows.map.get(headKey)
    return head === undefined ? 0 : MetaCodec.decodeHead(head).index
  }

  private halt(): boolean {
    if (this.machine === undefined) return false
    this.machine.kill()
    this.machine = undefined
    this.services = undefined
    return true
  }

  private forgetHidden(): void {
    if (this.medium.disk.hidesDamage) this.loseDisk()
  }

  private draw<A, E>(effect: Effect.Effect<A, E>): A {
    return Effect.runSync(Effect.provideService(effect, Random.Random, this.prng.service))
  }

  private parts(peerLoopback: Loopback.Loopback["Service"]): Parts.Parts<PartError, Loopback.Loopback> {
    const { medium, options: { segmentBytes } } = this
    const { disk } = medium
    const logOptions = { directory: logDirectory, segmentBytes }
    const state = Layer.provide(StoreOptions.stateMachine, this.storage.layer)
    return {
      record: Layer.succeed(MemberRecord.MemberRecord, {
        load: Effect.sync(() => medium.record),
        save: (record) => Effect.sync(() => void (medium.record = Option.some(record)))
      }),
      peerPort: Layer.effect(PeerPort.PeerPort, SimPeerPort.make(peerLoopback, this.peerAddress)),
      log: (record) =>
        this.watchedLog(
          SegmentLog.layer({ ...logOptions, mustExist: record.hasLog }).pipe(
            Layer.provide(Layer.effectDiscard(LogRepair.settle(logDirectory))),
            Layer.provide(disk.layer)
          )
        ),
      state: this.watchedState(state),
      snapshots: MemorySnapshot.layer,
      archive: this.around.archive,
      mend: (entries) =>
        LogRepair.repair(logOptions, {
          applied: Effect.scoped(Effect.provide(Offline.durablyApplied, Layer.fresh(state))),
          entries
        }).pipe(Effect.provide(disk.layer)),
      setAside: (owner) =>
        Effect.map(Effect.provide(Quarantine.move("/data", owner, ["log"]), disk.layer), () => {
          this.around.watch.events.add("members rebuilt by themselves")
          this.emptyState()
          medium.marks = []
          this.isCutOff = false
        }),
      clientPort: Layer.effectDiscard(Effect.forkScoped(Effect.map(Effect.sleep(MemberLimits.waitingPortMillis), () => {
        const hasCluster = Option.exists(medium.record, ({ clusterId }) => Option.isSome(clusterId))
        if (!hasCluster) this.around.watch.events.add("members that waited without data")
      }))).pipe(Layer.provide(ClientPort.layerLoopback({ address: this.address }))),
      opensWhileWaiting: true
    }
  }

  private emptyState(): void {
    this.medium.rows = MemoryStorage.makeMedium({ crashes: true })
    this.storage.repair()
  }

  /** Records where the writes to the log end. */
  private watchedLog<E, R>(log: Layer.Layer<LogStore.LogStore, E, R>): Layer.Layer<LogStore.LogStore, E, R> {
    return Layer.effect(
      LogStore.LogStore,
      Effect.map(LogStore.LogStore, (store) => {
        const { medium } = this
        let { lastIndex } = store.recovered
        medium.marks = []
        return {
          ...store,
          write: (writes: ReadonlyArray<LogStore.LogWrite>) =>
            Effect.map(store.write(writes), () => {
              for (const write of writes) {
                if (write._tag === "Append") lastIndex = write.entries.at(-1)!.index
                else if (write._tag === "Reset") lastIndex = write.index
                // Truncation must not bring back replaced entries.
                if (write._tag !== "HardState") medium.marks = medium.marks.filter((mark) => mark.lastIndex < lastIndex)
              }
              const { lastWrite } = medium.disk
              if (lastWrite !== undefined) medium.marks.push({ path: lastWrite.path, from: lastWrite.from, lastIndex })
            })
        }
      })
    ).pipe(Layer.provide(log))
  }

  private watchedState<E, R>(state: Layer.Layer<StateMachine.StateMachine | KvReader, E, R>) {
    return Layer.effect(
      StateMachine.StateMachine,
      Effect.map(StateMachine.StateMachine, (machine) => ({
        ...machine,
        apply: (...[commands, meta]: Parameters<typeof machine.apply>) =>
          Effect.map(machine.apply(commands, meta), (results) => {
            this.around.watch.apply(this.id, commands, results)
            return results
          })
      }))
    ).pipe(Layer.provideMerge(state))
  }
}

const emptyMedium = (syncMillis: number): Medium => ({
  disk: new SimDisk(logDirectory, syncMillis),
  record: Option.none(),
  rows: MemoryStorage.makeMedium({ crashes: true }),
  marks: []
})
