import { assert, it } from "@effect/vitest"
import { Result } from "effect"
import { sha256 } from "../src/Bytes.ts"
import { Authority } from "../src/grants/Authority.ts"
import { cutOff, type Grant, type Revocation, type Rule } from "../src/grants/Rule.ts"
import * as Limits from "../src/Limits.ts"
import { alice, bob, by, carol, dice, entity, grant, passOn, revocation, root, start } from "./signing.ts"

const entities = [1, 2, 3, 4, 5].map(entity)

/** Tries every chain. */
const mayWrite = (
  grants: Array<Grant>,
  revocations: Array<Revocation>,
  way: Array<string>,
  signer: string,
  key: string
): boolean =>
  way.at(-1) === signer ||
  grants.some(({ expiry, holder, id, issuer, mayPassOn, pattern }) =>
    issuer.id === way.at(-1) && !way.includes(holder.id) && expiry > start && [key, "/*"].includes(pattern) &&
    (mayPassOn || holder.id === signer) &&
    !revocations.some((one) => one.grant === id && way.includes(one.issuer.id)) &&
    mayWrite(grants, revocations, [...way, holder.id], signer, key)
  )

it("random rules in any order give the same active rules, and the rights that trying all chains gives", () => {
  const roll = dice(5)
  for (let round = 0; round < 200; round++) {
    const grants = Array.from({ length: 12 }, (_, at) => {
      const from = roll(5)
      const more = { mayPassOn: roll(5) > 0, time: 1 + at, expiry: roll(10) === 0 ? start : Infinity }
      return grant(entities[from]!, entities[(from + 1 + roll(4)) % 5]!, ["/*", "/*", "/a", "/b"][roll(4)]!, more)
    })
    const revocations = Array.from({ length: 8 }, () => revocation(entities[roll(5)]!, grants[roll(12)]!))
    const all: Array<Rule> = [...grants, ...revocations]
    const loaded = new Authority(root.publicKey, all, start)
    const fed = new Authority(root.publicKey, [], start)
    const digested = new Set<string>()
    for (let step = 0; step < 300; step++) {
      fed.add(all[step < 100 ? roll(20) : step % 20]!, start)
      if (step % 3 === 2) {
        for (const rule of fed.settle(start).rules) digested[fed.isActive(rule) ? "add" : "delete"](rule.id)
      }
    }
    assert.deepStrictEqual(
      all.map(({ id }) => digested.has(id)),
      all.map((rule) => loaded.isActive(rule)),
      `round ${round}`
    )
    for (const { publicKey: { id } } of entities) {
      const expected = mayWrite(grants, revocations, [root.publicKey.id], id, "/a")
      for (const one of [fed, loaded]) {
        assert.strictEqual(one.chainFor(id, "/a", start) !== undefined, expected, `round ${round}`)
      }
    }
  }
})

it("a delegate that has filled the table of rules can be revoked by its issuer, and that makes room", () => {
  const chain = [grant(root, alice, "/a", passOn), grant(alice, bob, "/a", passOn)]
  const junk = grant(bob, carol, "/a")
  const flood = Array.from({ length: Limits.rulesMax }, (_, at) => ({ ...junk, id: sha256(String(at)) }))
  const authority = new Authority(root.publicKey, [...chain, ...flood], start)
  assert.strictEqual(authority.add(grant(alice, carol, "/a"), start)?.reason, "Full")
  assert.strictEqual(authority.add(revocation(bob, chain[0]!), start)?.reason, "Full")
  assert.isUndefined(authority.add(grant(root, carol, "/c"), start))
  assert.isUndefined(authority.add(revocation(alice, chain[1]!), start))
  authority.settle(start)
  assert.isUndefined(authority.add(grant(alice, carol, "/a"), start))
})

it("a grant or a cut-off that is ahead is refused, and so is one cut-off too many", () => {
  const authority = new Authority(root.publicKey, [], start)
  const cut = (pattern: string, time = start) =>
    authority.add(Result.getOrThrow(cutOff(by(root, time), pattern)), start)?.reason
  assert.strictEqual(authority.add(grant(root, alice, "/a", { time: Limits.timeMax }), start)?.reason, "Ahead")
  assert.strictEqual(cut("/a", start + 10_001), "Ahead")
  for (let at = 0; at < Limits.cutOffsMax; at++) assert.isUndefined(cut(`/${at}`))
  assert.deepStrictEqual([cut("/a"), cut("/0", start + 1)], ["Full", undefined])
})

it("an expired grant counts again as soon as the clock is set back (seed 122)", () => {
  const authority = new Authority(root.publicKey, [grant(root, alice, "/a", { expiry: start + 5 })], start + 5)
  assert.deepStrictEqual([5, 4].map((at) => authority.chainFor(alice.publicKey.id, "/a", start + at)?.length), [
    undefined,
    1
  ])
})

it("ten delegates who have all granted each other leave room for a long chain", () => {
  const mesh = Array.from({ length: 10 }, (_, at) => entity(10 + at))
  const line = [mesh[9]!, ...[2, 3, 4, 5, 6, 7, 8].map(entity)]
  const grants = [
    ...mesh.flatMap((to) =>
      [root, ...mesh].filter((from) => from !== to).map((from) => grant(from, to, "/**", passOn))
    ),
    ...line.slice(1).map((to, at) => grant(line[at]!, to, "/**", passOn))
  ]
  assert.strictEqual(
    new Authority(root.publicKey, grants, start).chainFor(entity(8).publicKey.id, "/a".repeat(50), start)?.length,
    8
  )
})
