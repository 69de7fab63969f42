/**
 * The state of one member: rows in the storage, rows in memory, and the batches that are not yet stored
 * (`WriteBehind`). Only `apply` changes it.
 */
import type { Entry, StateMachine } from "@dkv/raft"
import { Storage } from "@dkv/storage"
import { KeyBounds, Signal } from "@dkv/protocol"
import { Duration, Effect, Exit, Latch, Option, type Scope, Semaphore } from "effect"
import * as Access from "../users/Access.ts"
import { Arena } from "../format/Arena.ts"
import { getUint64, toText } from "../format/Bytes.ts"
import { BatchApplier } from "./BatchApplier.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import { LeaseTable } from "../lease/LeaseTable.ts"
import * as Limits from "../Limits.ts"
import type { RangeNeed, ValueNeed } from "./Need.ts"
import * as Pages from "../format/Pages.ts"
import * as AppliedBatches from "../mvcc/AppliedBatches.ts"
import { Cached, RowCache } from "../mvcc/RowCache.ts"
import { type Failure, corrupt, foreign, fromStorage, nameOf } from "../format/StoreFailure.ts"
import { SmallRanges } from "../mvcc/SmallRanges.ts"
import * as StoreMeta from "../format/StoreMeta.ts"
import type { Small } from "../command/TransactionKeys.ts"
import { leaveOut, RunFinder, TombstoneRuns } from "../mvcc/TombstoneRuns.ts"
import { endOfKeys, type Range } from "../format/KeyRange.ts"
import * as MetadataRows from "../mvcc/MetadataRows.ts"
import { WatchHub } from "../watch/WatchHub.ts"
import { WriteBehind } from "../mvcc/WriteBehind.ts"

export interface Options {
  /** Rows kept in memory, in bytes. Default `Limits.cacheBytesMax`. */
  readonly cacheBytesMax?: number
  /** Rows kept in memory without their values, in bytes, besides those; 0 for none. Default `Limits.packedBytesMax`. */
  readonly packedBytesMax?: number
  /**
   * How long applied changes wait so that more can be written together; 0 for no wait. Default `Limits.lingerMillis`.
   */
  readonly linger?: Duration.Input
  /** @deprecated Use `linger`, which takes the same number. */
  readonly lingerMillis?: number
}

export class Store {
  readonly storage: Storage.Storage["Service"]
  readonly cache: RowCache
  /**
   * Open except while the whole state is being replaced, and after that until it is as new as before; then `replacing`
   * is true.
   */
  readonly readable = Latch.makeUnsafe(true)
  replacing = false
  meta: StoreMeta.StoreMeta = StoreMeta.initial
  /**
   * How often the whole state was replaced. Data that was read before and after a replacement do not belong together.
   */
  replacements = 0

  /** Raised when there may be old revisions to remove. */
  readonly compacted = new Signal()
  private readonly lock = Semaphore.makeUnsafe(1)

  readonly leases = new LeaseTable()
  readonly watches = new WatchHub()
  /** Users, roles and logins, as of the last batch. */
  access: Access.Access = Access.initial

  /** Ranges without existing keys, as of the last batch. */
  readonly tombstones = new TombstoneRuns()

  /** The keys of ranges that commands have read, as of the last batch. */
  readonly smallRanges = new SmallRanges()

  /** What commands may read without holding many rows in memory. */
  readonly small: Small = {
    range: (from, to) => this.smallRanges.get(from, to)?.size,
    lease: (id) => {
      const keys = this.leases.get(id)?.keys.size ?? 0
      return keys <= Limits.smallRangeKeysMax ? keys : undefined
    }
  }

  readonly behind: WriteBehind
  private readonly arena = new Arena()
  private batches = 0
  /** The highest revision that a read may have shown. */
  private shownRevision = 0

  constructor(storage: Storage.Storage["Service"], scope: Scope.Scope, options: Options) {
    this.storage = storage
    const lingerMillis = options.linger === undefined ? options.lingerMillis : Duration.toMillis(options.linger)
    this.behind = new WriteBehind(storage, scope, lingerMillis)
    this.cache = new RowCache(options.cacheBytesMax, options.packedBytesMax)
  }

  /** Why the store must not be used any more. */
  get failure(): Failure | undefined {
    return this.behind.failure
  }

  /** The last stored batch. The ones after it are not yet stored. */
  get confirmed(): AppliedBatches.Batch {
    return this.behind.confirmed
  }

  /** The last applied batch. */
  get latest(): AppliedBatches.Batch {
    return this.behind.last
  }

  /**
   * Stores the ranges in which a read has found no keys, unless keys were put there since the read took `latest` and
   * `replacements`.
   */
  noteTombstones(runs: ReadonlyArray<Range>, latest: AppliedBatches.Batch, replacements: number): void {
    if (this.replacing || this.replacements !== replacements) return
    for (const run of runs) if (!AppliedBatches.putsIn(latest, run.from, run.to)) this.tombstones.add(run)
  }

  /** Runs an effect while the whole state is not being replaced. */
  exclusive<A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return this.lock.withPermits(1)(effect)
  }

  /** Writes rows that no command has changed, in order with those of the commands. Use it within `exclusive`. */
  clean(writes: ReadonlyArray<Storage.Write>): Effect.Effect<void, Failure> {
    if (writes.length === 0) return Effect.void
    let bytes = 0
    for (const write of writes) if (write._tag === "Put") bytes += write.key.length + write.value.length
    return Effect.andThen(
      Effect.uninterruptible(this.behind.append(AppliedBatches.make([], [], writes, undefined, bytes))),
      this.settled
    )
  }

  /** Runs a read that takes `confirmed` and then looks at the batches after it. */
  reading<A, E>(read: Effect.Effect<A, E>): Effect.Effect<A, E> {
    return this.behind.reading(read)
  }

  /** Completes when everything applied before the call is stored. */
  get settled(): Effect.Effect<void, Failure> {
    return this.behind.settled
  }

  /** Fails if the store has failed. */
  readonly check: Effect.Effect<void, Failure> = Effect.suspend(() =>
    this.failure === undefined ? Effect.void : Effect.fail(this.failure)
  )

  /** The row of `key` as of the last batch, if it is in memory. */
  lookup(key: string): CurrentRow.CurrentRow | undefined {
    const cached = this.cache.get(key)
    if (cached !== undefined) cached.wanted = true
    const row = cached?.row
    return row === undefined || row.value === undefined ? AppliedBatches.find(this.confirmed, key) ?? row : row
  }

  /**
   * Caches a row, or its value, that was read from the storage. `generation` is the value of `cache.generation` before
   * the read. If the key has changed since, the newer row is still in the cache. If the cache has dropped too much to
   * be sure of that, the row is not cached. `isWanted` is whether its value is worth keeping.
   */
  remember(key: string, row: CurrentRow.CurrentRow, generation: number, isWanted = true): void {
    if (this.cache.generation > generation + 1) return
    const cached = this.cache.get(key) ?? new Cached(key, row)
    if (isWanted) cached.wanted = true
    if (cached.row.main === row.main && cached.row.sub === row.sub) this.cache.set(cached, row)
  }

  /** Reads the metadata row. The store must not be in use. */
  readonly load: Effect.Effect<void, Failure> = Effect.suspend(() =>
    Effect.flatMap(storedMeta(this.storage), (meta) => {
      if (meta.layoutVersion > Layout.layoutVersion) {
        return Effect.fail(foreign(meta.layoutVersion, Layout.layoutVersion))
      }
      this.meta = meta
      if (meta.compactedRevision > 0) this.compacted.raise()
      return Effect.andThen(this.loadLeases, this.loadAccess)
    })
  )

  private readonly loadAccess: Effect.Effect<void, Failure> = Effect.gen({ self: this }, function*() {
    const rows: Array<Storage.Row> = []
    let from: Uint8Array = Uint8Array.of(Layout.prefix.users)
    while (true) {
      const page = yield* Pages.read(this.storage, from, Layout.endOf(Layout.prefix.users), false)
      rows.push(...page.rows)
      if (page.complete) break
      from = KeyBounds.successor(page.rows.at(-1)!.key)
    }
    const access = Access.fromRows(rows)
    if (access === undefined) return yield* corrupt("a row of users and roles cannot be read")
    this.setAccess(access)
  })

  /** Watches end at once if they are no longer allowed. */
  private setAccess(access: Access.Access): void {
    const { endedTokens, revision } = this.access
    this.access = access
    if (access.revision === revision && access.endedTokens === endedTokens) return
    for (const stream of this.watches.streams) stream.checkRights()
  }

  private readonly loadLeases: Effect.Effect<void, Failure> = Effect.gen({ self: this }, function*() {
    const { leases, storage } = this
    leases.clear()
    for (const prefix of [Layout.prefix.leases, Layout.prefix.attachments]) {
      let from: Uint8Array = Uint8Array.of(prefix)
      while (true) {
        const page = yield* Pages.read(storage, from, Layout.endOf(prefix), false)
        for (const { key, value } of page.rows) {
          if (!leases.addRow(key, value)) return yield* corrupt("the row of a lease cannot be read")
        }
        if (page.complete) break
        from = KeyBounds.successor(page.rows.at(-1)!.key)
      }
    }
    const clock = yield* fromStorage(storage.get(Layout.clockKey))
    if (Option.isSome(clock)) leases.clock = getUint64(clock.value, 0)
    leases.begun.raise()
  })

  /** Applies the commands, and stores raft's metadata together with their changes. See `StateMachine.apply`. */
  apply(
    commands: ReadonlyArray<Entry.Entry>,
    raft: StateMachine.RaftMeta
  ): Effect.Effect<ReadonlyArray<Uint8Array>, Failure> {
    return Effect.suspend(() => {
      if (this.failure !== undefined) return Effect.fail(this.failure)
      if (this.behind.pendingBytes > Limits.pendingBytesMax) {
        return Effect.flatMap(this.settled, () => this.apply(commands, raft))
      }
      const pass = new BatchApplier(
        commands,
        ++this.batches,
        this.meta,
        this.leases,
        this.access,
        this.smallRanges,
        this.arena
      )
      const missing = pass.prepare(this.cache, (key) => AppliedBatches.find(this.confirmed, key))
      return missing.size === 0
        ? this.run(pass, raft)
        : Effect.flatMap(this.loadRows(pass, missing), () => this.run(pass, raft))
    })
  }

  private run(
    pass: BatchApplier,
    raft: StateMachine.RaftMeta
  ): Effect.Effect<ReadonlyArray<Uint8Array>, Failure> {
    const need = pass.advance()
    if (need === undefined) return this.finish(pass, raft)
    const before = need === "Pause"
      ? Effect.yieldNow
      : "cached" in need
      ? this.loadValue(need)
      : "keys" in need
      ? this.loadRows(pass, pass.findAll(need))
      : this.loadRange(pass, need)
    return Effect.flatMap(before, () => this.run(pass, raft))
  }

  private finish(
    pass: BatchApplier,
    raft: StateMachine.RaftMeta
  ): Effect.Effect<ReadonlyArray<Uint8Array>> {
    const changed = pass.finish()
    // If the caller is interrupted, the batch is applied completely or not at all.
    return changed === undefined
      ? Effect.flatMap(Effect.yieldNow, () => this.finish(pass, raft))
      : Effect.uninterruptible(Effect.suspend(() => this.publish(pass, changed, raft)))
  }

  /** Makes all changes of a batch visible at once. */
  private publish(
    pass: BatchApplier,
    changed: ReadonlyArray<Cached>,
    raft: StateMachine.RaftMeta
  ): Effect.Effect<ReadonlyArray<Uint8Array>> {
    if (this.tombstones.list.length > 0) {
      for (const { draft, key, row } of changed) {
        if (CurrentRow.exists(draft) && !CurrentRow.exists(row)) this.tombstones.created(key)
      }
    }
    for (const { from, keys, to } of pass.learned) this.smallRanges.add(from, to, keys)
    if (!this.smallRanges.isEmpty) {
      if (changed.length > Limits.cachedRowsMax) this.smallRanges.clear()
      else {
        for (const { draft, key, row } of changed) {
          const exists = CurrentRow.exists(draft)
          if (exists !== CurrentRow.exists(row)) this.smallRanges.changed(key, exists)
        }
      }
    }
    const keys = changed.map((cached) => cached.key)
    const rows = changed.map((cached) => cached.draft)
    if (pass.touched.length > Limits.cachedRowsMax) {
      // Adding them one by one would drop nearly all other rows, and make readers wait.
      this.cache.clear()
    } else {
      for (const cached of pass.touched) {
        this.cache.set(cached, cached.draft)
        // Otherwise the draft would keep the command with its value in memory.
        cached.draft = cached.row
      }
    }
    pass.leases.publish()
    this.setAccess(pass.access.now)
    const isCompacted = pass.compactedRevision !== this.meta.compactedRevision
    this.meta = StoreMeta.after(this.meta, pass, raft.level ?? 1)
    const { writes } = pass
    this.watches.publish(writes, this.meta.revision)
    const metadata: MetadataRows.MetadataRows = { store: this.meta, raft, records: raft.changes(pass.results) }
    let bytes = changed.length * Limits.cacheRowOverheadBytes + MetadataRows.bytes
    for (const result of pass.results) bytes += result.length
    for (const write of writes) if (write._tag === "Put") bytes += write.key.length + write.value.length
    const appended = this.behind.append(AppliedBatches.make(keys, rows, writes, metadata, bytes))
    if (this.replacing) this.reopen()
    if (isCompacted) this.compacted.raise()
    return Effect.as(appended, pass.results)
  }

  /** Loads rows from the storage, in bulk. No pending batch may have these keys. */
  private readonly loadRows = Effect.fnUntraced({ self: this }, function*(
    pass: BatchApplier,
    missing: ReadonlySet<Cached>
  ) {
    const all = Array.from(missing)
    for (let start = 0; start < all.length; start += Limits.bulkKeysMax) {
      const part = all.slice(start, start + Limits.bulkKeysMax)
      const found = yield* fromStorage(this.storage.getMany(part.map((cached) => Layout.currentKey(cached.key))))
      for (let i = 0; i < part.length; i++) {
        const bytes = found[i]
        const row = bytes === undefined ? CurrentRow.absent : CurrentRow.decode(bytes)
        if (row === undefined || !pass.load(part[i]!, row)) return yield* corrupt("a current row cannot be read")
      }
    }
  })

  /**
   * Adds the rows of a range to the pass. Rows that are not yet stored come first, since they are newer than those of
   * the storage.
   */
  private readonly loadRange = Effect.fnUntraced({ self: this }, function*(
    pass: BatchApplier,
    need: RangeNeed
  ) {
    const { from, to } = need
    const known = this.smallRanges.get(from, to)
    if (known !== undefined) {
      const missing = pass.findAll({ keys: [...known] })
      if (missing.size > 0) yield* this.loadRows(pass, missing)
      return pass.completeRange(need)
    }
    const pending = AppliedBatches.range(this.confirmed, from, to)
    for (const [key, row] of pending) if (pass.draftOf(key) === undefined) pass.addRow(key, row)
    let rest: Range = { from, to: to ?? endOfKeys }
    const runs = new RunFinder(rest, false)
    let live = 0
    // As they were before this batch.
    const keys = new Set<string>()
    for (const [key, row] of pending) if (CurrentRow.exists(row)) keys.add(key)
    while (true) {
      rest = leaveOut(this.tombstones.list, rest, false)
      if (rest.from >= rest.to) break
      const page = yield* Pages.readKeys(this.storage, rest, false)
      for (const { key: bytes, value } of page.rows) {
        const key = toText(bytes, 1, bytes.length)
        const used = pass.met(key)
        const before = used?.row ?? CurrentRow.decode(value)
        if (before === undefined) return yield* corrupt("a current row cannot be read")
        if (CurrentRow.exists(before) && keys.size <= Limits.smallRangeKeysMax) keys.add(key)
        const row = used?.draft ?? before
        if (CurrentRow.exists(row)) {
          if (used === undefined) pass.addRow(key, row)
          live++
        }
        // A key that this batch has deleted still exists for readers until the batch is complete.
        if (used !== undefined || CurrentRow.exists(row)) runs.exists(key)
        else runs.tombstone(key)
      }
      if (page.complete || live > Limits.deleteKeysMax) break
      rest = page.rest
    }
    for (const run of runs.end()) {
      const isFree = ([key, row]: readonly [string, CurrentRow.CurrentRow]) =>
        !CurrentRow.exists(row) || key < run.from || key >= run.to
      if (pending.every(isFree)) this.tombstones.add(run)
    }
    if (live <= Limits.smallRangeKeysMax) pass.learned.push({ from, to, keys })
    pass.completeRange(need)
  })

  private readonly loadValue = Effect.fnUntraced({ self: this }, function*(need: ValueNeed) {
    const { key } = need.cached
    const pending = AppliedBatches.find(this.confirmed, key)
    if (pending !== undefined) need.row = pending
    else if (CurrentRow.lacksInline(need.row)) {
      const bytes = yield* fromStorage(this.storage.get(Layout.currentKey(key)))
      const row = Option.isNone(bytes) ? undefined : CurrentRow.decode(bytes.value)
      if (row === undefined) return yield* corrupt("a current row cannot be read")
      need.row = row
    } else [need.row] = (yield* loadValues(this.storage, [need.row], () => key)) as [CurrentRow.CurrentRow]
  })

  /** Lets reads continue, unless they would see an older state than a read before. */
  private reopen(): void {
    if (this.failure === undefined && this.meta.revision < this.shownRevision) return
    this.replacing = false
    this.readable.openUnsafe()
  }

  /**
   * Replaces the whole state, by `commit`. Every batch must be stored, and none may be applied in the meantime. The new
   * state may be older if the former one was damaged. Reads then wait until the missing commands are applied again.
   */
  replace(commit: Effect.Effect<void, Failure>): Effect.Effect<void, Failure> {
    return this.exclusive(Effect.uninterruptible(Effect.suspend(() => {
      this.replacing = true
      this.shownRevision = Math.max(this.shownRevision, this.meta.revision)
      this.readable.closeUnsafe()
      return Effect.onExit(Effect.andThen(commit, this.load), (exit) =>
        Effect.sync(() => {
          this.behind.failure = Exit.isSuccess(exit)
            ? undefined
            : Option.getOrElse(
              Exit.findErrorOption(exit),
              () => corrupt("the replacement of the state was interrupted")
            )
          this.cache.clear()
          this.tombstones.clear()
          this.smallRanges.clear()
          this.behind.reset()
          this.replacements++
          this.watches.replaced(this.meta.revision)
          this.reopen()
        }))
    })))
  }
}

/** The metadata as it is stored, which may be behind that of the last batch. */
export const storedMeta = (reader: Storage.Reader): Effect.Effect<StoreMeta.StoreMeta, Failure> =>
  Effect.flatMap(fromStorage(reader.get(Layout.storeMetaKey)), (bytes) => {
    const meta = Option.isNone(bytes) ? StoreMeta.initial : StoreMeta.decode(bytes.value)
    return meta === undefined
      ? Effect.fail(corrupt("the row of the store's revision cannot be read"))
      : Effect.succeed(meta)
  })

/**
 * Returns the rows with their values. Reads values that are not in memory from the history rows with `reader`. If these
 * are damaged, the message has their keys, which `keyAt` returns.
 */
export const loadValues = Effect.fnUntraced(
  function*(reader: Storage.Reader, rows: ReadonlyArray<CurrentRow.CurrentRow>, keyAt: (at: number) => string) {
    const lacking = rows.filter((row) => row.value === undefined)
    if (lacking.length === 0) return rows
    const found = yield* fromStorage(reader.getMany(lacking.map((row) => Layout.historyKey(row.chain!)))).pipe(
      Effect.catchIf(
        ({ reason }) => reason === "Corrupt",
        (error) => Effect.flatMap(locate(reader, rows, keyAt, error), Effect.fail)
      )
    )
    let next = 0
    const complete: Array<CurrentRow.CurrentRow> = []
    for (const row of rows) {
      if (row.value !== undefined) {
        complete.push(row)
        continue
      }
      const history = found[next++]
      const change = history === undefined ? undefined : HistoryRow.change(history, row.chain!)
      const record = change === undefined ? undefined : HistoryRecord.decode(change)
      if (record === undefined) return yield* corrupt(`the value of key ${nameOf(keyAt(complete.length))} is missing`)
      complete.push(CurrentRow.withValue(row, toText(record.value, 0, record.value.length)))
    }
    return complete
  }
)

/** Adds the keys whose values cannot be read to the error. */
const locate = Effect.fnUntraced(function*(
  reader: Storage.Reader,
  rows: ReadonlyArray<CurrentRow.CurrentRow>,
  keyAt: (at: number) => string,
  error: Failure
) {
  const damaged: Array<string> = []
  for (let i = 0; i < rows.length; i++) {
    if (rows[i]!.value !== undefined) continue
    const read = yield* Effect.exit(reader.get(Layout.historyKey(rows[i]!.chain!)))
    if (Exit.isFailure(read)) damaged.push(nameOf(keyAt(i)))
  }
  return damaged.length === 0 ? error : corrupt(`the value of key ${damaged.join(", ")} cannot be read`, error)
})

/** Opens the state in the given `Storage`. */
export const make = Effect.fnUntraced(function*(options: Options) {
  const store = new Store(yield* Storage.Storage, yield* Effect.scope, options)
  yield* store.load
  return store
})
