/**
 * Keeps the replicas equal (Demers et al., "Epidemic Algorithms for Replicated Database Maintenance", 1987). A member
 * announces its digests to a few others: at its start, after changes, and in a slow sweep. Those that differ answer.
 */
import { Effect, Layer, Random, Result } from "effect"
import { decode } from "../Bytes.ts"
import * as Limits from "../Limits.ts"
import { Members } from "../members/Members.ts"
import { areEqual, type Digests } from "../tree/Content.ts"
import { Replica } from "../tree/Replica.ts"
import * as Warn from "../wire/Warn.ts"
import { type Peer, Wire } from "../wire/Wire.ts"
import * as Candidates from "./Candidates.ts"
import * as Messages from "./Messages.ts"
import * as Pushes from "./Pushes.ts"
import type { Sessions } from "./Sessions.ts"

const announcing = Effect.gen(function*() {
  const members = yield* Members
  const replica = yield* Replica
  const wire = yield* Wire
  const random = yield* Random.Random
  let announced: Digests | undefined
  let known = new Set<string>()
  let quietMillis = 0
  const announce = (peers: ReadonlyArray<Peer>): void => {
    const digests = replica.digests()
    const hasChanged = announced === undefined || !areEqual(announced, digests)
    const targets = new Set([
      ...hasChanged ? Candidates.nearestFirst(members, peers).slice(0, Limits.announceMembers) : [],
      ...Pushes.sample(random, peers, hasChanged ? Limits.announceMembers : quietMillis >= Limits.sweepMillis ? 1 : 0),
      ...Pushes.sample(random, peers.filter(({ name }) => !known.has(name)), 1)
    ])
    for (const { address } of targets) wire.send(address, "tree", Messages.encode(Messages.announce, digests))
    if (targets.size > 0) [announced, quietMillis] = [digests, 0]
  }
  while (true) {
    const peers = members.peers()
    // Without peers, skip the digests: until the first announcement, this loop runs ten times a second.
    if (peers.length > 0) announce(peers)
    known = new Set(peers.map(({ name }) => name))
    yield* Effect.sleep(announced === undefined ? Limits.answersMillis : Limits.announceMillis)
    quietMillis += Limits.announceMillis
  }
})

const sweepingBlind = Effect.fnUntraced(function*(add: Candidates.Add) {
  yield* Effect.sleep(Limits.blindSweepMillis)
  for (const peer of Pushes.sample(yield* Random.Random, (yield* Members).peers(), 1)) add(peer)
})

const receiving = Effect.fnUntraced(function*(add: Candidates.Add) {
  const replica = yield* Replica
  const wire = yield* Wire
  const pushes = yield* Pushes.make
  const warn = yield* Warn.make

  const on = <A>({ read, type }: Messages.Message<A>, handle: (from: Peer, value: A) => void) =>
    [type, (from: Peer, payload: Uint8Array): void => {
      const decoded = decode(payload.subarray(1), read)
      if (Result.isSuccess(decoded)) handle(from, decoded.success)
      else warn(`gossip: a packet of ${from.name} is malformed: ${decoded.failure}`)
    }] as const

  const handlers = new Map([
    on(Messages.push, pushes.receive),
    on(Messages.differs, add),
    on(Messages.announce, (from, digests) => {
      const own = replica.digests()
      if (own.rules !== digests.rules) pushes.remind(from)
      if (!areEqual(own, digests)) wire.send(from.address, "tree", Messages.encode(Messages.differs, own))
    })
  ])
  // Other types are those of later versions.
  yield* wire.onPacket("tree", (from, payload) => handlers.get(payload[0] ?? 0)?.(from, payload))
})

export const layer: Layer.Layer<never, never, Members | Replica | Sessions | Wire> = Layer.effectDiscard(
  Effect.gen(function*() {
    const add = yield* Candidates.make
    yield* receiving(add)
    yield* Effect.forkScoped(announcing)
    yield* Effect.forkScoped(Effect.forever(sweepingBlind(add)))
  })
)
