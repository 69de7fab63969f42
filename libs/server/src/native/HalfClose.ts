/**
 * Clients that close their sending side after their last request (`nc -N`, `shutdown(SHUT_WR)`) still wait for replies.
 * A client that has disconnected looks the same until something is sent to it.
 */
import { Effect, Option } from "effect"
import type { Socket } from "effect/socket"
import type { Connection } from "../Gateways.ts"

/**
 * Reads with `pull`. When the client sends nothing more, waits for `answered` or for the end of the connection, and
 * then fails as `pull` did.
 */
export const answering = <A>(
  { raw }: Connection,
  pull: Effect.Effect<A, Socket.SocketError>,
  answered: Effect.Effect<void>
): Effect.Effect<A, Socket.SocketError> =>
  Option.match(raw, {
    // both directions of a connection within the process end together
    onNone: () => pull,
    onSome: (socket) => {
      const closed = Effect.callback<void>((resume) => {
        const done = () => resume(Effect.void)
        if (socket.destroyed) return done()
        socket.once("close", done)
        return Effect.sync(() => socket.off("close", done))
      })
      return Effect.catch(pull, (error) => {
        const hasEnded = error.reason._tag === "SocketCloseError" && error.reason.code === 1000
        return Effect.andThen(hasEnded ? Effect.raceFirst(answered, closed) : Effect.void, Effect.fail(error))
      })
    }
  })
