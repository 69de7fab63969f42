import { assert, describe, it } from "@effect/vitest"
import * as Batch from "../../src/ed25519/Batch.ts"
import * as Straus from "../../src/ed25519/Straus.ts"
import { bytesOf, numberFor, order, Point, prime, torsion } from "../crafting.ts"

const holds = (terms: ReadonlyArray<readonly [Uint8Array, bigint]>) =>
  Batch.holds(Buffer.concat(terms.flatMap(([point, scalar]) => [point, bytesOf(scalar)])))
const base = Point.BASE.toBytes()

/** Points with known logarithms, and with each part of small order. */
const known = Array.from({ length: 16 }, (_, at) => {
  const logarithm = numberFor(`point ${at}`) % order
  return { logarithm, point: Point.BASE.multiply(logarithm).add(torsion[at % 8]!).toBytes() }
})

const termsMax = 2 * Batch.signaturesMax + 1

/** Checks the terms together with the one that cancels them, and with its two neighbors. */
const expectSum = (terms: ReadonlyArray<readonly [(typeof known)[number], bigint]>) => {
  const sum = terms.reduce((sum, [{ logarithm }, scalar]) => sum + scalar * logarithm, 0n)
  const encoded = terms.map(([{ point }, scalar]) => [point, scalar] as const)
  const results = [0n, 1n, order - 1n].map((error) => holds([...encoded, [base, order - (sum + error) % order]]))
  assert.deepStrictEqual(results, [true, false, false])
}

describe("an equation", () => {
  it("holds for the right sum and for no neighbor, with any number of terms", () => {
    for (const count of [2, 3, 4, 5, 6, 17, Straus.termsMax, Straus.termsMax + 1, termsMax - 1, termsMax]) {
      expectSum(
        Array.from({ length: count - 1 }, (_, at) => [known[at % 16]!, numberFor(`${count} ${at}`) % 2n ** 253n])
      )
    }
  })

  describe.each([["few", 0], ["many", Straus.termsMax]])("of %s terms", (_, count) => {
    const zeros = Array(count).fill([known[0]!, 0n])

    it("is right for scalars at the edges of digits and of their range", () => {
      const small = [0n, 1n, 15n, 16n, 17n, 31n, 32n, 33n, 63n, 64n, 2015n, 2016n, 2n ** 128n - 1n]
      const edges = [...small, 31n << 248n, 2n ** 251n, order - 1n, order, 2n ** 253n - 1n]
      for (const edge of edges) expectSum([...zeros, [known[1]!, edge]])
      expectSum([...zeros, ...edges.map((edge, at) => [known[at % 16]!, edge] as const)])
      expectSum([...zeros, ...Array(Straus.termsMax - 1).fill([known[1]!, 2n ** 253n - 1n])])
    })

    it("is right where equal points meet, with each order of signs", () => {
      // The lowest digit of 59 is -5 in both methods.
      for (let signs = 0; signs < 8; signs++) {
        expectSum([...zeros, ...[0, 1, 2].map((bit) => [known[3]!, signs >> bit & 1 ? 59n : 5n] as const)])
      }
    })
  })

  it("does not hold if a term has no point, in whichever place, even with the scalar 0", () => {
    const outcomes = new Set<boolean>()
    for (let at = 0; at < 90; at++) {
      const point = bytesOf(numberFor(`y ${at}`) % prime + (at % 2 === 0 ? 0n : 2n ** 255n))
      const [y, d] = [numberFor(`y ${at}`) % prime, Point.CURVE().d]
      const isPoint = Point.Fp.pow((y * y - 1n) * (d * y * y + 1n) % prime, (prime - 1n) / 2n) === 1n
      outcomes.add(isPoint)
      assert.strictEqual(holds([0, 1, 2].map((place) => [place === at % 3 ? point : base, 0n])), isPoint)
    }
    assert.strictEqual(outcomes.size, 2)
  })

  it("does not hold with more terms than there is room for", () => {
    const results = [termsMax, termsMax + 1].map((count) => holds(Array(count).fill([base, 0n])))
    assert.deepStrictEqual(results, [true, false])
  })
})
