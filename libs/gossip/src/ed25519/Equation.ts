/** The WebAssembly program that checks [8]([s1]P1 + ... + [sn]Pn) = 0. */
import { Assembler, type Code, i32 } from "./Assembler.ts"
import * as Field from "./Field.ts"
import * as Pippenger from "./Pippenger.ts"
import * as Points from "./Points.ts"
import * as Straus from "./Straus.ts"
import type { Terms } from "./Terms.ts"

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

export const program = (termsMax: number): Uint8Array => {
  const code = new Assembler()
  const [zero, one] = [i32.of(0), i32.of(1)]
  const input = code.array(termsMax, termBytes)
  const scalars = code.array(termsMax, 4 + 32 + 4)
  const terms: Terms = {
    pointOf: code.array(termsMax, Points.pointBytes),
    scalarOf: (term) => i32.add(scalars(term), i32.of(4))
  }
  const sum = code.reserve(Points.pointBytes)
  const points = Points.make(code, Field.make(code))
  const [addFew, addMany] = [Straus.make(code, points, terms), Pippenger.make(code, points, terms, termsMax)]

  code.define((count: Code) => {
    code.returnUnless(i32.isLess(count, i32.of(termsMax + 1)), zero)
    code.repeat(count, (term) => {
      for (let at = 0; at < 32; at += 4) code.run(i32.store(terms.scalarOf(term), at, i32.load(input(term), 32 + at)))
      code.when(i32.not(i32.and(term, one)), () => {
        // A last term without a partner is decoded twice.
        const next = i32.add(term, i32.isLess(i32.add(term, one), count))
        code.returnUnless(points.decodeTwo(terms.pointOf(term), input(term), terms.pointOf(next), input(next)), zero)
      })
    })
    code.run(points.setNeutral(sum))
    code.when(
      i32.isLess(i32.of(Straus.termsMax), count),
      () => code.run(addMany(sum, count)),
      () => code.run(addFew(sum, count))
    )
    code.repeat(i32.of(3), () => code.run(points.double(sum, sum)))
    return points.isNeutral(sum)
  })
  return code.finish()
}
