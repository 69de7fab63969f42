/**
 * One change of one key, stored until a compaction drops it. Several share a row (`HistoryRow`).
 *
 * Layout: flags u8, create revision, version, lease if flagged (`LeaseId.put`), place of the previous change if flagged, place of the
 * change that it jumps to likewise, length of the key, key, value. A tombstone has zeros for create revision and version,
 * and no value. A change without its own jump jumps to the previous one (`Chain`).
 *
 * If flagged as short, the numbers have the variable length of `putNumber`. Layout 1 has u64, u32 for the length, and
 * places as in `putPlace`.
 */
import type { Arena } from "./Arena.ts"
import {
  copy,
  getUint32,
  getUint64,
  numberBytesMax,
  Numbers,
  putNumber,
  putText,
  putUint32,
  putUint64,
  toText
} from "./Bytes.ts"
import type { CurrentRow } from "./CurrentRow.ts"
import * as Layout from "./Layout.ts"
import * as LeaseId from "./LeaseId.ts"

export interface HistoryRecord {
  /** 0 for a tombstone. */
  readonly create: number
  readonly version: number
  readonly lease: LeaseId.LeaseId
  /** The change of the key before this one. */
  readonly previous: Layout.Place | undefined
  /** An older change that this one points to, if it is not the previous one. */
  readonly jump: Layout.Place | undefined
  /** Key and value are views of the bytes. */
  readonly key: Uint8Array
  readonly value: Uint8Array
}

const flagTombstone = 1
const flagLease = 2
const flagPrevious = 4
const flagJump = 8
const flagShort = 16
const flagWideLease = 32
const flagsKnown = flagTombstone | flagLease | flagPrevious | flagJump | flagShort | flagWideLease

/** The largest size of a change in its row, without key and value. */
export const overheadBytesMax = 4 + 1 + 3 * numberBytesMax + 2 * Layout.shortPlaceBytesMax + 5

const putPlace = (target: Uint8Array, offset: number, place: Layout.Place, isShort: boolean): number => {
  if (isShort) return Layout.putShortPlace(target, offset, place)
  Layout.putPlace(target, offset, place)
  return offset + Layout.placeBytes
}

/** Writes everything before the key, and returns the offset after it. */
const putHead = (arena: Arena, row: CurrentRow, before: CurrentRow, keyBytes: number): number => {
  const bytes = arena.bytes
  const start = arena.offset + 4
  const isShort = Layout.isShort(row.chain!)
  let flags = (row.version === 0 ? flagTombstone : 0) | (isShort ? flagShort : 0)
  let offset = start + 17
  if (isShort) offset = putNumber(bytes, putNumber(bytes, start + 1, row.create), row.version)
  else {
    putUint64(bytes, start + 1, row.create)
    putUint64(bytes, start + 9, row.version)
  }
  if (row.lease !== 0) {
    flags |= typeof row.lease === "number" ? flagLease : flagLease | flagWideLease
    LeaseId.put(bytes, offset, row.lease)
    offset += 8
  }
  if (before.main !== 0) {
    flags |= flagPrevious
    offset = putPlace(bytes, offset, before.chain!, isShort)
    const jump = row.chain!.next
    if (jump !== undefined && jump !== before.chain) {
      flags |= flagJump
      offset = putPlace(bytes, offset, jump, isShort)
    }
  }
  bytes[start] = flags
  if (isShort) return putNumber(bytes, offset, keyBytes)
  putUint32(bytes, offset, keyBytes)
  return offset + 4
}

/** Writes the length of the change that ends at `end`. */
const finish = (arena: Arena, end: number): void => {
  putUint32(arena.bytes, arena.offset, end - arena.offset - 4)
  arena.offset = end
}

/**
 * Writes the change from `before` to `row`, with its length, at the arena's offset. `source[start, end)` is key length
 * u32, key and value, as in a command.
 */
export const putPut = (
  arena: Arena,
  row: CurrentRow,
  before: CurrentRow,
  source: Uint8Array,
  start: number,
  end: number
): void => {
  const offset = putHead(arena, row, before, getUint32(source, start))
  copy(arena.bytes, offset, source, start + 4, end)
  finish(arena, offset + end - start - 4)
}

/** Writes the change from `before` to `row`, which is a put of `value`, in the same way. */
export const putPair = (arena: Arena, row: CurrentRow, before: CurrentRow, key: string, value: Uint8Array): void => {
  const offset = putHead(arena, row, before, key.length)
  putText(arena.bytes, offset, key)
  copy(arena.bytes, offset + key.length, value, 0, value.length)
  finish(arena, offset + key.length + value.length)
}

/** Writes the change from `before` to the tombstone `row` of `key` in the same way. */
export const putDelete = (arena: Arena, row: CurrentRow, before: CurrentRow, key: string): void => {
  const offset = putHead(arena, row, before, key.length)
  putText(arena.bytes, offset, key)
  finish(arena, offset + key.length)
}

/**
 * The key of the change in `bytes[start, end)`, with one character per byte, without the rest. Undefined if it is not valid.
 */
export const nameIn = (bytes: Uint8Array, start: number, end: number): string | undefined => {
  const flags = bytes[start]!
  if ((flags & flagShort) === 0) {
    const record = decode(bytes.subarray(start, end))
    return record && toText(record.key, 0, record.key.length)
  }
  const numbers = new Numbers(bytes, start + 1)
  numbers.next()
  numbers.next()
  if ((flags & flagLease) !== 0) numbers.offset += 8
  for (const flag of [flagPrevious, flagJump]) {
    if ((flags & flag) === 0) continue
    numbers.next()
    numbers.next()
    numbers.offset++
  }
  const keyBytes = numbers.next()
  const keyEnd = numbers.offset + keyBytes
  return numbers.isValid && keyEnd <= end ? toText(bytes, numbers.offset, keyEnd) : undefined
}

/** Undefined if the bytes are not a valid change: then the storage is damaged. */
export const decode = (bytes: Uint8Array): HistoryRecord | undefined => {
  const flags = bytes[0]
  if (flags === undefined || (flags & ~flagsKnown) !== 0) return undefined
  return (flags & flagShort) === 0 ? decodeFirst(bytes, flags) : decodeShort(bytes, flags)
}

const decodeShort = (bytes: Uint8Array, flags: number): HistoryRecord | undefined => {
  const numbers = new Numbers(bytes, 1)
  const create = numbers.next()
  const version = numbers.next()
  const lease = (flags & flagLease) === 0 ? 0 : LeaseId.next(numbers, (flags & flagWideLease) !== 0)
  const previous = (flags & flagPrevious) === 0 ? undefined : Layout.nextPlace(numbers)
  const jump = (flags & flagJump) === 0 ? undefined : Layout.nextPlace(numbers)
  const keyBytes = numbers.next()
  const keyEnd = numbers.offset + keyBytes
  if (!numbers.isValid || bytes.length < keyEnd) return undefined
  if (((flags & flagTombstone) !== 0) !== (version === 0)) return undefined
  return {
    create,
    version,
    lease,
    previous,
    jump,
    key: bytes.subarray(numbers.offset, keyEnd),
    value: bytes.subarray(keyEnd)
  }
}

const decodeFirst = (bytes: Uint8Array, flags: number): HistoryRecord | undefined => {
  let offset = 17
  const lease = (flags & flagLease) === 0 ? 0 : LeaseId.get(bytes, offset, (flags & flagWideLease) !== 0)
  if ((flags & flagLease) !== 0) offset += 8
  const previous = offset
  if ((flags & flagPrevious) !== 0) offset += Layout.placeBytes
  const jump = offset
  if ((flags & flagJump) !== 0) offset += Layout.placeBytes
  if (bytes.length < offset + 4) return undefined
  const keyEnd = offset + 4 + getUint32(bytes, offset)
  if (bytes.length < keyEnd) return undefined
  const version = getUint64(bytes, 9)
  if (((flags & flagTombstone) !== 0) !== (version === 0)) return undefined
  return {
    create: getUint64(bytes, 1),
    version,
    lease,
    previous: (flags & flagPrevious) === 0 ? undefined : Layout.getPlace(bytes, previous),
    jump: (flags & flagJump) === 0 ? undefined : Layout.getPlace(bytes, jump),
    key: bytes.subarray(offset + 4, keyEnd),
    value: bytes.subarray(keyEnd)
  }
}
