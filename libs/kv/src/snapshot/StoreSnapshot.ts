/** Snapshots of the whole state: all rows of the storage in key order, including raft's records (`SnapshotChunk`). */
import { KeyBounds } from "@dkv/protocol"
import { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect, Option } from "effect"
import { compare, copy, empty, equals, getUint32, getUint64, putUint32, putUint64 } from "../format/Bytes.ts"
import * as Layout from "../format/Layout.ts"
import * as Limits from "../Limits.ts"
import * as Pages from "../format/Pages.ts"
import * as SnapshotChunk from "../format/SnapshotChunk.ts"
import { type Store, storedMeta } from "../apply/Store.ts"
import { fromStorage } from "../format/StoreFailure.ts"
import * as StoreMeta from "../format/StoreMeta.ts"

const refused = (message: string) => new StateMachine.StateMachineError({ reason: "Snapshot", message })

// A cursor has the progress (rows u64, checksum u32), the number of rows to read next (u32), and the last key sent. So
// a chunk depends only on its cursor. The cursor stays with the sender.
const cursorBytes = 16

const encodeCursor = (progress: SnapshotChunk.Progress, rowsMax: number, key: Uint8Array): Uint8Array => {
  const cursor = new Uint8Array(cursorBytes + key.length)
  putUint64(cursor, 0, progress.rows)
  putUint32(cursor, 8, progress.checksum)
  putUint32(cursor, 12, rowsMax)
  copy(cursor, cursorBytes, key, 0, key.length)
  return cursor
}

const page = (snapshot: Storage.Reader, from: Uint8Array, to: Uint8Array, rowsMax: number) =>
  Pages.read(snapshot, from, to, false, rowsMax, Limits.snapshotChunkBytes)

/** The rows of the next chunk. Small rows are read separately, since the storage reads them in another way. */
const nextPage = Effect.fnUntraced(function*(snapshot: Storage.Reader, from: Uint8Array, rowsMax: number) {
  let start = from
  for (const end of [Pages.startOfSmall, Pages.endOfSmall]) {
    if (compare(start, end) >= 0) continue
    const found = yield* page(snapshot, start, end, end === Pages.endOfSmall ? Limits.snapshotChunkRowsMax : rowsMax)
    if (found.rows.length > 0) return { ...found, complete: false }
    start = end
  }
  return yield* page(snapshot, start, Layout.endOfAll, rowsMax)
})

export interface Options {
  /** The snapshot is read through this, also if the store has failed within a removal. Its receiver completes that. */
  readonly readWith?: (reader: Storage.Reader) => Storage.Reader
  /** Returns what to send of consecutive rows. */
  readonly select?: (
    reader: Storage.Reader,
    rows: ReadonlyArray<Storage.Row>
  ) => Effect.Effect<ReadonlyArray<Storage.Row>, StateMachine.StateMachineError>
}

/** Opens a snapshot of everything applied so far. */
export const reader = Effect.fnUntraced(
  function*(store: Store, { readWith, select }: Options = {}) {
    const snapshot = readWith === undefined
      ? yield* store.snapshot
      : readWith(yield* Effect.andThen(store.settled, fromStorage(store.storage.snapshot)))
    const read = Effect.fnUntraced(function*(cursor: Uint8Array) {
      if (cursor.length > 0 && cursor.length <= cursorBytes) return yield* refused("this is not a cursor of a snapshot")
      const first = cursor.length === 0
      const before = first ? SnapshotChunk.start : { rows: getUint64(cursor, 0), checksum: getUint32(cursor, 8) }
      const from = first ? empty : KeyBounds.successor(cursor.subarray(cursorBytes))
      const page = yield* nextPage(snapshot, from, first ? Limits.snapshotChunkRowsMax : getUint32(cursor, 12))
      const rows = select === undefined ? page.rows : yield* select(snapshot, page.rows)
      const { after, chunk } = SnapshotChunk.encode(before, rows, page.complete)
      if (page.complete) return { data: chunk, next: Option.none() }
      const rowsMax = Pages.rowsOfNext(page, Limits.snapshotChunkRowsMax, Limits.snapshotChunkBytes)
      return { data: chunk, next: Option.some(encodeCursor(after, rowsMax, page.rows.at(-1)!.key)) }
    })
    const { revision } = yield* storedMeta(snapshot)
    return { read, revision } satisfies StateMachine.SnapshotReader & { readonly revision: number }
  }
)

/** Receives a snapshot that replaces the present state, which may be damaged. */
export const writer = Effect.fnUntraced(function*(store: Store) {
  yield* Effect.catchIf(store.settled, ({ reason }) => reason === "Corrupt", () => Effect.void)
  const replacement = yield* fromStorage(store.storage.replace)
  let progress = SnapshotChunk.start
  let lastKey = empty
  let complete = false
  let hasMeta = false

  const write = Effect.fnUntraced(function*(bytes: Uint8Array) {
    if (complete) return yield* refused("a chunk came after the last one")
    const chunk = SnapshotChunk.decode(progress, bytes)
    if (typeof chunk === "string") return yield* refused(chunk)
    let previous = lastKey
    for (const { key, value } of chunk.rows) {
      if (compare(previous, key) >= 0 || compare(key, Layout.endOfAll) >= 0) {
        return yield* refused("the rows of the snapshot are not in order")
      }
      previous = key
      if (!equals(key, Layout.storeMetaKey)) continue
      const meta = StoreMeta.decode(value)
      if (meta === undefined || meta.layoutVersion > Layout.layoutVersion) {
        return yield* refused(
          `the snapshot has layout version ${value[0]}, this program reads ${Layout.layoutVersion}`
        )
      }
      hasMeta = true
    }
    yield* fromStorage(replacement.put(chunk.rows))
    lastKey = previous
    progress = chunk.after
    complete = chunk.last
  })

  const commit = Effect.suspend(() => {
    if (!complete) return Effect.fail(refused(`the snapshot ends at row ${progress.rows}, before its last chunk`))
    // A store without any applied entry has no rows at all.
    if (!hasMeta && progress.rows > 0) return Effect.fail(refused("the snapshot has no revision"))
    return store.replace(fromStorage(replacement.commit))
  })

  return { write, commit } satisfies StateMachine.SnapshotWriter
})
