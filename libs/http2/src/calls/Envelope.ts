/** A message in a body: flags u8, length u32, bytes (gRPC `doc/PROTOCOL-HTTP2.md`, "Length-Prefixed-Message"). */
import * as Limits from "../Limits.ts"
import * as Status from "./Status.ts"

export const headBytes = 5

export const wrap = (message: Uint8Array, flags = 0): Buffer =>
  message.length === 0 && flags === 0 ? ofEmpty : begin(message.length, message, flags)

/** The head of a message of this length, and its first part. */
export const begin = (length: number, part: Uint8Array, flags = 0): Buffer => {
  const bytes = Buffer.allocUnsafe(headBytes + part.length)
  bytes[0] = flags
  bytes.writeUInt32BE(length, 1)
  bytes.set(part, headBytes)
  return bytes
}

/** The length that the head at the beginning of these bytes gives. */
export const lengthOf = ({ buffer, byteOffset }: Uint8Array): number => new DataView(buffer, byteOffset).getUint32(1)

const ofEmpty = Buffer.alloc(headBytes)

export const largerThan = (bytesMax: number): Status.Status =>
  Status.make("ResourceExhausted", `the message has more than ${bytesMax} bytes: send a smaller one`)

export const tooLarge: Status.Status = largerThan(Limits.messageBytesMax)
export const incomplete: Status.Status = Status.make("Internal", "the body ends within a message")
export const notOne: Status.Status = Status.make("Unimplemented", "this method has exactly one message here")
const compressed = Status.make("Internal", "a message is marked as compressed, but the call has no compression")

/** The size of the first envelope, or of its head while that is incomplete. */
export const sizeOf = (bytes: Buffer, bytesMax: number = Limits.messageBytesMax): number | Status.Status => {
  if (bytes.length < headBytes) return headBytes
  const length = bytes.readUInt32BE(1)
  return bytes[0] !== 0 ? compressed : length > bytesMax ? largerThan(bytesMax) : headBytes + length
}

/** The only message of a body. */
export const only = (body: Buffer, bytesMax?: number): Buffer | Status.Status => {
  const size = sizeOf(body, bytesMax)
  if (typeof size !== "number") return size
  return size === body.length ? body.subarray(headBytes) : size < body.length || body.length === 0 ? notOne : incomplete
}
