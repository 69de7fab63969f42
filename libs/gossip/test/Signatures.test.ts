import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import * as Fs from "node:fs"
import * as Batch from "../src/ed25519/Batch.ts"
import * as Signature from "../src/ed25519/Signature.ts"
import * as Entity from "../src/grants/Entity.ts"
import * as Signatures from "../src/grants/Signatures.ts"
import { bytesOf, claimOf, craft, numberFor, order, Point, prime, torsion, withS } from "./ed25519/crafting.ts"
import { dice, entity } from "./signing.ts"

const vectors = JSON.parse(Fs.readFileSync(new URL("vectors.json", import.meta.url), "utf8"))
const bytes = (text: string) => Buffer.from(text, "hex")

const signedBy = (signer: Entity.Entity, text: string): Entity.Claim => {
  const message = Buffer.from(text)
  return { signer: signer.publicKey, message, signature: Entity.sign(signer, message) }
}
const signers = Array.from({ length: Batch.signaturesMax }, (_, at) => entity(at))
const right = signers.map((signer, at) => signedBy(signer, "m".repeat(at)))
const [a, r] = [numberFor("a") % order, numberFor("r") % order]
const [A, R] = [Point.BASE.multiply(a), Point.BASE.multiply(r)]

const verify = (claims: ReadonlyArray<Entity.Claim>) => Signatures.Signatures.use(({ verify }) => verify(claims))

/** For a client, on this thread, alone on the other thread, and there beside a right signature. */
const expectAll = Effect.fnUntraced(function*(claims: ReadonlyArray<Entity.Claim>, isRight: boolean) {
  for (const claim of claims) {
    const onThread = [...yield* verify([claim]), ...yield* verify([claim, right[0]!])]
    const results = [Entity.verify(claim), Signatures.verifyInline(claim), ...onThread]
    assert.deepStrictEqual(results, [isRight, isRight, isRight, isRight, true])
  }
})

it.layer(Signatures.layerWorker, { excludeTestServices: true })("members and clients agree", (it) => {
  it.effect("on the test vectors", () =>
    Effect.forEach(
      vectors.ed25519 as Array<any>,
      ({ isRight, key, message, signature }) =>
        expectAll([claimOf(bytes(key), bytes(message), bytes(signature))], isRight)
    ))

  it.effect("that a part of small order in the key or in R does not matter", () =>
    expectAll(
      torsion.flatMap((
        T
      ) => [craft(a, A.add(T).toBytes(), r, R.toBytes()), craft(a, A.toBytes(), r, R.add(T).toBytes())]),
      true
    ))

  it.effect("that a key or an R of small order is wrong, in each encoding, although the equation holds", () => {
    const others = [
      prime,
      prime + 1n,
      2n ** 255n + 1n,
      2n ** 255n + prime - 1n,
      2n ** 255n + prime,
      2n ** 255n + prime + 1n
    ]
    const weak = [...torsion.map((T) => T.toBytes()), ...others.map(bytesOf)]
    return expectAll(weak.flatMap((T) => [craft(0n, T, r, R.toBytes()), craft(a, A.toBytes(), 0n, T)]), false)
  })

  it.effect("that S + L is wrong, and so is a signature of another size", () => {
    const claim = right[1]!
    const long = Buffer.concat([claim.signature, Buffer.alloc(192)])
    const resized = [63, 65, 256].map((size) => ({ ...claim, signature: long.subarray(0, size) }))
    return expectAll([withS(claim, order), ...resized], false)
  })

  it.effect("on damaged keys, messages and signatures", () => {
    const roll = dice(1)
    const flipped = (bytes: Uint8Array, from = 0) => {
      const copy = Buffer.from(bytes)
      copy[from + roll(copy.length - from)]! ^= 1 << roll(8)
      return copy
    }
    const damaged = right.slice(1, 13).flatMap((claim) => [
      { ...claim, signer: Entity.publicFromDer(flipped(claim.signer.der, 12)) },
      { ...claim, message: flipped(claim.message) },
      { ...claim, signature: flipped(claim.signature) }
    ])
    return expectAll(damaged, false)
  })

  it.effect("on each claim of a long list with both kinds of keys", () =>
    Effect.gen(function*() {
      const rsa = signedBy(Entity.generate("rsa", 2048), "m")
      const ofOneKey = Array.from({ length: 200 }, (_, at) => signedBy(signers[0]!, `${at}`))
      const claims = [rsa, ...right, rsa, ...ofOneKey, rsa]
      for (const wrong of [[], [0], [1], [128, 129], [130, 330]]) {
        const mixed = claims.map((claim, at) => wrong.includes(at) ? { ...claim, message: Buffer.of(0) } : claim)
        assert.deepStrictEqual(yield* verify(mixed), claims.map((_, at) => !wrong.includes(at)))
      }
      assert.deepStrictEqual(yield* verify([]), [])
    }))
})

describe("a batch", () => {
  const holds = (claims: ReadonlyArray<Entity.Claim>) => {
    const keys = new Map(claims.map(({ signer }) => [signer.id, Entity.ed25519KeyOf(signer)!]))
    return Batch.holds(Batch.equationOf(
      claims.map(({ message, signature, signer }) => Signature.parse(keys.get(signer.id)!, message, signature)!)
    ))
  }

  it("of right signatures holds, so that they are not checked one by one", () => {
    const crafted = torsion.map((T) => craft(a, A.add(T).toBytes(), r, R.add(T).toBytes()))
    assert.isTrue(holds(right))
    assert.isTrue(holds([...crafted, ...crafted, ...right.slice(0, 3)]))
  })

  it("does not hold with one wrong signature, in whichever place", () => {
    for (const at of [0, 1, 2, 63, 64, 126, 127]) assert.isFalse(holds(right.with(at, withS(right[at]!, 1n))))
  })

  it("does not hold with two errors that cancel each other", () => {
    assert.isFalse(holds([withS(right[0]!, 1n), withS(right[1]!, -1n)]))
    assert.isFalse(holds([withS(right[0]!, 1n), withS(right[0]!, -1n)]))
  })

  it("has new factors each time, because a forger who knows them can cancel his errors", () => {
    const signature = Signature.parse(A.toBytes(), Buffer.of(), right[0]!.signature)!
    const equations = [1, 2].map(() => Buffer.from(Batch.equationOf([signature, signature])))
    const halves = equations.flatMap((terms) => [32, 40, 96, 104].map((at) => terms.readBigUInt64LE(at)))
    assert.strictEqual(new Set(halves).size, 8)
  })
})

it.live("a process that cannot run the WebAssembly program warns once, and still verifies", () =>
  Effect.gen(function*() {
    const log: Array<string> = []
    const breakOrMend = Effect.sync(() => Batch.program()[0]! ^= 1)
    yield* Effect.acquireRelease(breakOrMend, () => breakOrMend)
    const results = yield* Effect.replicateEffect(verify([right[0]!, withS(right[1]!, 1n)]), 2).pipe(
      Effect.provideService(Logger.CurrentLoggers, new Set([Logger.make(({ message }) => log.push(String(message)))]))
    )
    assert.deepStrictEqual(results, [[true, false], [true, false]])
    assert.strictEqual(log.length, 1)
    assert.include(log[0], "verified slowly")
  }).pipe(Effect.provide(Signatures.layerWorker)))
