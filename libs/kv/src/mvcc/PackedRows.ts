/**
 * Rows without their values, in few bytes. A put needs the row of its key, but not the value: with this, it reads
 * nothing from the storage, although the rows are far too many for `RowCache`.
 *
 * The rows are in pages of a table with extendible hashing (Fagin, Nievergelt, Pippenger and Strong, 1979): a full page
 * is split into two, and the directory of pages doubles only if it has no room for the new one. So no step takes long,
 * however many rows there are. When there are no free pages left, a full page drops the half of its rows that was added
 * first.
 *
 * A page begins with three u16: the number of its entries, the place where the bytes of its rows begin, and the number
 * of bits that the hashes of its keys have in common. Then it has an entry for each row, in the order in which they
 * were added: the upper half of the hash u16, and the place of the row u16, 0 if it was removed. The rows fill the page
 * from its end: length of the key u8, length of the rest u8, key, then what `CurrentRow.pack` writes.
 */
import { copy, putText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as Limits from "../Limits.ts"

const pageBytes = 2048
const pageWords = pageBytes / 2
const headWords = 3
const entryBytes = 4
const rowHeadBytes = 2

/** Pages that are allocated together. */
const slabPages = 4096

/** The most bits of a hash that choose a page. */
const depthMax = 22

interface Slab {
  readonly bytes: Uint8Array
  readonly words: Uint16Array
}

const makeSlab = (pages: number): Slab => {
  const bytes = new Uint8Array(pages * pageBytes)
  return { bytes, words: new Uint16Array(bytes.buffer) }
}

/** The row that is being added, and the former content of the page that is being changed. */
const packed = new Uint8Array(CurrentRow.packedRowBytesMax)
const former = makeSlab(1)

export class PackedRows {
  private readonly pagesMax: number
  private slabs: Array<Slab> = []
  private pages = 0
  /** The page for each value of the lowest bits of a hash. */
  private directory = new Uint32Array(1)

  constructor(bytesMax: number = Limits.packedBytesMax) {
    this.pagesMax = Math.floor(bytesMax / pageBytes)
  }

  get bytes(): number {
    return this.pages * pageBytes
  }

  get bytesMax(): number {
    return this.pagesMax * pageBytes
  }

  get(key: string): CurrentRow.CurrentRow | undefined {
    if (this.pages === 0) return undefined
    const hash = hashOf(key)
    const page = this.pageOf(hash)
    const { bytes, words } = this.slabOf(page)
    const entry = find(bytes, words, wordOf(page), key, hash)
    if (entry === 0) return undefined
    return CurrentRow.unpack(bytes, byteOf(page) + words[entry + 1]! + rowHeadBytes + key.length)
  }

  set(key: string, row: CurrentRow.CurrentRow): void {
    if (key.length > Limits.packedKeyBytesMax || this.pagesMax === 0) return
    if (this.pages === 0) this.addPage(0)
    const hash = hashOf(key)
    let page = this.pageOf(hash)
    const { bytes, words } = this.slabOf(page)
    const rowBytes = CurrentRow.pack(packed, row)
    const entry = find(bytes, words, wordOf(page), key, hash)
    if (entry !== 0) {
      const at = byteOf(page) + words[entry + 1]!
      if (rowBytes > 0 && rowBytes <= bytes[at + 1]!) {
        return copy(bytes, at + rowHeadBytes + key.length, packed, 0, rowBytes)
      }
      words[entry + 1] = 0
    }
    if (rowBytes === 0 || rowBytes > Limits.packedRowBytesMax) return
    const size = rowHeadBytes + key.length + rowBytes
    while (!this.hasRoom(page, size)) page = this.makeRoom(page, hash, size)
    const slab = this.slabOf(page)
    const at = byteOf(page) + takeRoom(slab.words, wordOf(page), hash >>> 16, size)
    slab.bytes[at] = key.length
    slab.bytes[at + 1] = rowBytes
    putText(slab.bytes, at + rowHeadBytes, key)
    copy(slab.bytes, at + rowHeadBytes + key.length, packed, 0, rowBytes)
  }

  clear(): void {
    this.slabs = []
    this.pages = 0
    this.directory = new Uint32Array(1)
  }

  private pageOf(hash: number): number {
    return this.directory[hash & (this.directory.length - 1)]!
  }

  private slabOf(page: number): Slab {
    return this.slabs[Math.floor(page / slabPages)]!
  }

  private addPage(depth: number): number {
    const page = this.pages++
    if (page % slabPages === 0) this.slabs.push(makeSlab(Math.min(slabPages, this.pagesMax - page)))
    empty(this.slabOf(page).words, wordOf(page), depth)
    return page
  }

  private hasRoom(page: number, size: number): boolean {
    const { words } = this.slabOf(page)
    const first = wordOf(page)
    return (headWords * 2) + (words[first]! + 1) * entryBytes + size <= words[first + 1]!
  }

  /** Removes rows from a page, and returns the one where `hash` now belongs. */
  private makeRoom(page: number, hash: number, size: number): number {
    const slab = this.slabOf(page)
    former.bytes.set(slab.bytes.subarray(byteOf(page), byteOf(page) + pageBytes))
    const { bytes, words } = former
    const depth = words[2]!
    const end = headWords + words[0]! * 2
    let live = headWords * 2
    for (let entry = headWords; entry < end; entry += 2) {
      if (words[entry + 1] !== 0) live += entryBytes + sizeAt(bytes, words[entry + 1]!)
    }
    const isSplit = live + entryBytes + size > pageBytes * Limits.packedFillMax && this.pages < this.pagesMax &&
      depth < depthMax
    const other = isSplit ? this.split(page, hash, depth) : page
    empty(slab.words, wordOf(page), isSplit ? depth + 1 : depth)
    // Without a split, the first rows leave until the page has room.
    let excess = isSplit || live + entryBytes + size <= pageBytes ? 0 : live - pageBytes / 2
    for (let entry = headWords; entry < end; entry += 2) {
      const place = words[entry + 1]!
      if (place === 0) continue
      const rowSize = sizeAt(bytes, place)
      if (excess > 0) {
        excess -= entryBytes + rowSize
        continue
      }
      const target = isSplit && ((hashAt(bytes, place) >>> depth) & 1) === 1 ? other : page
      const into = this.slabOf(target)
      const at = byteOf(target) + takeRoom(into.words, wordOf(target), words[entry]!, rowSize)
      copy(into.bytes, at, bytes, place, place + rowSize)
    }
    return this.pageOf(hash)
  }

  /** Adds a page for the hashes that have a 1 in bit `depth`, and otherwise belong to `page`. */
  private split(page: number, hash: number, depth: number): number {
    if (2 ** depth === this.directory.length) {
      const directory = new Uint32Array(this.directory.length * 2)
      directory.set(this.directory)
      directory.set(this.directory, this.directory.length)
      this.directory = directory
    }
    const other = this.addPage(depth + 1)
    const bit = 2 ** depth
    for (let at = (hash & (bit - 1)) | bit; at < this.directory.length; at += bit * 2) this.directory[at] = other
    return other
  }
}

const wordOf = (page: number): number => (page % slabPages) * pageWords

const byteOf = (page: number): number => (page % slabPages) * pageBytes

const empty = (words: Uint16Array, first: number, depth: number): void => {
  words[first] = 0
  words[first + 1] = pageBytes
  words[first + 2] = depth
}

/** Adds an entry for a row of this size to the page at `first`, and returns the place of the row. */
const takeRoom = (words: Uint16Array, first: number, tag: number, size: number): number => {
  const place = words[first + 1]! - size
  const entry = first + headWords + words[first]! * 2
  words[entry] = tag
  words[entry + 1] = place
  words[first]!++
  words[first + 1] = place
  return place
}

/** The entry of the key in the page at `first`; 0 if there is none. */
const find = (bytes: Uint8Array, words: Uint16Array, first: number, key: string, hash: number): number => {
  const tag = hash >>> 16
  const end = first + headWords + words[first]! * 2
  for (let entry = first + headWords; entry < end; entry += 2) {
    if (words[entry] === tag && words[entry + 1] !== 0 && hasKey(bytes, first * 2 + words[entry + 1]!, key)) {
      return entry
    }
  }
  return 0
}

const sizeAt = (bytes: Uint8Array, at: number): number => rowHeadBytes + bytes[at]! + bytes[at + 1]!

const hasKey = (bytes: Uint8Array, at: number, key: string): boolean => {
  if (bytes[at] !== key.length) return false
  for (let i = 0; i < key.length; i++) if (bytes[at + rowHeadBytes + i] !== key.charCodeAt(i)) return false
  return true
}

const mix = (hash: number, byte: number): number => {
  const next = Math.imul(hash ^ byte, 0x9e37_79b1)
  return next ^ (next >>> 15)
}

const hashOf = (key: string): number => {
  let hash = 0
  for (let i = 0; i < key.length; i++) hash = mix(hash, key.charCodeAt(i))
  return hash >>> 0
}

/** The hash of the key of the row at `at`. */
const hashAt = (bytes: Uint8Array, at: number): number => {
  const end = at + rowHeadBytes + bytes[at]!
  let hash = 0
  for (let i = at + rowHeadBytes; i < end; i++) hash = mix(hash, bytes[i]!)
  return hash >>> 0
}
