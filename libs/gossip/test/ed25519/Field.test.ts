import { assert, describe, it } from "@effect/vitest"
import { Assembler, i32 } from "../../src/ed25519/Assembler.ts"
import { instantiate } from "../../src/ed25519/Equation.ts"
import * as Field from "../../src/ed25519/Field.ts"
import { dice } from "../signing.ts"
import { numberFor, prime } from "../crafting.ts"

const { boundMax, limbCount, pairBytes, startOf } = Field
const limbs = Array.from({ length: limbCount }, (_, at) => at)
const modulo = (number: bigint) => (number % prime + prime) % prime
const sumOf = (number: ReadonlyArray<number>) => number.reduce((sum, limb) => sum + BigInt(limb), 0n)

/** The largest limb of a bound, in its own unit. */
const largest = (bound: number, at: number) => Math.floor(1.01 * bound * 2 ** (startOf(at + 1) - startOf(at) - 1))

/** Runs an operation on the pairs (x, y) and (y, x). If its result is a pair, `limbs` has lane 0. */
const compile = (bounds: [number, number], write: (field: Field.Field, a: Field.Pair, b: Field.Pair) => any) => {
  const code = new Assembler()
  const [a, b] = bounds.map((bound) => ({ address: code.reserve(pairBytes), bound }))
  const field = Field.make(code)
  code.define(() => {
    const result = write(field, a!, b!)
    return result.address ?? result
  })
  const { main, memory } = instantiate(code.finish())
  const doubles = new Float64Array(memory.buffer)
  return (x: ReadonlyArray<number>, y: ReadonlyArray<number>) => {
    doubles.set([...limbs.flatMap((at) => [x[at]!, y[at]!]), ...limbs.flatMap((at) => [y[at]!, x[at]!])])
    const result = main(0)
    return { result, limbs: limbs.map((at) => doubles[result / 8 + 2 * at]!) }
  }
}

describe("the field", () => {
  it("no column of a product can lose a bit, and the carries bring each limb within its bound", () => {
    const columns = limbs.map((column) =>
      limbs.reduce((sum, i) => {
        const j = (limbCount + column - i) % limbCount
        const factor = (i > column ? 19 * 2 ** -255 : 1) * 2 ** (startOf(i) + startOf(j) - startOf(column))
        assert.isTrue(Number.isInteger(factor))
        return sum + boundMax * factor * largest(1, i) * largest(1, j)
      }, 0)
    )
    for (const at of Field.carryOrder) {
      const [next, unit] = [(at + 1) % limbCount, 2 ** (startOf(at + 1) - startOf(at))]
      columns[next]! += (next === 0 ? 19 : 1) * Math.ceil(columns[at]! / unit)
      assert.isBelow(Math.max(...columns), 2 ** 53)
      columns[at] = unit / 2
    }
    for (const at of limbs) assert.isAtMost(columns[at]!, largest(1, at))
  })

  it("products and squares are exact, also with the largest limbs that are allowed", () => {
    const roll = dice(1)
    const number = (bound: number, round: number) =>
      limbs.map((at) => {
        const size = round % 4 === 3 ? roll(largest(bound, at)) : largest(bound, at) - roll(4)
        return (round % 4 === 0 || roll(2) === 0 ? size : -size) * 2 ** startOf(at)
      })
    for (const [bounds, isSquare] of [[[16, 1], false], [[2, 8], false], [[4, 4], false], [[4, 4], true]] as const) {
      const run = compile([...bounds], (field, a, b) => isSquare ? field.square(a) : field.multiply(a, b))
      for (let round = 0; round < 400; round++) {
        const [x, y] = [number(bounds[0], round), number(bounds[1], round)]
        const product = run(x, y).limbs
        assert.strictEqual(modulo(sumOf(product)), modulo(sumOf(x) * sumOf(isSquare ? x : y)))
        assert.isTrue(product.every((limb, at) => Math.abs(limb) <= largest(1, at) * 2 ** startOf(at)))
      }
    }
  })

  it("zero and parity are those of the number from 0 to p - 1, whatever its form", () => {
    const limbsOf = (number: bigint) =>
      limbs.map((at) => {
        const high = number >> BigInt(startOf(at))
        return Number(at === limbCount - 1 ? high : BigInt.asUintN(startOf(at + 1) - startOf(at), high)) *
          2 ** startOf(at)
      })
    const rests = [0n, 1n, 2n, 19n, 2n ** 22n, 2n ** 234n, 2n ** 254n, prime / 2n, numberFor("rest") % prime]
    const numbers = rests.flatMap((rest) => [-3n, -1n, 0n, 1n, 3n].flatMap((n) => [n * prime + rest, n * prime - rest]))
    for (const lane of [0, 1] as const) {
      const isZero = compile([8, 8], (field, a) => field.isZero(a, lane))
      const isOdd = compile([8, 8], (field, a) => field.isOdd(a, lane))
      for (const number of numbers) {
        const [own, other] = [limbsOf(number), limbsOf(number + 1n)]
        const [x, y] = lane === 0 ? [own, other] : [other, own]
        assert.strictEqual(isZero(x, y).result, Number(modulo(number) === 0n))
        assert.strictEqual(isOdd(x, y).result, Number(modulo(number) % 2n))
      }
    }
  })

  it("the bound of each result covers its limbs", () => {
    const full = limbs.map((at) => largest(2, at) * 2 ** startOf(at))
    const operations: ReadonlyArray<Parameters<typeof compile>[1]> = [
      (field, a, b) => field.add(a, b),
      (field, a, b) => field.subtract(a, field.subtract(field.constant(0n), b)),
      (field, a) => field.pick(a, 1, field.mix(a), 0),
      (field, a) => field.pick(field.mix(a), 1, field.constant(0n), 0),
      (field) => field.constant(2n ** 255n - 1n),
      (field) => field.decode(field.constant(0n).address, field.constant(0n).address)
    ]
    const bounds = operations.map((operation) => {
      let bound = 0
      const run = compile([2, 2], (...parameters) => {
        const result = operation(...parameters)
        bound = result.bound
        return result
      })
      assert.isTrue(run(full, full).limbs.every((limb, at) => Math.abs(limb) <= largest(bound, at) * 2 ** startOf(at)))
      return bound
    })
    assert.deepStrictEqual(bounds, [4, 4, 4, 4, 2, 2])
  })

  it("code that could lose a bit is refused", () => {
    assert.throws(() => compile([4, 5], (field, a, b) => field.multiply(a, b)), RangeError)
    assert.throws(() => compile([5, 1], (field, a) => field.square(a)), RangeError)
    assert.throws(() => compile([1, 1], (field, a, b) => field.add(a, b, { address: i32.of(0), bound: 1 })), RangeError)
  })
})
