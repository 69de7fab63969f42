/**
 * Runs sessions with the members whose digests differ. Among those that answered the same announcement, the nearest
 * comes first. Earlier answers come before later ones, so near members cannot keep far ones waiting.
 */
import { Monotonic } from "@dkv/base"
import { LogLimit } from "@dkv/transport"
import { Clock, Effect, Fiber, Latch, Result } from "effect"
import type { Scope } from "effect"
import * as Limits from "../Limits.ts"
import { Members } from "../members/Members.ts"
import { areEqual, type Digests } from "../tree/Content.ts"
import { Replica } from "../tree/Replica.ts"
import type { Peer } from "../wire/Wire.ts"
import { Tally } from "./Initiator.ts"
import { Sessions } from "./Sessions.ts"

export type Add = (peer: Peer, digests?: Digests) => void

interface Candidate extends Peer {
  /** Undefined if they are not known. */
  readonly digests: Digests | undefined
  readonly since: number
}

export const nearestFirst = <A extends Peer>(members: Members["Service"], peers: ReadonlyArray<A>): Array<A> =>
  peers.map((peer) => [members.distanceMillis(peer.name) ?? Limits.unknownDistanceMillis, peer] as const)
    .sort(([a], [b]) => a - b).map(([, peer]) => peer)

export const make: Effect.Effect<Add, never, Members | Replica | Sessions | Scope.Scope> = Effect.gen(function*() {
  const members = yield* Members
  const replica = yield* Replica
  const sessions = yield* Sessions
  const clock = yield* Clock.Clock
  const log = yield* LogLimit.make
  const hasWork = yield* Latch.make()
  /** Both by address. A member is resting during its session, and for a while after it. */
  const waiting = new Map<string, Candidate>()
  const resting = new Set<string>()

  const next = (): Candidate | undefined => {
    for (const { address, digests } of waiting.values()) {
      if (digests !== undefined && areEqual(digests, replica.digests())) waiting.delete(address)
    }
    if (waiting.size === 0) hasWork.closeUnsafe()
    const ready = [...waiting.values()].filter(({ address }) => !resting.has(address))
    return nearestFirst(members, ready.filter(({ since }) => since <= ready[0]!.since + Limits.answersMillis))[0]
  }

  const turn = Effect.gen(function*() {
    yield* Effect.andThen(hasWork.await, Effect.sleep(Limits.answersMillis))
    const peer = next()
    if (peer === undefined) return
    waiting.delete(peer.address)
    resting.add(peer.address)
    const tally = new Tally()
    const running = yield* Effect.forkScoped(session(peer, tally))
    for (let progress = -1; progress < tally.receivedCount + tally.pieceCount;) {
      progress = tally.receivedCount + tally.pieceCount
      yield* Effect.timeoutOption(Fiber.await(running), Limits.placeMillis)
    }
  })

  const session = Effect.fnUntraced(function*(peer: Candidate, tally: Tally) {
    const result = yield* Effect.result(sessions.once(peer.address, tally))
    const hasMoved = tally.receivedCount + tally.sentCount > 0
    const isBusy = Result.isFailure(result) && result.failure.reason === "Busy"
    if (isBusy && Monotonic.millis(clock) < peer.since + Limits.busyMillisMax && !waiting.has(peer.address)) {
      waiting.set(peer.address, peer)
      hasWork.openUnsafe()
    }
    if (tally.refusal !== undefined) {
      yield* log(`gossip: refused from ${peer.name} for now (later sessions try again): ${tally.refusal}`)
    }
    if (Result.isFailure(result) && !isBusy && !hasMoved) yield* log(`gossip: ${result.failure.message}`, "Info")
    const isFutile = !hasMoved && !isBusy && (Result.isFailure(result) || tally.refusedCount > 0)
    const rest = Effect.sleep(isFutile ? Limits.idleRestMillis : Limits.restMillis)
    yield* Effect.forkScoped(Effect.map(rest, () => resting.delete(peer.address)))
  })
  for (let count = 0; count < Limits.outgoingSessionsMax; count++) yield* Effect.forkScoped(Effect.forever(turn))

  return ({ address, name }, digests) => {
    const known = waiting.get(address)
    if (known === undefined && waiting.size >= Limits.candidatesMax) return
    waiting.set(address, { address, name, digests, since: known?.since ?? Monotonic.millis(clock) })
    hasWork.openUnsafe()
  }
})
