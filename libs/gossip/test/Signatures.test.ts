import { ed25519 } from "@noble/curves/ed25519.js"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import * as Fs from "node:fs"
import * as Ed25519 from "../src/grants/Ed25519.ts"
import * as Entity from "../src/grants/Entity.ts"
import * as Signatures from "../src/grants/Signatures.ts"
import * as SignatureThread from "../src/grants/SignatureThread.ts"
import { bytesOf, claimOf, craft, numberFor, order, Point, prime, torsion, withS } from "./crafting.ts"
import { dice } from "./signing.ts"

const vectors = JSON.parse(Fs.readFileSync(new URL("vectors.json", import.meta.url), "utf8"))
const bytes = (text: string) => Buffer.from(text, "hex")

const signedBy = (signer: Entity.Entity, text: string): Entity.Claim => {
  const message = Buffer.from(text)
  return { signer: signer.publicKey, message, signature: Entity.sign(signer, message) }
}
const signers = Array.from({ length: 512 }, (_, at) => Entity.fromSeed(bytesOf(BigInt(at))))
const right = signers.map((signer, at) => signedBy(signer, "m".repeat(at)))
const rsa = signedBy(Entity.generate("rsa", 2048), "m")
const [a, r] = [numberFor("a") % order, numberFor("r") % order]
const [A, R] = [Point.BASE.multiply(a), Point.BASE.multiply(r)]

const notCanonical = [prime, prime + 1n, ...[1n, prime - 1n, prime, prime + 1n].map((y) => 2n ** 255n + y)]

/** Whether the equation without the cofactor holds depends on the hash, so there are several messages. */
const weak = [...torsion.map((T) => T.toBytes()), ...notCanonical.map(bytesOf)].flatMap((T) =>
  ["0", "1", "2", "3"].flatMap((text) => [craft(0n, T, r, R.toBytes(), text), craft(a, A.toBytes(), 0n, T, text)])
)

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

  it.effect("that a key or an R of small order is wrong, in each encoding, although the equation holds", () =>
    expectAll(weak, false))

  it.effect("that those are wrong before a library decides, because @noble/curves and older Nodes accept some", () =>
    Effect.gen(function*() {
      const { verifyFast } = yield* Signatures.Signatures
      assert.deepStrictEqual(yield* verifyFast!(weak), weak.map(() => false))
      assert.isTrue(
        weak.some(({ message, signature, signer }) =>
          ed25519.verify(signature, message, Entity.ed25519KeyOf(signer)!, { zip215: false })
        )
      )
    }))

  it.effect("and the fast check leaves open only well-formed Ed25519 signatures that OpenSSL refuses", () =>
    Effect.gen(function*() {
      const { verifyFast } = yield* Signatures.Signatures
      const crafted = craft(a, A.toBytes(), r, R.add(torsion[1]!).toBytes())
      const claims = [right[0]!, rsa, crafted, withS(right[0]!, 1n), weak[0]!, { ...rsa, message: Buffer.of(0) }]
      assert.deepStrictEqual(yield* verifyFast!(claims), [true, true, undefined, undefined, false, false])
    }))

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

  it.effect("on RSA signatures", () => {
    const wrong = [64, 256, 512].map((size) => ({ ...rsa, signature: Buffer.alloc(size, 1) }))
    return Effect.andThen(expectAll([rsa], true), expectAll([{ ...rsa, message: Buffer.of(0) }, ...wrong], false))
  })

  it.effect("on each claim of a long list with both kinds of keys", () =>
    Effect.gen(function*() {
      const ofOneKey = Array.from({ length: 50 }, (_, at) => signedBy(signers[0]!, `${at}`))
      const claims = [rsa, ...right, rsa, ...ofOneKey, rsa]
      for (const wrong of [[], [0], [1], [512, 513], [514, 564], claims.keys().drop(490).take(40).toArray()]) {
        const mixed = claims.map((claim, at) => wrong.includes(at) ? { ...claim, message: Buffer.of(0) } : claim)
        assert.deepStrictEqual(yield* verify(mixed), claims.map((_, at) => !wrong.includes(at)))
      }
      assert.deepStrictEqual(yield* verify([]), [])
    }))
})

it("S = L and each y from p on are refused before any arithmetic", () => {
  const isTaken = (y: bigint, S: bigint) => Ed25519.isWellFormed(bytesOf(y), Buffer.concat([R.toBytes(), bytesOf(S)]))
  assert.deepStrictEqual([isTaken(prime - 2n, order - 1n), isTaken(prime - 2n, order)], [true, false])
  for (let y = prime; y < 2n ** 255n; y++) assert.isFalse(isTaken(y, 1n) || isTaken(y + 2n ** 255n, 1n))
})

describe("the thread", () => {
  const [holding, failing] = [right[0]!, withS(right[0]!, 1n)]

  it.live("gives each caller its own answer, also after an interrupted one", () =>
    Effect.gen(function*() {
      const thread = yield* SignatureThread.make
      yield* Fiber.interrupt(yield* Effect.forkChild(thread([holding]), { startImmediately: true }))
      const answers = yield* Effect.forEach([[failing], [holding, failing], [holding]], thread, { concurrency: 3 })
      assert.deepStrictEqual(answers, [[false], [true, false], [true]])
    }))

  it.live("starts again after a failure", () =>
    Effect.gen(function*() {
      const thread = yield* SignatureThread.make
      assert.isTrue(Exit.hasDies(yield* Effect.exit(thread([{ ...rsa, signer: { id: "", der: Buffer.of(0) } }]))))
      assert.deepStrictEqual(yield* thread([holding, rsa]), [true, true])
    }))
})
