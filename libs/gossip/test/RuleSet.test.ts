import { assert, it } from "@effect/vitest"
import * as Rule from "../src/grants/Rule.ts"
import { RuleSet } from "../src/grants/RuleSet.ts"
import { alice, bob, dice, grant, revocation, root } from "./signing.ts"

it("the indexes agree with a plain list after each addition and removal", () => {
  const grants = [grant(root, alice, "/a"), grant(root, alice, "/b"), grant(root, bob, "/a"), grant(alice, bob, "/a")]
  const all = [...grants, ...grants.flatMap((given) => [revocation(root, given), revocation(alice, given)])]
  const [rules, present, roll] = [new RuleSet(), new Set<Rule.Rule>(), dice(1)]
  for (let round = 0; round < 600; round++) {
    const [rule, change] = [all[roll(all.length)]!, roll(3) === 0 ? "add" as const : "delete" as const]
    rules[change](rule)
    present[change](rule)
    const revocations = [...present].filter((rule) => rule._tag === "Revocation")
    for (const { publicKey: { id } } of [root, alice, bob]) {
      assert.sameMembers(
        [...rules.issuedBy(id)],
        [...present].filter(Rule.isGrant).filter(({ issuer }) => issuer.id === id)
      )
      const revoked = revocations.filter(({ issuer }) => issuer.id === id)
      assert.sameMembers([...rules.revokedBy(id)], revoked)
      assert.sameMembers([...rules.revocationsOf(id)], revocations.filter(({ holder }) => holder === id))
      assert.strictEqual(rules.hasRevoked(id), revoked.length > 0)
      for (const given of grants) {
        assert.strictEqual(rules.isRevokedBy(given, id), revoked.some((rule) => rule.grant === given.id))
      }
    }
  }
})
