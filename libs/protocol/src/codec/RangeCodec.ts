/**
 * Layout of a range in a batch and in a transaction, after its tag: limit u32, reverse u8, key length u32, end length
 * u32, key, end.
 *
 * With details: limit u32, flags u8 (1 reverse, 2 keys only, 4 count, 8 count only), position in `sortKeys` u8, revision,
 * lowest and highest mod revision, lowest and highest create revision u64 each, key length u32, end length u32, key, end.
 */
import type * as Bytes from "../Bytes.ts"
import type { Range, RangeDetails } from "../keys/Operation.ts"
import { sortKeys } from "../keys/Operation.ts"

export const tagOf = ({ details }: Range): number => details === undefined ? 5 : 6

export const bytesOf = ({ details, end, key }: Range): number =>
  (details === undefined ? 13 : 54) + key.length + end.length

export const write = (writer: Bytes.Writer, { details, end, key, limit, reverse }: Range): void => {
  writer.uint32(limit)
  if (details === undefined) writer.uint8(reverse ? 1 : 0)
  else encodeDetails(writer, reverse, details)
  writer.uint32(key.length)
  writer.uint32(end.length)
  writer.put(key)
  writer.put(end)
}

const flag = { reverse: 1, keysOnly: 2, count: 4, countOnly: 8 } as const
const flagsKnown = flag.reverse | flag.keysOnly | flag.count | flag.countOnly

const encodeDetails = (writer: Bytes.Writer, reverse: boolean, details: RangeDetails): void => {
  writer.uint8(
    (reverse ? flag.reverse : 0) | (details.keysOnly === true ? flag.keysOnly : 0) |
      (details.count === true ? flag.count : 0) | (details.countOnly === true ? flag.countOnly : 0)
  )
  writer.uint8(sortKeys.indexOf(details.sortBy ?? "key"))
  writer.uint64(details.revision ?? 0)
  writer.uint64(details.minModRevision ?? 0)
  writer.uint64(details.maxModRevision ?? 0)
  writer.uint64(details.minCreateRevision ?? 0)
  writer.uint64(details.maxCreateRevision ?? 0)
}

/** Undefined if it is not valid. */
export const read = (reader: Bytes.Reader, hasDetails: boolean): Range | undefined => {
  const limit = reader.uint32()
  const flags = reader.uint8()
  const details = hasDetails ? decodeDetails(reader, flags) : undefined
  const keyLength = reader.uint32()
  const endLength = reader.uint32()
  const key = reader.take(keyLength)
  const end = reader.take(endLength)
  const reverse = (flags & flag.reverse) !== 0
  if (!hasDetails) return flags > 1 ? undefined : { _tag: "Range", key, end, limit, reverse }
  return details === undefined ? undefined : { _tag: "Range", key, end, limit, reverse, details }
}

const decodeDetails = (reader: Bytes.Reader, flags: number): RangeDetails | undefined => {
  const sortBy = sortKeys[reader.uint8()]
  const details = {
    sortBy,
    keysOnly: (flags & flag.keysOnly) !== 0,
    count: (flags & flag.count) !== 0,
    countOnly: (flags & flag.countOnly) !== 0,
    revision: reader.uint64(),
    minModRevision: reader.uint64(),
    maxModRevision: reader.uint64(),
    minCreateRevision: reader.uint64(),
    maxCreateRevision: reader.uint64()
  }
  return sortBy === undefined || (flags & ~flagsKnown) !== 0 ? undefined : details
}
