/** Connects a member to its transport and starts its actors. One of them runs one role after another. */
import { Effect, type Option, PubSub, Scope, Stream } from "effect"
import type { RoleName } from "../core/Core.ts"
import type { MemberId } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"
import type { NodeContext } from "../loop/NodeContext.ts"
import { now, peers, vital } from "../loop/NodeContext.ts"
import type { Options } from "../RaftService.ts"
import * as Candidate from "../roles/Candidate.ts"
import * as Follower from "../roles/Follower.ts"
import * as Leader from "../roles/Leader.ts"
import * as Learner from "../roles/Learner.ts"
import * as PreCandidate from "../roles/PreCandidate.ts"
import * as Witness from "../roles/Witness.ts"
import * as Compactor from "../tasks/Compactor.ts"
import * as DeadVoterWarnings from "../tasks/DeadVoterWarnings.ts"
import type { Erasure } from "../tasks/Erasure.ts"
import * as LogPins from "../tasks/LogPins.ts"
import * as SnapshotTransfers from "../tasks/SnapshotTransfers.ts"
import { leaderOf, levelOf } from "./Status.ts"

const roles: { readonly [Role in RoleName]: (member: NodeContext) => Effect.Effect<RoleName, never, Scope.Scope> } = {
  Follower: Follower.run,
  PreCandidate: PreCandidate.run,
  Candidate: Candidate.run,
  Leader: Leader.run,
  Learner: Learner.run,
  Witness: Witness.run
}

/** The actors run in the scope `actors`. If one fails, the member stops. Returns the stream of the leaders. */
export const start = Effect.fnUntraced(function*(
  member: NodeContext,
  options: Options,
  erasure: Erasure,
  actors: Scope.Scope
) {
  const { core, mailbox, transport } = member
  const spawn = <E extends { readonly message: string }, R>(actor: Effect.Effect<unknown, E, R>) =>
    Effect.forkIn(vital(member, actor), actors)

  yield* transport.setPeers(peers(member))
  yield* followLevel(member)
  yield* Scope.provide(
    transport.serve({
      onFrame: (from, _lane, frame) => void mailbox.receive(from, frame),
      onUp: (peer) => {
        member.disconnections.up(peer)
        mailbox.complete({ _tag: "Connected", peer })
      },
      onDown: (peer) => {
        member.disconnections.down(peer, now(member))
        mailbox.complete({ _tag: "Unreachable", peer })
      },
      onAnnounced: (peer, level) => mailbox.complete({ _tag: "Announced", peer, level })
    }),
    actors
  )
  yield* spawn(member.logWriter.run)
  yield* spawn(member.applier.run)
  yield* spawn(member.receiver.run)
  if (options.stateDamage !== undefined) {
    yield* spawn(Effect.forever(Effect.flatMap(options.stateDamage, member.damagedState.note)))
  }
  yield* spawn(member.completer.run)
  yield* spawn(member.events.run)
  yield* spawn(watchDeadlines(member))
  yield* spawn(followPeers(member))
  const leader = yield* PubSub.sliding<Option.Option<MemberId>>({ capacity: 1, replay: 1 })
  const publishLeader = Effect.suspend(() => PubSub.publish(leader, leaderOf(core)))
  yield* spawn(Effect.forever(Effect.andThen(publishLeader, member.leaderWakeup.wait)))
  yield* spawn(SnapshotTransfers.run(member))
  yield* spawn(reportMalformed(member))
  yield* spawn(DeadVoterWarnings.run(member))
  yield* spawn(compact(member, options, erasure))
  yield* spawn(runRoles(member))
  return Stream.fromPubSub(leader)
})

const runRoles = (member: NodeContext) =>
  Effect.gen(function*() {
    let role: RoleName = member.core.role
    while (true) {
      yield* Effect.logDebug(`${role} in term ${member.core.term}`)
      role = yield* Effect.scoped(roles[role](member))
    }
  })

const followLevel = ({ core, transport }: NodeContext) =>
  Effect.suspend(() => transport.setLevel?.(levelOf(core)) ?? Effect.void)

/** Gives the transport the present peers, each time that they may have changed. */
const followPeers = (member: NodeContext) =>
  Effect.suspend(() => {
    let known: ReadonlyMap<MemberId, string> = new Map()
    const follow = Effect.suspend(() => {
      const present = peers(member, known)
      known = new Map(present.map(({ address, id }) => [id, address]))
      const others = new Set(known.keys())
      member.disconnections.follow(others, now(member))
      member.forwards.retain(others)
      member.changeRequests.retain(others)
      return Effect.andThen(member.transport.setPeers(present), followLevel(member))
    })
    return Effect.forever(Effect.andThen(follow, member.peersWakeup.wait))
  })

const compact = (member: NodeContext, options: Options, erasure: Erasure) =>
  Compactor.run({
    applier: member.applier,
    mailbox: member.mailbox,
    trailingEntries: options.trailingEntries ?? Limits.trailingEntries,
    compactAfterBytes: options.compactAfterBytes ?? Limits.compactAfterBytes,
    pinnedIndex: (hasRoom) =>
      Math.min(
        member.receiver.pinnedIndex(),
        hasRoom ? Math.min(LogPins.pinnedIndex(member), options.pinnedIndex?.() ?? Infinity) : Infinity
      ),
    erasedIndex: erasure.index,
    appendedBytes: () => member.appendedBytes,
    onFailure: member.damagedState.report,
    onCompact: (index) => {
      member.compactedIndex = index
    }
  })

/** Sleeps until a call has reached its deadline or may be tried again. Without calls it only waits for the next one. */
const watchDeadlines = (member: NodeContext): Effect.Effect<never> => {
  const { changes, deadlinesWakeup, proposals, readers } = member
  const look = Effect.suspend(() => {
    const time = now(member)
    proposals.unpark(time, false)
    readers.unpark(time, false)
    changes.unpark(time, false)
    const next = Math.min(proposals.expire(time), readers.expire(time), changes.expire(time))
    if (proposals.size + readers.size + changes.size === 0) return deadlinesWakeup.wait
    return Effect.sleep(Math.ceil(Math.min(Math.max(next - time, 5), Limits.retryMillis)))
  })
  return Effect.forever(look)
}

/** Frames that cannot be decoded are dropped. A log line at intervals reports how many. */
const reportMalformed = (member: NodeContext): Effect.Effect<never> =>
  Effect.forever(Effect.gen(function*() {
    yield* Effect.sleep(Limits.malformedReportMillis)
    if (member.malformed === 0) return
    yield* Effect.logWarning(`dropped ${member.malformed} frames from peers that could not be decoded`)
    member.malformed = 0
  }))
