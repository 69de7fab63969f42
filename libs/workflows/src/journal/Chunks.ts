/**
 * The entries of one commit share a key, a _chunk_. A later chunk overrides the entries of an earlier one.
 *
 * Some entries have a _row_, a key of their own. It overrides all chunks, so an entry that has got a row keeps it.
 */
import * as Limits from "@dkv/shards/base/Limits"
import { type Address, keyedAt } from "@dkv/shards/storage/Layout"
import type * as Format from "./Format.ts"

/** It sorts before the start, which a removal must delete last. */
export const tag = "chunk"

/** @param prefix that of all keys of the run */
export const keyOf = (prefix: string, number: number): string => keyedAt(prefix, tag, nameOf(number))

const nameOf = (number: number): string => String(number).padStart(8, "0")

/** @param entries as JSON */
export const encode = (requestId: string, address: Address, number: number, entries: Iterable<string>): Uint8Array => {
  const head = JSON.stringify({ envelope: { requestId, address, tag }, key: nameOf(number) })
  return Buffer.from(`${head.slice(0, -1)},"entries":[${[...entries].join(",")}]}`)
}

/** Other processes read the entry of a child. One with attempts or a ticket may change any number of times. */
export const needsRow = (entry: Format.Entry, json: string): boolean =>
  entry.kind === "child" || (entry.child ?? entry.attempts ?? entry.ticket) !== undefined ||
  entry.waitsFor !== undefined ||
  entry.unfinished !== undefined || json.length > Limits.chunkBytesMax
