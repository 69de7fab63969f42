/**
 * What dishonest members send. They have seen all that was ever signed, and can sign as any entity but the root. So some
 * of their items are valid, and the oracle decides which.
 */
import { type Entity, Rule, Value } from "@dkv/gossip"
import { Result } from "effect"
import type { Lie } from "./Findings.ts"
import { keys, patterns } from "./Oracle.ts"
import type { Scene } from "./Scene.ts"

export interface Items {
  readonly rules: ReadonlyArray<Rule.Rule>
  readonly values: ReadonlyArray<Value.Value>
}

const floodValues = 128
const text = Buffer.from("lie")

const someGrant = ({ ledger, prng }: Scene): Rule.Grant => prng.pick(ledger.rules.filter(Rule.isGrant))

const accomplice = ({ ledger }: Scene, { holder }: Rule.Grant): Entity.Entity =>
  holder.id === ledger.root.publicKey.id ? ledger.stranger : ledger.entityOf(holder.id)

const chainTo = ({ ledger }: Scene, { signer }: Value.Value): ReadonlyArray<Rule.Grant> =>
  ledger.oracle().chains(signer).find(() => true) ?? []

/** Changes one field of a signed value, signs in the name of another, or brings a signature from another tree. */
const forge = (scene: Scene): Items => {
  const { ledger, prng, time } = scene
  const { root, stranger } = ledger
  const grant = someGrant(scene)
  const write = { key: prng.pick(keys), value: text, time }
  const { privateKey } = ledger.entityOf(grant.issuer.id) === root ? stranger : ledger.entityOf(grant.issuer.id)
  const issue = { root: root.publicKey, issuer: { ...root, privateKey }, time }
  const value = (made: Result.Result<Value.Value, string>) => ({ rules: [], values: [Result.getOrThrow(made)] })
  const rule = (made: Result.Result<Rule.Rule, string>) => ({ rules: [Result.getOrThrow(made)], values: [] })
  const changed = (change: Partial<Value.Write>) => (): Items => {
    const old = prng.pick(ledger.values.slice(-10))
    const fields = { ...old, value: old.isDeleted ? undefined : old.value, ...change }
    return { rules: [], values: [Value.make(fields, old.signer, old.signature)] }
  }
  return prng.pick<() => Items>([
    ...[{ key: write.key }, { value: text }, { value: undefined }, { time }].map(changed),
    () => value(Value.sign(root.publicKey, { publicKey: grant.holder, privateKey }, write)),
    () => value(Value.sign(stranger.publicKey, root, write)),
    () => rule(Rule.revocation(issue, grant)),
    () => rule(Rule.cutOff(issue, "/**")),
    () => ({
      ...rule(Rule.grant(issue, { holder: stranger.publicKey, pattern: "/**" })),
      values: [ledger.value(stranger, write)]
    })
  ])()
}

/** Old values with their grants, whether these were replaced, deleted, revoked or cut off. */
const replay = (scene: Scene): Items => {
  const { ledger, prng } = scene
  const value = prng.pick(ledger.values)
  return { rules: [...chainTo(scene, value), prng.pick(ledger.rules)], values: [value] }
}

/** A holder takes more than it was given: other keys, a wider grant, the chain of another, or the rights of the root. */
const widen = (scene: Scene): Items => {
  const { ledger, prng, time } = scene
  const grant = someGrant(scene)
  const holder = accomplice(scene, grant)
  const friend = prng.pick(ledger.entities.slice(-3).filter((entity) => entity !== holder))
  const by = (signer: Entity.Entity) => [ledger.value(signer, { key: prng.pick(keys), value: text, time })]
  return prng.pick<() => Items>([
    () => ({ rules: [grant], values: by(holder) }),
    () => ({ rules: [grant], values: by(ledger.stranger) }),
    () => ({
      rules: [grant, ledger.grant(holder, time, { holder: friend.publicKey, pattern: "/**" })],
      values: by(friend)
    }),
    () => ({ rules: [ledger.revocation(holder, time, someGrant(scene))], values: [] }),
    () => ({ rules: [ledger.cutOff(holder, time, prng.pick(patterns))], values: [] })
  ])()
}

/** The holder of an ended grant signs with a time at which it was valid. Sometimes the time is far ahead instead. */
const backDate = (scene: Scene): Items => {
  const { ledger, prng, time: now } = scene
  const revoked = new Map(ledger.rules.flatMap((rule) => rule._tag === "Revocation" ? [[rule.grant, rule.time]] : []))
  const endOf = ({ expiry, id }: Rule.Grant) => Math.min(expiry, revoked.get(id) ?? now, now)
  const grant = prng.shuffled(ledger.rules.filter(Rule.isGrant)).find((each) => endOf(each) < now) ?? someGrant(scene)
  const signer = accomplice(scene, grant)
  const oracle = ledger.oracle()
  const key = prng.shuffled(keys).find((each) => oracle.chains(signer.publicKey.id, each).some(() => true)) ?? keys[0]!
  const time = prng.chance(0.2) ? now + 3_600_000 : endOf(grant) - 1
  const value = ledger.value(signer, { key, value: prng.chance(0.3) ? undefined : text, time })
  return { rules: chainTo(scene, value), values: [value] }
}

/** Values that pass every check but the last. */
const flood = ({ ledger, prng, time }: Scene): Items => {
  const value = Value.make({ key: prng.pick(keys), value: text, time }, ledger.root.publicKey.id, Buffer.alloc(64))
  const signatureOf = (number: number) => Buffer.alloc(64, 0xff).fill(number, 0, 1)
  return {
    rules: [],
    values: Array.from({ length: floodValues }, (_, at) => ({ ...value, signature: signatureOf(at) }))
  }
}

export const make: Readonly<Record<Lie, (scene: Scene) => Items>> = {
  forge,
  replay,
  widen,
  "back-date": backDate,
  flood
}
