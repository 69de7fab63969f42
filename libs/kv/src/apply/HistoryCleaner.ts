/**
 * Removes old rows after a compaction, beside the load and in small steps. Only rows that no reader can reach are
 * removed. Of the changes up to the compacted revision, the newest one of each key stays. If that is a delete before this
 * revision, it is removed too, with the current row of the key.
 *
 * Each change points to the one before it (`Chain`). So one pass over the changes since the last compaction finds all
 * that were replaced. A row in the storage tells from which revision on the next pass begins. It is written at the end of
 * each step. After a crash the step is repeated, which does no harm.
 */
import { KeyBounds, Monotonic } from "@dkv/protocol"
import type { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect, Option, Semaphore } from "effect"
import * as Space from "../format/Space.ts"
import * as AppliedBatches from "../mvcc/AppliedBatches.ts"
import { fromText, getUint64, putUint64, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { historyFrom, keyFrom, prefixes, rowWith } from "../mvcc/HistoryPages.ts"
import * as HistoryRecord from "../format/HistoryRecord.ts"
import * as HistoryRow from "../format/HistoryRow.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"
import type { Store } from "./Store.ts"
import { corrupt, fromStorage } from "../format/StoreFailure.ts"

type Bytes = Effect.Effect<number, StateMachine.StateMachineError>

/** What was removed and may still take disk space. After a start, it is estimated. */
interface Garbage {
  bytes: number | undefined
}

/**
 * The cleaner has to pass revisions this much faster than new ones come, or the disk would fill under constant writes. If it does
 * not, it makes no pauses, and takes longer steps. If it is still too slow at the next compaction, it delays the writes.
 */
const leadMin = 2
const hastyStepFactor = 8

export interface HistoryCleaner {
  /**
   * Cleans up after each compaction, until it is interrupted. After a failure it tries again at the next compaction, or when
   * the state has been replaced.
   */
  readonly run: Effect.Effect<never>
  /** Returns when all compactions so far are cleaned up. With `rewrites`, it rewrites all rows, which frees the most space. */
  readonly clean: (rewrites: boolean) => Effect.Effect<void, StateMachine.StateMachineError>
}

export const make = (store: Store): HistoryCleaner => {
  const garbage: Garbage = { bytes: undefined }
  const lock = Semaphore.makeUnsafe(1)
  const clean: HistoryCleaner["clean"] = (rewrites) => lock.withPermit(rest(store, garbage, rewrites))
  const warn = ({ message }: StateMachine.StateMachineError) =>
    Effect.logWarning(`old revisions could not be removed from the disk: ${message}`)
  return { clean, run: Effect.forever(Effect.andThen(store.compacted.wait, Effect.catch(clean(false), warn))) }
}

/** Takes steps until everything up to the compacted revision is done, and gives disk space back. */
const rest = Effect.fnUntraced(function*(store: Store, garbage: Garbage, rewrites: boolean) {
  const now = yield* Monotonic.reader
  const first = yield* cleanedRevision(store)
  const { compactedRevision: goal, revision } = store.meta
  garbage.bytes ??= excessOf(store.meta.space, yield* store.measure)
  const delays = store.writeDelay.count
  let end = first
  for (; end < Math.min(goal, store.meta.compactedRevision); end = yield* cleanedRevision(store)) {
    const begun = now()
    const isOvertaken = store.meta.compactedRevision > goal
    const isSlow = end - first < leadMin * (store.meta.revision - revision)
    const isBehind = isOvertaken || isSlow
    const next = step(store, first, isBehind ? hastyStepFactor : 1)
    const removed = yield* store.exclusive(isOvertaken && isSlow ? store.writeDelay.during(next) : next)
    garbage.bytes += removed ?? 0
    if (isBehind && removed !== undefined) continue
    const pause = removed === undefined ? Limits.cleaningWaitMillis : (now() - begun) * Limits.cleaningPauseFactor
    yield* Effect.sleep(Math.min(Limits.cleaningPauseMillisMax, pause))
  }
  if (store.writeDelay.count > delays) {
    yield* Effect.logInfo("writes were delayed, because they came faster than old revisions could be removed")
  }
  const { reclaim } = store.storage
  if (reclaim === undefined) return
  // Most of the newly examined rows are gone. The older ones are rewritten only if that frees much.
  if (rewrites || garbage.bytes > Limits.garbageShare * (yield* store.measure)) {
    garbage.bytes = 0
    yield* fromStorage(reclaim(Uint8Array.of(0), Layout.endOfAll, rewrites))
  } else if (end > first) {
    for (const prefix of prefixes) yield* fromStorage(reclaim(historyFrom(first, prefix), historyFrom(end, prefix)))
  }
  yield* store.measure
})

/** What the storage has beyond the rows of the store. A short value is stored twice: in its current row, and in the history. */
const excessOf = (space: Space.Space, diskBytes: number): number =>
  space.isCounted ? Math.max(0, diskBytes - 2 * Space.used(space)) : 0

/** Everything before this revision was examined. */
const cleanedRevision = (store: Store) =>
  Effect.map(
    fromStorage(store.storage.get(Layout.cleanedKey)),
    (found) => Option.isNone(found) ? 0 : getUint64(found.value, 0)
  )

/**
 * Returns the bytes that it has removed from deleted keys, and from changes before the revision `first`. Undefined if
 * running calls still need the next rows.
 */
const step = Effect.fnUntraced(function*(store: Store, first: number, factor: number) {
  const compactedRevision = store.pins.release(store.meta.compactedRevision, yield* Monotonic.now)
  const begin = yield* cleanedRevision(store)
  if (begin >= compactedRevision) return undefined
  // The last changes before the compaction may not be stored yet.
  yield* store.settled
  let removed = 0
  let end = begin
  for (let from: Uint8Array | undefined = yield* rowWith(store.storage, begin); from !== undefined;) {
    const found: Found = yield* examine(store.storage, from, begin, compactedRevision, factor)
    removed += yield* removeKeys(store, found.dead)
    // What a change points to is removed before it or together with it, so that it is found again after a crash.
    const rows = Array.from(found.replaced).sort(([a], [b]) => a.slice(1) < b.slice(1) ? -1 : 1)
    removed += yield* removeChanges(store, rows, first)
    ;({ end, rest: from } = found)
  }
  const cursor = new Uint8Array(8)
  putUint64(cursor, 0, end)
  yield* store.clean([{ _tag: "Put", key: Layout.cleanedKey, value: cursor }])
  return removed
})

/** What a step has to remove. */
interface Found {
  /** The places of changes in their row, by its key. */
  readonly replaced: ReadonlyMap<string, ReadonlySet<number>>
  /** Deleted keys, and the revisions of their deletes. */
  readonly dead: ReadonlyMap<string, number>
  /** All changes before this revision were examined. */
  readonly end: number
  /** Where the step goes on, if it is within a revision that is too large to examine at once. */
  readonly rest?: Uint8Array
}

const examine = Effect.fnUntraced(function*(
  reader: Storage.Reader,
  start: Uint8Array,
  begin: number,
  compactedRevision: number,
  factor: number
): Effect.fn.Return<Found, StateMachine.StateMachineError> {
  const replaced = new Map<string, Set<number>>()
  const dead = new Map<string, number>()
  const remove = (place: Layout.Place) => {
    const key = Layout.historyKey(place)
    const row = toText(key, 0, key.length)
    const indexes = replaced.get(row) ?? new Set()
    replaced.set(row, indexes.add(Layout.indexOf(place)))
  }
  let from = start
  let end = compactedRevision
  let bytes = 0
  let atOnce: number = Limits.largeRowsMax
  while (true) {
    const prefix = from[0]!
    const to = keyFrom(compactedRevision + 1, 0, prefix)
    const page = yield* Pages.read(reader, from, to, false, 2 * atOnce, Limits.cleaningStepBytesMax, atOnce)
    atOnce = Pages.atOnceAfter(page.rows.map(({ value }) => value))
    bytes += page.bytes
    for (const { key, value } of page.rows) {
      const changes = HistoryRow.changes(key, value)
      if (changes === undefined) return yield* corrupt("a row of the history cannot be read")
      for (const { bytes: change, place } of changes) {
        if (change.length === 0 || place.main > compactedRevision) continue
        const record = HistoryRecord.decode(change)
        if (record === undefined) return yield* corrupt(`the change at revision ${place.main} cannot be read`)
        if (record.previous !== undefined) remove(record.previous)
        // A watch that begins at the compacted revision still gets its deletes.
        if (record.version !== 0 || place.main >= compactedRevision) continue
        remove(place)
        dead.set(toText(record.key, 0, record.key.length), place.main)
      }
    }
    const last = page.rows.at(-1)
    if (page.complete || last === undefined) {
      if (prefix === prefixes.at(-1)) break
      from = historyFrom(begin, prefixes.at(-1)!)
      continue
    }
    // A step gets beyond the revision where it began, and examines the last one whole, or it would not be continued.
    const reached = getUint64(last.key, 1)
    const isLong = replaced.size >= factor * Limits.cleaningRowsMax || dead.size >= Limits.bulkKeysMax ||
      bytes >= factor * Limits.cleaningStepBytesMax
    if (isLong && reached > begin && reached < compactedRevision) {
      end = reached
      break
    }
    from = KeyBounds.successor(last.key)
    if (isLong) return { replaced, dead, end: begin, rest: from }
  }
  return { replaced, dead, end: Math.max(end, begin) }
})

/**
 * Removes changes from their rows, and returns the bytes of those before the revision `first`. Few rows are in memory at
 * once, because each may have a large value.
 */
const removeChanges = Effect.fnUntraced(function*(
  store: Store,
  rows: ReadonlyArray<readonly [string, ReadonlySet<number>]>,
  first: number
) {
  let writes: Array<Storage.Write> = []
  let bytes = 0
  let removed = 0
  for (let start = 0, atOnce: number = Limits.largeRowsMax; start < rows.length;) {
    const part = rows.slice(start, start += atOnce)
    const keys = part.map(([key]) => fromText(key))
    const present = yield* fromStorage(store.storage.getMany(keys))
    atOnce = Pages.atOnceAfter(present)
    for (const [at, row] of present.entries()) {
      if (row === undefined) continue
      const left = HistoryRow.without(row, part[at]![1])
      if (left === row) continue
      if (left === undefined) writes.push({ _tag: "Delete", key: keys[at]! })
      else writes.push({ _tag: "Put", key: keys[at]!, value: left })
      bytes += left?.length ?? 0
      if (getUint64(keys[at]!, 1) < first) removed += row.length - (left?.length ?? 0)
    }
    if (bytes < Limits.cleaningBytesMax) continue
    yield* store.clean(writes)
    writes = []
    bytes = 0
  }
  yield* store.clean(writes)
  return removed
})

/**
 * Removes the rows of deleted keys, unless they were put again. No command is applied between the last look at a key and
 * the removal of its row.
 */
const removeKeys = (store: Store, dead: ReadonlyMap<string, number>): Bytes => {
  const keys = Array.from(dead.keys())
  return store.reading(Effect.gen(function*() {
    const { behind: { confirmed }, index } = store.rows
    const writes: Array<Storage.Write> = []
    let bytes = 0
    const rows: Array<Uint8Array | undefined> = []
    for (let start = 0; start < keys.length; start += Limits.bulkKeysMax) {
      const part = keys.slice(start, start + Limits.bulkKeysMax).map(Layout.currentKey)
      for (const row of yield* fromStorage(store.storage.getMany(part))) rows.push(row)
    }
    for (const [at, key] of keys.entries()) {
      const row = rows[at] === undefined ? undefined : CurrentRow.decode(rows[at])
      const isDead = row !== undefined && !CurrentRow.exists(row) && row.main === dead.get(key)
      if (isDead && AppliedBatches.find(confirmed, key) === undefined) {
        writes.push({ _tag: "Delete", key: Layout.currentKey(key) })
        index.removeTombstone(key, row.main)
        bytes += key.length + rows[at]!.length
      }
    }
    yield* store.clean(writes)
    return bytes
  }))
}
