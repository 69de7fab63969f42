/** Entities, and short ways to sign. */
import { Result } from "effect"
import * as Entity from "../src/grants/Entity.ts"
import type { Proven } from "../src/grants/Proof.ts"
import * as Rule from "../src/grants/Rule.ts"
import * as Value from "../src/grants/Value.ts"

export const entity = (number: number): Entity.Entity => Entity.fromSeed(Buffer.alloc(32, number))
export const [root, alice, bob, carol, stranger] = [entity(1), entity(2), entity(3), entity(4), entity(5)]

/** The time at which tests begin. */
export const start = 1_700_000_000_000

export const by = (issuer: Entity.Entity, time = start): Rule.Issue => ({ root: root.publicKey, issuer, time })

export const grant = (
  issuer: Entity.Entity,
  holder: Entity.Entity,
  pattern: string,
  more: { mayPassOn?: boolean; expiry?: number; time?: number } = {}
): Rule.Grant => Result.getOrThrow(Rule.grant(by(issuer, more.time), { holder: holder.publicKey, pattern, ...more }))

export const passOn = { mayPassOn: true }

export const revocation = (issuer: Entity.Entity, revoked: Rule.Grant): Rule.Revocation =>
  Result.getOrThrow(Rule.revocation(by(issuer), revoked))

/** Without a text, a tombstone. */
export const signed = (
  signer: Entity.Entity,
  key: string,
  text: string | undefined,
  grants: ReadonlyArray<Rule.Grant> = [],
  time = start
): Proven => {
  const value = text === undefined ? undefined : Buffer.from(text)
  return {
    ...Result.getOrThrow(Value.sign(root.publicKey, signer, { key, value, time })),
    signerKey: signer.publicKey,
    grants
  }
}

export const forged = <A extends { readonly signature: Uint8Array }>(item: A): A => ({
  ...item,
  signature: new Uint8Array(64)
})

/** Whole numbers below a bound, from a seed. */
export const dice = (seed: number) => (bound: number): number => {
  seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0
  return Math.floor(seed / 2 ** 32 * bound)
}
