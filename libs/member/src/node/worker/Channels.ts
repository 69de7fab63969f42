/**
 * The channel of messages between a program and its member: a port for a thread, a pipe for a process.
 *
 * Nearly all messages are the bytes of a connection. Node's own channel to a child would pass each through V8's serializer. So
 * the pipe has frames: length u32, the id of a connection u32, and its bytes. Id 0 stands for any other message, serialized.
 */
import { getUint32, putUint32 } from "@dkv/base/Bytes"
import { Frame } from "@dkv/protocol"
import type { Duplex } from "node:stream"
import { deserialize, serialize } from "node:v8"
import type { MessagePort, Worker } from "node:worker_threads"
import type { Packet } from "./Connections.ts"

interface Message {
  readonly _tag: string
}

/** Messages arrive in order. After the end of the other side, they are dropped. */
export interface Channel<Sent, Received> {
  readonly send: (message: Sent) => void
  /** Call it once. Earlier messages wait for it. */
  readonly listen: (listener: (message: Received) => void) => void
}

/** The file descriptor of the pipe in the child. */
export const pipeDescriptor = 3

const idBytes = 4
const noConnection = 0

export const ofPort = <Sent extends Message, Received>(port: MessagePort | Worker): Channel<Sent, Received> => ({
  send: (message) => {
    if (!hasBytes(message)) return port.postMessage(message)
    // A view would be cloned with its whole buffer. A buffer of its own moves without a further copy.
    const content = new Uint8Array(message.content)
    port.postMessage({ ...message, content }, [content.buffer])
  },
  listen: (listener) => void port.on("message", listener)
})

export const ofPipe = <Sent extends Message, Received>(pipe: Duplex): Channel<Sent, Received> => {
  // A pipe fails only if the other process has ended, and its owner notices that.
  pipe.on("error", () => {})
  return {
    send: (message) => {
      if (!pipe.writable) return
      pipe.write(hasBytes(message) ? encode(message.id, message.content) : encode(noConnection, serialize(message)))
    },
    listen: (listener) => {
      const decoder = new Frame.Decoder(Infinity)
      const onFrame = (frame: Uint8Array): void => listener(decode(frame) as Received)
      pipe.on("data", (chunk: Uint8Array) => decoder.push(chunk, onFrame))
    }
  }
}

const hasBytes = (message: Message): message is Packet & { readonly content: Uint8Array } =>
  message._tag === "Packet" && typeof (message as Packet).content === "object"

const encode = (id: number, content: Uint8Array): Uint8Array => {
  const frame = Buffer.allocUnsafe(Frame.lengthBytes + idBytes + content.length)
  putUint32(frame, 0, idBytes + content.length)
  putUint32(frame, Frame.lengthBytes, id)
  frame.set(content, Frame.lengthBytes + idBytes)
  return frame
}

const decode = (frame: Uint8Array): Message => {
  const id = getUint32(frame, 0)
  const content = frame.subarray(idBytes)
  return id === noConnection ? deserialize(content) : { _tag: "Packet", id, content } satisfies Packet as Message
}
