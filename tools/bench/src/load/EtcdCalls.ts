/**
 * Calls of etcd's gRPC API single ones through Node's HTTP/2 client, and the stream of watches. Messages are made and read
 * by hand, which is the least work for a Node program.
 */
import { Effect } from "effect"
import type { Scope } from "effect"
import * as Http2 from "node:http2"
import * as Net from "node:net"
import { DriverError } from "./Driver.ts"
import { field } from "./EtcdMessages.ts"
import {
  Flag,
  frame,
  frameHeaderBytes,
  FrameType,
  headersFirst,
  preface,
  settingsAck,
  streamWindowBytes as windowBytes,
  uint32
} from "./Http2Frames.ts"

/** A field with a number, as a varint. Not for 0, which is left out. */
export const number = (position: number, value: number): Buffer => {
  const bytes = [position << 3]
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

const framed = (message: Uint8Array): Buffer => {
  const head = Buffer.alloc(5)
  head.writeUInt32BE(message.length, 1)
  return Buffer.concat([head, message])
}

const headersOf = (path: string) => ({
  ":method": "POST",
  ":path": path,
  "content-type": "application/grpc",
  te: "trailers"
})

/** Divides received bytes into messages. */
const reader = (onMessage: (message: Uint8Array) => void) => {
  let rest: Buffer = Buffer.alloc(0)
  return (chunk: Buffer): void => {
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
    let at = 0
    while (bytes.length - at >= 5) {
      const end = at + 5 + bytes.readUInt32BE(at + 1)
      if (end > bytes.length) break
      onMessage(bytes.subarray(at + 5, end))
      at = end
    }
    rest = bytes.subarray(at)
  }
}

/** Connects to one member, `host:port`. */
export const connect = (endpoint: string): Effect.Effect<EtcdCalls, never, Scope.Scope> =>
  Effect.map(
    Effect.acquireRelease(
      Effect.sync(() => {
        const session = Http2.connect(`http://${endpoint}`, { settings: { initialWindowSize: 1024 * 1024 } })
        // Each call reports it.
        session.on("error", () => {})
        session.on("connect", () => session.setLocalWindowSize(16 * 1024 * 1024))
        return session
      }),
      (session) => Effect.sync(() => session.destroy())
    ),
    (session): EtcdCalls => ({
      call: (path, message) =>
        Effect.callback((resume) => {
          let answer: Uint8Array | undefined
          const stream = session.request(headersOf(path))
          stream.on("data", reader((message) => void (answer = message)))
          stream.on("end", () =>
            resume(
              answer === undefined
                ? Effect.fail(new DriverError({ message: `etcd refused ${path}` }))
                : Effect.succeed(answer)
            ))
          stream.on("error", (cause) => resume(Effect.fail(new DriverError({ message: cause.message, cause }))))
          stream.end(framed(message))
        })
    })
  )

/**
 * Opens a stream, sends the messages, and passes each answer on. Node's client would need more than a core for the answers
 * of 50 000 watches per second, so this reads the frames of a plain socket (RFC 9113).
 */
export const stream = (
  endpoint: string,
  path: string,
  messages: ReadonlyArray<Uint8Array>,
  onMessage: (message: Uint8Array) => void
): Effect.Effect<void, never, Scope.Scope> =>
  Effect.asVoid(Effect.acquireRelease(
    Effect.sync(() => {
      const [host, port] = endpoint.split(":")
      const socket = Net.connect({ host: host!, port: Number(port), noDelay: true })
      const read = reader(onMessage)
      let rest: Buffer = Buffer.alloc(0)
      let received = 0
      const credit = (bytes: number): void => {
        received += bytes
        if (received < windowBytes / 4) return
        for (const id of [0, 1]) socket.write(frame(FrameType.WindowUpdate, 0, id, uint32(received)))
        received = 0
      }
      socket.on("error", () => {})
      socket.on("data", (chunk) => {
        const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk])
        let at = 0
        while (bytes.length - at >= frameHeaderBytes) {
          const length = bytes.readUIntBE(at, 3)
          const end = at + frameHeaderBytes + length
          if (end > bytes.length) break
          const payload = bytes.subarray(at + frameHeaderBytes, end)
          const isAck = (bytes[at + 4]! & Flag.Ack) !== 0
          if (bytes[at + 3] === FrameType.Data) {
            read(payload)
            credit(length)
          } else if (bytes[at + 3] === FrameType.Settings && !isAck) socket.write(settingsAck)
          else if (bytes[at + 3] === FrameType.Ping && !isAck) socket.write(frame(FrameType.Ping, Flag.Ack, 0, payload))
          at = end
        }
        rest = bytes.subarray(at)
      })
      socket.write(preface)
      socket.write(frame(FrameType.Headers, Flag.EndHeaders, 1, headersFirst(path, endpoint)))
      for (const message of messages) socket.write(frame(FrameType.Data, 0, 1, framed(message)))
      return socket
    }),
    (socket) => Effect.sync(() => socket.destroy())
  ))

export { field }
