/**
 * Where a watch catches up. A watch is behind when it begins, or when its client is too slow. It then gets its changes
 * from the recent ones in memory, or from the history in storage, until it is live again. etcd calls such watches
 * "unsynced".
 */
import { Effect } from "effect"
import type { Failure } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import * as Changes from "./Changes.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import { Found } from "./WatchBatch.ts"
import type { WatchStream } from "./WatchStream.ts"

/** Gives the watches that are behind their next changes. A watch that has all of them becomes live. */
export const step = (stream: WatchStream): Effect.Effect<void, Failure> => {
  const { begun, recent } = stream.store.watches
  const far: Array<OpenWatch> = []
  const near: Array<OpenWatch> = []
  for (const watch of stream.behind) {
    if (watch.next > begun) stream.rejoin(watch)
    else (watch.next >= recent!.first ? near : far).push(watch)
  }
  if (near.length > 0) fromMemory(stream, near)
  return far.length === 0 ? Effect.void : fromStorage(stream, far)
}

const fromMemory = (stream: WatchStream, watches: ReadonlyArray<OpenWatch>): void => {
  const { begun, recent } = stream.store.watches
  const found = new Found(watches)
  let next = begun + 1
  let passed = 0
  search: for (let row = recent!.find(found.first); row < recent!.end; row++) {
    for (const change of recent!.changes(row)) {
      if (change.revision > begun) break search
      const isEnough = found.bytes > Limits.streamBytesMax || passed++ > Limits.watchStretchMax
      if (isEnough && change.revision !== found.last) {
        next = change.revision
        break search
      }
      found.look(change)
    }
  }
  for (const revision of found.revisions) stream.queue.push(revision)
  for (const watch of watches) {
    watch.next = Math.max(watch.next, next)
    if (watch.next > begun) stream.rejoin(watch)
  }
}

const fromStorage = Effect.fnUntraced(function*(stream: WatchStream, watches: ReadonlyArray<OpenWatch>) {
  const { store } = stream
  yield* store.readable.await
  const { replacements } = store
  const { begun } = store.watches
  const first = watches.reduce((first, watch) => Math.min(first, watch.next), begun)
  let { changes, next } = yield* Changes.read(store.storage, first)
  if (changes.length === 0) {
    // They may not be stored yet. A new store has a revision without changes, and a damaged one may have several.
    yield* store.settled
    ;({ changes, next } = yield* Changes.read(store.storage, first))
    if (changes.length === 0) next = begun + 1
  }
  if (store.replacements !== replacements) return
  const { compactedRevision: revision } = store.meta
  const left = watches.filter((watch) => {
    if (!watch.isOpen || watch.next >= revision) return watch.isOpen
    stream.endCompacted(watch, revision)
    return false
  })
  const found = new Found(left)
  for (const change of changes) found.look(change)
  for (const each of found.revisions) stream.queue.push(each)
  for (const watch of left) watch.next = Math.max(watch.next, next)
})
