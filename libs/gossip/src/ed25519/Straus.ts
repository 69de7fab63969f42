/**
 * The sum of few terms. All terms share their doublings (Straus, 1964). Each scalar is written with few odd digits from
 * -15 to 15, its non-adjacent form of width 5 (Solinas, 2000).
 */
import { type Assembler, type Code, i32 } from "./Assembler.ts"
import { pointBytes, type Points } from "./Points.ts"
import { bitsAt, type Method, scalarBits, type Terms } from "./Terms.ts"

/** Above about this number, `Pippenger` is faster. */
export const termsMax = 112

/** The form can have one digit more than the scalar has bits. */
const placeCount = scalarBits + 1
const width = 5
const multiplesCount = 2 ** (width - 2)

export const make = (code: Assembler, points: Points, { pointOf, scalarOf }: Terms): Method => {
  const [zero, one] = [i32.of(0), i32.of(1)]
  const multiples = code.array(termsMax, multiplesCount * pointBytes)
  const [digitCounts, digitLists] = [code.array(placeCount, 4), code.array(placeCount, 4 * termsMax)]
  const [twice, step] = [code.reserve(pointBytes), code.reserve(pointBytes)]

  /** Entry n of a term is its point times 2n + 1. */
  const multipleOf = (term: Code, entry: Code): Code =>
    i32.add(multiples(term), i32.multiply(entry, i32.of(pointBytes)))

  /** Each place lists its digits that are not 0: the address of a multiple, negative if it is to be subtracted. */
  const digitAt = (place: Code, index: Code): Code => i32.add(digitLists(place), i32.multiply(index, i32.of(4)))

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
    const [place, carry] = [code.variable("i32", zero), code.variable("i32", zero)]
    code.while(i32.isLess(place.get, i32.of(placeCount)), () => {
      const window = code.variable("i32", i32.add(bitsAt(scalarOf(term), place.get, width), carry.get)).get
      code.when(i32.and(window, one), () => {
        // From 17 on, the digit is the window minus 32, and 32 is carried.
        carry.set(i32.shiftRight(window, i32.of(width - 1)))
        const size = i32.choose(carry.get, i32.subtract(i32.of(2 ** width), window), window)
        code.run(addDigit(place.get, i32.negateIf(carry.get, multipleOf(term, i32.shiftRight(size, one)))))
        place.set(i32.add(place.get, i32.of(width - 1)))
      })
      place.set(i32.add(place.get, one))
    })
  })

  return code.define((sum: Code, count: Code) => {
    code.repeat(i32.of(placeCount), (place) => code.run(i32.store(digitCounts(place), 0, zero)))
    code.repeat(count, (term) => {
      code.run(setMultiples(term, pointOf(term)))
      code.run(addDigits(term))
    })
    code.countDown(placeCount, (place) => {
      code.run(points.double(sum, sum))
      code.repeat(
        i32.load(digitCounts(place)),
        (index) => code.run(points.addSigned(sum, sum, i32.load(digitAt(place, index))))
      )
    })
  })
}
