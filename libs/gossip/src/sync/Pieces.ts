/**
 * Sends large messages in pieces, so that both sides can tell a slow link from a silent member. A piece of exactly
 * `Limits.pieceBytes` has a sequel, and its receiver confirms it with an empty message. The sides take turns.
 */
import { Effect } from "effect"
import { empty } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import { messageBytesMax } from "../wire/Limits.ts"
import { type Channel, WireError } from "../wire/Wire.ts"

/** Calls `onPiece` when a full piece has arrived, at this side or at the other. */
export const over = ({ peer, receive, send }: Channel, onPiece: () => void = () => {}): Channel => {
  let unconfirmed = 0
  return {
    peer,
    send: Effect.fnUntraced(function*(message) {
      unconfirmed += Math.floor(message.length / Limits.pieceBytes)
      for (let at = 0; at <= message.length; at += Limits.pieceBytes) {
        yield* send(message.subarray(at, at + Limits.pieceBytes))
      }
    }),
    receive: Effect.gen(function*() {
      for (; unconfirmed > 0; unconfirmed--) yield* Effect.map(receive, onPiece)
      const pieces = [yield* receive]
      while (pieces.at(-1)!.length === Limits.pieceBytes) {
        if (pieces.length * Limits.pieceBytes > messageBytesMax) {
          return yield* new WireError({ message: "its message is too large" })
        }
        onPiece()
        pieces.push(yield* Effect.andThen(send(empty), receive))
      }
      return pieces.length === 1 ? pieces[0]! : Buffer.concat(pieces)
    })
  }
}
