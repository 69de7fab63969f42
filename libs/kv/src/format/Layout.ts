/**
 * The rows in the `Storage` of a member. The first byte of a row's key is its type; the rest is ordered bytes, with
 * big-endian integers. This is a format: every later version reads the rows that are written today, so prefixes are
 * never reused.
 *
 * - `E` revision (main u64, sub u32): the change at that revision and some that follow it (`HistoryRow`), for history,
 *   watches and old revisions.
 * - `R` likewise: the changes that were written before layout 2. They stay until a compaction drops them.
 * - `K` key: the newest change of that key, including tombstones until they are compacted (`CurrentRow`).
 * - `M` name: `kv` (`StoreMeta`), `raft` (the head that raft passes with each batch), `cleaned` (`HistoryCleaner`),
 *   `clock` (`LeaseTable`).
 * - `L` leases by id, `T` keys attached to a lease (`LeaseTable`).
 * - `S` key: the ordered records that raft passes, such as its session table.
 * - `U` users, roles and logins (`Access`).
 *
 * Layout 3 has the rows of layout 2, and the alarms in `StoreMeta`. Reserved for later replicated data: `P`, `G`, `X`, `C`, `H`.
 *
 * All rows belong to the replicated state and are part of snapshots. Nothing else may be stored in the same `Storage`.
 *
 * `E` rows sort before the rows that every write touches. So the rows of one write are never on both sides of the old
 * history, and RocksDB does not rewrite that history when it merges them.
 */
import {
  copy,
  fromText,
  getUint32,
  getUint64,
  type Numbers,
  putNumber,
  putText,
  putUint32,
  putUint64
} from "./Bytes.ts"

/** The newest layout. `StoreMeta` has the version of a store. One with a newer version is refused as `Foreign`. */
export const layoutVersion = 3

/** The layout of a store whose cluster is at the lowest level. */
export const firstVersion = 1

/** The layout that all members of a cluster at this level can read (`ClusterLevel` of @dkv/raft): levels 1 to 3 each have one. */
export const versionAt = (level: number): number => Math.min(Math.max(level, firstVersion), layoutVersion)

export const prefix = {
  changes: 0x45,
  history: 0x52,
  current: 0x4b,
  meta: 0x4d,
  records: 0x53,
  leases: 0x4c,
  attachments: 0x54,
  users: 0x55,
  roles: 0x50,
  authorization: 0x47,
  alarms: 0x58,
  settings: 0x43,
  hashes: 0x48
} as const

/** The place of a change. */
export interface Place {
  /** The revision of the change. */
  readonly main: number
  readonly sub: number
  /** The number of changes before it in its row, plus `shortBit` if that is an `E` row. */
  readonly position: number
}

/** A bit of `Place.position`: the change is in an `E` row, in the short form of layout 2. */
export const shortBit = 0x80

/** Whether the change, and a current row that begins with it, have the short form. */
export const isShort = ({ position }: Place): boolean => position >= shortBit

/** The number of changes before this one in its row. */
export const indexOf = ({ position }: Place): number => position & ~shortBit

/** Length of the key of a history row. */
export const historyKeyBytes = 13

/** Length of a `Place` in rows of layout 1: main u64, sub u32, position u8. */
export const placeBytes = 13

/** The longest `Place` in other rows: main and sub as numbers of variable length, position u8. */
export const shortPlaceBytesMax = 14

export const putPlace = (target: Uint8Array, offset: number, place: Place): void => {
  putUint64(target, offset, place.main)
  putUint32(target, offset + 8, place.sub)
  target[offset + 12] = place.position
}

export const getPlace = (bytes: Uint8Array, offset: number): Place => ({
  main: getUint64(bytes, offset),
  sub: getUint32(bytes, offset + 8),
  position: bytes[offset + 12]!
})

/** Writes the same in the short form, and returns the offset after it. */
export const putShortPlace = (target: Uint8Array, offset: number, { main, position, sub }: Place): number => {
  const end = putNumber(target, putNumber(target, offset, main), sub)
  target[end] = position
  return end + 1
}

export const nextPlace = (numbers: Numbers): Place => ({
  main: numbers.next(),
  sub: numbers.next(),
  position: numbers.byte()
})

/** Writes the key of the history row that begins with revision (`main`, `sub`) at `offset`. `first` is its prefix. */
export const putHistoryKey = (
  target: Uint8Array,
  offset: number,
  main: number,
  sub: number,
  first: number = prefix.history
): void => {
  target[offset] = first
  putUint64(target, offset + 1, main)
  putUint32(target, offset + 9, sub)
}

/** Key of the history row that holds the change. */
export const historyKey = (place: Place): Uint8Array => {
  const { main, sub } = place
  const index = indexOf(place)
  const first = isShort(place) ? prefix.changes : prefix.history
  const key = new Uint8Array(historyKeyBytes)
  // If the sub revision is above 0, all changes of the row have the same main revision.
  if (sub === 0) putHistoryKey(key, 0, main - index, 0, first)
  else putHistoryKey(key, 0, main, sub - index, first)
  return key
}

/** The key of the current row of `key`. */
export const currentKey = (key: string): Uint8Array => {
  const bytes = new Uint8Array(1 + key.length)
  bytes[0] = prefix.current
  putText(bytes, 1, key)
  return bytes
}

/** `first` followed by `rest`. */
export const prefixed = (first: number, rest: Uint8Array): Uint8Array => {
  const bytes = new Uint8Array(1 + rest.length)
  bytes[0] = first
  copy(bytes, 1, rest, 0, rest.length)
  return bytes
}

/** The first key after all rows with this prefix. */
export const endOf = (first: number): Uint8Array => Uint8Array.of(first + 1)

export const storeMetaKey = fromText("Mkv")

/** The revision from which on the next compaction has to look at the history (`HistoryCleaner`). */
export const cleanedKey = fromText("Mcleaned")

/** The store's clock in seconds, u64. */
export const clockKey = fromText("Mclock")

export const raftHeadKey = fromText("Mraft")

/** The first key after all rows of a store. */
export const endOfAll = Uint8Array.of(0xff)

/** An `end` of one zero byte means that a range has no upper bound. */
export const isUnbounded = (end: Uint8Array): boolean => end.length === 1 && end[0] === 0
