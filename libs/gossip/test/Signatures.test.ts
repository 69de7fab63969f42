import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Logger } from "effect"
import * as Fs from "node:fs"
import * as Batch from "../src/ed25519/Batch.ts"
import * as Signature from "../src/ed25519/Signature.ts"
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
const signers = Array.from({ length: Batch.signaturesMax }, (_, at) => Entity.fromSeed(bytesOf(BigInt(at))))
const right = signers.map((signer, at) => signedBy(signer, "m".repeat(at)))
const rsa = signedBy(Entity.generate("rsa", 2048), "m")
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

const equationOf = (claims: ReadonlyArray<Entity.Claim>) => {
  const keys = new Map(claims.map(({ signer }) => [signer.id, Entity.ed25519KeyOf(signer)!]))
  return Batch.equationOf(
    claims.map(({ message, signature, signer }) => Signature.parse(keys.get(signer.id)!, message, signature)!)
  )
}

it("S = L and each y from p on are refused before any arithmetic", () => {
  const isTaken = (y: bigint, S: bigint) =>
    Signature.parse(bytesOf(y), Buffer.of(), Buffer.concat([R.toBytes(), bytesOf(S)])) !== undefined
  assert.deepStrictEqual([isTaken(prime - 2n, order - 1n), isTaken(prime - 2n, order)], [true, false])
  for (let y = prime; y < 2n ** 255n; y++) assert.isFalse(isTaken(y, 1n) || isTaken(y + 2n ** 255n, 1n))
})

describe("a batch", () => {
  const holds = (claims: ReadonlyArray<Entity.Claim>) => Batch.holds(equationOf(claims))

  it("of right signatures holds, so that they are not checked one by one", () => {
    const crafted = torsion.map((T) => craft(a, A.add(T).toBytes(), r, R.add(T).toBytes()))
    for (const count of [2, 100, right.length]) assert.isTrue(holds(right.slice(0, count)))
    assert.isTrue(holds([...crafted, ...crafted, ...right.slice(0, 3)]))
  })

  it("does not hold with one wrong signature, in whichever place", () => {
    for (const at of [0, 1, 2, 255, 510, 511]) assert.isFalse(holds(right.with(at, withS(right[at]!, 1n))))
  })

  it("does not hold with two errors that cancel each other", () => {
    assert.isFalse(holds([withS(right[0]!, 1n), withS(right[1]!, -1n)]))
    assert.isFalse(holds([withS(right[0]!, 1n), withS(right[0]!, -1n)]))
  })

  it("has new factors of 128 bits each time, because a forger who knows them can cancel his errors", () => {
    const factors = [2, 3, 512, 512].flatMap((count) => {
      const terms = equationOf(right.slice(0, count))
      return Array.from(
        { length: count },
        (_, at) => Signature.readNumber(new DataView(terms.buffer, terms.byteOffset), 64 * at + 32, 32)
      )
    })
    assert.strictEqual(new Set(factors).size, factors.length)
    assert.deepStrictEqual([factors.reduce((x, y) => x | y), factors.reduce((x, y) => x & y)], [2n ** 128n - 1n, 0n])
  })
})

describe("the thread", () => {
  const [holding, failing] = [equationOf(right), equationOf(right.with(0, withS(right[0]!, 1n)))]

  it.live("gives each caller its own answer, also after an interrupted one", () =>
    Effect.gen(function*() {
      const thread = yield* SignatureThread.make
      yield* Fiber.interrupt(yield* Effect.forkChild(thread([holding]), { startImmediately: true }))
      const answers = yield* Effect.forEach([[failing], [holding, failing], [holding]], thread, { concurrency: 3 })
      assert.deepStrictEqual(answers, [[false], [true, false], [true]])
    }))

  it.live("takes the largest equation, in which each signature has a key of its own", () =>
    Effect.gen(function*() {
      const thread = yield* SignatureThread.make
      assert.strictEqual(holding.length, 64 * (2 * Batch.signaturesMax + 1))
      assert.deepStrictEqual(yield* thread([holding, failing, holding]), [true, false, true])
    }))

  it.live("starts again after a failure", () =>
    Effect.gen(function*() {
      const thread = yield* SignatureThread.make
      assert.isTrue(Exit.hasDies(yield* Effect.exit(thread([{ ...rsa, signer: { id: "", der: Buffer.of(0) } }]))))
      assert.deepStrictEqual(yield* thread([holding, rsa]), [true, true])
    }))
})

it.live("a process that cannot run the WebAssembly program warns once, and verifies with pauses", () =>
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
    assert.isTrue((yield* Signatures.Signatures).isSlow?.())
    const turns = { count: 0 }
    yield* Effect.forkChild(Effect.forever(Effect.map(Effect.sleep(1), () => turns.count++)))
    yield* verify(Array(40).fill(withS(right[1]!, 1n)))
    assert.isAbove(turns.count, 0)
  }).pipe(Effect.provide(Signatures.layerWorker)))
