/**
 * The WebAssembly program that checks [8]([s1]P1 + ... + [sn]Pn) = 0. All terms share their doublings (Straus, 1964). Each
 * scalar is written with few odd digits from -15 to 15, its non-adjacent form of width 5 (Solinas, 2000).
 */
import { Assembler, type Code, i32 } from "./Assembler.ts"
import * as Field from "./Field.ts"
import * as Points from "./Points.ts"

/** A term is a point in the encoding of RFC 8032, then a scalar below 2^253 in 32 little-endian bytes. */
export const termBytes = 64

export interface Exports {
  /** The terms go to its start. */
  readonly memory: { readonly buffer: ArrayBuffer }
  /** 1 if the equation holds. 0 if it does not, if a point is not on the curve, or if there are more than `termsMax`. */
  readonly main: (termCount: number) => number
}

/** The types of Node do not declare `WebAssembly`. */
declare const WebAssembly: {
  readonly Module: new(bytes: Uint8Array) => object
  readonly Instance: new(module: object) => { readonly exports: Exports }
}

export const instantiate = (bytes: Uint8Array): Exports =>
  new WebAssembly.Instance(new WebAssembly.Module(bytes)).exports

/** The form can have one digit more than the scalar has bits. */
const placeCount = 254
const width = 5
const multiplesCount = 2 ** (width - 2)

export const program = (termsMax: number): Uint8Array => {
  const code = new Assembler()
  const [zero, one] = [i32.of(0), i32.of(1)]
  const array = (count: number, itemBytes: number, start = code.reserve(count * itemBytes)) => (index: Code): Code =>
    i32.add(start, i32.multiply(index, i32.of(itemBytes)))
  const terms = array(termsMax, termBytes)
  const multiples = array(termsMax, multiplesCount * Points.pointBytes)
  const [digitCounts, digitLists] = [array(placeCount, 4), array(placeCount, 4 * termsMax)]
  const points = Points.make(code, Field.make(code))
  const newPoint = (): Code => code.reserve(Points.pointBytes)
  const [first, second, twice, step, sum] = [newPoint(), newPoint(), newPoint(), newPoint(), newPoint()]

  /** Entry n of a term is its point times 2n + 1. */
  const multipleOf = (term: Code, entry: Code): Code => array(multiplesCount, Points.pointBytes, multiples(term))(entry)

  /** Each place lists its digits that are not 0: the address of a multiple, negative if it is to be subtracted. */
  const digitAt = (place: Code, index: Code): Code => array(termsMax, 4, digitLists(place))(index)

  const setMultiples = code.define((term: Code, point: Code) => {
    code.run(points.double(twice, point))
    code.run(points.prepare(step, twice))
    for (let entry = 0; entry < multiplesCount; entry++) {
      if (entry > 0) code.run(points.add(point, point, step))
      code.run(points.prepare(multipleOf(term, i32.of(entry)), point))
    }
  })

  const addDigit = code.define((place: Code, digit: Code) => {
    const count = i32.load(digitCounts(place))
    code.run(i32.store(digitAt(place, count), 0, digit))
    code.run(i32.store(digitCounts(place), 0, i32.add(count, one)))
  })

  const addDigits = code.define((term: Code) => {
    // Zeros follow the copy, because the last windows read beyond the scalar.
    const scalar = code.reserve(36)
    for (let at = 0; at < 32; at += 4) code.run(i32.store(scalar, at, i32.load(terms(term), 32 + at)))
    const [place, carry] = [code.variable("i32", zero), code.variable("i32", zero)]
    code.while(i32.isLess(place.get, i32.of(placeCount)), () => {
      const word = i32.load(i32.add(scalar, i32.shiftRight(place.get, i32.of(3))))
      const bits = i32.and(i32.shiftRight(word, i32.and(place.get, i32.of(7))), i32.of(2 ** width - 1))
      const window = code.variable("i32", i32.add(bits, carry.get)).get
      code.when(i32.and(window, one), () => {
        // From 17 on, the digit is the window minus 32, and 32 is carried.
        carry.set(i32.shiftRight(window, i32.of(width - 1)))
        const size = i32.choose(carry.get, i32.subtract(i32.of(2 ** width), window), window)
        const multiple = multipleOf(term, i32.shiftRight(size, one))
        code.run(addDigit(place.get, i32.choose(carry.get, i32.subtract(zero, multiple), multiple)))
        place.set(i32.add(place.get, i32.of(width - 1)))
      })
      place.set(i32.add(place.get, one))
    })
  })

  code.define((count: Code) => {
    code.returnUnless(i32.isLess(count, i32.of(termsMax + 1)), zero)
    code.repeat(i32.of(placeCount), (place) => code.run(i32.store(digitCounts(place), 0, zero)))
    code.repeat(count, (term) => {
      const isFirst = i32.not(i32.and(term, one))
      code.when(isFirst, () => {
        // A last term without a partner is decoded twice.
        const next = i32.add(term, i32.isLess(i32.add(term, one), count))
        code.returnUnless(points.decodeTwo(first, terms(term), second, terms(next)), zero)
      })
      code.run(setMultiples(term, i32.choose(isFirst, first, second)))
      code.run(addDigits(term))
    })
    code.run(points.setNeutral(sum))
    code.repeat(i32.of(placeCount), (round) => {
      const place = i32.subtract(i32.of(placeCount - 1), round)
      code.run(points.double(sum, sum))
      code.repeat(i32.load(digitCounts(place)), (index) => {
        const digit = code.variable("i32", i32.load(digitAt(place, index))).get
        code.when(
          i32.isLess(digit, zero),
          () => code.run(points.subtract(sum, sum, i32.subtract(zero, digit))),
          () => code.run(points.add(sum, sum, digit))
        )
      })
    })
    code.repeat(i32.of(3), () => code.run(points.double(sum, sum)))
    return points.isNeutral(sum)
  })
  return code.finish()
}
