/** Starts and serves sessions, within limits of time and rate. */
import { Monotonic } from "@dkv/base"
import { Metrics } from "@dkv/telemetry"
import { LogLimit } from "@dkv/transport"
import { Clock, Context, Effect, Layer, Schedule } from "effect"
import { GossipError } from "../GossipError.ts"
import * as Limits from "../Limits.ts"
import { Rate } from "../Pace.ts"
import { Replica } from "../tree/Replica.ts"
import { type Channel, Wire, WireError } from "../wire/Wire.ts"
import { IsIncomplete } from "./Completeness.ts"
import * as Initiator from "./Initiator.ts"
import * as Pieces from "./Pieces.ts"
import { Places } from "./Places.ts"
import * as Responder from "./Responder.ts"

export type Report = Readonly<Omit<Initiator.Tally, "isPeerIncomplete" | "pieceCount">>

export class Sessions extends Context.Service<Sessions, {
  /** One session with the member at this address. Fails as `Busy` if either side has no room for it. */
  readonly once: (address: string, tally: Initiator.Tally) => Effect.Effect<void, GossipError>
  /** Synchronizes in both directions. It waits for room, and goes on after a broken session that made progress. */
  readonly sync: (address: string) => Effect.Effect<Report, GossipError>
}>()("@dkv/gossip/Sessions") {}

const within = (millis: number, what: string) =>
  Effect.timeoutOrElse({
    duration: millis,
    orElse: () => Effect.fail(new WireError({ message: `${what} ${millis / 1000} s` }))
  })

const unlessSilent = within(Limits.silenceMillisMax, "it was silent for")
const unlessLong = within(Limits.slowSessionMillisMax, "the session has reached its limit of")

const make = Effect.gen(function*() {
  const replica = yield* Replica
  const wire = yield* Wire
  const isIncomplete = yield* IsIncomplete
  const log = yield* LogLimit.make
  const clock = yield* Clock.Clock
  const rate = new Rate(clock, Limits.syncBytesPerSecond)
  const places = new Places(wire.self.name, clock)
  const sessions = { ok: 0, busy: 0, failed: 0 }
  const { counter } = yield* Metrics.publisher
  for (const result of ["ok", "busy", "failed"] as const) {
    counter("dkv_gossip_sessions_total", "Sessions that this member has started.", () => sessions[result], { result })
  }

  const pay = (message: Uint8Array) =>
    Effect.suspend(() => {
      rate.spend(Math.max(message.length, Limits.messageBytesMin))
      return rate.waitMillis > 0 ? Effect.sleep(rate.waitMillis) : Effect.void
    })

  const limited = (raw: Channel, onPiece: () => void): Channel => {
    const end = Monotonic.millis(clock) + Limits.sessionMillisMax
    const { peer, receive, send } = Pieces.over({
      peer: raw.peer,
      send: (piece) => Effect.andThen(pay(piece), raw.send(piece)),
      receive: Effect.tap(unlessSilent(raw.receive), pay)
    }, onPiece)
    const isOver = (): boolean => Monotonic.millis(clock) > end
    return {
      peer,
      receive,
      send: (message) =>
        Effect.suspend(() => isOver() ? new WireError({ message: "the session has used up its time" }) : send(message))
    }
  }

  const serve = Effect.fnUntraced(function*(channel: Channel) {
    let renew = (): void => {}
    const { peer, receive, send } = limited(channel, () => renew())
    const request = yield* receive
    if (isIncomplete()) return yield* send(yield* Responder.greetAsIncomplete(request))
    const place = yield* places.takeIncoming(peer)
    if (place === undefined) return yield* send(yield* Responder.greet(replica, request, true))
    renew = () => places.renew(place)
    const answer = (bytes: Uint8Array) => Effect.flatMap(Responder.answer(replica, `member ${peer}`, bytes), send)
    yield* Effect.raceFirst(
      Effect.andThen(answer(request), Effect.forever(Effect.flatMap(receive, answer))),
      place.lost.await
    )
  }, Effect.scoped)

  yield* wire.onChannel("tree", (channel) =>
    Effect.catchTag(
      unlessLong(serve(channel)),
      "GossipError",
      ({ message }) => log(`gossip: the session of ${channel.peer} was ended: ${message}`)
    ))

  const once: Sessions["Service"]["once"] = (address, tally) =>
    Effect.gen(function*() {
      const channel = limited(yield* unlessSilent(wire.dial(address, "tree")), () => tally.pieceCount++)
      if (channel.peer === wire.self.name) {
        return yield* new GossipError({ reason: "Invalid", message: "it has this member's own name: choose another" })
      }
      if (!(yield* places.takeOutgoing(channel.peer))) {
        return yield* new GossipError({ reason: "Busy", message: "a session with it is running: try again later" })
      }
      // Any member can claim a name. So this budget belongs to the address, and others cannot use it up.
      yield* Initiator.run({ replica, channel, tally, sender: `address ${address}` })
    }).pipe(
      Effect.scoped,
      unlessLong,
      Effect.mapError((error) =>
        new GossipError({
          reason: error._tag === "WireError" ? "Unavailable" : error.reason,
          message: `the synchronization with ${address} has not finished: ${error.message}`
        })
      ),
      Effect.mapBoth({
        onSuccess: () => void sessions.ok++,
        onFailure: (error) => {
          sessions[error.reason === "Busy" ? "busy" : "failed"]++
          return error
        }
      })
    )

  const sync = Effect.fnUntraced(function*(address: string) {
    const tally = new Initiator.Tally()
    let moved = 0
    const hasMoved = (): boolean => moved < (moved = tally.receivedCount + tally.sentCount)
    yield* once(address, tally).pipe(
      Effect.retry({
        while: ({ reason }) => reason === "Busy",
        schedule: Schedule.spaced(Limits.restMillis),
        times: Limits.sessionMillisMax / Limits.restMillis
      }),
      Effect.retry({ while: hasMoved })
    )
    const { isPeerIncomplete: _flag, pieceCount: _count, ...report } = tally
    return report
  })

  return Sessions.of({ once, sync })
})

export const layer: Layer.Layer<Sessions, never, Replica | Wire> = Layer.effect(Sessions, make)
