/** One request and one answer over a channel, for what does not fit a packet. */
import { Effect } from "effect"
import type { Scope } from "effect"
import { type Channel, type Wire, WireError } from "../wire/Wire.ts"
import * as Limits from "./Limits.ts"
import * as Message from "./Message.ts"

export type Messages = ReadonlyArray<Message.Message>

export const call = (
  wire: Wire["Service"],
  address: string,
  request: Messages
): Effect.Effect<{ readonly peer: string; readonly answer: Messages }, WireError> =>
  inTime(
    address,
    Effect.scoped(Effect.gen(function*() {
      const channel = yield* wire.dial(address, "members")
      yield* channel.send(Message.encode(request))
      return { peer: channel.peer, answer: yield* receive(channel) }
    }))
  )

export const serve = (
  wire: Wire["Service"],
  answer: (peer: string, request: Messages) => Messages
): Effect.Effect<void, never, Scope.Scope> =>
  wire.onChannel(
    "members",
    (channel) =>
      inTime(
        channel.peer,
        Effect.flatMap(receive(channel), (request) => channel.send(Message.encode(answer(channel.peer, request))))
      )
  )

const receive = (channel: Channel) =>
  Effect.flatMap(
    channel.receive,
    (bytes) =>
      Effect.mapError(
        Effect.fromResult(Message.decode(bytes)),
        (cause) => new WireError({ message: `A message of ${channel.peer} is malformed: ${cause}` })
      )
  )

const inTime = <A>(peer: string, effect: Effect.Effect<A, WireError>) =>
  Effect.timeoutOrElse(effect, {
    duration: Limits.callMillisMax,
    orElse: () => Effect.fail(new WireError({ message: `${peer} did not answer in time` }))
  })
