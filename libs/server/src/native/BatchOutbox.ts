/**
 * Frames to send on a batch connection. All frames that are ready when the writer runs go out in one system call.
 *
 * Mutable; part of a `BatchConnection`.
 */
import { BatchReply, Bytes, Signal } from "@dkv/protocol"
import { Effect } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { Socket } from "effect/socket"
import * as Limits from "../Limits.ts"

type Frames = NonEmptyReadonlyArray<Uint8Array>

export class BatchOutbox {
  /** Raised when there is something to write. */
  readonly filled = new Signal()
  isWriting = false
  /** Only grows, so that progress can be detected. */
  writesDone = 0
  /** Operations of the replies that wait for a write. */
  operations = 0
  private frames: Array<Uint8Array> = []
  private bytes = 0
  /** The unsent rest of a frame that was written in part. */
  private rest: Uint8Array = Bytes.empty
  private isNotified = false
  private readonly taken: (operations: number, bytes: number) => void

  /** `taken` is called when the client has received replies. */
  constructor(taken: (operations: number, bytes: number) => void) {
    this.taken = taken
  }

  get isEmpty(): boolean {
    return this.frames.length === 0 && !this.isWriting
  }

  /** Adds a reply. The caller raises `filled` once after it has added all replies. */
  add(reply: Uint8Array, operations: number): void {
    this.frames.push(reply)
    this.operations += operations
    this.bytes += reply.length
  }

  tell(code: BatchReply.Notice["code"], message: string): void {
    this.frames.push(BatchReply.encodeNotice(code, message))
    this.filled.raise()
  }

  /** Writes until nothing is left. */
  flush(writer: Socket.Writer): Effect.Effect<void, Socket.SocketError> {
    return Effect.suspend(() => {
      if (this.frames.length === 0) return Effect.void
      const { bytes, operations } = this
      const frames = this.frames as unknown as Frames
      this.frames = []
      this.operations = 0
      this.bytes = 0
      this.isWriting = true
      return Effect.flatMap(this.write(writer, frames), () => {
        this.isWriting = false
        this.taken(operations, bytes)
        return this.flush(writer)
      })
    })
  }

  /** Writes in pieces, so that a client that reads a long reply slowly shows progress. */
  private write(writer: Socket.Writer, frames: Frames): Effect.Effect<void, Socket.SocketError> {
    if (this.isNotified) return Effect.never
    let bytes = 0
    for (const frame of frames) bytes += frame.length
    if (bytes <= Limits.writeBytesMax) return Effect.map(writer.writeAll(frames), () => void this.writesDone++)
    return Effect.forEach(piecesOf(frames), ({ chunks, rest }) =>
      Effect.suspend(() => {
        if (this.isNotified) return Effect.never
        this.rest = rest
        return Effect.map(writer.writeAll(chunks), () => void this.writesDone++)
      }), { discard: true })
  }

  /**
   * Sends the reason why the connection ends after the frame that is being written, and nothing more. The timeout
   * covers a client that does not read.
   */
  notify(
    writer: Socket.Writer,
    code: BatchReply.Notice["code"],
    message: string
  ): Effect.Effect<void, Socket.SocketError> {
    return Effect.suspend(() => {
      this.isNotified = true
      const notice = BatchReply.encodeNotice(code, message)
      const last: Frames = this.rest.length === 0 ? [notice] : [this.rest, notice]
      return Effect.asVoid(Effect.timeoutOption(writer.writeAll(last), Limits.lingerMillis))
    })
  }
}

interface Piece {
  readonly chunks: Frames
  /** The unsent rest of the frame that the last chunk belongs to. */
  readonly rest: Uint8Array
}

const piecesOf = (frames: Frames): ReadonlyArray<Piece> => {
  const pieces: Array<Piece> = []
  let chunks: Array<Uint8Array> = []
  let room = Limits.writeBytesMax
  const close = (rest: Uint8Array) => {
    pieces.push({ chunks: chunks as unknown as Frames, rest })
    chunks = []
    room = Limits.writeBytesMax
  }
  for (const frame of frames) {
    if (room === 0) close(Bytes.empty)
    let rest = frame
    while (rest.length > room) {
      chunks.push(rest.subarray(0, room))
      rest = rest.subarray(room)
      close(rest)
    }
    chunks.push(rest)
    room -= rest.length
  }
  close(Bytes.empty)
  return pieces
}
