/**
 * Compares the data of all members, one stretch of keys after the other, as long as there is a leader. The leader reads
 * the stretch at its newest revision, and every other member with data reads the same revision. Each returns a hash of
 * all that readers can see: keys, values, revisions and leases.
 *
 * Such a difference should never occur. It would come from a bug, or from a disk that returns wrong data with a valid
 * checksum. A member gets a new state only if a majority of the members with data agree against it, and a majority of
 * the voters among them. Otherwise nothing is replaced, and the log and the status name the members that differ.
 */
import { Periodic } from "@dkv/base"
import { Features, hashOfPage } from "@dkv/kv"
import type { Kv, KvReader } from "@dkv/kv"
import { KeyBounds, Monotonic } from "@dkv/protocol"
import { Configuration, StateMachine } from "@dkv/raft"
import type { MemberId, RaftNode } from "@dkv/raft"
import type { Control } from "@dkv/transport"
import { Effect, Option } from "effect"
import type { Stretch, HashedStretch, ComparedState } from "../identity/ComparedState.ts"
import * as ControlMessage from "../control/ControlMessage.ts"
import * as Limits from "../Limits.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as Peers from "../control/Peers.ts"

/** As a bound of a range: no bound. */
const unbounded = new Uint8Array(1)

/** `reportDamage` gets every error of a read, too. */
export const stateOf = (
  reader: KvReader["Service"],
  reportDamage: (error: StateMachine.StateMachineError) => Effect.Effect<unknown>
): ComparedState => {
  const read = ({ from, revision, to }: Stretch, limit: number) =>
    Effect.map(
      Effect.option(Effect.tapError(
        reader.read([{ key: from, end: to, limit, reverse: false, details: { revision } }]),
        reportDamage
      )),
      (results) => {
        const [result] = Option.getOrElse(results, (): ReadonlyArray<Kv.RangeResult> => [])
        return result?._tag === "Range" ? Option.some(result) : Option.none()
      }
    )
  /** Waits for a revision for a limited time. */
  const reached = Effect.fnUntraced(function*(revision: number) {
    for (let waited = 0; waited <= Limits.comparedRevisionMillis; waited += Limits.comparedRevisionCheckMillis) {
      if ((yield* reader.revision) >= revision) return true
      yield* Effect.sleep(Limits.comparedRevisionCheckMillis)
    }
    return false
  })
  return {
    hash: Effect.fnUntraced(function*(stretch) {
      if (!(yield* reached(stretch.revision))) return Option.none()
      return Option.map(yield* read(stretch, 0), ({ kvs, more }) => hashOfPage(kvs, more))
    }),
    next: Effect.fnUntraced(function*(from) {
      const revision = yield* reader.revision
      const found = yield* read({ from, to: unbounded, revision }, Limits.comparedKeysMax)
      return Option.map(found, ({ kvs, more }) => {
        const last = more ? kvs.at(-1)?.key : undefined
        return {
          from,
          to: last === undefined ? unbounded : KeyBounds.successor(last),
          revision,
          hash: hashOfPage(kvs, false)
        }
      })
    }),
    replace: (reason) =>
      Effect.asVoid(reportDamage(new StateMachine.StateMachineError({ reason: "Corrupt", message: reason })))
  }
}

interface Comparison {
  /** The members with the same hash, the largest group first. */
  readonly groups: ReadonlyArray<ReadonlyArray<MemberId>>
  /** Members that did not answer. */
  readonly silent: ReadonlyArray<MemberId>
  /** The longest time until an answer. */
  readonly tookMillis: number
}

/** Compares as long as this member leads a cluster whose members all know these messages. */
export const run = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"],
  state: ComparedState
): Effect.fn.Return<never, never, Control.Control> {
  let from: Uint8Array = unbounded
  /** Whether a difference was found since the last beginning, or may have been missed. */
  let isDoubtful = false
  /** How long members have read for the last comparison. */
  let took = 0
  const next = Effect.fnUntraced(function*(from: Uint8Array) {
    const begun = yield* Monotonic.now
    const stretch = yield* state.next(from)
    took += (yield* Monotonic.now) - begun
    return stretch
  })
  while (true) {
    yield* Periodic.pause(
      Math.min(Limits.comparisonMillisMax, Math.max(Limits.comparisonMillis, took * Limits.comparisonRestFactor))
    )
    took = 0
    const { configuration, level = 1, role } = yield* node.status
    const others = holdersOf(configuration).filter(({ id }) => id !== node.id)
    if (role !== "Leader" || level < Features.levels.comparison || others.length === 0) {
      self.setDiffering([])
      continue
    }
    const stretch = yield* next(from)
    if (Option.isNone(stretch)) continue
    const { groups, silent, tookMillis } = yield* compare(self, others, stretch.value)
    took += tookMillis
    // A member that was named and is silent now may still differ.
    if (others.some(({ id, name }) => silent.includes(id) && self.differing().includes(name))) isDoubtful = true
    if (groups.length > 1) {
      // The members of a change that is just being applied never differ, but a second look costs little.
      const again = yield* next(from)
      if (Option.isSome(again)) {
        const found = yield* compare(self, others, again.value)
        if (found.groups.length > 1) {
          isDoubtful = true
          yield* settle(self, node, state, configuration, found, again.value)
        }
      }
    }
    from = stretch.value.to
    if (!isUnbounded(from)) continue
    if (!isDoubtful) self.setDiffering([])
    isDoubtful = false
    yield* Effect.sleep(Limits.comparisonRestMillis)
  }
})

/** The members that hold data. */
const holdersOf = ({ members }: Configuration.Configuration): ReadonlyArray<Configuration.Member> =>
  members.filter((member) => !member.witness && !Configuration.isReserved(member))

/** Asks all members for the hash of a stretch. */
const compare = Effect.fnUntraced(function*(
  self: MemberIdentity,
  others: ReadonlyArray<Configuration.Member>,
  { hash, ...stretch }: HashedStretch
): Effect.fn.Return<Comparison, never, Control.Control> {
  const clusterId = Option.getOrElse(self.record().clusterId, () => "")
  const request = { _tag: "Compare", version: ControlMessage.version, clusterId, ...stretch } as const
  const groups = new Map([[hash, [self.record().memberId]]])
  const silent: Array<MemberId> = []
  const begun = yield* Monotonic.now
  let tookMillis = 0
  yield* Effect.forEach(others, ({ id, peerAddress }) =>
    Effect.map(
      Effect.all([
        Effect.option(Peers.ask(self.addresses.addressOf(id) ?? peerAddress, request, Limits.comparisonTimeoutMillis)),
        Monotonic.now
      ]),
      ([answer, at]) => {
        if (Option.isNone(answer) || answer.value._tag !== "Compared" || answer.value.memberId !== id) {
          return void silent.push(id)
        }
        tookMillis = Math.max(tookMillis, at - begun)
        groups.set(answer.value.hash, [...groups.get(answer.value.hash) ?? [], id])
      }
    ), { concurrency: "unbounded", discard: true })
  return { groups: [...groups.values()].sort((one, other) => other.length - one.length), silent, tookMillis }
})

/**
 * Whether the members of a group are a majority that decides which data is right. Learners alone do not decide: all of
 * them may have got the same wrong data from one leader.
 */
const isMajority = (configuration: Configuration.Configuration, group: ReadonlyArray<MemberId>): boolean => {
  const withData = holdersOf(configuration).map(({ id }) => id)
  const voters = withData.filter((id) => Configuration.isVoter(configuration, id))
  return [withData, voters].every((all) => 2 * all.filter((id) => group.includes(id)).length > all.length)
}

/** Replaces the states that a majority is against, or names the members that differ. */
const settle = Effect.fnUntraced(function*(
  self: MemberIdentity,
  node: RaftNode.RaftNode["Service"],
  state: ComparedState,
  configuration: Configuration.Configuration,
  { groups: [largest = [], ...rest], silent }: Comparison,
  { from, revision, to }: Stretch
): Effect.fn.Return<void, never, Control.Control> {
  const outside = rest.flat()
  const nameOf = (id: MemberId) => Configuration.find(configuration, id)?.name ?? id
  const first = isUnbounded(from) ? "the beginning" : textOf(from)
  const where = `in the keys from ${first} to ${isUnbounded(to) ? "the end" : textOf(to)}, at revision ${revision}`
  if (!isMajority(configuration, largest)) {
    const names = [...largest, ...outside].map(nameOf)
    // Every difference is found again in each round.
    if (names.join() === self.differing().join()) return
    self.setDiffering(names)
    const advice = isMajority(configuration, [...largest, ...silent])
      ? `start ${silent.map(nameOf).join(" and ")}, so that a majority can decide`
      : "compare the keys with dkvctl range --escaped --stale on each member. Stop the member that is wrong, " +
        "remove state/ from its data directory, and start it again: it gets a new state"
    yield* Effect.logError(
      `the data of ${names.join(", ")} differs ${where}, and no majority agrees. Nothing was replaced: ${advice}`
    )
    return
  }
  // If this member is wrong, it gives leadership away. The others have to know before that whether they are wrong.
  for (const id of outside.toSorted((one, other) => Number(one === node.id) - Number(other === node.id))) {
    const reason = `the data of ${nameOf(id)} differs from that of the majority ${where}`
    yield* Effect.logError(`${reason}: it gets a new state`)
    if (id === node.id) yield* state.replace(reason)
    else {
      const address = self.addresses.addressOf(id) ?? Configuration.find(configuration, id)?.peerAddress ?? ""
      const clusterId = Option.getOrElse(self.record().clusterId, () => "")
      const request = { _tag: "Replace", version: ControlMessage.version, clusterId, memberId: id, reason } as const
      yield* Effect.ignore(Peers.ask(address, request, Limits.comparisonTimeoutMillis))
    }
  }
})

const isUnbounded = (key: Uint8Array): boolean => key.length === 1 && key[0] === 0

/** As `dkvctl range --escaped` takes it. */
const textOf = (key: Uint8Array): string =>
  `'${
    Array.from(key, (byte) =>
      byte === 0x5c ? "\\\\" : byte > 0x1f && byte < 0x7f && byte !== 0x27
        ? String.fromCharCode(byte)
        : `\\x${byte.toString(16).padStart(2, "0")}`).join("")
  }'`

/** Answers the requests of the leader. */
export const answer = Effect.fnUntraced(function*(
  self: MemberIdentity,
  request: ControlMessage.Compare | ControlMessage.Replace
): Effect.fn.Return<ControlMessage.Answer> {
  const state = self.comparedState()
  const { clusterId, memberId } = self.record()
  if (Option.getOrUndefined(clusterId) !== request.clusterId) {
    return ControlMessage.refused("OtherCluster", `${self.options.name} belongs to another cluster`)
  }
  if (state === undefined) return ControlMessage.refused("NotReady", `${self.options.name} has no data to compare now`)
  if (request._tag === "Compare") {
    const hash = yield* state.hash(request)
    return Option.isSome(hash)
      ? { _tag: "Compared", memberId, hash: hash.value }
      : ControlMessage.refused("NotReady", `${self.options.name} cannot read revision ${request.revision}`)
  }
  if (request.memberId !== memberId) {
    return ControlMessage.refused("OtherMember", `this address belongs to member ${memberId} now`)
  }
  yield* state.replace(request.reason)
  return ControlMessage.accepted
})
