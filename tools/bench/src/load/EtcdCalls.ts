/** Single calls of etcd's gRPC API. Messages are made and read by hand, which is the least work for a Node program. */
import { GrpcClient } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import { Effect, type Scope } from "effect"
import { DriverError } from "./Driver.ts"

/** A field with a message or bytes. */
export const field = (position: number, content: Uint8Array): Buffer =>
  Buffer.concat([number(position, content.length, 2), content])

/** A field with a number, as a varint. */
export const number = (position: number, value: number, wireType = 0): Buffer => {
  const bytes = [(position << 3) | wireType]
  let rest = value
  while (rest >= 0x80) {
    bytes.push((rest % 0x80) | 0x80)
    rest = Math.floor(rest / 0x80)
  }
  bytes.push(rest)
  return Buffer.from(bytes)
}

/** The contents of the fields of a message that have bytes, with their positions. */
export const fieldsOf = (message: Uint8Array): ReadonlyArray<readonly [position: number, content: Uint8Array]> => {
  const found: Array<readonly [number, Uint8Array]> = []
  eachField(message, (position, content) => {
    if (typeof content !== "number") found.push([position, content])
  })
  return found
}

/** The number in a field of a message. A field that is left out is 0. */
export const numberOf = (message: Uint8Array, wanted: number): number => {
  let found = 0
  eachField(message, (position, content) => {
    if (position === wanted && typeof content === "number") found = content
  })
  return found
}

const eachField = (message: Uint8Array, visit: (position: number, content: Uint8Array | number) => void): void => {
  let at = 0
  const varint = (): number => {
    let value = 0
    for (let factor = 1;; factor *= 0x80) {
      const byte = message[at++]!
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }
  while (at < message.length) {
    const tag = varint()
    if ((tag & 7) !== 2) {
      visit(tag >>> 3, varint())
      continue
    }
    const length = varint()
    visit(tag >>> 3, message.subarray(at, at + length))
    at += length
  }
}

export interface EtcdCalls {
  readonly call: (path: string, message: Uint8Array) => Effect.Effect<Uint8Array, DriverError>
}

/** Connects to one member, `host:port`. */
export const connect = (endpoint: string): Effect.Effect<EtcdCalls, never, Scope.Scope> =>
  Effect.map(GrpcClient.make(Address.parse(endpoint)!), ({ prepare }) => ({
    call: (path, message) =>
      Effect.callback((resume) =>
        Effect.sync(
          prepare(path)(
            message,
            (result) =>
              resume(
                result instanceof Uint8Array ? Effect.succeed(result) : new DriverError({ message: result.message })
              )
          )
        )
      )
  }))
