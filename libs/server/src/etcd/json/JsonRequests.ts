/** Reads the body of a request to the JSON gateway: one JSON object for each message. */
import { type DescMessage, fromJson, type JsonValue, toBinary } from "@bufbuild/protobuf"
import { Collector, JsonText, Status } from "@dkv/http2"
import { Result } from "effect"

const [quote, backslash, open, close] = Buffer.from("\"\\{}")

/** Finds the ends of the objects in a body. Mutable. */
export class Splitter {
  private readonly bytes = new Collector()
  /** How many of the bytes were looked at. */
  private offset = 0
  private depth = 0
  private isInString = false

  get size(): number {
    return this.bytes.size
  }

  add(bytes: Uint8Array): void {
    this.bytes.add(bytes)
  }

  /** The next object, if it is complete. */
  next(): Uint8Array | undefined {
    const bytes = this.bytes.peek()
    while (this.offset < bytes.length) {
      const byte = bytes[this.offset++]
      if (byte === quote) this.isInString = !this.isInString
      else if (this.isInString) this.offset += byte === backslash ? 1 : 0
      else if (byte === open) this.depth++
      else if (byte === close && --this.depth <= 0) {
        const size = this.offset
        this.offset = this.depth = 0
        return this.bytes.take(size)
      }
    }
    return undefined
  }

  /** What follows the last object, unless that is only white space. */
  rest(): Uint8Array | undefined {
    const bytes = this.bytes.take()
    return bytes.every((byte) => byte <= 0x20) ? undefined : bytes
  }
}

/** Converts an object to the binary form. As in etcd, unknown fields are ignored. */
export const toMessage = (type: DescMessage, json: Uint8Array): Result.Result<Uint8Array, Status.Status> =>
  Result.flatMap(JsonText.decode(json), (text) =>
    Result.try({
      try: () => toBinary(type, fromJson(type, JSON.parse(text, exactly) as JsonValue, { ignoreUnknownFields: true })),
      catch: (cause) => Status.make("InvalidArgument", `the body is no ${type.name}: ${(cause as Error).message}`)
    }))

/** Some clients send the id of a lease as a bare number, which `JSON.parse` would round. */
const exactly = (_key: string, value: unknown, context?: { readonly source?: string }): unknown =>
  Number.isInteger(value) && !Number.isSafeInteger(value) ? context?.source : value
