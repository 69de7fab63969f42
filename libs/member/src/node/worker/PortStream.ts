/**
 * A connection between two threads: a stream of bytes on a `MessagePort`. A port queues without a limit, so the reader confirms
 * what it has read, and the writer waits when too much is unconfirmed.
 */
import { Duplex } from "node:stream"
import type { MessagePort } from "node:worker_threads"
import * as Limits from "../../Limits.ts"

/** Bytes, the number of bytes that were read, or the end of the bytes. */
type Message = Uint8Array | number | null

/** Destroying the stream closes the port, and that ends the stream at the other side. */
export const make = (port: MessagePort): Duplex => {
  let [sentBytes, receivedBytes] = [0, 0]
  let waitingWrite: (() => void) | undefined
  const continueWrite = (): void => {
    const done = waitingWrite
    waitingWrite = undefined
    done?.()
  }
  const stream = new Duplex({
    allowHalfOpen: false,
    read() {
      if (receivedBytes < Limits.workerUnreadBytesMax / 2) return
      port.postMessage(receivedBytes)
      receivedBytes = 0
    },
    writev(chunks, done) {
      const bytes = joined(chunks.map(({ chunk }) => chunk))
      sentBytes += bytes.length
      port.postMessage(bytes, [bytes.buffer])
      if (sentBytes <= Limits.workerUnreadBytesMax) done()
      else waitingWrite = done
    },
    final(done) {
      port.postMessage(null)
      done()
    },
    destroy(error, done) {
      port.close()
      done(error)
    }
  })
  port.on("message", (message: Message) => {
    if (typeof message === "number") {
      sentBytes -= message
      if (sentBytes <= Limits.workerUnreadBytesMax) continueWrite()
    } else {
      receivedBytes += message?.length ?? 0
      stream.push(message)
    }
  })
  port.on("close", () => {
    stream.push(null)
    sentBytes = -Infinity
    continueWrite()
  })
  // An error without a listener would end the thread. The reader of the stream gets it, too.
  return stream.on("error", () => {})
}

/** The result has a buffer of its own, which can move to the other thread. */
const joined = (chunks: ReadonlyArray<Uint8Array>): Uint8Array<ArrayBuffer> => {
  const bytes = Buffer.allocUnsafeSlow(chunks.reduce((sum, { length }) => sum + length, 0))
  let offset = 0
  for (const chunk of chunks) {
    bytes.set(chunk, offset)
    offset += chunk.length
  }
  return bytes
}
