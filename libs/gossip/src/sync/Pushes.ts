/**
 * Spreads new rules and values at once. A member passes each on once, after it has verified and stored it, to
 * log2(n) + 3 random members. Then a member is missed in about 1 of 200 writes (Kermarrec, Massoulié and Ganesh,
 * "Probabilistic Reliable Dissemination in Large-Scale Systems", 2003). The digests catch the rest.
 */
import { LogLimit } from "@dkv/transport"
import { Clock, Effect, Queue, Random } from "effect"
import type { Scope } from "effect"
import type { Rule } from "../grants/Rule.ts"
import type { Value } from "../grants/Value.ts"
import * as Limits from "../Limits.ts"
import { Members } from "../members/Members.ts"
import { Rate } from "../Pace.ts"
import { countOf, type Items } from "../tree/Offer.ts"
import { Replica } from "../tree/Replica.ts"
import { payloadBytesMax } from "../wire/Limits.ts"
import { type Peer, Wire } from "../wire/Wire.ts"
import * as Messages from "./Messages.ts"
import * as Side from "./Side.ts"

export interface Pushes {
  readonly receive: (from: Peer, items: Items) => void
  /** Sends the newest revocations again. So they arrive even while a dishonest member blocks the sessions. */
  readonly remind: (peer: Peer) => void
}

/** A packet begins with its type and has two counts. */
const itemBytesMax = payloadBytesMax - 5

/** Up to `count` different items (Floyd's algorithm). */
export const sample = <A>(random: Random.Random, items: ReadonlyArray<A>, count: number): Array<A> => {
  const chosen = new Set<number>()
  for (let last = Math.max(0, items.length - count); last < items.length; last++) {
    const at = Math.floor(random.nextDoubleUnsafe() * (last + 1))
    chosen.add(chosen.has(at) ? last : at)
  }
  return Array.from(chosen, (at) => items[at]!)
}

export const make: Effect.Effect<Pushes, never, Members | Replica | Wire | Scope.Scope> = Effect.gen(function*() {
  const members = yield* Members
  const replica = yield* Replica
  const wire = yield* Wire
  const random = yield* Random.Random
  const log = yield* LogLimit.make
  const rate = new Rate(yield* Clock.Clock, Limits.pushBytesPerSecond)
  const received = yield* Queue.dropping<readonly [Peer, Items]>(Limits.pushesMax)
  let revocations: ReadonlyArray<Rule> = []

  const send = (targets: ReadonlyArray<Peer>, packets: Iterable<Uint8Array>): void => {
    for (const packet of packets) {
      if (rate.waitMillis > 0) return
      rate.spend(packet.length * targets.length)
      for (const { address } of targets) wire.send(address, "tree", packet)
    }
  }

  yield* replica.onCommit((outcomes) => {
    const revoked = outcomes.flatMap(({ added }) => added.rules.filter(({ _tag }) => _tag === "Revocation"))
    revocations = [...revocations, ...revoked].slice(-Limits.repeatedRevocationsMax)
    const peers = members.peers()
    if (peers.length === 0 || rate.waitMillis > 0) return
    // What a session brings is mostly old. But items that are too large for a packet can only come that way.
    const items = outcomes.flatMap(({ added, origin }) =>
      [...added.rules, ...added.values].filter((item) => origin !== "session" || isLarge(item))
    )
    if (items.length === 0) return
    const targets = sample(random, peers, Math.ceil(Math.log2(peers.length + 1)) + 3)
    if (items.some(isLarge)) send(targets, [Messages.encode(Messages.differs, replica.digests())])
    send(targets, packetsOf(items))
  })

  const take = ([from, items]: readonly [Peer, Items]) =>
    replica.offer({ ...items, sender: `packets ${from.address}`, origin: "push" }).pipe(
      Effect.map((outcome) => send([from], packetsOf(Side.revocationsFor(replica.content, outcome)))),
      Effect.catch(({ message }) => log(`gossip: a push of ${from.name} was dropped: ${message}`))
    )

  yield* Queue.takeBetween(received, 1, Limits.batchItemsMax).pipe(
    Effect.flatMap((pushes) => Effect.forEach(pushes, take, { concurrency: "unbounded", discard: true })),
    Effect.forever,
    Effect.forkScoped
  )
  return {
    receive: (from, items) => void Queue.offerUnsafe(received, [from, items]),
    remind: (peer) => send([peer], packetsOf(revocations))
  }
})

const isLarge = (item: Rule | Value): boolean => Messages.sizeOf(item) > itemBytesMax

/** Leaves out the large items. */
function* packetsOf(items: ReadonlyArray<Rule | Value>): Generator<Uint8Array> {
  let packet = { rules: new Array<Rule>(), values: new Array<Value>(), bytes: 0 }
  for (const item of items.values().filter((item) => !isLarge(item))) {
    if (packet.bytes + Messages.sizeOf(item) > itemBytesMax) {
      yield Messages.encode(Messages.push, packet)
      packet = { rules: [], values: [], bytes: 0 }
    }
    if ("body" in item) packet.rules.push(item)
    else packet.values.push(item)
    packet.bytes += Messages.sizeOf(item)
  }
  if (countOf(packet) > 0) yield Messages.encode(Messages.push, packet)
}
