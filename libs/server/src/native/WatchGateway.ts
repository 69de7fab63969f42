/**
 * The gateway for watches: one connection carries all watches of a client. What they deliver is sent as fast as the client
 * takes it, and the rest stays in the history.
 */
import { Kv } from "@dkv/kv"
import type { WatchStream } from "@dkv/kv"
import { Frame, Limits as WireLimits, Monotonic, WatchCodec } from "@dkv/protocol"
import type { Watch } from "@dkv/protocol"
import { Effect, Layer, Option } from "effect"
import type { Socket } from "effect/socket"
import { Gateways } from "../Gateways.ts"
import type { Connection } from "../Gateways.ts"
import * as Handshake from "./Handshake.ts"
import * as Limits from "../Limits.ts"
import { MemberInfo } from "../backend/MemberInfo.ts"

/** Serves watches from `Kv`. */
export const layer: Layer.Layer<never, never, Gateways | Kv.Kv | MemberInfo> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { watches } = yield* Kv.Kv
    const gateways = yield* Gateways
    const { cluster = Effect.succeedNone } = yield* MemberInfo
    const now = yield* Monotonic.reader

    const serve = Effect.fnUntraced(function*(connection: Connection) {
      const { pull, writer } = yield* Handshake.accept(connection, "watch")
      const leave = (message: string) => farewell(writer, "Leave", message)
      if (watches === undefined) return yield* leave("this member has no data: watch keys on another one")
      const name = yield* cluster
      if (Option.isSome(name)) yield* writer.write(WatchCodec.encode([{ _tag: "Cluster", name: name.value }]))
      const { identity } = connection
      const opened = identity === undefined || watches.openFor === undefined
        ? watches.open
        : watches.openFor(identity.caller)
      yield* Effect.flatMap(opened, (line) =>
        Effect.raceAllFirst([
          Effect.flatMap(read(line, pull), (message) => farewell(writer, "Malformed", message)),
          write(line, writer),
          Effect.andThen(connection.closing, leave("this member is shutting down"))
        ])).pipe(
          Effect.catchTag("RaftError", ({ message }) => leave(message))
        )
    })

    /** Sends what the watches deliver. Ends if the client takes nothing for too long. */
    const write = (line: WatchStream, writer: Socket.Writer) => {
      let sentAt: number | undefined
      const sending = line.next.pipe(
        Effect.flatMap((deliveries) => {
          sentAt = now()
          return writer.write(WatchCodec.encode(deliveries))
        }),
        Effect.map(() => {
          sentAt = undefined
        }),
        Effect.forever
      )
      const untilStalled: Effect.Effect<void> = Effect.flatMap(
        Effect.sleep(Limits.stallCheckMillis),
        () => sentAt !== undefined && now() - sentAt > Limits.watchStallMillis ? Effect.void : untilStalled
      )
      return Effect.raceFirst(sending, untilStalled)
    }

    yield* gateways.register(
      "watch",
      (connection) =>
        Effect.catchTag(
          serve(connection),
          "SocketError",
          (error) => Effect.logDebug(`watch connection from ${connection.remote} ended: ${error.message}`)
        )
    )
  })
)

/** Begins and ends watches as the client asks. Returns how it broke the protocol. */
const read = Effect.fnUntraced(function*(line: WatchStream, pull: Handshake.Accepted["pull"]) {
  const decoder = new Frame.Decoder(WireLimits.watchFrameBytesMax)
  while (true) {
    const begins: Array<Watch.Watch> = []
    const ends: Array<number> = []
    let violation: Frame.Violation | undefined
    for (const chunk of yield* pull) {
      violation ??= decoder.push(chunk, (frame) => {
        const request = WatchCodec.decodeRequest(frame)
        if ("code" in request) violation ??= request
        else if ("_tag" in request) ends.push(request.id)
        else begins.push(request)
      })
    }
    if (begins.length > 0) yield* line.begin(begins, { timeoutMillis: Limits.watchBeginMillis })
    // After the new ones, because one of them may have to end at once.
    for (const id of ends) line.end(id)
    if (violation !== undefined) return violation.message
  }
})

/** Sends the reason why the connection ends. The timeout covers a client that does not read. */
const farewell = (
  writer: Socket.Writer,
  code: WatchCodec.Notice["code"],
  message: string
): Effect.Effect<void, Socket.SocketError> =>
  Effect.asVoid(Effect.timeoutOption(writer.write(WatchCodec.encodeNotice(code, message)), Limits.lingerMillis))
