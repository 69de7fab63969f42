/** The wire format of protobuf (protobuf.dev/programming-guides/encoding). Kubernetes uses only its integers and its byte strings. */
import * as Bytes from "../text/Bytes.ts"

export type Value = bigint | Uint8Array

/** The values of a message by the numbers of their fields. Throws if it is no message. */
export const fieldsOf = (message: Value = new Uint8Array()): ReadonlyMap<number, ReadonlyArray<Value>> => {
  if (typeof message === "bigint") throw new Error("a number is in the place of a message")
  let at = 0
  const take = (length: number): Uint8Array => {
    if (length < 0 || at + length > message.length) throw new Error("it ends inside a field")
    return message.subarray(at, at += length)
  }
  const integer = (): bigint => {
    for (let sum = 0n, shift = 0n; shift < 70n; shift += 7n) {
      const byte = take(1)[0]!
      sum |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return BigInt.asIntN(64, sum)
    }
    throw new Error("a number is too long")
  }
  const fields = new Map<number, Array<Value>>()
  while (at < message.length) {
    const tag = Number(integer())
    const [number, type] = [tag >>> 3, tag & 7]
    if (number === 0 || (type !== 0 && type !== 2)) throw new Error("a field has an unknown type")
    if (!fields.has(number)) fields.set(number, [])
    fields.get(number)!.push(type === 0 ? integer() : take(Number(integer())))
  }
  return fields
}

export const textOf = (value: Value | undefined): string =>
  value instanceof Uint8Array ? Bytes.fromBytes(value) : String(value ?? "")
