/** Exchanges whole lists of members over channels: to join, and to repair what rumors have missed. */
import { Monotonic } from "@dkv/base"
import { Clock, Effect, FiberSet } from "effect"
import type { Scope } from "effect"
import * as Warn from "../wire/Warn.ts"
import { Wire, type WireError } from "../wire/Wire.ts"
import * as Calls from "./Calls.ts"
import type { Detector } from "./Detector.ts"
import * as Limits from "./Limits.ts"
import { ofStatus } from "./Message.ts"

export interface Exchanges {
  /** Returns the name of the other member. */
  readonly exchange: (address: string) => Effect.Effect<string, WireError>
  /** The same in the background. It is skipped if too many run. */
  readonly start: (address: string) => void
  readonly answer: (request: Calls.Messages) => Calls.Messages
  /** Records that UDP works. */
  readonly onPacket: () => void
}

export const make: (detector: Detector) => Effect.Effect<Exchanges, never, Wire | Scope.Scope> = Effect.fnUntraced(
  function*(detector) {
    const wire = yield* Wire
    const clock = yield* Clock.Clock
    const warn = yield* Warn.make
    const run = yield* FiberSet.makeRuntime()
    const running = new Set<string>()
    /** The time of the first exchange since the last packet. */
    let tcpOnlyMillis: number | undefined

    /** This member comes first. */
    const list = () => detector.roster.all().map((status) => ofStatus(status))
    const merge = (messages: Calls.Messages): void => {
      for (const message of messages) if (message.kind === "status") detector.learn(message.status)
    }
    const exchange = (address: string) =>
      Effect.map(Effect.suspend(() => Calls.call(wire, address, list())), ({ answer, peer }) => {
        const [own] = answer
        if (own?.kind === "status" && own.status.name === peer) detector.learnFrom(address, own.status)
        merge(answer)
        return peer
      })
    const checkUdp = (): void => {
      tcpOnlyMillis ??= Monotonic.millis(clock)
      if (Monotonic.millis(clock) - tcpOnlyMillis < Limits.tcpOnlyMillisMax) return
      warn(`Gossip works over TCP, but no packet reaches ${wire.self.address}: open the gossip ports for UDP as well`)
    }

    return {
      exchange,
      start: (address) => {
        if (running.has(address) || running.size === Limits.callsMax) return
        running.add(address)
        run(
          exchange(address).pipe(
            Effect.map(checkUdp),
            Effect.catch(({ message }) => Effect.logDebug(message)),
            Effect.ensuring(Effect.sync(() => running.delete(address)))
          )
        )
      },
      answer: (request) => {
        merge(request)
        return list()
      },
      onPacket: () => tcpOnlyMillis = undefined
    }
  }
)
