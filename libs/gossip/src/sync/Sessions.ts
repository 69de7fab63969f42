/** Starts and serves sessions: one for each pair of members, few at a time, and within a rate. */
import { LogLimit } from "@dkv/transport"
import { Clock, Context, Effect, Layer, Schedule } from "effect"
import { GossipError } from "../GossipError.ts"
import * as Limits from "../Limits.ts"
import { Rate } from "../Pace.ts"
import { Replica } from "../tree/Replica.ts"
import { type Channel, Wire, WireError } from "../wire/Wire.ts"
import * as Initiator from "./Initiator.ts"
import * as Responder from "./Responder.ts"

export type Report = Readonly<Initiator.Tally>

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
const unlessLong = within(Limits.sessionMillisMax, "the session has reached its limit of")

const holding = (names: Set<string>, name: string) =>
  Effect.acquireRelease(Effect.sync(() => names.add(name)), () => Effect.sync(() => names.delete(name)))

const make = Effect.gen(function*() {
  const replica = yield* Replica
  const wire = yield* Wire
  const log = yield* LogLimit.make
  const rate = new Rate(yield* Clock.Clock, Limits.syncBytesPerSecond)
  const outgoing = new Set<string>()
  const incoming = new Set<string>()

  const pay = (message: Uint8Array) =>
    Effect.suspend(() => {
      rate.spend(Math.max(message.length, Limits.messageBytesMin))
      return rate.waitMillis > 0 ? Effect.sleep(rate.waitMillis) : Effect.void
    })

  const limited = ({ peer, receive, send }: Channel): Channel => ({
    peer,
    send: (message) => Effect.andThen(pay(message), unlessSilent(send(message))),
    receive: Effect.tap(unlessSilent(receive), pay)
  })

  const serve = Effect.fnUntraced(function*({ peer, receive, send }: Channel) {
    let request = yield* receive
    // If two members dial each other at once, the session of the smaller name goes on.
    const hasOne = incoming.has(peer) || (outgoing.has(peer) && wire.self.name < peer)
    if (hasOne || incoming.size >= Limits.incomingSessionsMax) {
      return yield* send(yield* Responder.greet(replica, request, true))
    }
    yield* holding(incoming, peer)
    while (true) {
      yield* send(yield* Responder.answer(replica, `member ${peer}`, request))
      request = yield* receive
    }
  }, Effect.scoped)

  yield* wire.onChannel("tree", (channel) =>
    Effect.catchTag(
      unlessLong(serve(limited(channel))),
      "GossipError",
      ({ message }) => log(`gossip: the session of ${channel.peer} was ended: ${message}`)
    ))

  const once: Sessions["Service"]["once"] = (address, tally) =>
    Effect.gen(function*() {
      const channel = limited(yield* unlessSilent(wire.dial(address, "tree")))
      if (channel.peer === wire.self.name) {
        return yield* new GossipError({ reason: "Invalid", message: "it has this member's own name: choose another" })
      }
      if (outgoing.has(channel.peer) || incoming.has(channel.peer)) {
        return yield* new GossipError({ reason: "Busy", message: "a session with it is running: try again later" })
      }
      yield* holding(outgoing, channel.peer)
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
      )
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
    return tally
  })

  return Sessions.of({ once, sync })
})

export const layer: Layer.Layer<Sessions, never, Replica | Wire> = Layer.effect(Sessions, make)
