/**
 * Headers or trailers to send. They never use the dynamic table of HPACK, so one block is encoded once and is valid on
 * every connection. That costs about 30 bytes for each gRPC answer, and keeps secrets out of tables (RFC 7541 §7.1).
 */
import { staticTable } from "./Field.ts"

/** Pseudo fields such as `:status` come first. A value has one character for each byte. */
export type Fields = Readonly<Record<string, string>>

export class HeaderBlock {
  readonly fields: Fields
  private encoded: Uint8Array | undefined

  constructor(fields: Fields) {
    this.fields = fields
  }

  get bytes(): Uint8Array {
    return this.encoded ??= encode(this.fields)
  }

  with(more: Fields | undefined): HeaderBlock {
    return more === undefined ? this : new HeaderBlock({ ...this.fields, ...more })
  }
}

const byName = new Map(staticTable.map(({ name }, at) => [name, at + 1]))
const byField = new Map(staticTable.map(({ name, value }, at) => [`${name} ${value}`, at + 1]))

const encode = (fields: Fields): Uint8Array => {
  let block = ""
  for (const [given, value] of Object.entries(fields)) {
    const name = given.toLowerCase()
    const whole = byField.get(`${name} ${value}`)
    const index = byName.get(name) ?? 0
    block += whole !== undefined
      ? integer(0x80, 7, whole)
      : integer(name === "authorization" ? 0x10 : 0, 4, index) + (index === 0 ? string(name) : "") + string(value)
  }
  return Buffer.from(block, "latin1")
}

const string = (text: string): string => integer(0, 7, text.length) + text

const integer = (pattern: number, prefixBits: number, value: number): string => {
  const full = (1 << prefixBits) - 1
  if (value < full) return String.fromCharCode(pattern | value)
  const bytes = [pattern | full]
  let rest = value - full
  for (; rest >= 0x80; rest >>= 7) bytes.push(0x80 | (rest & 0x7f))
  return String.fromCharCode(...bytes, rest)
}
