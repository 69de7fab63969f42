/**
 * The connections between a program and its member, as streams of bytes on their one channel of messages. The channel
 * queues without a limit. So the reader confirms what it has read, and the writer waits when too much is unconfirmed.
 */
import { Duplex } from "node:stream"
import * as Limits from "../../Limits.ts"

/** `content` is bytes, the number of bytes that were read, the end of the bytes, or the end of the connection. */
export interface Packet {
  readonly _tag: "Packet"
  readonly id: number
  readonly content: Uint8Array | number | "end" | "close"
}

/** One side of all connections. */
export interface Connections {
  /** Both sides open a connection with the same id, from 1 on. Destroying the stream ends the one at the other side. */
  readonly open: (id: number) => Duplex
  readonly receive: (packet: Packet) => void
  /** Call this when the other side is gone. */
  readonly closeAll: () => void
}

export const make = (send: (packet: Packet) => void): Connections => {
  const receivers = new Map<number, (content: Packet["content"]) => void>()
  return {
    open: (id) => {
      const { receive, stream } = makeOne((content) => {
        if (content === "close") receivers.delete(id)
        send({ _tag: "Packet", id, content })
      })
      receivers.set(id, receive)
      return stream
    },
    receive: ({ content, id }) => receivers.get(id)?.(content),
    closeAll: () => receivers.forEach((receive) => receive("close"))
  }
}

const makeOne = (send: (content: Packet["content"]) => void) => {
  let sentBytes = 0
  let receivedBytes = 0
  let waitingWrite: (() => void) | undefined
  const stream = new Duplex({
    allowHalfOpen: false,
    read() {
      if (receivedBytes < Limits.workerUnreadBytesMax / 2) return
      send(receivedBytes)
      receivedBytes = 0
    },
    writev(chunks, done) {
      const bytes: Uint8Array = chunks.length === 1 ? chunks[0]!.chunk : Buffer.concat(chunks.map(({ chunk }) => chunk))
      sentBytes += bytes.length
      send(bytes)
      if (sentBytes <= Limits.workerUnreadBytesMax) done()
      else waitingWrite = done
    },
    final(done) {
      send("end")
      done()
    },
    destroy(error, done) {
      send("close")
      done(error)
    }
  })
  const confirm = (bytes: number): void => {
    sentBytes -= bytes
    if (sentBytes > Limits.workerUnreadBytesMax) return
    const done = waitingWrite
    waitingWrite = undefined
    done?.()
  }
  const receive = (content: Packet["content"]): void => {
    if (typeof content === "number") return confirm(content)
    if (typeof content === "object") {
      receivedBytes += content.length
      return void stream.push(content)
    }
    stream.push(null)
    if (content === "close") confirm(Infinity)
  }
  // An error without a listener would end the program. The reader of the stream gets it, too.
  return { stream: stream.on("error", () => {}), receive }
}
