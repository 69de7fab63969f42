/**
 * Rows that were read, with their values, and rows that were used while the index had a gap there. It is limited by
 * bytes. There are two maps. When the newer one reaches half of the budget, the older one is dropped. A row that is found
 * in the older map moves to the newer one. This is cheaper than an exact order of use, and as effective here.
 */
import { toText } from "../format/Bytes.ts"
import { type CurrentRow, withValue } from "../format/CurrentRow.ts"
import * as Limits from "../Limits.ts"

interface Cached {
  readonly row: CurrentRow
  /** The row was read since its last change, so its next value is worth keeping. */
  isWanted: boolean
}

export class RowCache {
  private recent = new Map<string, Cached>()
  private older = new Map<string, Cached>()
  private recentBytes = 0
  private olderBytes = 0
  private readonly halfBytes: number

  constructor(bytesMax: number = Limits.cacheBytesMax) {
    this.halfBytes = Math.floor(bytesMax / 2)
  }

  get bytes(): number {
    return this.recentBytes + this.olderBytes
  }

  get bytesMax(): number {
    return 2 * this.halfBytes
  }

  get(key: string): CurrentRow | undefined {
    const cached = this.recent.get(key)
    if (cached !== undefined) {
      cached.isWanted = true
      return cached.row
    }
    const row = this.older.get(key)?.row
    if (row !== undefined) this.set(key, row)
    return row
  }

  /** The same, but it does not count as a read. */
  peek(key: string): CurrentRow | undefined {
    return (this.recent.get(key) ?? this.older.get(key))?.row
  }

  /** Adds the present row of a key that was read. A large value is left out. */
  set(key: string, row: CurrentRow): void {
    this.remove(key)
    this.add(key, { row: owned(row), isWanted: true })
  }

  /** Call it for each change. `isIndexed` is whether the index has the row. */
  changed(key: string, row: CurrentRow, isIndexed: boolean): void {
    if (this.remove(key)?.isWanted === true) this.add(key, { row: owned(row), isWanted: false })
    else if (!isIndexed) {
      this.add(key, { row: row.valueBytes === 0 ? owned(row) : withValue(row, undefined), isWanted: false })
    }
  }

  clear(): void {
    this.rotate()
    this.rotate()
  }

  private add(key: string, cached: Cached): void {
    this.recent.set(key, cached)
    this.recentBytes += cost(key, cached)
    if (this.recentBytes >= this.halfBytes) this.rotate()
  }

  private remove(key: string): Cached | undefined {
    const cached = this.recent.get(key) ?? this.older.get(key)
    if (cached === undefined) return undefined
    if (this.recent.delete(key)) this.recentBytes -= cost(key, cached)
    else if (this.older.delete(key)) this.olderBytes -= cost(key, cached)
    return cached
  }

  private rotate(): void {
    this.older = this.recent
    this.olderBytes = this.recentBytes
    this.recent = new Map()
    this.recentBytes = 0
  }
}

/** A value that is part of a command would keep all of its bytes in memory. */
const owned = (row: CurrentRow): CurrentRow => {
  const { value } = row
  if (value === undefined) return row
  if (row.valueBytes > Limits.cacheValueBytesMax) return withValue(row, undefined)
  return typeof value === "string" ? row : withValue(row, toText(value, 0, value.length))
}

const cost = (key: string, { row }: Cached): number =>
  Limits.cacheRowOverheadBytes + key.length + (row.value?.length ?? 0)
