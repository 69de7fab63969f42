/** The ids of leases. */

/** An id has 64 bits with a sign, as in etcd. */
export const isId = (text: string): boolean => /^-?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text)

/**
 * Keys with a time to live are read with a lease of the store's own. Several keys share it, and it cannot be revoked.
 * `id` is the number in an answer. `LeaseId` of @dkv/protocol has these bounds.
 */
export const isTimeToLive = (id: number): boolean => id >= 2 ** 52 && id < 6 * 2 ** 50
