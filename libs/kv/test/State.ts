/** The content of a store without the division of changes into rows, which depends on how commands were batched. */
import { assert } from "@effect/vitest"
import type * as Chain from "../src/format/Chain.ts"
import * as CurrentRow from "../src/format/CurrentRow.ts"
import * as HistoryRecord from "../src/format/HistoryRecord.ts"
import * as HistoryRow from "../src/format/HistoryRow.ts"
import { Layout, Limits } from "../src/index.ts"
import { bytes, text } from "./Harness.ts"
import type { MapStorage } from "./MapStorage.ts"

type Revision = readonly [main: number, sub: number]

const revisionOf = (place: Layout.Place | undefined): Revision | undefined => place && [place.main, place.sub]

export const isHistory = (key: string): boolean => key.startsWith("R") || key.startsWith("E")

/** The keys of all history rows, the oldest first. */
export const historyKeys = (storage: MapStorage): ReadonlyArray<string> =>
  storage.contents().map(([key]) => key).filter(isHistory).sort((a, b) => a.slice(1) < b.slice(1) ? -1 : 1)

/** The changes of a history row with their places. */
export const changesOf = (key: Uint8Array, row: Uint8Array): Array<readonly [Layout.Place, Uint8Array]> => {
  const { main, sub } = Layout.getPlace(new Uint8Array([...key.subarray(1), 0]), 0)
  const bit = key[0] === Layout.prefix.changes ? Layout.shortBit : 0
  const changes: Array<readonly [Layout.Place, Uint8Array]> = []
  for (let index = 0;; index++) {
    const position = bit | index
    const place = row[0] === 0 ? { main: main + index, sub, position } : { main, sub: sub + index, position }
    const change = HistoryRow.change(row, place)
    if (change === undefined) return changes
    changes.push([place, change])
  }
}

/**
 * All changes in order, all current rows, and all other rows. Checks that every place points to the intended change.
 */
export const stateOf = (storage: MapStorage) => {
  const contents = storage.contents()
  const rows = new Map(contents)
  const check = (key: string, place: Layout.Place | undefined) => {
    if (place === undefined) return
    const row = rows.get(text(Layout.historyKey(place)))
    const change = row === undefined ? undefined : HistoryRow.change(bytes(row), place)
    const record = change === undefined ? undefined : HistoryRecord.decode(change)
    assert.strictEqual(record === undefined ? undefined : text(record.key), key, `revision ${place.main} ${place.sub}`)
  }
  const changes: Array<Record<string, unknown> & { readonly at: Revision }> = []
  const current: Array<unknown> = []
  const others: Array<unknown> = []
  for (const [key, row] of contents) {
    if (isHistory(key)) {
      const found = changesOf(bytes(key), bytes(row))
      assert.isAtMost(found.length, Limits.historyRowChangesMax)
      assert.isTrue(found.length === 1 || row.length <= Limits.historyRowBytesMax)
      for (const [place, change] of found) {
        const { jump, previous, ...rest } = HistoryRecord.decode(change)!
        const of = text(rest.key)
        for (const each of [place, previous, jump]) check(of, each)
        changes.push({ ...rest, at: [place.main, place.sub], previous: revisionOf(previous), jump: revisionOf(jump) })
      }
    } else if (key.charCodeAt(0) === Layout.prefix.current) {
      const { chain, ...rest } = CurrentRow.decode(bytes(row))!
      const roots: Array<unknown> = []
      for (let root: Chain.Root | undefined = chain; root !== undefined; root = root.next) {
        check(key.slice(1), root)
        roots.push([root.rank, root.main, root.sub])
      }
      current.push({ key, ...rest, roots })
    } else others.push([key, row])
  }
  // The rows of layout 1 are behind the newer ones.
  changes.sort((a, b) => a.at[0] - b.at[0] || a.at[1] - b.at[1])
  return { changes, current, others }
}
