/**
 * The keys of a lock or an election, laid out as in etcd's `concurrency` package. Each rival puts `NAME/LEASE` with its lease.
 * These keys are the places of a queue, in the order of their create revisions, and the first one holds the lock. Other keys
 * below the name do not count.
 */
import { Effect } from "effect"
import * as Bytes from "../Bytes.ts"
import type { LeaseId } from "./LeaseId.ts"
import * as Limits from "../Limits.ts"
import type * as Operation from "./Operation.ts"

export const prefixOf = (name: string): string => `${name}/`

/** A lease that has several places in one queue numbers the further ones, from 1. */
export const keyOf = (name: string, lease: LeaseId, number = 0): string =>
  prefixOf(name) + lease.toString(16) + (number === 0 ? "" : `-${number}`)

/** Whether a key with the prefix of a lock is a place in its queue. `prefixBytes` is the length of that prefix. */
export const isPlace = (
  prefixBytes: number,
  { key, lease, wideLease }: Pick<Operation.KeyValue, "key" | "lease" | "wideLease">
): boolean => lease > 0 && isOfLease(key.subarray(prefixBytes), wideLease ?? lease)

/** The name of the lock in whose queue a key of this lease is a place. Undefined for any other key. */
export const nameOf = (key: Uint8Array, lease: LeaseId): Uint8Array | undefined => {
  const end = key.lastIndexOf(0x2f)
  return end >= 0 && isOfLease(key.subarray(end + 1), lease) ? key.subarray(0, end) : undefined
}

// A negative id begins with a minus sign.
const isOfLease = (ending: Uint8Array, lease: LeaseId): boolean =>
  Bytes.text(ending).replace(/(?<=.)-\d+$/, "") === lease.toString(16)

/** The first place, the last one, or the one just before the place with this token, which is its create revision. */
export type Wanted = "first" | "last" | { readonly before: number }

export interface Found {
  /** Without its value. */
  readonly place: Operation.KeyValue | undefined
  /** The revision of the search. */
  readonly revision: number
  /** The place with the given token does not exist any more. */
  readonly isGone: boolean
}

/** How to read the keys with the prefix of the lock. */
export interface Search extends Operation.RangeDetails {
  readonly reverse: boolean
  readonly limit: number
}

/** The search for the last places. In the transaction that adds a place, it shows that one and the one before it. */
export const last: Search = { sortBy: "createRevision", reverse: true, keysOnly: true, limit: Limits.lockFirstKeys }

/** The place before the one with this token, among the keys of a search. */
export const placeIn = (
  prefixBytes: number,
  { kvs }: Operation.RangeResult,
  token: number | undefined
): Operation.KeyValue | undefined => kvs.find((kv) => kv.createRevision !== token && isPlace(prefixBytes, kv))

/** Finds a place. `read` returns the first keys of a search, at least one if there is any. */
export const find = Effect.fnUntraced(function*<E, R>(
  prefixBytes: number,
  wanted: Wanted,
  read: (search: Search) => Effect.Effect<Operation.RangeResult, E, R>
): Effect.fn.Return<Found, E, R> {
  const reverse = wanted !== "first"
  const token = typeof wanted === "string" ? undefined : wanted.before
  let bound = token
  let revision: number | undefined
  for (let limit = Limits.lockFirstKeys;; limit = limitAfter(limit)) {
    const part = reverse ? { maxCreateRevision: bound } : { minCreateRevision: bound }
    const page: Operation.RangeResult = yield* read({ ...last, ...part, reverse, limit, revision })
    const isGone = token !== undefined && revision === undefined && page.kvs[0]?.createRevision !== token
    revision ??= page.revision
    const place = placeIn(prefixBytes, page, token)
    if (isGone || place !== undefined || !page.more) return { place, revision, isGone }
    // A page may end among the keys of one revision. So they are read again, unless they fill the largest page.
    bound = page.kvs.at(-1)!.createRevision
    if (limit === Limits.pieceKeysMax && page.kvs[0]!.createRevision === bound) bound += reverse ? -1 : 1
  }
})

/** The store passes all keys below the name for each page. So pages grow fast, and a long search takes few. */
const limitAfter = (limit: number): number =>
  Math.min(Limits.pieceKeysMax, limit * Limits.lockPageKeys / Limits.lockFirstKeys)
