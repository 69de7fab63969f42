/** The fields of the binary layouts: big-endian, with lengths before contents. */
import { Result } from "effect"
import * as Crypto from "node:crypto"

/** A SHA-256, or its beginning, with one character per byte. Strings are smaller than arrays, and keys of maps. */
export type Hash = string

export const hashBytes = 32

export const empty: Uint8Array = new Uint8Array(0)

export const sha256 = (bytes: Uint8Array | string): Hash => Crypto.hash("sha256", bytes, "binary")

export const ofHash = (hash: Hash): Buffer => Buffer.from(hash, "latin1")

export const hex = (hash: Hash): string => ofHash(hash).toString("hex")

/** A view, not a copy. */
export const bufferOf = (bytes: Uint8Array): Buffer =>
  Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** The input does not have the expected form. Parsers throw it, and `attempt` catches it. It has no stack trace. */
export class Malformed {
  readonly message: string

  constructor(message: string) {
    this.message = message
  }
}

/** Runs a parser. The failure says what is wrong with its input. */
export const attempt = <A>(parse: () => A): Result.Result<A, string> => {
  try {
    return Result.succeed(parse())
  } catch (error) {
    if (error instanceof Malformed) return Result.fail(error.message)
    throw error
  }
}

/** Reads all of `bytes`. */
export const decode = <A>(bytes: Uint8Array, read: (reader: Reader) => A): Result.Result<A, string> =>
  attempt(() => {
    const reader = new Reader(bytes)
    const value = read(reader)
    if (reader.remaining > 0) throw new Malformed(`there are ${reader.remaining} bytes too many`)
    return value
  })

/** Mutable. A number that does not fit its field is a defect. */
export class Writer {
  size = 0
  private buffer: Buffer

  constructor(capacity = 256) {
    this.buffer = Buffer.allocUnsafe(capacity)
  }

  uint(bytes: 1 | 2 | 4 | 6, value: number): this {
    this.size = this.reserve(bytes).writeUIntBE(value, this.size, bytes)
    return this
  }

  boolean(value: boolean): this {
    return this.uint(1, value ? 1 : 0)
  }

  raw(bytes: Uint8Array): this {
    this.reserve(bytes.length).set(bytes, this.size)
    this.size += bytes.length
    return this
  }

  hash(hash: Hash): this {
    this.size += this.reserve(hash.length).write(hash, this.size, "latin1")
    return this
  }

  blob(bytes: Uint8Array, lengthBytes: 2 | 4 = 2): this {
    return this.uint(lengthBytes, bytes.length).raw(bytes)
  }

  text(text: string): this {
    const size = Buffer.byteLength(text)
    this.uint(2, size)
    this.size += this.reserve(size).write(text, this.size)
    return this
  }

  list<A>(items: ReadonlyArray<A>, write: (item: A) => void): this {
    this.uint(2, items.length)
    for (const item of items) write(item)
    return this
  }

  finish(): Buffer {
    return this.size === this.buffer.length ? this.buffer : this.buffer.subarray(0, this.size)
  }

  private reserve(count: number): Buffer {
    if (this.size + count > this.buffer.length) {
      const grown = Buffer.allocUnsafe(Math.max(this.size + count, 2 * this.buffer.length))
      this.buffer.copy(grown, 0, 0, this.size)
      this.buffer = grown
    }
    return this.buffer
  }
}

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true })

/** Mutable. Throws `Malformed`. Arrays are views of the input. */
export class Reader {
  private readonly buffer: Buffer
  private offset = 0

  constructor(bytes: Uint8Array) {
    this.buffer = bufferOf(bytes)
  }

  get remaining(): number {
    return this.buffer.length - this.offset
  }

  uint(bytes: 1 | 2 | 4 | 6): number {
    return this.buffer.readUIntBE(this.take(bytes), bytes)
  }

  boolean(): boolean {
    const byte = this.uint(1)
    if (byte > 1) throw new Malformed(`a flag is ${byte}, not 0 or 1`)
    return byte === 1
  }

  raw(count: number): Buffer {
    return this.buffer.subarray(this.take(count), this.offset)
  }

  hash(count: number = hashBytes): Hash {
    return this.buffer.toString("latin1", this.take(count), this.offset)
  }

  blob(lengthBytes: 2 | 4 = 2): Buffer {
    return this.raw(this.uint(lengthBytes))
  }

  text(): string {
    const bytes = this.blob()
    try {
      return utf8.decode(bytes)
    } catch {
      throw new Malformed("a text is not UTF-8")
    }
  }

  list<A>(countMax: number, read: () => A): Array<A> {
    const length = this.uint(2)
    if (length > countMax) throw new Malformed(`a list has ${length} items, and the limit is ${countMax}`)
    return Array.from({ length }, read)
  }

  private take(count: number): number {
    if (count > this.remaining) throw new Malformed("the bytes end too early")
    this.offset += count
    return this.offset - count
  }
}
