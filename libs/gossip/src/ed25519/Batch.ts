/**
 * Makes one equation of many signatures (Bernstein and others, "High-speed high-security signatures", 2011, section 5).
 * The equation of each is multiplied by a random z of 128 bits. So if one is wrong, the sum holds with a chance of 2^-128.
 * The cofactor makes the result the same in any batch and alone (Chalkias and others, "Taming the many EdDSAs", 2020).
 */
import * as Crypto from "node:crypto"
import * as Equation from "./Equation.ts"
import { order, readNumber, type Signature, writeNumber } from "./Signature.ts"

const basePoint = Buffer.from("58".padEnd(64, "6"), "hex")
const factorBytes = 16

/** A larger batch saves little. One wrong signature makes a full batch take about 2.5 times as long. */
export const signaturesMax = 512

const termsMaxOf = (count: number): number => 2 * count + 1

let written: Uint8Array | undefined

/** The program for the equations of this file. It is written at the first use. */
export const program = (): Uint8Array => written ??= Equation.program(termsMaxOf(signaturesMax))

let instance: Equation.Exports | undefined

/** Runs the program on this thread. */
export const holds = (terms: Uint8Array): boolean => {
  instance ??= Equation.instantiate(program())
  new Uint8Array(instance.memory.buffer).set(terms)
  return instance.main(terms.length / Equation.termBytes) === 1
}

/**
 * The terms [z]R of each signature, [the sum of z · k]A of each key, and [the sum of -z · S]B. Signatures share the term
 * of their key if their `A` is the same array.
 */
export const equationOf = (signatures: ReadonlyArray<Signature>): Uint8Array => {
  const terms = Buffer.allocUnsafe(termsMaxOf(signatures.length) * Equation.termBytes)
  const view = new DataView(terms.buffer, terms.byteOffset)
  let size = 0
  const addTerm = (point: Uint8Array, scalar: bigint): void => {
    terms.set(point, size)
    writeNumber(view, size + 32, scalar)
    size += Equation.termBytes
  }
  const factors = randomFactors(signatures.length)
  const ofKeys = new Map<Uint8Array, bigint>()
  let ofBase = 0n
  signatures.forEach(({ A, k, R, S }, at) => {
    const z = factors[at]!
    addTerm(R, z)
    ofKeys.set(A, (ofKeys.get(A) ?? 0n) + z * k)
    ofBase += z * S
  })
  ofKeys.forEach((scalar, A) => addTerm(A, scalar % order))
  addTerm(basePoint, order - ofBase % order)
  return terms.subarray(0, size)
}

/** A single signature needs no random factor. */
const randomFactors = (count: number): ReadonlyArray<bigint> => {
  if (count === 1) return [1n]
  const random = Crypto.randomFillSync(new DataView(new ArrayBuffer(factorBytes * count)))
  return Array.from({ length: count }, (_, at) => readNumber(random, factorBytes * at, factorBytes))
}
