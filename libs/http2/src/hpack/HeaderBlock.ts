/**
 * Headers or trailers to send. They never use the dynamic table of HPACK, so one block is encoded once and is valid on
 * every connection. That costs about 30 bytes for each gRPC answer, and keeps secrets out of tables (RFC 7541 §7.1).
 */
import { staticTable } from "./Field.ts"

/** Pseudo fields such as `:status` come first. A value has one character for each byte. */
export type Fields = Readonly<Record<string, string>>

/** The same, where a list is sent as one line for each of its values (RFC 9110 §5.3). */
export type FieldLines = Readonly<Record<string, string | ReadonlyArray<string>>>

export class HeaderBlock {
  readonly lines: FieldLines
  private encoded: Uint8Array | undefined
  private dated: { readonly date: string; readonly bytes: Uint8Array } | undefined

  constructor(fields: FieldLines) {
    this.lines = fields
  }

  /** The lines of one name are joined. */
  get fields(): Fields {
    return Object.fromEntries(Object.entries(this.lines).map(([name, value]) => [name, [value].flat().join(", ")]))
  }

  get bytes(): Uint8Array {
    return this.encoded ??= encode(this.lines)
  }

  /** The bytes with the field `date`, unless the block has its own. They are encoded once for each date. */
  bytesAt(date: string): Uint8Array {
    if (this.dated?.date !== date) {
      this.dated = { date, bytes: encode(this.lines, "date" in this.lines ? "" : field("date", date)) }
    }
    return this.dated.bytes
  }

  with(more: FieldLines | undefined): HeaderBlock {
    return more === undefined ? this : new HeaderBlock({ ...this.lines, ...more })
  }
}

const byName = new Map(staticTable.map(({ name }, at) => [name, at + 1]))
const byField = new Map(staticTable.map(({ name, value }, at) => [`${name} ${value}`, at + 1]))

/** `last` is a field that is encoded already. */
const encode = (fields: FieldLines, last = ""): Uint8Array => {
  let block = ""
  for (const [name, lines] of Object.entries(fields)) {
    if (typeof lines === "string") block += field(name.toLowerCase(), lines)
    else for (const value of lines) block += field(name.toLowerCase(), value)
  }
  return Buffer.from(block + last, "latin1")
}

const field = (name: string, value: string): string => {
  const whole = byField.get(`${name} ${value}`)
  const index = byName.get(name) ?? 0
  return whole !== undefined
    ? integer(0x80, 7, whole)
    : integer(name === "authorization" ? 0x10 : 0, 4, index) + (index === 0 ? string(name) : "") + string(value)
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
