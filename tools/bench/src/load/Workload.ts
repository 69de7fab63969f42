/**
 * The calls of the load: puts of a fixed size with a fixed set of keys, and linearizable reads of the same keys. All
 * keys and values are made once, so a call needs only to copy them.
 */
import { keyBytes, keys, valueBytes } from "../Limits.ts"

/** `txn` is a transaction of one condition and two puts. */
export const operations = ["put", "get", "txn"] as const
export type Operation = (typeof operations)[number]

/**
 * Only dkv's driver has these two further transactions.
 *
 * - `update`: if the key has the last known revision, put it, else get it. Kubernetes writes in this way.
 * - `clear`: a put, and a delete of a small range that no call has used before.
 */
export const dkvOperations = [...operations, "update", "clear"] as const
export type DkvOperation = (typeof dkvOperations)[number]

/** All keys one after the other, `keyBytes` each. */
export const keyTable: Buffer = Buffer.alloc(keys * keyBytes)
for (let number = 0; number < keys; number++) {
  keyTable.write(String(number).padStart(keyBytes, "0"), number * keyBytes, "latin1")
}

/** Returns the key for a call number. It is a view: do not change it. */
export const keyOf = (sequence: number): Uint8Array => {
  const offset = (sequence % keys) * keyBytes
  return keyTable.subarray(offset, offset + keyBytes)
}

/** Comes before the key of the second put of a transaction. */
export const secondPrefix = Buffer.from("x")

/** Returns the offset of the key in `keyTable` for a call number. */
export const keyOffset = (sequence: number): number => (sequence % keys) * keyBytes

/** The value of every put. It is the same in each run, and does not compress well. */
export const value: Buffer = Buffer.alloc(valueBytes)
for (let index = 0, state = 0x2545_f491; index < valueBytes; index++) {
  state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
  value[index] = state >>> 24
}
