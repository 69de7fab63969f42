/**
 * Writes the code for points of the curve edwards25519. The formulas and their letters are those of RFC 8032, 5.1. A name
 * of two letters is a pair: `XY` has X in lane 0, and Y in lane 1.
 */
import { type Assembler, type Code, i32 } from "./Assembler.ts"
import { type Field, type Pair, pairBytes } from "./Field.ts"

export const pointBytes: number = 2 * pairBytes

/** Each returns a call. The arguments are addresses, and `into` may be that of `point`. */
export interface Points {
  /** Its result is 0 if one of them is not on the curve. It accepts y >= p, and x = 0 with either sign. */
  readonly decodeTwo: (into0: Code, bytes0: Code, into1: Code, bytes1: Code) => Code
  readonly setNeutral: (into: Code) => Code
  /** Makes the form that `add` and `addSigned` take as `addend`. `into` must be another address. */
  readonly prepare: (into: Code, point: Code) => Code
  readonly add: (into: Code, point: Code, addend: Code) => Code
  /** A negative `addend` stands for the negative of the point at -`addend`. */
  readonly addSigned: (into: Code, point: Code, addend: Code) => Code
  readonly double: (into: Code, point: Code) => Code
  readonly isNeutral: (point: Code) => Code
}

const curveD = 37095705934669439343138083508754565189542113879843219016388785533085940283555n
const twiceCurveD = 2n * curveD % (2n ** 255n - 19n)

/** 2^((p - 1) / 4) */
const rootOfMinusOne = 19681161376707505956807079304988542015446066515923890162744021073123829784752n

const pairAt = (address: Code, index: number, bound: number): Pair => ({
  address: i32.add(address, i32.of(index * pairBytes)),
  bound
})

/** Extended coordinates. */
const pointAt = (address: Code) => ({ XY: pairAt(address, 0, 1), TZ: pairAt(address, 1, 1) })

/** (Y - X, Y + X) and (2dT, 2Z). */
const addendAt = (address: Code) => ({ mixed: pairAt(address, 0, 2), scaled: pairAt(address, 1, 1) })

export const make = (code: Assembler, field: Field): Points => {
  const { add, constant, isOdd, isZero, mix, multiply, pick, square, subtract } = field
  const [zero, one] = [constant(0n), constant(1n)]

  const finish = (into: Code, EH: Pair, FG: Pair): void => {
    const { TZ, XY } = pointAt(into)
    multiply(EH, FG, XY)
    multiply(pick(EH, 0, FG, 0), pick(EH, 1, FG, 1), TZ)
  }

  const swap = (pair: Pair): Pair => pick(pair, 1, pair, 0)

  // 5.1.4. The formulas are complete: they hold for all points.
  const addition = (orient: (pair: Pair) => Pair) =>
    code.define((into: Code, point: Code, addend: Code) => {
      const [{ TZ, XY }, { mixed, scaled }] = [pointAt(point), addendAt(addend)]
      const [AB, CD] = [multiply(mix(XY), orient(mixed)), multiply(TZ, scaled)]
      finish(into, mix(AB), orient(mix(CD)))
    })

  const addPoint = addition((pair) => pair)
  // The negative of (x, y) is (-x, y). That exchanges Y - X with Y + X, and F with G.
  const subtractPoint = addition(swap)

  return {
    // 5.1.3
    decodeTwo: code.define((into0: Code, bytes0: Code, into1: Code, bytes1: Code) => {
      const y = field.decode(bytes0, bytes1)
      const yy = square(y)
      const u = subtract(yy, one)
      const v = add(multiply(constant(curveD), yy), one)
      const v3 = multiply(square(v), v)
      const uv7 = multiply(u, multiply(square(v3), v))
      const candidate = multiply(multiply(u, v3), rootPower(field, uv7))
      const vxx = multiply(v, square(candidate))
      for (const [lane, into, bytes] of [[0, into0, bytes0], [1, into1, bytes1]] as const) {
        const x = add(zero, candidate)
        code.when(i32.not(isZero(subtract(vxx, u), lane)), () => {
          code.returnUnless(isZero(add(vxx, u), lane), i32.of(0))
          multiply(x, constant(rootOfMinusOne), x)
        })
        const sign = i32.shiftRight(i32.loadByte(bytes, 31), i32.of(7))
        code.when(i32.xor(isOdd(x, lane), sign), () => subtract(zero, x, x))
        finish(into, pick(x, lane, y, lane), one)
      }
      return i32.of(1)
    }),
    setNeutral: code.define((into: Code) => finish(into, constant(0n, 1n), one)),
    prepare: code.define((into: Code, point: Code) => {
      const [{ TZ, XY }, { mixed, scaled }] = [pointAt(point), addendAt(into)]
      mix(XY, mixed)
      multiply(TZ, constant(twiceCurveD, 2n), scaled)
    }),
    add: addPoint,
    addSigned: code.define((into: Code, point: Code, addend: Code) =>
      code.when(
        i32.isNegative(addend),
        () => code.run(subtractPoint(into, point, i32.abs(addend))),
        () => code.run(addPoint(into, point, addend))
      )
    ),
    double: code.define((into: Code, point: Code) => {
      const { TZ, XY } = pointAt(point)
      const GH = mix(swap(square(XY)))
      const squares = square(pick(mix(XY), 1, TZ, 1))
      const [E, F] = [subtract(pick(GH, 1, GH, 1), squares), add(add(squares, squares), pick(GH, 0, GH, 0))]
      finish(into, pick(E, 0, GH, 1), pick(F, 1, GH, 0))
    }),
    // Z is never 0 on the curve. That check keeps a fault that zeroes everything from accepting a signature.
    isNeutral: code.define((point: Code) => {
      const { TZ, XY } = pointAt(point)
      return i32.and(i32.and(isZero(XY, 0), isZero(subtract(XY, TZ), 1)), i32.not(isZero(TZ, 1)))
    })
  }
}

/** a^((p - 5) / 8), which is a^(2^252 - 3). */
const rootPower = ({ multiply, square }: Field, a: Pair): Pair => {
  /** a^(2^count - 1) */
  const ones = (count: number): Pair => {
    if (count === 1) return a
    if (count % 2 === 1) return multiply(square(ones(count - 1)), a)
    const half = ones(count / 2)
    return multiply(square(half, count / 2), half)
  }
  return multiply(square(ones(250), 2), a)
}
