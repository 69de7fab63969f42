/**
 * Writes the code for pairs of numbers modulo p = 2^255 - 19. All input is public, so the time may depend on it.
 *
 * A number is the sum of 12 doubles, and limb i is a multiple of 2^ceil(21.25 i) (Bernstein, "Curve25519", 2006, section
 * 4). No product or sum needs more than the 53 bits of a double, so nothing is rounded but the carries. Sums are not
 * carried, and their limbs grow. So each pair has a bound, and code that could lose a bit is refused when it is written.
 */
import { type Assembler, type Code, f64x2, i32, type Lane, type Variable } from "./Assembler.ts"

export const limbCount = 12
export const pairBytes: number = 16 * limbCount

export interface Pair {
  readonly address: Code
  /** The size of each limb is at most 1.01 · bound · half the unit of the next limb. A product has the bound 1. */
  readonly bound: number
}

/** Each operation adds a statement to the present function. It writes to `into`, or to memory of its own. */
export interface Field {
  readonly constant: (lane0: bigint, lane1?: bigint) => Pair
  /** The low 255 bits at two addresses, little-endian. It reads 33 bytes at each. */
  readonly decode: (bytes0: Code, bytes1: Code) => Pair
  readonly add: (a: Pair, b: Pair, into?: Pair) => Pair
  readonly subtract: (a: Pair, b: Pair, into?: Pair) => Pair
  readonly multiply: (a: Pair, b: Pair, into?: Pair) => Pair
  /** Squares so many times. */
  readonly square: (a: Pair, times?: number) => Pair
  /** Makes (y - x, y + x) of (x, y). */
  readonly mix: (a: Pair, into?: Pair) => Pair
  /** Lane `i` of `a`, and lane `j` of `b`. */
  readonly pick: (a: Pair, i: Lane, b: Pair, j: Lane) => Pair
  /** These two return 0 or 1, for the number from 0 to p - 1. */
  readonly isZero: (a: Pair, lane: Lane) => Code
  readonly isOdd: (a: Pair, lane: Lane) => Code
}

/** The limit for the product of the bounds of two factors. A test computes that this leaves all columns exact. */
export const boundMax = 16

/** The first bit of a limb. */
export const startOf = (limb: number): number => Math.ceil(255 * limb / limbCount)

/** The limbs that pass on their high bits. Four chains run side by side, and each ends one limb into the next. */
export const carryOrder: ReadonlyArray<number> = [0, 3, 6, 9, 1, 4, 7, 10, 2, 5, 8, 11, 3, 6, 9, 0]

const limbs = Array.from({ length: limbCount }, (_, at) => at)
const widthOf = (limb: number): number => startOf(limb + 1) - startOf(limb)

export const make = (code: Assembler): Field => {
  const routines = defineRoutines(code)

  const within = (bound: number, most: number): number => {
    if (bound > most) throw new RangeError(`a pair has the bound ${bound}, and the limit is ${most}`)
    return bound
  }
  const call = (routine: (into: Code) => Code, bound: number, into?: Pair): Pair => {
    const address = into?.address ?? code.reserve(pairBytes)
    code.run(routine(address))
    return { address, bound: within(bound, into?.bound ?? boundMax) }
  }
  const carried = (a: Pair): Array<Code> => {
    const { address } = call((to) => routines.carry(to, a.address), 1)
    return limbs.map((at) => limbAt(address, at))
  }

  return {
    constant: (lane0, lane1 = lane0) => {
      const bytes = Buffer.alloc(pairBytes)
      for (const at of limbs) {
        bytes.writeDoubleLE(limbOf(lane0, at), 16 * at)
        bytes.writeDoubleLE(limbOf(lane1, at), 16 * at + 8)
      }
      return { address: code.constant(bytes), bound: lane0 === 0n && lane1 === 0n ? 0 : 2 }
    },
    decode: (bytes0, bytes1) => call((to) => routines.decode(to, bytes0, bytes1), 2),
    add: (a, b, into) => call((to) => routines.add(to, a.address, b.address), a.bound + b.bound, into),
    subtract: (a, b, into) => call((to) => routines.subtract(to, a.address, b.address), a.bound + b.bound, into),
    multiply: (a, b, into) => {
      within(a.bound * b.bound, boundMax)
      return call((to) => routines.multiply(to, a.address, b.address), 1, into)
    },
    square: (a, times = 1) => {
      within(a.bound * a.bound, boundMax)
      const result = call((to) => routines.square(to, a.address), 1)
      if (times > 1) code.repeat(i32.of(times - 1), () => code.run(routines.square(result.address, result.address)))
      return result
    },
    mix: (a, into) => call((to) => routines.mix(to, a.address), 2 * a.bound, into),
    pick: (a, i, b, j) => call((to) => routines.pick[i][j](to, a.address, b.address), Math.max(a.bound, b.bound)),
    // A carried number lies between -p and p, and its highest limb that is not 0 outweighs all below it.
    isZero: (a, lane) => f64x2.isTrue(f64x2.isEqual(sumOf(carried(a)), code.doubles(0)), lane),
    isOdd: (a, lane) => {
      const number = carried(a)
      const isEven = f64x2.isEqual(rounded(number[0]!, code.doubles(rounderOf(1))), number[0]!)
      const isNegative = f64x2.isLess(sumOf(number), code.doubles(0))
      return i32.xor(i32.not(f64x2.isTrue(isEven, lane)), f64x2.isTrue(isNegative, lane))
    }
  }
}

const limbOf = (number: bigint, at: number): number =>
  Number(BigInt.asUintN(widthOf(at), number >> BigInt(startOf(at)))) * 2 ** startOf(at)

const limbAt = (address: Code, at: number): Code => f64x2.load(address, 16 * at)

const sumOf = (values: ReadonlyArray<Code>): Code => values.reduce((sum, value) => f64x2.add(sum, value))

/** Adding this constant rounds away the bits below 2^bit. */
const rounderOf = (bit: number): number => 3 * 2 ** (51 + bit)

/** To the nearest multiple of the rounder's 2^bit. */
const rounded = (value: Code, rounder: Code): Code => f64x2.subtract(f64x2.add(value, rounder), rounder)

type Limbs = ReadonlyArray<Variable>

/** The parameters are addresses. `into` may be that of another parameter. */
const defineRoutines = (code: Assembler) => {
  const variable = (value: Code): Variable => code.variable("f64x2", value)
  const load = (address: Code): Limbs => limbs.map((at) => variable(limbAt(address, at)))
  const store = (into: Code, limbOf: (at: number) => Code): void => {
    for (const at of limbs) code.run(f64x2.store(into, 16 * at, limbOf(at)))
  }
  const save = (into: Code, number: Limbs): void => store(into, (at) => number[at]!.get)

  /** Brings what is above 2^255 back to the low limbs, because 2^255 is 19. */
  const wrap = code.doubles(19 * 2 ** -255)
  const rounders = limbs.map((at) => code.doubles(rounderOf(startOf(at + 1))))

  const carry = (number: Limbs): Limbs => {
    for (const at of carryOrder) {
      const [from, to] = [number[at]!, number[(at + 1) % limbCount]!]
      const high = variable(rounded(from.get, variable(rounders[at]!).get)).get
      from.set(f64x2.subtract(from.get, high))
      to.set(at === limbCount - 1 ? f64x2.multiplyAdd(high, wrap, to.get) : f64x2.add(to.get, high))
    }
    return number
  }

  /** Two rows at a time, which with the columns fill the registers. A square has each product once, and doubles it. */
  const product = (a: Code, b: Code): Limbs => {
    const isSquare = a === b
    const columns: Array<Variable> = []
    for (let first = 0; first < limbCount; first += 2) {
      const rows = [first, first + 1].map((i) => ({ i, factor: variable(limbAt(a, i)) }))
      for (const j of isSquare ? limbs.slice(first) : limbs) {
        const present = rows.filter(({ i }) => !isSquare || i <= j)
        for (const { factor, i } of present) {
          if (i + j === Math.max(limbCount, isSquare ? 2 * i : 0)) factor.set(f64x2.multiply(factor.get, wrap))
          if (isSquare && j === i + 1) factor.set(f64x2.add(factor.get, factor.get))
        }
        const other = variable(limbAt(b, j)).get
        for (const { factor, i } of present) {
          const at = (i + j) % limbCount
          if (columns[at] === undefined) columns[at] = variable(f64x2.multiply(factor.get, other))
          else columns[at].set(f64x2.multiplyAdd(factor.get, other, columns[at].get))
        }
      }
    }
    return carry(columns)
  }

  const limbwise = (operation: (a: Code, b: Code) => Code) =>
    code.define((into: Code, a: Code, b: Code) => store(into, (at) => operation(limbAt(a, at), limbAt(b, at))))
  const pick = (i: Lane, j: Lane) => limbwise((a, b) => f64x2.pick(a, i, b, j))

  return {
    add: limbwise(f64x2.add),
    subtract: limbwise(f64x2.subtract),
    pick: [[pick(0, 0), pick(0, 1)], [pick(1, 0), pick(1, 1)]] as const,
    mix: code.define((into: Code, a: Code) => {
      const signs = variable(code.doubles(-1, 1)).get
      store(into, (at) => {
        const xy = variable(limbAt(a, at)).get
        return f64x2.multiplyAdd(xy, signs, f64x2.pick(xy, 1, xy, 0))
      })
    }),
    carry: code.define((into: Code, a: Code) => save(into, carry(load(a)))),
    multiply: code.define((into: Code, a: Code, b: Code) => save(into, product(a, b))),
    square: code.define((into: Code, a: Code) => save(into, product(a, a))),
    decode: code.define((into: Code, bytes0: Code, bytes1: Code) =>
      store(into, (at) => {
        const bitsAt = (bytes: Code): Code =>
          i32.and(
            i32.shiftRight(i32.load(bytes, startOf(at) >> 3), i32.of(startOf(at) & 7)),
            i32.of(2 ** widthOf(at) - 1)
          )
        return f64x2.multiply(f64x2.fromI32s(bitsAt(bytes0), bitsAt(bytes1)), code.doubles(2 ** startOf(at)))
      })
    )
  }
}
