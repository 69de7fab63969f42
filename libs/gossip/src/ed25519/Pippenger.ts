/**
 * The sum of many terms, by Pippenger's bucket method (Bernstein and others, "Faster batch forgery identification", 2012,
 * section 4). At each place of the scalars, the points whose digits have the same size are added first, in a *bucket*.
 * So a term needs one addition for each digit, and no table of multiples.
 */
import { type Assembler, type Code, i32 } from "./Assembler.ts"
import { pointBytes, type Points } from "./Points.ts"
import { bitsAt, type Method, scalarBits, type Terms } from "./Terms.ts"

/** The best for about 100 to 400 terms, and within 5 % of the best for more. */
const width = 6
const bucketCount = 2 ** (width - 1)

/** The highest bit of the last place is always 0, so its digit is not negative. */
const placeCount = Math.ceil((scalarBits + 1) / width)

export const make = (code: Assembler, points: Points, { pointOf, scalarOf }: Terms, termsMax: number): Method => {
  const [zero, one] = [i32.of(0), i32.of(1)]
  const addends = code.array(termsMax, pointBytes)
  const buckets = code.array(bucketCount, pointBytes)
  const [partial, addend] = [code.reserve(pointBytes), code.reserve(pointBytes)]

  /**
   * Bucket n is for the digits n + 1 and -(n + 1). Its content is 0 if it is empty, or else the address of a point, negative
   * if the bucket holds the negative of that point. So its first term costs no addition.
   */
  const contents = code.array(bucketCount, 4)

  /** A place whose highest bit is set subtracts 2^width, and the next place adds 1 for that (Booth, 1951). */
  const digitOf = (term: Code, place: Code): Code => {
    const first = i32.subtract(i32.multiply(place, i32.of(width)), one)
    const bits = code.variable("i32", bitsAt(scalarOf(term), first, width + 1)).get
    return i32.subtract(i32.shiftRight(i32.add(bits, one), one), i32.and(bits, i32.of(2 ** width)))
  }

  const addToBucket = code.define((term: Code, digit: Code) => {
    const bucket = code.variable("i32", i32.subtract(i32.abs(digit), one)).get
    const content = code.variable("i32", i32.load(contents(bucket))).get
    const setContent = (sign: Code, point: Code): void =>
      code.run(i32.store(contents(bucket), 0, i32.negateIf(i32.isNegative(sign), point)))
    code.when(content, () => {
      const signed = i32.negateIf(i32.isNegative(i32.xor(content, digit)), addends(term))
      code.run(points.addSigned(buckets(bucket), i32.abs(content), signed))
      setContent(content, buckets(bucket))
    }, () => setContent(digit, pointOf(term)))
  })

  /** Adds (n + 1) · bucket n to `sum`: that bucket is in n + 1 partial sums. It leaves the buckets empty. */
  const addBuckets = code.define((sum: Code) => {
    const hasBegun = code.variable("i32", zero)
    code.run(points.setNeutral(partial))
    code.countDown(bucketCount, (bucket) => {
      const content = code.variable("i32", i32.load(contents(bucket))).get
      code.when(content, () => {
        code.run(points.prepare(addend, i32.abs(content)))
        code.run(points.addSigned(partial, partial, i32.negateIf(i32.isNegative(content), addend)))
        code.run(points.prepare(addend, partial))
        code.run(i32.store(contents(bucket), 0, zero))
        hasBegun.set(one)
      })
      code.when(hasBegun.get, () => code.run(points.add(sum, sum, addend)))
    })
  })

  return code.define((sum: Code, count: Code) => {
    code.repeat(count, (term) => code.run(points.prepare(addends(term), pointOf(term))))
    code.countDown(placeCount, (place) => {
      code.repeat(i32.of(width), () => code.run(points.double(sum, sum)))
      code.repeat(count, (term) => {
        const digit = code.variable("i32", digitOf(term, place)).get
        code.when(digit, () => code.run(addToBucket(term, digit)))
      })
      code.run(addBuckets(sum))
    })
  })
}
