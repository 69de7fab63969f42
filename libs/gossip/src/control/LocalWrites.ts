/** The calls that change the replica of this process. */
import { Clock, Effect } from "effect"
import { GossipError, invalid, parsed } from "../GossipError.ts"
import { shortId } from "../grants/Entity.ts"
import type * as Rule from "../grants/Rule.ts"
import * as Value from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import type { Items, Refusals } from "../tree/Offer.ts"
import type { Replica } from "../tree/Replica.ts"
import { Caller, type Calls } from "./Calls.ts"

type Writes = Pick<Calls["Service"], "putTransaction" | "putGrants" | "putRevocation" | "putCutOff">

export const make = (replica: Replica["Service"]): Writes => {
  const { authority } = replica.content

  const offer = (items: Items) =>
    items.rules.length > Limits.transactionGrantsMax
      ? Effect.fail(invalid(`there are ${items.rules.length} grants, and the limit is ${Limits.transactionGrantsMax}`))
      : Effect.flatMap(
        Caller,
        (sender) => replica.offer({ rules: items.rules, values: items.values, sender, origin: "client" })
      )

  const put = (item: Rule.Rule | Value.Value, items: Items) =>
    Effect.flatMap(offer(items), ({ refused }) => refused.has(item) ? errorFor(item, refused) : Effect.void)

  const putRule = (rule: Rule.Revocation | Rule.CutOff) =>
    Effect.andThen(checkIssuer(replica, rule), put(rule, { rules: [rule], values: [] }))

  return {
    putTransaction: ({ grants, isDeleted, key, signature, signer, time, value }) =>
      // The caller may reuse its buffer, so a copy is hashed and stored.
      Effect.flatMap(
        parsed(() => Value.make({ key, time, value: isDeleted ? undefined : Buffer.from(value) }, signer, signature)),
        (own) => put(own, { rules: grants, values: [own] })
      ),
    putGrants: Effect.fnUntraced(function*(grants) {
      const { refused } = yield* offer({ rules: grants, values: [] })
      const revocations: Array<Rule.Revocation> = []
      for (const grant of grants.filter((grant) => refused.has(grant))) {
        const revocation = Iterator.from(authority.rules.revocationsOf(grant.id)).find((rule) =>
          authority.isOnChain(rule)
        )
        revocations.push(revocation ?? (yield* new GossipError(refused.get(grant)!)))
      }
      return revocations
    }),
    putRevocation: putRule,
    putCutOff: putRule
  }
}

/** The error of a denied value also says if the signature of a grant that came with it was refused. */
const errorFor = (item: Rule.Rule | Value.Value, refused: Refusals): GossipError => {
  const { message, reason } = refused.get(item)!
  const cause = reason === "Denied"
    ? refused.values().find((other) => other.reason === "Invalid" || other.reason === "Busy")
    : undefined
  return new GossipError({
    reason: cause?.reason === "Busy" ? "Busy" : reason,
    message: cause === undefined ? message : `${message}. A grant that came with it was refused: ${cause.message}`
  })
}

/** Fails if the rule would be refused, or would have no effect. */
export const checkIssuer: (
  replica: Replica["Service"],
  rule: Rule.Revocation | Rule.CutOff
) => Effect.Effect<void, GossipError> = Effect.fnUntraced(function*({ content: { authority } }, rule) {
  if (rule._tag === "Revocation" && !authority.isOnChain(rule)) {
    return yield* new GossipError({
      reason: "Denied",
      message: `${
        shortId(rule.issuer.id)
      } may not revoke this grant: sign as its issuer, an issuer before it, or the root`
    })
  }
  const refused = authority.isActive(rule) ? undefined : authority.objection(rule, yield* Clock.currentTimeMillis)
  if (refused !== undefined) return yield* new GossipError(refused)
})
