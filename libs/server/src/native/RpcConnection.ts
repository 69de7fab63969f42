/**
 * One connection for admin calls, between its socket and Effect's RPC server. It passes on a few calls at once, and
 * reads more when the client has received the replies. A call ends before its reply is sent, so a client that does not
 * read cannot block the calls of others.
 *
 * Mutable; only its own fibers and those of its calls change it, all on one thread.
 */
import { Signal } from "@dkv/protocol"
import { Effect } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { RpcMessage, RpcSerialization } from "effect/rpc"
import { Socket } from "effect/socket"
import * as Limits from "../Limits.ts"

type Frame = Uint8Array | string

export class RpcConnection {
  private readonly parser: RpcSerialization.Parser
  /** Ids of calls without a reply. */
  private readonly running = new Set<string | number>()
  private outbox: Array<Frame> = []
  private writing = 0
  private readonly filled = new Signal()
  private readonly room = new Signal()
  /** The number of completed reads and writes. Only grows, so that progress can be detected. */
  private moves = 0
  private seen = { moves: 0, idleChecks: 0 }

  constructor(parser: RpcSerialization.Parser) {
    this.parser = parser
  }

  /**
   * Serves until the client disconnects or sends a message that is not a call with a reply. `take` starts a call and
   * does not wait for it. Call it once.
   */
  run(
    pull: Effect.Effect<NonEmptyReadonlyArray<Uint8Array>, Socket.SocketError>,
    writer: Socket.Writer,
    take: (message: RpcMessage.FromClientEncoded) => Effect.Effect<void>
  ): Effect.Effect<void, Socket.SocketError> {
    const untilRoom: Effect.Effect<void> = Effect.suspend(() =>
      this.running.size + this.outbox.length + this.writing < Limits.rpcCallsMax
        ? Effect.void
        : Effect.andThen(this.room.wait, untilRoom)
    )
    const hand = (message: RpcMessage.FromClientEncoded) =>
      Effect.andThen(
        untilRoom,
        Effect.suspend(() => {
          if (message._tag !== "Request") return take(message)
          // calls without a reply have no visible end, so they could not be counted
          if (message.isNotification === true || message.discard === true) return Effect.fail(noAnswerWanted)
          this.running.add(message.id)
          return take(message)
        })
      )
    const receive = (chunks: NonEmptyReadonlyArray<Uint8Array>) => {
      this.moves++
      return Effect.forEach(chunks, (chunk) =>
        // the parser of the wire returns this shape
        Effect.forEach(this.parser.decode(chunk) as ReadonlyArray<RpcMessage.FromClientEncoded>, hand, {
          discard: true
        }), { discard: true })
    }
    const write = Effect.suspend(() => {
      const frames = this.outbox
      this.outbox = []
      this.writing = frames.length
      return isNonEmpty(frames) ? writer.writeAll(frames) : Effect.void
    })
    const written = Effect.sync(() => {
      this.writing = 0
      this.moves++
      this.room.raise()
    })
    return Effect.raceFirst(
      Effect.forever(Effect.flatMap(pull, receive)),
      Effect.forever(Effect.andThen(this.filled.wait, Effect.andThen(write, written)))
    )
  }

  /** Waits until all calls have their replies sent. For a client that sends nothing more. */
  readonly answered: Effect.Effect<void> = Effect.suspend(() =>
    this.running.size + this.outbox.length + this.writing === 0
      ? Effect.void
      : Effect.andThen(this.room.wait, this.answered)
  )

  /** Queues a message of the server. Throws if it cannot be encoded. */
  send(message: RpcMessage.FromServerEncoded): void {
    const frame = this.parser.encode(message)
    if (message._tag === "Exit") this.running.delete(message.requestId)
    if (frame !== undefined) this.outbox.push(frame)
    this.filled.raise()
  }

  /** Call it at a steady interval. True if there was no progress for too many calls while the client had to act. */
  isStalled(): boolean {
    const { moves, seen } = this
    const waits = this.writing > 0 || this.running.size === 0
    this.seen = { moves, idleChecks: waits && seen.moves === moves ? seen.idleChecks + 1 : 0 }
    return this.seen.idleChecks >= Limits.stallChecksMax
  }
}

const isNonEmpty = (frames: ReadonlyArray<Frame>): frames is NonEmptyReadonlyArray<Frame> => frames.length > 0

const noAnswerWanted = new Socket.SocketError({
  reason: new Socket.SocketCloseError({ code: 1008, closeReason: "calls without a reply are not supported" })
})
