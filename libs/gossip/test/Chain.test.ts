import { assert, it } from "@effect/vitest"
import * as Chain from "../src/grants/Chain.ts"
import type * as Rule from "../src/grants/Rule.ts"
import { alice, bob, carol, grant, passOn, root, start, stranger } from "./signing.ts"

const search = (grants: ReadonlyArray<Rule.Grant>, signer: typeof root) => {
  let visits = 0
  const revoked = { hasRevoked: () => false, isRevokedBy: () => ++visits < 0 }
  const question = { root: root.publicKey.id, signer: signer.publicKey.id, key: "/a", now: start }
  return { length: Chain.find(Chain.graphOf(grants), revoked, question)?.length, visits }
}

it("a search follows one of many grants to the same delegate", () => {
  const renewed = Array.from({ length: 20 }, (_, at) => grant(root, alice, "/a", { ...passOn, time: start - at }))
  assert.deepStrictEqual(search([...renewed, grant(alice, bob, "/a")], bob), { length: 2, visits: 2 })
})

it("a search does not visit a delegate again on a longer way", () => {
  const grants = [[root, alice], [root, bob], [alice, bob], [bob, carol]] as const
  const found = search(grants.map(([issuer, holder]) => grant(issuer, holder, "/a", passOn)), stranger)
  assert.deepStrictEqual(found, { length: undefined, visits: 4 })
})
