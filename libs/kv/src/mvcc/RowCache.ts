/**
 * The rows in memory, limited by bytes. There are two maps. When the newer one reaches half of the budget, the older
 * one is dropped. A row that is found in the older map moves to the newer one. This is cheaper than an exact order of
 * use, and as effective here. The rows of the older map are added to `PackedRows` while the newer one fills, so they
 * can come back without their values.
 *
 * A batch of commands changes drafts in the cached rows themselves, which readers do not see. So a command needs one
 * look-up.
 */
import { absent, type CurrentRow, withValue } from "../format/CurrentRow.ts"
import { toText } from "../format/Bytes.ts"
import * as Limits from "../Limits.ts"
import { PackedRows } from "./PackedRows.ts"

/** A key with its row. It may be in use after it has left the cache. */
export class Cached {
  readonly key: string
  /** The row that readers see. */
  row: CurrentRow
  /** The row after the commands of batch number `batch` so far. */
  draft: CurrentRow
  batch = 0
  /** The row was read since its last change. */
  wanted = false
  /** The generation in which it was put into the cache. */
  generation = -2

  constructor(key: string, row: CurrentRow) {
    this.key = key
    this.row = row
    this.draft = row
  }
}

export class RowCache {
  /** How often rows were dropped. A row that was set in generation n is certainly present up to generation n + 1. */
  generation = 0

  private recent = new Map<string, Cached>()
  private older = new Map<string, Cached>()
  private recentBytes = 0
  private olderBytes = 0
  /** The rows of the older map that are not packed yet, and the bytes of the others. */
  private unpacked: Iterator<Cached> = this.older.values()
  private packedBytes = 0
  readonly packed: PackedRows
  private readonly halfBytes: number

  constructor(bytesMax: number = Limits.cacheBytesMax, packedBytesMax?: number) {
    this.halfBytes = Math.floor(bytesMax / 2)
    this.packed = new PackedRows(packedBytesMax)
  }

  /** A row that is in both maps counts twice. */
  get bytes(): number {
    return this.recentBytes + this.olderBytes
  }

  get bytesMax(): number {
    return 2 * this.halfBytes
  }

  get(key: string): Cached | undefined {
    return this.getWhole(key) ?? this.unpack(key)
  }

  /** The row, unless it is packed. */
  getWhole(key: string): Cached | undefined {
    const cached = this.recent.get(key)
    if (cached !== undefined) return cached
    const found = this.older.get(key)
    if (found !== undefined) this.set(found, found.row)
    return found
  }

  /** Takes the row back from the packed ones, if it is there. `getWhole` must not have it. */
  unpack(key: string): Cached | undefined {
    const row = this.packed.get(key)
    if (row === undefined) return undefined
    const cached = new Cached(key, row)
    this.set(cached, row)
    return cached
  }

  /**
   * Sets the row of `cached`, and adds it to the cache if necessary. The value is left out if it is large, or if the
   * key was not read since its last change.
   */
  set(cached: Cached, row: CurrentRow): void {
    if (cached.generation === this.generation) {
      this.recentBytes -= cost(cached)
    } else {
      cached.generation = this.generation
      this.recent.set(cached.key, cached)
    }
    cached.row = kept(row, cached.wanted)
    cached.wanted &&= cached.row === row
    this.recentBytes += cost(cached)
    if (this.packedBytes < this.recentBytes) this.pack(this.recentBytes)
    if (this.recentBytes >= this.halfBytes) {
      this.pack(Infinity)
      this.rotate()
    }
  }

  /** Packs rows of the older map until it has packed this many bytes since the last rotation. */
  private pack(bytes: number): void {
    while (this.packedBytes < bytes) {
      const { done, value } = this.unpacked.next()
      if (done === true) {
        this.packedBytes = Infinity
        return
      }
      this.packedBytes += cost(value)
      // Otherwise it is in the newer map, too.
      if (value.generation < this.generation) this.packed.set(value.key, value.row)
    }
  }

  clear(): void {
    this.rotate()
    this.rotate()
    this.packed.clear()
  }

  private rotate(): void {
    this.generation++
    this.older = this.recent
    this.olderBytes = this.recentBytes
    this.unpacked = this.older.values()
    this.packedBytes = 0
    this.recent = new Map()
    this.recentBytes = 0
  }
}

const kept = (row: CurrentRow, wanted: boolean): CurrentRow => {
  const { value } = row
  if (value === undefined) return row
  if (row.valueBytes > Limits.cacheValueBytesMax) return withValue(row, undefined)
  if (typeof value === "string") return row
  return withValue(row, wanted ? toText(value, 0, value.length) : undefined)
}

const cost = (cached: Cached): number =>
  Limits.cacheRowOverheadBytes + cached.key.length +
  (cached.row === absent || cached.row.value === undefined ? 0 : cached.row.value.length)
