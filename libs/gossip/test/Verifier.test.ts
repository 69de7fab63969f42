import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Signatures } from "../src/grants/Signatures.ts"
import * as Verifier from "../src/grants/Verifier.ts"
import * as Limits from "../src/Limits.ts"
import { root } from "./signing.ts"

/** Its text is its message and its signature. It is wrong if that begins with "wrong". Its last word is its body. */
const claimOf = (text: string): Verifier.Claim => ({
  bodyHash: text.split(" ").at(-1)!,
  signer: root.publicKey,
  message: Buffer.from(text),
  signature: Buffer.from(text, "latin1")
})

const make = Effect.fnUntraced(function*(isSlow = false) {
  const batches: Array<Array<string>> = []
  const verifier = yield* Effect.provideService(Verifier.make, Signatures, {
    isSlow: () => isSlow,
    verify: (claims) =>
      Effect.sync(() => {
        batches.push(claims.map(({ message }) => String(message)))
        return batches.at(-1)!.map((text) => !text.startsWith("wrong"))
      })
  })
  return { batches, verify: (sender: string, texts: ReadonlyArray<string>) => verifier(sender, texts.map(claimOf)) }
})

it.effect("the cache answers for a known claim, until it is full", () =>
  Effect.gen(function*() {
    const { batches, verify } = yield* make()
    yield* Effect.replicateEffect(verify("a", ["first"]), 2)
    assert.strictEqual(batches.length, 1)
    yield* verify("a", Array.from({ length: Limits.cachedSignaturesMax }, (_, at) => `${at}`))
    yield* verify("a", ["first"])
    assert.deepStrictEqual(batches.at(-1), ["first"])
  }))

it.effect("the result for a body does not count for another signature of it, in the same batch or later", () =>
  Effect.gen(function*() {
    const { batches, verify } = yield* make()
    const texts = ["body", "body", "wrong body", "wrong body", "body"]
    assert.deepStrictEqual(yield* verify("a", texts), [true, true, false, false, true])
    assert.deepStrictEqual(batches, [["body", "wrong body", "body"]])
    assert.deepStrictEqual([yield* verify("a", ["wrong body"]), yield* verify("b", ["body"])], [[false], [true]])
  }))

it.effect("the cache tells signatures apart whose bytes are not UTF-8", () =>
  Effect.gen(function*() {
    const { batches, verify } = yield* make()
    yield* verify("a", ["\x80 body", "\x81 body"])
    assert.strictEqual(batches[0]!.length, 2)
  }))

it.effect("where verification is slow, a sender waits for only a few signatures of another", () =>
  Effect.gen(function*() {
    const { batches, verify } = yield* make(true)
    const many = Array.from({ length: 100 }, (_, at) => `${at}`)
    yield* Effect.all([verify("a", many), verify("b", ["b"])], { concurrency: 2 })
    assert.include(batches[0]!, "b")
    assert.isTrue(batches.every(({ length }) => length <= Limits.slowTurnSignaturesMax))
  }))
