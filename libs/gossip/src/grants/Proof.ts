/** Checks a value with nothing but the root's public key. It cannot show that no grant was revoked. */
import { type Hash, sha256 } from "../Bytes.ts"
import * as Chain from "./Chain.ts"
import * as Entity from "./Entity.ts"
import * as Rule from "./Rule.ts"
import * as Value from "./Value.ts"

/** A value, or its head, with its signer's key and with grants that authorize it. */
export type Proven<A extends Value.Head = Value.Value> = A & {
  readonly signerKey: Entity.PublicKey
  readonly grants: ReadonlyArray<Rule.Grant>
}

/** Why the value is not to be trusted; undefined if it is. `verified` is a cache for the ids of verified grants. */
export const fault = (
  root: Entity.PublicKey,
  head: Proven<Value.Head> | Proven,
  now: number,
  verified: Set<Hash> = new Set()
): string | undefined => {
  if ("value" in head && sha256(head.value) !== head.valueHash) return "it does not have the signed hash"
  const signed = head.grants.filter((grant) => verified.has(grant.id) || Entity.verify(Rule.claimOf(root, grant)))
  for (const { id } of signed) verified.add(id)
  const question = { root: root.id, signer: head.signer, key: head.key, now }
  if (Chain.find(Chain.graphOf(signed), Chain.noneRevoked, question) === undefined) {
    return `no valid chain of grants leads from the root ${Entity.shortId(root.id)} to its signer`
  }
  const isSigned = head.signerKey.id === head.signer && Entity.verify(Value.claimOf(root, head.signerKey, head))
  return isSigned ? undefined : "its signature is wrong"
}
