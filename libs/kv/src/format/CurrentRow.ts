/**
 * The newest change of a key, for reads and comparisons. A deleted key keeps its row, as a tombstone, until a
 * compaction drops it. If the key is put again, its chain continues.
 *
 * Layout of the row's value: flags u8, place of the change, create revision, version, lease if flagged (`LeaseId.put`), rank u8 and
 * number of further trees u8, per further tree its rank u8 and the place of its root, then the value. If flagged, there
 * is only the value's length u32, and the value is in the change. A tombstone has zeros for create revision and
 * version, and no value.
 *
 * If flagged as short, the numbers have the variable length of `putNumber`. Layout 1 has u64, and places as in
 * `putPlace`.
 */
import { LeaseId as WireLeaseId } from "@dkv/protocol"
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
import { fromText } from "./Bytes.ts"
import * as Chain from "./Chain.ts"
import * as Layout from "./Layout.ts"
import * as LeaseId from "./LeaseId.ts"
import * as Limits from "../Limits.ts"
import type { KeyValue } from "../Types.ts"

export interface CurrentRow {
  /** Revision of the last change; 0 if there was none. */
  readonly main: number
  readonly sub: number
  readonly create: number
  /** Changes since creation, from 1; 0 if there is no such key. */
  readonly version: number
  readonly lease: LeaseId.LeaseId
  /** Root of this change; undefined only for `absent`. */
  readonly chain: Chain.Root | undefined
  readonly valueBytes: number
  /** Undefined if it is only in the storage. */
  readonly value: Value | undefined
}

/** One character per byte. In rows that are not yet stored it may be part of a command. */
export type Value = string | Uint8Array

/** The row of a key that was never put, or whose tombstone was dropped. */
export const absent: CurrentRow = {
  main: 0,
  sub: 0,
  create: 0,
  version: 0,
  lease: 0,
  chain: undefined,
  valueBytes: 0,
  value: ""
}

export const exists = (row: CurrentRow): boolean => row.version !== 0

/** Whether two rows of one key are the same change. */
export const isSame = (a: CurrentRow, b: CurrentRow): boolean => a.main === b.main && a.sub === b.sub

/** The value is in the stored row, but not in memory. */
export const lacksInline = (row: CurrentRow): boolean =>
  row.value === undefined && row.valueBytes <= Limits.inlineValueBytesMax

/** The row after a put of `value`, with a lease or without. */
export const put = (row: CurrentRow, place: Layout.Place, value: Value, lease: LeaseId.LeaseId = 0): CurrentRow => ({
  main: place.main,
  sub: place.sub,
  create: row.version === 0 ? place.main : row.create,
  version: row.version + 1,
  lease,
  chain: Chain.push(row.chain, place),
  valueBytes: value.length,
  value
})

/** The tombstone after a delete. */
export const remove = (row: CurrentRow, place: Layout.Place): CurrentRow => ({
  main: place.main,
  sub: place.sub,
  create: 0,
  version: 0,
  lease: 0,
  chain: Chain.push(row.chain, place),
  valueBytes: 0,
  value: ""
})

/** The same row with another value in memory, or without one. */
export const withValue = (row: CurrentRow, value: Value | undefined): CurrentRow => ({
  main: row.main,
  sub: row.sub,
  create: row.create,
  version: row.version,
  lease: row.lease,
  chain: row.chain,
  valueBytes: row.valueBytes,
  value
})

/** Writes the bytes of a value at `offset`. */
export const putValue = (target: Uint8Array, offset: number, value: Value): void => {
  if (typeof value === "string") putText(target, offset, value)
  else copy(target, offset, value, 0, value.length)
}

const flagTombstone = 1
const flagLease = 2
const flagElsewhere = 4
const flagShort = 8
const flagWideLease = 16
const flagsKnown = flagTombstone | flagLease | flagElsewhere | flagShort | flagWideLease
const rootBytes = 1 + Layout.placeBytes
const rootBytesMax = 1 + Layout.shortPlaceBytesMax
const headBytesMax = 1 + Layout.shortPlaceBytesMax + 3 * numberBytesMax + 2

/** Encodes a row whose value is in memory. Its key follows the prefix `first`. */
export const encode = (
  arena: Arena,
  first: number,
  key: string,
  row: CurrentRow
): { readonly _tag: "Put"; readonly key: Uint8Array; readonly value: Uint8Array } => {
  const elsewhere = row.valueBytes > Limits.inlineValueBytesMax
  const rootsBytesMax = Chain.rootsBehind(row.chain!) * rootBytesMax
  arena.reserve(1 + key.length + headBytesMax + rootsBytesMax + (elsewhere ? 4 : row.valueBytes))
  arena.bytes[arena.offset] = first
  putText(arena.bytes, arena.offset + 1, key)
  const keyBytes = arena.take(1 + key.length)
  const offset = putHead(arena.bytes, arena.offset, row, elsewhere)
  if (!elsewhere) putValue(arena.bytes, offset, row.value!)
  const size = offset + (elsewhere ? 0 : row.valueBytes) - arena.offset
  return { _tag: "Put", key: keyBytes, value: arena.take(size) }
}

/** Writes everything but an inline value, and returns the offset after it. */
const putHead = (bytes: Uint8Array, start: number, row: CurrentRow, elsewhere: boolean): number => {
  const chain = row.chain!
  const isShort = Layout.isShort(chain)
  let offset = start
  bytes[offset] = (row.version === 0 ? flagTombstone : 0) | (row.lease === 0 ? 0 : flagLease) |
    (elsewhere ? flagElsewhere : 0) | (isShort ? flagShort : 0)
  if (isShort) {
    offset = Layout.putShortPlace(bytes, offset + 1, chain)
    offset = putNumber(bytes, putNumber(bytes, offset, row.create), row.version)
  } else {
    Layout.putPlace(bytes, offset + 1, chain)
    putUint64(bytes, offset + 14, row.create)
    putUint64(bytes, offset + 22, row.version)
    offset += 30
  }
  if (row.lease !== 0) {
    if (typeof row.lease === "bigint") bytes[start]! |= flagWideLease
    LeaseId.put(bytes, offset, row.lease)
    offset += 8
  }
  bytes[offset++] = chain.rank
  const rootsAt = offset++
  let roots = 0
  for (let root = chain.next; root !== undefined; root = root.next) {
    roots++
    bytes[offset] = root.rank
    if (isShort) offset = Layout.putShortPlace(bytes, offset + 1, root)
    else {
      Layout.putPlace(bytes, offset + 1, root)
      offset += rootBytes
    }
  }
  bytes[rootsAt] = roots
  if (!elsewhere) return offset
  putUint32(bytes, offset, row.valueBytes)
  return offset + 4
}

/** Undefined if the bytes are not a valid row: then the storage is damaged. */
export const decode = (bytes: Uint8Array): CurrentRow | undefined => {
  const flags = bytes[0]
  if (flags === undefined || (flags & ~flagsKnown) !== 0) return undefined
  return (flags & flagShort) === 0 ? decodeFirst(bytes, flags) : decodeShort(bytes, flags)
}

const decodeShort = (bytes: Uint8Array, flags: number): CurrentRow | undefined => {
  const numbers = new Numbers(bytes, 1)
  const { main, position, sub } = Layout.nextPlace(numbers)
  const create = numbers.next()
  const version = numbers.next()
  const lease = (flags & flagLease) === 0 ? 0 : LeaseId.next(numbers, (flags & flagWideLease) !== 0)
  const chain: Writable<Chain.Root> = { rank: numbers.byte(), main, sub, position, next: undefined }
  const roots = numbers.byte()
  if (roots > Limits.chainRootsMax) return undefined
  let last = chain
  for (let count = 0; count < roots; count++) {
    const rank = numbers.byte()
    const place = Layout.nextPlace(numbers)
    const root: Writable<Chain.Root> = {
      rank,
      main: place.main,
      sub: place.sub,
      position: place.position,
      next: undefined
    }
    last.next = root
    last = root
  }
  if (!numbers.isValid) return undefined
  return complete(bytes, flags, numbers.offset, create, version, lease, chain)
}

type Writable<A> = { -readonly [Key in keyof A]: A[Key] }

const decodeFirst = (bytes: Uint8Array, flags: number): CurrentRow | undefined => {
  let offset = 30
  const lease = (flags & flagLease) === 0 ? 0 : LeaseId.get(bytes, offset, (flags & flagWideLease) !== 0)
  if ((flags & flagLease) !== 0) offset += 8
  if (bytes.length < offset + 2) return undefined
  const { main, position, sub } = Layout.getPlace(bytes, 1)
  const rank = bytes[offset]!
  const roots = bytes[offset + 1]!
  offset += 2
  const end = offset + roots * rootBytes
  if (end > bytes.length || roots > Limits.chainRootsMax) return undefined
  let next: Chain.Root | undefined = undefined
  for (let at = end - rootBytes; at >= offset; at -= rootBytes) {
    const root: Layout.Place = Layout.getPlace(bytes, at + 1)
    next = { rank: bytes[at]!, main: root.main, sub: root.sub, position: root.position, next }
  }
  const chain = { rank, main, sub, position, next }
  return complete(bytes, flags, end, getUint64(bytes, 14), getUint64(bytes, 22), lease, chain)
}

/** The row whose value begins at `start`. */
const complete = (
  bytes: Uint8Array,
  flags: number,
  start: number,
  create: number,
  version: number,
  lease: LeaseId.LeaseId,
  chain: Chain.Root
): CurrentRow | undefined => {
  const { main, sub } = chain
  const end = bytes.length
  const elsewhere = (flags & flagElsewhere) !== 0
  if (start > end || (elsewhere && end !== start + 4)) return undefined
  const valueBytes = elsewhere ? getUint32(bytes, start) : end - start
  const row: CurrentRow = {
    main,
    sub,
    create,
    version,
    lease,
    chain,
    valueBytes,
    value: elsewhere && valueBytes > 0 ? undefined : toText(bytes, start, start + (elsewhere ? 0 : valueBytes))
  }
  return ((flags & flagTombstone) !== 0) === (version === 0) && Number.isSafeInteger(main) ? row : undefined
}

/** Converts a row with its value in memory for the caller. */
export const toKeyValue = (key: Uint8Array, row: CurrentRow): KeyValue =>
  WireLeaseId.withWide({
    key,
    value: typeof row.value === "string" ? fromText(row.value) : row.value!,
    createRevision: row.create,
    modRevision: row.main,
    version: row.version,
    lease: WireLeaseId.numberOf(row.lease)
  }, row.lease)
