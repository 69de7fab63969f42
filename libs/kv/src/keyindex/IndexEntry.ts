/**
 * One key in a page of the index, with its current row but without the value. This form exists only in memory.
 *
 * Layout, with numbers as in `putNumber`: length of the key without the prefix of its page, length of the rest, that
 * part of the key, then the rest: flags u8, `born`, mod revision minus `born`, `version`, length of the value, lease if
 * flagged, number of trees u8, and for each tree of the chain its rank u8, its distance from the mod revision, its sub
 * revision and its position u8.
 */
import { numberBytesMax, Numbers, putNumber, toText } from "../format/Bytes.ts"
import * as Chain from "../format/Chain.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import * as LeaseId from "../format/LeaseId.ts"
import * as Limits from "../Limits.ts"

const flagTombstone = 1
const flagLease = 2

/** The most that `putRest` writes. */
export const restBytesMax: number = 2 + 4 * numberBytesMax + LeaseId.packedBytesMax +
  (Limits.chainRootsMax + 1) * (2 + 2 * numberBytesMax)

/**
 * Writes what follows the key, and returns its length. For a tombstone, `before` is the row that was deleted, or `absent`
 * if that is not known.
 */
export const putRest = (target: Uint8Array, row: CurrentRow.CurrentRow, before: CurrentRow.CurrentRow): number => {
  const exists = CurrentRow.exists(row)
  const life = exists ? row : before
  const born = life.create === 0 ? row.main : life.create
  target[0] = (exists ? 0 : flagTombstone) | (row.lease === 0 ? 0 : flagLease)
  let offset = putNumber(target, putNumber(target, 1, born), row.main - born)
  offset = putNumber(target, putNumber(target, offset, life.version), row.valueBytes)
  if (row.lease !== 0) offset = LeaseId.pack(target, offset, row.lease)
  const countAt = offset++
  let count = 0
  for (let root = row.chain; root !== undefined; root = root.next) {
    count++
    target[offset] = root.rank
    offset = putNumber(target, putNumber(target, offset + 1, row.main - root.main), root.sub)
    target[offset++] = root.position
  }
  target[countAt] = count
  return offset
}

type Writable<A> = { -readonly [Key in keyof A]: A[Key] }

/** Reads entries, one after the other. Mutable: it is valid until the next `read`, or until its page changes. */
export class IndexEntry {
  exists = false
  /** The create revision. A tombstone has that of the key that was deleted, or its own revision if that is not known. */
  born = 0
  main = 0
  /** A tombstone has the last version of the key, or 0 if that is not known. */
  version = 0
  valueBytes = 0
  /** Where the rest begins, and where the entry ends. */
  restStart = 0
  end = 0
  private keyStart = 0
  private chainStart = 0
  private prefix = ""
  private bytes: Uint8Array = new Uint8Array(0)

  read(prefix: string, bytes: Uint8Array, offset: number): this {
    const numbers = new Numbers(bytes, offset)
    const keyBytes = numbers.next()
    const restBytes = numbers.next()
    this.prefix = prefix
    this.bytes = bytes
    this.keyStart = numbers.offset
    this.restStart = numbers.offset += keyBytes
    this.end = this.restStart + restBytes
    this.exists = (numbers.byte() & flagTombstone) === 0
    this.born = numbers.next()
    this.main = this.born + numbers.next()
    this.version = numbers.next()
    this.valueBytes = numbers.next()
    this.chainStart = numbers.offset
    return this
  }

  get keyBytes(): number {
    return this.prefix.length + this.restStart - this.keyStart
  }

  key(): string {
    return this.prefix + toText(this.bytes, this.keyStart, this.restStart)
  }

  row(): CurrentRow.CurrentRow {
    const { exists, main, valueBytes } = this
    const numbers = new Numbers(this.bytes, this.chainStart)
    const lease = (this.bytes[this.restStart]! & flagLease) === 0 ? 0 : LeaseId.unpack(numbers)
    const count = numbers.byte()
    const chain = nextRoot(numbers, main)
    for (let last = chain, read = 1; read < count; read++) last = last.next = nextRoot(numbers, main)
    return {
      main,
      sub: chain.sub,
      create: exists ? this.born : 0,
      version: exists ? this.version : 0,
      lease,
      chain,
      valueBytes,
      value: valueBytes === 0 ? "" : undefined
    }
  }

  /** Whether the key existed at a revision. Undefined if only the history can tell. */
  existedAt(revision: number): boolean | undefined {
    if (this.main <= revision) return this.exists
    if (this.born <= revision) return true
    const isFirstLife = Chain.lengthOf(this.row().chain) === this.version + (this.exists ? 0 : 1) && this.version > 0
    return isFirstLife ? false : undefined
  }
}

const nextRoot = (numbers: Numbers, main: number): Writable<Chain.Root> => ({
  rank: numbers.byte(),
  main: main - numbers.next(),
  sub: numbers.next(),
  position: numbers.byte(),
  next: undefined
})
