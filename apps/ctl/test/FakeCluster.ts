/**
 * A cluster in memory and a terminal of strings. The whole command line runs, without sockets and without the streams
 * of the process.
 */
import { Environment } from "@dkv/cli"
import type { Watch } from "@dkv/client"
import { Admin, LeaseId } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { ConfigProvider, Console, Effect, Layer, Option, Stream } from "effect"
import { Cluster, ClusterError } from "../src/cluster/Cluster.ts"
import { run } from "../src/Program.ts"
import { Screen, ScreenError } from "../src/terminal/Screen.ts"
import { Reach } from "../src/Session.ts"
import type { Settings } from "../src/Settings.ts"

const name = (key: Uint8Array) => Buffer.from(key).toString("latin1")

export const memberView = (index: number, isLeader: boolean): Admin.MemberView =>
  new Admin.MemberView({
    id: `000000000000000${index}`,
    name: `dkv-${index}`,
    peerAddress: `localhost:238${index}`,
    clientAddress: `localhost:300${index}`,
    role: "voter",
    autoPromote: true,
    priority: index,
    isLeader
  })

export const listView = new Admin.MemberListView({
  members: [memberView(0, true), memberView(1, false)],
  leader: Option.some("0000000000000000"),
  isJoint: false
})

export const statusView = new Admin.StatusView({
  id: "0000000000000000",
  name: "dkv-0",
  version: "0.1.0",
  clientAddress: "localhost:3000",
  peerAddress: "localhost:2380",
  role: "Leader",
  term: 7,
  leader: Option.some("0000000000000000"),
  leaderName: "dkv-0",
  commitIndex: 42,
  appliedIndex: 41,
  lastIndex: 43,
  previousIndex: 0,
  members: 3,
  voters: 3,
  copies: 2,
  peers: [],
  fenced: Option.none()
})

const notFaked = (): Effect.Effect<never> => Effect.die("test this call with a real member")

export class FakeCluster {
  /** By the endpoint. */
  readonly hashes = new Map<string, Pick<Admin.HashView, "name" | "hash">>()
  readonly rows = new Map<string, Operation.KeyValue>()
  /** The times of the leases in milliseconds. */
  readonly leases = new Map<Operation.LeaseId, number>()
  readonly calls: Array<ReadonlyArray<unknown>> = []
  accounts = new Admin.AccessView({ enabled: false, users: [], roles: [] })
  revision = 1
  pageRows = 2
  failure: ClusterError | undefined
  /** Why the member does not serve. */
  fenced: string | undefined
  hasLeader = true
  /** Each endpoint leads to a cluster of its own. */
  isSplit = false
  /** What the member waits for. */
  waiting: string | undefined
  settings: Settings | undefined
  /** That of the last transaction. */
  transactionConsistency: Operation.Consistency | undefined
  /** The results of every transaction. */
  stepResults: ReadonlyArray<Operation.StepResult> = []
  /** What a watch delivers before it ends. */
  events: ReadonlyArray<Watch.Changes> = []
  leaders: ReadonlyArray<Option.Option<Operation.KeyValue>> = []
  /** Another program has all locks. */
  isTaken = false
  /** How a lock or a leadership is lost. */
  lost: Effect.Effect<never, ClusterError> = Effect.never
  /** The bytes of a backup. */
  backup: ReadonlyArray<Uint8Array> = []
  /** Backups that end after their first part. */
  lostBackups = 0
  joinedAs: "learner" | "voter" = "learner"
  /** The most puts that were made at the same time. */
  putsAtOnceMax = 0
  private puts = 0

  private readonly counted = <A, E>(put: Effect.Effect<A, E>): Effect.Effect<A, E> =>
    Effect.suspend(() => {
      this.putsAtOnceMax = Math.max(this.putsAtOnceMax, ++this.puts)
      return Effect.ensuring(Effect.andThen(Effect.yieldNow, put), Effect.sync(() => this.puts--))
    })

  private readonly answer = <A>(value: () => A): Effect.Effect<A, ClusterError> =>
    Effect.suspend(() => this.failure === undefined ? Effect.succeed(value()) : Effect.fail(this.failure))

  private readonly compared = <A>(key: Uint8Array, expected: number | undefined, value: () => A) =>
    Effect.suspend(() =>
      expected === undefined || expected === (this.rows.get(name(key))?.modRevision ?? 0)
        ? this.answer(value)
        : Effect.fail(new ClusterError({ reason: "Failed", message: "the key has another revision" }))
    )

  readonly service = Cluster.of({
    client: Effect.fail(new ClusterError({ reason: "Failed", message: "the fake cluster has no client" })),
    put: (key, value, options = {}) =>
      this.counted(this.compared(key, options.ifRevision, () => {
        if (options.ttlMillis !== undefined) this.calls.push(["ttl", options.ttlMillis])
        const before = this.rows.get(name(key))
        const revision = ++this.revision
        this.rows.set(name(key), {
          key,
          value,
          createRevision: before?.createRevision ?? revision,
          modRevision: revision,
          version: (before?.version ?? 0) + 1,
          ...LeaseId.withWide({ lease: LeaseId.numberOf(options.lease ?? 0) }, options.lease ?? 0)
        })
        return { _tag: "Put", revision }
      })),
    putAll: (pairs) =>
      Effect.forEach(pairs, ({ key, value, ...lasting }) => this.service.put(key, value, lasting), {
        concurrency: "unbounded",
        discard: true
      }),
    delete: (key, { end, ifRevision } = {}) =>
      this.compared(key, ifRevision, () => {
        const from = name(key)
        const gone = [...this.rows.keys()].filter((each) =>
          end === undefined ? each === from : each >= from && each < name(end)
        )
        for (const each of gone) this.rows.delete(each)
        return { _tag: "Delete", revision: this.revision, deleted: gone.length }
      }),
    range: (range, consistency) =>
      this.answer(() => {
        const { details = {} } = range
        const asked = Object.entries(details).filter(([, value]) => value !== undefined)
        this.calls.push(["range", range.limit, consistency, ...asked.length === 0 ? [] : [Object.fromEntries(asked)]])
        const from = name(range.key)
        const end = name(range.end)
        const all = [...this.rows.values()]
          .filter(({ key }) => end === "" ? name(key) === from : name(key) >= from && name(key) < end)
          .sort((left, right) => (name(left.key) < name(right.key) ? -1 : 1) * (range.reverse ? -1 : 1))
        if (details.countOnly === true) {
          return { _tag: "Range", revision: this.revision, kvs: [], more: false, count: all.length }
        }
        const kvs = all.slice(0, Math.min(this.pageRows, range.limit || Infinity))
        return { _tag: "Range", revision: this.revision, kvs, more: kvs.length < all.length }
      }),
    transact: (transaction, consistency) =>
      this.answer(() => {
        this.transactionConsistency = consistency
        this.calls.push(["transact", transaction])
        return { _tag: "Transaction", revision: this.revision, succeeded: this.hasLeader, results: this.stepResults }
      }),
    grantLease: (ttlMillis, id = 4711) =>
      this.answer(() => {
        this.leases.set(id, ttlMillis)
        return { id, ttlMillis }
      }),
    revokeLease: (id) =>
      Effect.suspend(() => {
        if (!this.leases.delete(id)) {
          return Effect.fail(new ClusterError({ reason: "NotFound", message: "there is no such lease" }))
        }
        const keys = [...this.rows].filter(([, { lease, wideLease }]) => (wideLease ?? lease) === id)
        for (const [key] of keys) this.rows.delete(key)
        return this.answer(() => ({ _tag: "Delete", revision: ++this.revision, deleted: keys.length }))
      }),
    renewLease: (id) => this.answer(() => this.leases.get(id) ?? 0),
    lease: (id) =>
      this.answer(() =>
        Option.map(Option.fromUndefinedOr(this.leases.get(id)), (ttlMillis) =>
          new Admin.LeaseView({
            ttlMillis,
            leftMillis: ttlMillis / 2,
            keys: [...this.rows.values()].filter(({ lease, wideLease }) => (wideLease ?? lease) === id).map(({ key }) =>
              key
            ),
            more: false
          }))
      ),
    leases: this.answer(() => [...this.leases.keys()]),
    watch: (bounds, options) => {
      this.calls.push(["watch", name(bounds.key), name(bounds.end), options])
      return Stream.fromIterable(this.events)
    },
    take: (turn, options) =>
      this.isTaken ? Effect.never : Effect.acquireRelease(
        this.answer(() => {
          this.calls.push(["take", turn, options])
          return { token: 7, lost: this.lost }
        }),
        () => Effect.sync(() => void this.calls.push(["release", turn]))
      ),
    tryTake: (turn, options) => this.isTaken ? Effect.succeedNone : Effect.asSome(this.service.take(turn, options)),
    leaders: () => Stream.fromIterable(this.leaders),
    compact: (revision) =>
      this.answer(() => {
        this.calls.push(["compact", revision])
        return new Admin.CompactView({ revision: this.revision, compactedRevision: revision ?? this.revision })
      }),
    increment: notFaked,
    getMany: notFaked,
    alarms: notFaked(),
    raiseAlarm: notFaked,
    disarmAlarm: notFaked,
    revision: this.answer(() => this.revision),
    erase: notFaked,
    hash: (endpoint, hashedRevision) =>
      Effect.suspend(() => {
        const found = this.hashes.get(endpoint)
        return found === undefined
          ? Effect.fail(new ClusterError({ reason: "Failed", message: "no answer" }))
          : Effect.succeed(
            new Admin.HashView({ ...found, hashedRevision, revision: this.revision, compactedRevision: 0 })
          )
      }),
    backup: Stream.unwrap(this.answer(() =>
      this.lostBackups-- > 0
        ? Stream.concat(
          Stream.fromIterable(this.backup.slice(0, 1)),
          Stream.fail(
            new ClusterError({ reason: "Failed", message: "the member is lost", cause: { reason: "Unavailable" } })
          )
        )
        : Stream.fromIterable(this.backup)
    )),
    staleBackup: Stream.suspend(() => this.service.backup),
    members: this.answer(() => listView),
    staleMembers: () => this.answer(() => new Admin.MemberListView({ ...listView, members: [memberView(0, true)] })),
    join: (join) =>
      this.answer(() => {
        this.calls.push(["join", join])
        return new Admin.MemberView({
          ...memberView(3, false),
          name: join.name,
          role: this.joinedAs,
          autoPromote: !join.learnerOnly
        })
      }),
    leave: (member, force) => this.answer(() => (this.calls.push(["leave", member, force]), listView)),
    promote: (member, force) => this.answer(() => (this.calls.push(["promote", member, force]), listView)),
    update: (member, changes) => this.answer(() => (this.calls.push(["update", member, changes]), listView)),
    transfer: (to) => this.answer(() => (this.calls.push(["transfer", to]), memberView(1, true))),
    settings: (changes) =>
      this.answer(() => {
        this.calls.push(["settings", changes])
        return new Admin.SettingsView({
          leaderLeases: false,
          deadMembers: "warn",
          deadMemberMillis: 600_000,
          ...changes
        })
      }),
    access: this.answer(() => this.accounts),
    changeAccess: (change) => this.answer(() => void this.calls.push(["changeAccess", change])),
    logIn: (ttlMillis = 3_600_000) =>
      this.answer(() => new Admin.TokenView({ user: "ann", token: new Uint8Array(32).fill(7), ttlMillis })),
    logOut: (token) => this.answer(() => void this.calls.push(["logOut", token])),
    status: (endpoint) =>
      endpoint.endsWith(":9")
        ? Effect.fail(new ClusterError({ reason: "Failed", message: "does not answer" }))
        : this.answer(() =>
          new Admin.StatusView({
            ...statusView,
            ...this.isSplit && { cluster: `cluster of ${endpoint}` },
            ...this.waiting !== undefined && { waiting: this.waiting },
            ...!this.hasLeader && { leader: Option.none(), leaderName: "" },
            fenced: Option.fromNullishOr(this.fenced)
          })
        )
  })
}

export interface Ran {
  readonly exitCode: number
  readonly output: Uint8Array
  readonly text: string
  readonly error: string
}

/** Runs a command line. */
export const type = (
  cluster: Pick<FakeCluster, "service" | "settings">,
  args: ReadonlyArray<string>,
  around: {
    readonly env?: Record<string, string>
    readonly input?: Uint8Array
    readonly isTerminal?: boolean
    /** The disk of the output is full. */
    readonly isBroken?: boolean
    /** The reader of the output has ended. */
    readonly isReaderGone?: boolean
  } = {}
): Effect.Effect<Ran> =>
  Effect.gen(function*() {
    const output: Array<number> = []
    const help: Array<string> = []
    const errors: Array<string> = []
    const console: Console.Console = {
      ...globalThis.console,
      log: (...parts) => void help.push(parts.join(" ")),
      error: (...parts) => void errors.push(parts.join(" "))
    }
    const exitCode = yield* run(args).pipe(
      Effect.provideService(Reach, (settings) => {
        cluster.settings = settings
        return Layer.succeed(Cluster, cluster.service)
      }),
      Effect.provideService(Screen, {
        isTerminal: around.isTerminal ?? false,
        write: (bytes) =>
          around.isBroken === true
            ? Effect.fail(new ScreenError({ message: "the output broke: ENOSPC" }))
            : around.isReaderGone === true
            ? Effect.fail(new ScreenError({ message: "the output broke: EPIPE", isReaderGone: true }))
            : Effect.sync(() => void output.push(...bytes)),
        input: Stream.make(around.input ?? new Uint8Array(0)),
        readAll: Effect.succeed(around.input ?? new Uint8Array(0))
      }),
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromEnv({ env: around.env ?? {} })),
      Effect.provideService(
        Environment.Variables,
        new Map(Object.entries(around.env ?? {}).map(([name, value]) => [name, { value, file: "" }]))
      ),
      Effect.provideService(Console.Console, console)
    )
    const bytes = Uint8Array.from(output)
    return {
      exitCode,
      output: bytes,
      text: new TextDecoder().decode(bytes) + help.join("\n"),
      error: errors.join("\n")
    }
  })
