/**
 * Where a watch catches up. A watch is behind when it begins, or when its client is too slow. It then gets its changes
 * from the recent ones in memory, or from the history in storage, until it is live again. etcd calls such watches
 * "unsynced".
 */
import { Effect } from "effect"
import type { Failure } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import type { Stored } from "./Changes.ts"
import * as FewChanges from "./FewChanges.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import type { Outline } from "./Outline.ts"
import { RevisionPages } from "./RevisionPages.ts"
import * as StoredHistory from "./StoredHistory.ts"
import { Found, Revision } from "./WatchBatch.ts"
import type { WatchedStore } from "./WatchedStore.ts"
import type { WatchQueue } from "./WatchQueue.ts"

/** A stream of watches, as a reader of the history. */
export interface Reader {
  readonly store: WatchedStore
  readonly queue: WatchQueue
  readonly behind: ReadonlySet<OpenWatch>
  /** The outline that it waits for. The hub may drop that before it is complete. */
  outline: Outline | undefined
  /** The pages of the history that it reads before it asks the index whether few changes are left. */
  pagesUntilIndex: number
  /** The page whose changes wait in its queue, and whether there was no room for the last one (`PageLoans`). */
  loan: Stored | undefined
  lacksRoom: boolean
  rejoin(watch: OpenWatch): void
  endCompacted(watch: OpenWatch, revision: number): void
}

/** If the index shows many changes, a stream reads so many pages before it asks again. */
const pagesBetweenLooks = 256
/** A stream that got no page, for lack of memory, tries again after this time. */
const retryMillis = 100

/** Gives the watches that are behind their next changes. A watch that has all of them becomes live. */
export const step: (stream: Reader) => Effect.Effect<void, Failure> = Effect.fnUntraced(function*(stream) {
  const { watches: hub } = stream.store
  if (stream.behind.values().some(({ next }) => next <= hub.begun && next >= hub.recent!.first)) yield* hub.turn
  const far: Array<OpenWatch> = []
  const near: Array<OpenWatch> = []
  for (const watch of stream.behind) {
    if (watch.next > hub.begun) stream.rejoin(watch)
    else (watch.next >= hub.recent!.first ? near : far).push(watch)
  }
  if (near.length > 0) fromMemory(stream, near)
  if (far.length === 0) return
  if (stream.lacksRoom && hub.loans.isFull) return yield* Effect.sleep(retryMillis)
  yield* stream.pagesUntilIndex-- > 0 ? fromStorage(stream, far) : fromIndex(stream, far)
})

const fromMemory = (stream: Reader, watches: ReadonlyArray<OpenWatch>): void => {
  const { begun, recent } = stream.store.watches
  const found = new Found(watches)
  let next = begun + 1
  let passed = 0
  for (let row = recent!.find(found.first); row < recent!.end; row++) {
    const { main, sub } = recent!.startOf(row)
    const isEnough = found.bytes > Limits.streamBytesMax || passed > Limits.watchStretchMax
    if (main > begun || (isEnough && sub === 0)) {
      next = Math.min(next, main)
      break
    }
    if (!recent!.hasKey(row, (name) => (passed++, found.covers(name)))) continue
    for (const change of recent!.changes(row)) if (change.revision <= begun) found.look(change)
  }
  for (const revision of found.revisions) stream.queue.push(revision)
  for (const watch of watches) {
    watch.next = Math.max(watch.next, next)
    if (watch.next > begun) stream.rejoin(watch)
  }
}

const fromStorage = Effect.fnUntraced(function*(stream: Reader, watches: ReadonlyArray<OpenWatch>) {
  const { store } = stream
  const page = yield* StoredHistory.page(store, firstOf(watches))
  const { isNextLarge, next } = page
  if (isNextLarge === true) {
    if (stream.outline?.revision !== next) stream.outline = store.watches.outline(next)
    return yield* throughLarge(stream, watches, stream.outline)
  }
  give(stream, watches, page)
})

const fromIndex = Effect.fnUntraced(function*(stream: Reader, watches: ReadonlyArray<OpenWatch>) {
  const { store } = stream
  const read = StoredHistory.read(
    store,
    Effect.gen(function*() {
      const next = store.watches.begun + 1
      const changes = yield* FewChanges.read(store.rows, watches)
      return changes && { changes: changes.filter(({ revision }) => revision < next), next }
    })
  )
  const all = yield* store.watches.readers.withPermit(read)
  if (all !== undefined) give(stream, watches, all)
  else if (notCompacted(stream, watches).length > 0) stream.pagesUntilIndex = pagesBetweenLooks
})

const give = (stream: Reader, watches: ReadonlyArray<OpenWatch>, page: Stored): void => {
  const { changes, next } = page
  const { loans } = stream.store.watches
  const left = notCompacted(stream, watches)
  const found = new Found(left)
  for (const change of changes) found.look(change)
  const isMuch = found.bytes > Limits.streamFloorBytes
  stream.lacksRoom = isMuch && !loans.take(page)
  if (stream.lacksRoom) return
  if (isMuch) stream.loan = page
  for (const each of found.revisions) stream.queue.push(each)
  for (const watch of left) watch.next = Math.max(watch.next, next)
}

const firstOf = (watches: ReadonlyArray<OpenWatch>): number =>
  watches.reduce((first, watch) => Math.min(first, watch.next), Infinity)

/** Takes the watches past a large revision. Its changes are read later, as fast as the client takes them. */
const throughLarge = Effect.fnUntraced(function*(
  stream: Reader,
  watches: ReadonlyArray<OpenWatch>,
  outline: Outline
) {
  const { revision } = outline
  const before = notCompacted(stream, watches).filter(({ next }) => next <= revision)
  if (before.length === 0) return
  if (!(yield* outline.advance((sub) => StoredHistory.section(stream.store, revision, sub)))) return
  stream.outline = undefined
  const sections = outline.sectionsOf(before.map(({ range }) => range))
  const left = notCompacted(stream, before)
  if (sections.length > 0) stream.queue.push(new Revision(revision, new RevisionPages(left, sections)))
  for (const watch of left) watch.next = revision + 1
})

/** Ends the watches whose next changes are compacted, and returns the other open ones. */
const notCompacted = (stream: Reader, watches: ReadonlyArray<OpenWatch>): ReadonlyArray<OpenWatch> => {
  const { compactedRevision: revision } = stream.store.meta
  return watches.filter((watch) => {
    if (!watch.isOpen || watch.next >= revision) return watch.isOpen
    stream.endCompacted(watch, revision)
    return false
  })
}
