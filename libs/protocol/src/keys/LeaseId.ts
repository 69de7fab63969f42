/**
 * The id of a lease: a signed integer of 64 bits, as in etcd. 0 means no lease.
 *
 * In its normal form, an id from 1 to `Limits.leaseIdMax` is a number. Every other id is a bigint, and is called wide.
 * Higher numbers are the store's own, for example for keys with a time to live. They differ from the bigints of the same
 * value.
 */
import { withJson } from "./WideLeaseJson.ts"
import * as Limits from "../Limits.ts"

export type LeaseId = number | bigint

const narrowMax = BigInt(Limits.leaseIdMax)

/** Whether it is a bigint that has no number as its normal form. */
export const isWide = (id: unknown): boolean => typeof id === "bigint" && (id < 0n || id > narrowMax)

export const normal = (id: LeaseId): LeaseId => typeof id === "number" || isWide(id) ? id : Number(id)

export const isInt64 = (id: bigint): boolean => BigInt.asIntN(64, id) === id

/** Whether a client may give a lease this id. */
export const isValid = (id: LeaseId): boolean =>
  typeof id === "bigint" ? id !== 0n && isInt64(id) : Number.isSafeInteger(id) && id >= 1 && id <= Limits.leaseIdMax

export const invalidMessage = (id: LeaseId): string =>
  `${id} is not a valid id of a lease: it must be an integer from 1 to ${Limits.leaseIdMax}, or a bigint of 64 bits other than 0`

/** The normal form of an id, or of 0, in decimal. Undefined for all other text. */
export const parse = (text: string): LeaseId | undefined => {
  if (!/^-?\d{1,19}$/.test(text)) return undefined
  const id = BigInt(text)
  return isInt64(id) ? normal(id) : undefined
}

/** What the result of `parse` may name: the lease of a client, or else that of keys with a time to live, with the same digits. */
export const meaningsOf = (id: LeaseId): ReadonlyArray<LeaseId> =>
  isWide(id) && id > 0 && id <= Number.MAX_SAFE_INTEGER ? [id, Number(id)] : [id]

/** The numbers for wide ids lie above the ids of keys with a time to live, and below those of tokens. */
const firstForWide = 6 * 2 ** 50

/**
 * The field `lease` of a key, from the normal form of its id. The number for a wide id is no valid id. It has the last 50
 * bits, so two leases rarely share one.
 */
export const numberOf = (id: LeaseId): number =>
  typeof id === "number" ? id : firstForWide + Number(BigInt.asUintN(50, id))

/** Adds `wideLease` to a key whose `lease` is `numberOf(id)`, if the id is wide. */
export const withWide = <Key extends { readonly lease: number }>(key: Key, id: LeaseId): Key =>
  typeof id === "number" ? key : withJson({ ...key, wideLease: id })
