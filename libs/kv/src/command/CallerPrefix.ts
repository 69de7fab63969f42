/**
 * Who makes a write, in front of its command in the log: tag u8, length u8, then the revision of the rights that it was
 * checked against u64 and the name of the user, in UTF-8. Length 255 means the program that the member runs in, which may do
 * everything. A write without this comes from no user. That is how all of them are while there are no users.
 */
import { Bytes } from "@dkv/protocol"
import { copy, getUint64, putUint64 } from "../format/Bytes.ts"
import { type Access, type Caller, unchecked } from "../users/Access.ts"

export const tag = 15

const trusted = 255

export interface Writer {
  readonly caller: Caller
  readonly revision: number
}

/** What comes before the commands of a caller; undefined for nothing. */
export const prefixOf = ({ revision, users }: Access, caller: Caller): Uint8Array | undefined => {
  if (users.size === 0 || caller === "" || caller === unchecked) return undefined
  if (caller === undefined) return Uint8Array.of(tag, trusted)
  const name = Bytes.utf8(caller)
  // No user has such a name.
  if (name.length >= trusted) return undefined
  const prefix = new Uint8Array(10 + name.length)
  prefix[0] = tag
  prefix[1] = name.length
  putUint64(prefix, 2, revision)
  copy(prefix, 10, name, 0, name.length)
  return prefix
}

/** Where the command begins in an entry that begins at `start`. */
export const commandStart = (data: Uint8Array, start: number): number =>
  data[start] !== tag ? start : data[start + 1] === trusted ? start + 2 : start + 10 + data[start + 1]!

const program: Writer = { caller: undefined, revision: 0 }

const isSame = (data: Uint8Array, prefix: Uint8Array): boolean => {
  for (let at = 0; at < prefix.length; at++) if (data[at] !== prefix[at]) return false
  return true
}

let lastPrefix = new Uint8Array([0])
let lastWriter = program

/** The writer of an entry that begins with the tag. Most entries have the same one as the entry before. */
export const read = (data: Uint8Array): Writer => {
  if (data[1] === trusted) return program
  if (isSame(data, lastPrefix)) return lastWriter
  lastPrefix = data.slice(0, 10 + data[1]!)
  return lastWriter = { caller: Bytes.text(lastPrefix.subarray(10)), revision: getUint64(data, 2) }
}
