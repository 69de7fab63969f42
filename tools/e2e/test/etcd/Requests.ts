/** Random requests of the etcd API, with every field, and some that are not valid. */
import type { Message } from "@dkv/http2"
import { KV, Lease } from "@dkv/protocol/internal/etcd"
import type * as Prng from "@dkv/world/Prng"

// oxlint-disable-next-line typescript/no-explicit-any -- the test handles all messages alike
export type Fields = any

export interface Request {
  readonly method: Message.Described<Fields, Fields>
  readonly fields: Fields
}

const bytes = (text: string): Buffer => Buffer.from(text, "latin1")
const names = ["a", "a/1", "a/2", "a/20", "b", "b\xff", "c", "d/\0", "é"].map(bytes)
const ends = ["", "", "", "\0", "b", "a0", "d"].map(bytes)
const leaseIds = [1n, 2n, -5n, 2n ** 52n + 1n, 2n ** 63n - 1n]
const extremes = [-1n, -(2n ** 63n), 2n ** 32n + 2n, 2n ** 62n]

/** None of these leases ends by itself in the time of the test. */
const leaseSeconds = 3600n

/** `revision` is the store's present one. */
export const draw = (prng: Prng.Prng, revision: number): Request => {
  const number = (below: number): bigint => prng.chance(0.03) ? prng.pick(extremes) : BigInt(prng.below(below))
  /** Half are recent or just ahead, because most others are compacted. */
  const someRevision = (): bigint => prng.chance(0.5) ? number(revision + 2) : BigInt(revision + 1 - prng.below(8))
  const sometimes = <A>(share: number, make: () => A): A | undefined => prng.chance(share) ? make() : undefined
  const key = (): Buffer => prng.chance(0.002) ? bytes("") : prng.pick(names)
  const value = (): Buffer => bytes(prng.chance(0.1) ? "" : `v${prng.below(9)}`)

  const range = (): Fields => {
    const sortTarget = prng.pick([0, 0, 0, 1, 2, 3, 4])
    const bound = () => sometimes(0.08, () => number(revision + 2))
    return {
      key: key(),
      rangeEnd: prng.pick(ends),
      // Keys with the same rank can be in any order, so a limit may cut them differently.
      limit: sortTarget === 0 ? number(4) : 0n,
      revision: sometimes(0.2, someRevision),
      sortOrder: prng.below(3),
      sortTarget,
      serializable: prng.chance(0.3),
      keysOnly: prng.chance(0.2),
      countOnly: prng.chance(0.1),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound()
    }
  }
  const put = (): Fields => {
    const [ignoreValue, ignoreLease] = [prng.chance(0.08), prng.chance(0.08)]
    return {
      key: key(),
      value: ignoreValue && prng.chance(0.95) ? undefined : value(),
      lease: sometimes(ignoreLease ? 0.05 : 0.15, () => prng.pick(leaseIds)),
      prevKv: prng.chance(0.5),
      ignoreValue,
      ignoreLease
    }
  }
  const remove = (): Fields => ({
    key: key(),
    rangeEnd: sometimes(0.3, () => prng.pick(ends)),
    prevKv: prng.chance(0.5)
  })
  const compare = (): Fields => {
    const operands = [
      { case: "version", value: number(4) },
      { case: "createRevision", value: prng.chance(0.3) ? 0n : someRevision() },
      { case: "modRevision", value: prng.chance(0.3) ? 0n : someRevision() },
      { case: "value", value: value() },
      { case: "lease", value: prng.pick([0n, ...leaseIds]) }
    ]
    const target = prng.below(5)
    const targetUnion = prng.chance(0.05) ? prng.pick([undefined, ...operands]) : operands[target]
    return { key: key(), rangeEnd: sometimes(0.3, () => prng.pick(ends)), result: prng.below(4), target, targetUnion }
  }
  const transaction = (level: number, onlyReads: boolean): Fields => {
    const step = (): Fields => {
      const roll = prng.next()
      if (level < 2 && roll < 0.15) return { case: "requestTxn", value: transaction(level + 1, onlyReads) }
      if (onlyReads || roll < 0.5) {
        // In a transaction, etcd takes a negative revision for a compacted one.
        const value = range()
        return { case: "requestRange", value: value.revision < 0n ? { ...value, revision: 0n } : value }
      }
      return roll < 0.85 ? { case: "requestPut", value: put() } : { case: "requestDeleteRange", value: remove() }
    }
    const steps = () => Array.from({ length: prng.below(4) }, () => ({ request: step() }))
    return { compare: Array.from({ length: prng.below(3) }, compare), success: steps(), failure: steps() }
  }

  const roll = prng.next()
  const ID = prng.chance(0.02) ? 77n : prng.pick(leaseIds)
  if (roll < 0.25) return { method: KV.method.put, fields: put() }
  if (roll < 0.32) return { method: KV.method.deleteRange, fields: remove() }
  if (roll < 0.55) return { method: KV.method.range, fields: range() }
  if (roll < 0.56) {
    return { method: KV.method.compact, fields: { revision: BigInt(1 + prng.below(revision + 1)), physical: true } }
  }
  if (roll < 0.6) return { method: Lease.method.leaseGrant, fields: { ID, TTL: leaseSeconds } }
  if (roll < 0.61) return { method: Lease.method.leaseRevoke, fields: { ID } }
  if (roll < 0.63) return { method: Lease.method.leaseTimeToLive, fields: { ID, keys: prng.chance(0.8) } }
  if (roll < 0.64) return { method: Lease.method.leaseLeases, fields: {} }
  const fields = transaction(0, prng.chance(0.15))
  // etcd 3.4 stops if a put keeps the value or the lease of a key that its transaction has deleted.
  const steps = stepsOf(fields)
  const isFatal = steps.some(keeps) &&
    steps.some((step) => step.case === "requestDeleteRange" && step.value.rangeEnd?.[0] === 0)
  return isFatal ? draw(prng, revision) : { method: KV.method.txn, fields }
}

const stepsOf = ({ failure, success }: Fields): ReadonlyArray<Fields> =>
  [...success, ...failure].flatMap(({ request }) => request.case === "requestTxn" ? stepsOf(request.value) : [request])

const keeps = ({ value }: Fields): boolean => value.ignoreValue === true || value.ignoreLease === true

/** The errors that parts of a transaction can cause. If there are several faults, etcd and dkv may name different ones. */
export const faultsOf = ({ fields, method }: Request, revision: number): ReadonlyArray<string> =>
  (method === KV.method.txn ? stepsOf(fields) : method === KV.method.put ? [{ value: fields }] : []).flatMap((step) => [
    ...keeps(step) ? ["key not found"] : [],
    ...step.value.lease === undefined ? [] : ["lease not found"],
    ...step.value.revision > 0n ? [step.value.revision > revision ? "future revision" : "has been compacted"] : []
  ])
