/** Keys and changes of etcd, as a mirror passes them on. */
import { LeaseId, LockKeys } from "@dkv/protocol"
import { Buffer } from "node:buffer"
import * as Limits from "../Limits.ts"
import * as Text from "../terminal/Text.ts"

export interface Entry {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** 0 for none. */
  readonly lease: bigint
  readonly createRevision: number
  readonly modRevision: number
}

/** A put, or a delete if there is no entry. */
export interface Change {
  readonly key: Uint8Array
  readonly entry: Entry | undefined
}

/** The keys of the mirror itself begin with this. It neither copies nor compares them. */
export const ownPrefix = "\0dkv/mirror/"

const ownBytes = Buffer.from(ownPrefix)

export const isOwn = (key: Uint8Array): boolean => key[0] === 0 && ownBytes.equals(key.subarray(0, ownBytes.length))

/** Whether the key is a place in the queue of a lock or an election, where the order of creation decides. */
export const isPlace = ({ key, lease }: Entry): boolean => {
  if (lease === 0n) return false
  const id = LeaseId.normal(lease)
  return LockKeys.isPlace(key.lastIndexOf(slash) + 1, LeaseId.withWide({ key, lease: LeaseId.numberOf(id) }, id))
}

const slash = 0x2f

export const sizeOf = ({ entry, key }: Change): number =>
  key.length + (entry?.value.length ?? 0) + Limits.mirrorOverheadBytes

/** A key as the key of a map. */
export const nameOf = (key: Uint8Array): string => Buffer.from(key).toString("latin1")

/** A key in a message. */
export const show = (key: Uint8Array): string =>
  Text.oneLine(key.subarray(0, Limits.shownKeyBytesMax)) + (key.length > Limits.shownKeyBytesMax ? "..." : "")

/** Why dkv cannot store the entry. Undefined if it can. */
export const faultOf = ({ key, value }: Entry): string | undefined =>
  key.length > Limits.keyBytesMax
    ? `the key ${show(key)} has ${key.length} bytes, and dkv allows ${Limits.keyBytesMax}`
    : value.length > Limits.valueBytesMax
    ? `the value of ${show(key)} has ${value.length} bytes, and dkv allows ${Limits.valueBytesMax}`
    : undefined
