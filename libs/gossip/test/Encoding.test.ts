import { assert, describe, it } from "@effect/vitest"
import { Result } from "effect"
import * as Crypto from "node:crypto"
import * as Fs from "node:fs"
import { attempt, decode, hex, sha256 } from "../src/Bytes.ts"
import * as Entity from "../src/grants/Entity.ts"
import * as Proof from "../src/grants/Proof.ts"
import * as Rule from "../src/grants/Rule.ts"
import * as Value from "../src/grants/Value.ts"
import * as Messages from "../src/sync/Messages.ts"
import { DigestTree } from "../src/tree/DigestTree.ts"
import { alice, bob, by, dice, forged, grant, revocation, root, signed, start, stranger } from "./signing.ts"

const vectors = JSON.parse(Fs.readFileSync(new URL("vectors.json", import.meta.url), "utf8"))
const bytes = (text: string) => Buffer.from(text, "hex")
const publicOf = (name: string) => Entity.publicFromDer(bytes(vectors.entities[name].publicKey))
const issueOf = ({ signer, time }: any) => by(Entity.fromSeed(bytes(vectors.entities[signer].seed)), time)
const ruleOf = ({ body, signature }: any) => Rule.parse(bytes(body), bytes(signature))
const valueOf = ({ key, signature, signer, time, value }: any): Proof.Proven => ({
  ...Value.make(
    { key, time, value: value === null ? undefined : Buffer.from(value) },
    publicOf(signer).id,
    bytes(signature)
  ),
  signerKey: publicOf(signer),
  grants: vectors.grants.map(ruleOf)
})
const faultOf = <A>(result: Result.Result<A, string>) => Result.isFailure(result) ? result.failure : "no fault"

describe("the test vectors", () => {
  it("rules have exactly these bodies and signatures", () => {
    const same = (vector: any, made: Result.Result<Rule.Rule, string>) => {
      assert.deepStrictEqual(Result.getOrThrow(made), ruleOf(vector))
      assert.strictEqual(hex(ruleOf(vector).id), vector.hash)
    }
    for (const one of vectors.grants) {
      same(one, Rule.grant(issueOf(one), { ...one, holder: publicOf(one.holder), expiry: one.expiry || undefined }))
    }
    for (const one of vectors.revocations) {
      same(one, Rule.revocation(issueOf(one), ruleOf(vectors.grants[one.grant]) as Rule.Grant))
    }
    for (const one of vectors.cutOffs) same(one, Rule.cutOff(issueOf(one), one.pattern))
  })

  it("values and rules are verified with the root's public key alone, and with no other", () => {
    for (const one of vectors.values) {
      assert.deepStrictEqual(Value.encodeBody(valueOf(one)), bytes(one.body))
      assert.isUndefined(Proof.fault(publicOf("root"), valueOf(one), start))
      assert.isDefined(Proof.fault(publicOf("alice"), valueOf(one), start))
    }
    for (const one of [...vectors.grants, ...vectors.revocations, ...vectors.cutOffs]) {
      assert.isTrue(Entity.verify(Rule.claimOf(publicOf("root"), ruleOf(one))))
      assert.isFalse(Entity.verify(Rule.claimOf(publicOf("alice"), ruleOf(one))))
    }
  })

  it("trees have exactly these digests", () => {
    for (const { count, digest } of vectors.digests) {
      const tree = new DigestTree()
      for (let at = 0; at < count; at++) {
        const body = { key: `/${at}`, time: 1, isDeleted: false, signer: root.publicKey.id, valueHash: sha256("v") }
        tree.set({ name: body.key, hash: Value.hashOf(body) })
      }
      assert.strictEqual(hex(tree.digest()), digest)
    }
  })
})

describe("parsers", () => {
  it("a grant to its own issuer, with a bad pattern or with a bad key is refused", () => {
    const terms = { holder: alice.publicKey, pattern: "/a" }
    assert.include(faultOf(Rule.grant(by(alice), terms)), "cannot be its holder")
    assert.include(faultOf(Rule.grant(by(root), { ...terms, pattern: "/[a" })), "without a ]")
    assert.include(faultOf(Rule.grant(by(root), { ...terms, holder: { id: "", der: Buffer.alloc(44) } })), "neither")
    assert.include(faultOf(Rule.grant(by(root), { ...terms, expiry: start })), "expires before")
  })

  it("a revocation that is not later than its grant is refused", () => {
    const { body, signature } = revocation(root, grant(root, alice, "/a"))
    const early = Buffer.from(body)
    early.writeUIntBE(start, 1, 6)
    assert.include(faultOf(attempt(() => Rule.parse(early, signature))), "not later")
  })

  it("RSA keys have 2048 to 4096 bits and the exponent 65537", () => {
    const isTaken = (bits: number, e = "AQAB") => {
      const n = bytes(((1n << BigInt(bits)) - 1n).toString(16).padStart(2 * Math.ceil(bits / 8), "0")).toString(
        "base64url"
      )
      const key = Crypto.createPublicKey({ key: { kty: "RSA", n, e }, format: "jwk" })
      return Result.isSuccess(Entity.publicFromPem(key.export({ format: "pem", type: "spki" }).toString()))
    }
    assert.deepStrictEqual([1024, 2047, 2048, 2049, 4096, 4097].filter((bits) => isTaken(bits)), [2048, 2049, 4096])
    assert.isFalse(isTaken(2048, "Aw"))
  })

  it("key files are read with CRLF, and with PKCS #1 under the label of PKCS #8", () => {
    const rsa = Entity.generate("rsa", 2048)
    const file = rsa.privateKey.export({ format: "pem", type: "pkcs1" }).toString().replaceAll("RSA ", "")
    assert.strictEqual(
      Result.getOrThrow(Entity.fromPem(`\ufeff${file.replaceAll("\n", "\r\n")}`)).publicKey.id,
      rsa.publicKey.id
    )
    assert.strictEqual(Entity.publicFromBytes(Buffer.from(Entity.publicToPem(rsa.publicKey))).id, rsa.publicKey.id)
    assert.include(faultOf(Entity.publicFromPem(Entity.toPem(rsa))), "has the label PRIVATE KEY")
  })

  it("a damaged message is refused, or has exactly one encoding", () => {
    const roll = dice(2)
    const given = grant(root, alice, "/a/{b,[c-d]}*")
    const items = {
      rules: [given, revocation(root, given)],
      values: [signed(bob, "/a/b", "x"), forged(signed(stranger, "/é", undefined))]
    }
    const samples: ReadonlyArray<readonly [Messages.Message<any>, unknown]> = [
      [Messages.push, items],
      [Messages.announce, { rules: given.id, values: given.id }],
      [Messages.describe, { part: "values", ranges: [{ depth: 2, digits: 77 }] }],
      [{ ...Messages.describe.answer, type: 0 }, [{
        _tag: "Leaf",
        entries: [{ name: "/a", hash: given.id, order: 1 }]
      }]],
      [Messages.fetch, { part: "rules", names: ["/a", "/b"] }]
    ]
    for (const [message, sample] of samples) {
      const outcomes = new Set<string>()
      for (let round = 0; round < 1500; round++) {
        const whole = Messages.encode(message, sample).subarray(1)
        whole[roll(whole.length)] = roll(256)
        const damaged = roll(10) === 0 ? whole.subarray(0, roll(whole.length)) : whole
        const result = decode(damaged, message.read)
        outcomes.add(result._tag)
        if (Result.isSuccess(result)) {
          assert.strictEqual(Buffer.compare(Messages.encode(message, result.success).subarray(1), damaged), 0)
        }
      }
      assert.strictEqual(outcomes.size, 2)
    }
  })
})
