/**
 * The one rule of authorization. A chain is valid for a key and a signer if:
 *
 * 1. the root has issued its first grant, the holder of each grant has issued the next, and the signer holds the last;
 * 2. each grant but the last may be passed on;
 * 3. each grant matches the key, and has not expired;
 * 4. no grant was revoked by its own issuer or by an issuer before it;
 * 5. it has at most 8 grants. The root needs none.
 *
 * The search starts at the root with an allowance of steps. Each issuer passes what is left to its delegates, in equal
 * shares. So costly grants can only end the chains through their own issuer. Signatures are not checked here.
 */
import type { Hash } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import * as Pattern from "./Pattern.ts"
import type { Grant } from "./Rule.ts"

export type Chain = ReadonlyArray<Grant>

/** Grants by the id of their issuer. */
export type Graph = ReadonlyMap<Hash, ReadonlyArray<Grant>>

export interface Revoked {
  readonly isRevokedBy: (grant: Grant, entity: Hash) => boolean
  /** Whether the entity has revoked anything. */
  readonly hasRevoked: (entity: Hash) => boolean
}

export interface Question {
  readonly root: Hash
  readonly signer: Hash
  readonly key: string
  readonly now: number
}

export const noneRevoked: Revoked = { isRevokedBy: () => false, hasRevoked: () => false }

/** The order is fixed, so that all members find the same chain. Grants that last longer come first. */
export const graphOf = (grants: ReadonlyArray<Grant>): Graph => {
  const graph = new Map<Hash, Array<Grant>>()
  for (const grant of grants) {
    const issued = graph.get(grant.issuer.id)
    if (issued === undefined) graph.set(grant.issuer.id, [grant])
    else issued.push(grant)
  }
  for (const issued of graph.values()) if (issued.length > 1) issued.sort(byExpiry)
  return graph
}

const byExpiry = (a: Grant, b: Grant): number => a.expiry === b.expiry ? (a.id < b.id ? -1 : 1) : b.expiry - a.expiry

interface Way {
  readonly to: Hash
  readonly chain: Chain
  /** The entities on it whose revocations count from here on. */
  readonly revokers: ReadonlyArray<Hash>
  readonly steps: number
}

/** Returns a shortest valid chain. */
export const find = (graph: Graph, revoked: Revoked, { key, now, root, signer }: Question): Chain | undefined => {
  if (signer === root) return []
  const ways: Array<Way> = [{ to: root, chain: [], revokers: [root], steps: Limits.searchStepsMax }]
  // Most graphs are one line, and need neither this map nor `reached`.
  let firstWays: Map<Hash, Way> | undefined
  for (const way of ways) {
    const allowance: Pattern.Allowance = { steps: way.steps }
    const issued = graph.get(way.to) ?? []
    const reached = issued.length > 1 ? new Set<Hash>() : undefined
    let delegates: Array<Grant> | undefined
    for (const grant of issued) {
      if (--allowance.steps < 0) break
      const to = grant.holder.id
      if (grant.expiry <= now || reached?.has(to) === true) continue
      if (isRevoked(grant, way.revokers, revoked)) continue
      if (!covers(grant, key, allowance)) continue
      if (to === signer) return longer(way.chain, grant)
      if (!grant.mayPassOn || isDetour(way, to, firstWays?.get(to))) continue
      reached?.add(to)
      if (delegates === undefined) delegates = [grant]
      else delegates.push(grant)
    }
    if (delegates === undefined || way.chain.length + 1 === Limits.chainGrantsMax) continue
    if (delegates.length > 1) firstWays ??= new Map()
    for (const grant of delegates) {
      const to = grant.holder.id
      const revokers = revoked.hasRevoked(to) ? [...way.revokers, to] : way.revokers
      const next = {
        to,
        chain: longer(way.chain, grant),
        revokers,
        steps: Math.floor(allowance.steps / delegates.length)
      }
      ways.push(next)
      if (firstWays?.has(to) === false) firstWays.set(to, next)
    }
  }
  return undefined
}

const longer = (chain: Chain, grant: Grant): Chain => chain.toSpliced(chain.length, 0, grant)

const isRevoked = (grant: Grant, revokers: ReadonlyArray<Hash>, revoked: Revoked): boolean =>
  revokers.some((entity) => revoked.isRevokedBy(grant, entity))

const covers = ({ pattern, prefix }: Grant, key: string, allowance: Pattern.Allowance): boolean =>
  key.startsWith(prefix) && Pattern.matches(pattern, key, allowance)

/** The step to `to` would close a circle, or an earlier way there is at least as good. */
const isDetour = (way: Way, to: Hash, earlier: Way | undefined): boolean =>
  way.chain.some(({ issuer }) => issuer.id === to) ||
  (earlier !== undefined && earlier.steps >= way.steps &&
    earlier.revokers.every((id) => id === to || way.revokers.includes(id)))
