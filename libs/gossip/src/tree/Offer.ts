/** Rules and values that a client or another member offers, and their checks. Signatures are checked last. */
import { Effect } from "effect"
import type { Hash } from "../Bytes.ts"
import { type GossipError, type Refusal, refusal } from "../GossipError.ts"
import type { Authority } from "../grants/Authority.ts"
import { type PublicKey, shortId } from "../grants/Entity.ts"
import * as Rule from "../grants/Rule.ts"
import * as Value from "../grants/Value.ts"
import { type Verifier, withHash } from "../grants/Verifier.ts"
import * as Pace from "../Pace.ts"
import { type Content, denied } from "./Content.ts"

export interface Items {
  readonly rules: ReadonlyArray<Rule.Rule>
  readonly values: ReadonlyArray<Value.Value>
}

export interface Offer extends Items {
  /** Whose budget of signatures it uses. */
  readonly sender: string
  readonly origin: "client" | "push" | "session"
}

export type Refusals = Map<Rule.Rule | Value.Value, Refusal>

/** An item that is in neither list was stored already. */
export interface Outcome {
  readonly origin: Offer["origin"]
  readonly added: Items
  readonly refused: Refusals
}

/** The items with right signatures. Each rule comes after the grant of its issuer. */
export interface Checked {
  readonly origin: Offer["origin"]
  readonly rules: ReadonlyArray<Rule.Rule>
  readonly values: ReadonlyArray<{ readonly value: Value.Value; readonly hash: Hash }>
  readonly refused: Refusals
}

export const countOf = ({ rules, values }: Items): number => rules.length + values.length

/** Sorts the items into refused and checked ones. It avoids a generator, which would allocate on each write. */
export const check = (content: Content, verify: Verifier, offer: Offer): Effect.Effect<Checked, GossipError> =>
  Effect.clockWith((clock) => {
    const { authority } = content
    const { root } = authority
    const now = clock.currentTimeMillisUnsafe()
    const refused: Refusals = new Map()
    const rules = linked(authority, offer.rules, now, refused)
    const grants = rules.filter(Rule.isGrant)
    const claims = rules.map((rule) => withHash(rule.id, Rule.claimOf(root, rule)))
    const values: Array<Checked["values"][number]> = []
    const selecting = Pace.forEach(offer.values, (value) => {
      const encoded = Value.encodeBody(value)
      const hash = Value.hashOf(value, encoded)
      if (offer.origin !== "client" && content.has(value.key, hash)) return
      const objection = content.objection(value, hash, now)
      const chain = objection === undefined ? authority.chainFor(value.signer, value.key, now, grants) : undefined
      if (chain === undefined) return void refused.set(value, objection ?? denied(value))
      values.push({ value, hash })
      claims.push(withHash(hash, Value.claimOf(root, authority.signerOf(chain), value, encoded)))
    })
    return Effect.map(Effect.flatMap(selecting, () => verify(offer.sender, claims)), (results) => {
      const isSigned = (item: Rule.Rule | Value.Value, at: number): boolean => {
        if (results[at] === true) return true
        refused.set(item, results[at] === false ? wrongFor(root) : undecided)
        return false
      }
      return {
        origin: offer.origin,
        rules: rules.filter(isSigned),
        values: values.filter(({ value }, at) => isSigned(value, rules.length + at)),
        refused
      }
    })
  })

const wrongFor = (root: PublicKey): Refusal =>
  refusal("Invalid", `the signature is wrong, or is for another root than ${shortId(root.id)}`)

const undecided = refusal("Busy", "the signature is wrong or unusual, and too many of these have come: try again later")

/** The new rules to which a chain leads, if their signatures are right. */
const linked = (authority: Authority, offered: ReadonlyArray<Rule.Rule>, now: number, refused: Refusals) => {
  const unknown = offered.filter((rule) => !authority.isActive(rule))
  if (unknown.length === 0) return unknown
  const found = new Set(unknown.filter((rule) => authority.objection(rule, now) === undefined))
  for (const before of found) {
    if (before._tag !== "Grant" || !before.mayPassOn) continue
    for (const rule of unknown) {
      if (rule.issuer.id === before.holder.id && authority.objection(rule, now, true) === undefined) found.add(rule)
    }
  }
  for (const rule of unknown) if (!found.has(rule)) refused.set(rule, authority.objection(rule, now)!)
  return [...found]
}
