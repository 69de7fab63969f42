import { assert, describe, it } from "@effect/vitest"
import * as Batch from "../../src/ed25519/Batch.ts"
import { bytesOf, numberFor, order, Point, prime, torsion } from "./crafting.ts"

const holds = (terms: ReadonlyArray<readonly [Uint8Array, bigint]>) =>
  Batch.holds(Buffer.concat(terms.flatMap(([point, scalar]) => [point, bytesOf(scalar)])))
const base = Point.BASE.toBytes()

/** Points with known logarithms, and with each part of small order. */
const known = Array.from({ length: 16 }, (_, at) => {
  const logarithm = numberFor(`point ${at}`) % order
  return { logarithm, point: Point.BASE.multiply(logarithm).add(torsion[at % 8]!).toBytes() }
})

describe("an equation", () => {
  it("holds for the right sum and for no neighbor, with any scalars and any number of terms", () => {
    const edges = [0n, 1n, 15n, 16n, 17n, 31n, 2n ** 128n - 1n, order - 1n, order, 31n << 248n, 2n ** 253n - 1n]
    const lists = [
      ...edges.map((edge) => [edge]),
      edges,
      Array<bigint>(256).fill(2n ** 253n - 1n),
      ...[1, 2, 3, 4, 5, 16, 255, 256].map((length) =>
        Array.from({ length }, (_, at) => numberFor(`scalar ${length} ${at}`) % 2n ** 253n)
      )
    ]
    for (const scalars of lists) {
      const terms = scalars.map((scalar, at) => [known[at % 16]!.point, scalar] as const)
      const sum = scalars.reduce((sum, scalar, at) => sum + scalar * known[at % 16]!.logarithm, 0n)
      const results = [0n, 1n, order - 1n].map((error) => holds([...terms, [base, order - (sum + error) % order]]))
      assert.deepStrictEqual(results, [true, false, false])
    }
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
    const termsMax = 2 * Batch.signaturesMax + 1
    const results = [termsMax, termsMax + 1].map((count) => holds(Array(count).fill([base, 0n])))
    assert.deepStrictEqual(results, [true, false])
  })
})
