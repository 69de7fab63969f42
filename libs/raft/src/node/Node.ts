/**
 * Starts a member: recovers the log and the state, starts the actors, and runs one role after another until the scope
 * closes.
 */
import { Clock, Deferred, Effect, Exit, Option, PubSub, Random, Scope, Stream } from "effect"
import * as Applier from "../apply/Applier.ts"
import * as Monotonic from "../Monotonic.ts"
import { MembershipRequests, type ChangeReason } from "../request/MembershipRequests.ts"
import * as ConfigurationCodec from "../codec/ConfigurationCodec.ts"
import * as SessionCodec from "../codec/SessionCodec.ts"
import * as Compactor from "../tasks/Compactor.ts"
import type { RoleName } from "../core/Core.ts"
import * as ClusterLevel from "../core/ClusterLevel.ts"
import * as Configuration from "../core/Configuration.ts"
import { Core } from "../core/Core.ts"
import { isMemberId } from "../core/Entry.ts"
import type { MemberId } from "../core/Entry.ts"
import * as Lease from "../core/Lease.ts"
import { LogShape } from "../core/LogShape.ts"
import * as Membership from "../core/Membership.ts"
import * as Quorum from "../core/Quorum.ts"
import { EntryCache } from "../log/EntryCache.ts"
import { DamagedState } from "../apply/DamagedState.ts"
import * as Events from "../Events.ts"
import { Forwards } from "../proposal/Forwards.ts"
import { Completer } from "../actor/Completer.ts"
import * as Capacity from "../Capacity.ts"
import * as Gauges from "./Gauges.ts"
import * as Limits from "../Limits.ts"
import * as LeaderDeparture from "../tasks/LeaderDeparture.ts"
import { LogStore } from "../LogStore.ts"
import * as LogWriter from "../log/LogWriter.ts"
import * as Mailbox from "../actor/Mailbox.ts"
import type { NodeContext } from "../loop/NodeContext.ts"
import { now, peers, vital } from "../loop/NodeContext.ts"
import type { ChangeWish } from "../PeerMessage.ts"
import type { Group } from "../proposal/Proposals.ts"
import type { Answer, Purpose } from "../PeerMessage.ts"
import { Proposals } from "../proposal/Proposals.ts"
import { MembershipError, MemberStopped, RaftError } from "../RaftError.ts"
import type { MembershipChange, Options, RaftNode, Status } from "../RaftService.ts"
import { Readers } from "../request/Readers.ts"
import * as Recovery from "./Recovery.ts"
import * as Replicator from "../peer/Replicator.ts"
import * as Candidate from "../roles/Candidate.ts"
import * as Follower from "../roles/Follower.ts"
import * as Leader from "../roles/Leader.ts"
import * as Learner from "../roles/Learner.ts"
import * as PreCandidate from "../roles/PreCandidate.ts"
import * as Witness from "../roles/Witness.ts"
import * as Session from "../Session.ts"
import * as DeadVoterWarnings from "../tasks/DeadVoterWarnings.ts"
import * as SnapshotReceiver from "../peer/SnapshotReceiver.ts"
import * as SnapshotTransfers from "../tasks/SnapshotTransfers.ts"
import { ProposalLatency } from "../ProposalLatency.ts"
import { StateMachine } from "../StateMachine.ts"
import { electionTimesOf, settingsOf, stalenessOf, timeoutOf } from "./Times.ts"
import { Transport } from "../Transport.ts"
import * as Wakeup from "../actor/Wakeup.ts"

const roles: { readonly [Role in RoleName]: (member: NodeContext) => Effect.Effect<RoleName, never, Scope.Scope> } = {
  Follower: Follower.run,
  PreCandidate: PreCandidate.run,
  Candidate: Candidate.run,
  Leader: Leader.run,
  Learner: Learner.run,
  Witness: Witness.run
}

export const make = Effect.fnUntraced(function*(options: Options) {
  const member = yield* assemble(options)
  const { clock, core, mailbox, transport } = member
  const scope = yield* Effect.scope
  const actors = yield* Scope.fork(scope)

  const releaseCallers = (why: string) => {
    member.proposals.stop(why)
    member.readers.stop(why)
    member.changes.stop()
    member.completer.close()
  }
  yield* Effect.addFinalizer(() => Effect.sync(() => releaseCallers(closing)))
  // A member that has to stop also stops its actors, so that the other members see it as silent.
  let failure: string | undefined
  yield* Effect.flip(Deferred.await(member.stopped)).pipe(
    Effect.tap(({ message }) =>
      Effect.sync(() => {
        failure = `This member has stopped: ${message}`
        releaseCallers(failure)
      })
    ),
    Effect.tap(({ message }) =>
      options.logStop === false ? Effect.void : Effect.logError(`raft member ${options.id} has stopped: ${message}`)
    ),
    Effect.andThen(Scope.close(actors, Exit.void)),
    Effect.forkIn(scope)
  )
  const spawn = <E extends { readonly message: string }, R>(actor: Effect.Effect<unknown, E, R>) =>
    Effect.forkIn(vital(member, actor), actors)

  const followLevel = Effect.suspend(() => transport.setLevel?.(levelOf(core)) ?? Effect.void)
  yield* transport.setPeers(peers(member))
  yield* followLevel
  yield* Scope.provide(
    transport.serve({
      onFrame: (from, _lane, frame) => void mailbox.receive(from, frame),
      onUp: (peer) => mailbox.complete({ _tag: "Connected", peer }),
      onDown: (peer) => mailbox.complete({ _tag: "Unreachable", peer }),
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
  yield* spawn(Effect.suspend(() => {
    let known: ReadonlyMap<MemberId, string> = new Map()
    const follow = Effect.suspend(() => {
      const present = peers(member, known)
      known = new Map(present.map(({ address, id }) => [id, address]))
      const others = new Set(known.keys())
      member.forwards.retain(others)
      member.changeRequests.retain(others)
      return Effect.andThen(transport.setPeers(present), followLevel)
    })
    return Effect.forever(Effect.andThen(follow, member.peersWakeup.wait))
  }))
  const leader = yield* PubSub.sliding<Option.Option<MemberId>>({ capacity: 1, replay: 1 })
  const publishLeader = Effect.suspend(() => PubSub.publish(leader, leaderOf(core)))
  yield* spawn(Effect.forever(Effect.andThen(publishLeader, member.leaderWakeup.wait)))
  yield* spawn(SnapshotTransfers.run(member))
  yield* spawn(reportMalformed(member))
  yield* spawn(DeadVoterWarnings.run(member))
  yield* spawn(Compactor.run({
    applier: member.applier,
    mailbox,
    trailingEntries: options.trailingEntries ?? Limits.trailingEntries,
    compactAfterBytes: options.compactAfterBytes ?? Limits.compactAfterBytes,
    snapshotIndex: () =>
      Math.min(
        member.receiver.pinnedIndex(),
        SnapshotTransfers.pinnedIndex(member, options.trailingEntries ?? Limits.trailingEntries)
      ),
    appendedBytes: () => member.appendedBytes,
    onFailure: member.damagedState.report,
    onCompact: (index) => {
      member.compactedIndex = index
    }
  }))
  yield* spawn(Effect.gen(function*() {
    let role: RoleName = core.role
    while (true) {
      yield* Effect.logDebug(`${role} in term ${core.term}`)
      role = yield* Effect.scoped(roles[role](member))
    }
  }))

  const add = (commands: ReadonlyArray<Uint8Array>, purpose: Purpose, timeoutMillis: number) =>
    Effect.callback<ReadonlyArray<Answer>, RaftError>((resume) => {
      const answer: Group["answer"] = (exit) => member.completer.add(() => resume(exit))
      const time = now(member)
      const refused = member.proposals.add(commands, purpose, time, time + timeoutMillis, answer)
      if (refused !== undefined) resume(Effect.fail(refused))
      else member.deadlinesWakeup.ringUnsafe()
    })

  const proposeEach: RaftNode["Service"]["proposeEach"] = (commands, callOptions) => {
    const stamp = callOptions?.session
    if (stamp !== undefined && Session.countOf(stamp.runs) !== commands.length) {
      return Effect.die(
        new Error(`${commands.length} commands, but sequence numbers for ${Session.countOf(stamp.runs)}`)
      )
    }
    return commands.length === 0
      ? Effect.succeed([])
      : add(commands, stamp ?? "Commands", timeoutOf(callOptions))
  }

  const propose: RaftNode["Service"]["propose"] = (commands, callOptions) =>
    Effect.flatMap(proposeEach(commands, callOptions), resultsOf)

  const openSession: RaftNode["Service"]["openSession"] = (callOptions) =>
    Effect.flatMap(
      add([new Uint8Array(0)], "OpenSession", timeoutOf(callOptions)),
      (answers) => Effect.map(resultsOf(answers), ([id]) => SessionCodec.decodeId(id!))
    )

  const barrier: RaftNode["Service"]["readBarrier"] = (callOptions) =>
    Effect.callback((resume) => {
      const time = now(member)
      const maxStalenessMillis = stalenessOf(callOptions)
      if (maxStalenessMillis > 0 && member.readers.isFresh(time, maxStalenessMillis)) {
        return resume(Effect.succeed(member.applier.head().index))
      }
      const deadline = time + timeoutOf(callOptions)
      const refused = member.readers.add(deadline, (exit) => member.completer.add(() => resume(exit)))
      if (refused !== undefined) resume(Effect.fail(refused))
      else member.deadlinesWakeup.ringUnsafe()
    })

  const change = (wish: ChangeWish, timeoutMillis: number) =>
    Effect.callback<MemberId, MembershipError>((resume) => {
      member.changes.add(
        wish,
        now(member) + timeoutMillis,
        (refusal, leader) =>
          member.completer.add(() =>
            resume(refusal === undefined ? Effect.succeed(leader) : Effect.fail(refusalOf(refusal, failure)))
          )
      )
      member.deadlinesWakeup.ringUnsafe()
    })

  return {
    id: options.id,
    propose,
    proposeEach,
    openSession,
    readBarrier: core.witness ? () => Effect.fail(holdsNothing()) : barrier,
    configuration: (callOptions) => Effect.map(barrier(callOptions), () => core.configuration),
    changeMembership: (wish, callOptions) => {
      const timeoutMillis = timeoutOf(callOptions)
      const asked = wish._tag === "Leave"
        ? LeaderDeparture.leave(member, change, wish, timeoutMillis)
        : change(wishOf(wish), timeoutMillis)
      return Effect.map(asked, () => core.configuration)
    },
    transferLeadership: (to, callOptions) =>
      change({ _tag: "Transfer", to: Option.getOrElse(to, () => "") }, timeoutOf(callOptions)),
    status: Effect.sync(() => statusOf(member, Monotonic.millis(clock))),
    gauges: Effect.sync(() => Gauges.of(member)),
    leader: Stream.fromPubSub(leader),
    events: member.events.stream,
    latency: Effect.sync(() => member.stages.latency),
    stopped: Deferred.await(member.stopped)
  } satisfies RaftNode["Service"]
})

const foundingOf = ({ configuration }: Options): Option.Option<Configuration.Configuration> =>
  Option.isOption(configuration) ? configuration : Option.fromUndefinedOr(configuration)

const assemble = Effect.fnUntraced(function*(options: Options) {
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  const transport = yield* Transport
  const clock = yield* Clock.Clock
  const random = yield* Random.Random

  const founding = foundingOf(options)
  const founders = Option.match(founding, { onNone: () => [], onSome: ({ members }) => members })
  for (const id of [options.id, ...founders.map((member) => member.id)]) {
    if (isMemberId(id)) continue
    return yield* new MemberStopped({ message: `${id} is no member id: it needs 16 lower-case hex digits, not all 0` })
  }
  const electionTimes = electionTimesOf(options)
  for (const millis of Object.values(electionTimes)) {
    if (millis > 0 && millis < Infinity) continue
    return yield* new MemberStopped({
      message: `electionTimeout and heartbeatInterval must be above 0 and finite, and one of them is ${millis} ms`
    })
  }
  const witness = options.witness ?? false
  const capacity = { ...Capacity.standard, ...options.capacity }
  const restored = yield* options.repairState === true ? Recovery.restoreBehind : Recovery.restore
  const { head, log, sessions } = yield* Recovery.found(founding, restored)
  const isBehind = head.index < log.previousIndex
  const core = new Core({
    id: options.id,
    witness,
    settings: {
      ...electionTimes,
      commitDelayMillis: Limits.commitDelayMillis,
      windowMessagesMax: capacity.windowMessagesMax,
      windowBytesMax: Limits.windowBytesMax,
      messageBytesMax: Limits.messageBytesMax,
      messageEntriesMax: options.messageEntriesMax ?? Limits.messageEntriesMax,
      pendingAppendsMax: capacity.pendingAppendsMax,
      uncommittedBytesMax: Limits.uncommittedBytesMax,
      levelMax: options.keepLevel === true ? 0 : ClusterLevel.known
    },
    hardState: log.hardState,
    log: new LogShape(log),
    appliedIndex: Math.max(head.index, log.previousIndex),
    stateDamaged: isBehind,
    configurations: [
      // Between the end of an old state and the start of the log, there may have been other configurations. With the one
      // of the state, this member could win an election against the present voters.
      isBehind
        ? { index: 0, configuration: Configuration.empty }
        : { index: head.configurationIndex, configuration: head.configuration },
      ...log.configurations
        .filter((entry) => entry.index > head.configurationIndex)
        .map((entry) => ({ index: entry.index, configuration: ConfigurationCodec.decode(entry.data) }))
    ],
    now: now({ clock }),
    jitter: random.nextDoubleUnsafe()
  })
  for (const { configuration } of core.configurations) {
    const own = Configuration.find(configuration, options.id)
    if (own !== undefined && own.witness !== witness) {
      return yield* new MemberStopped({ message: Membership.mistaken(own) })
    }
  }
  const mailbox = yield* Mailbox.make(capacity.peerFramesMax)
  const cache = new EntryCache()
  const firstId = () => 1 + Math.floor(random.nextDoubleUnsafe() * 0x1_0000_0000_0000)
  const proposals = new Proposals(mailbox.wakeup, firstId(), capacity.proposalsMax)
  const damagedState = new DamagedState(core, mailbox)
  if (isBehind) yield* damagedState.note(Recovery.behind(log, head))
  const onFailure = damagedState.report
  const applier = yield* Applier.make({
    head,
    sessions,
    foundTo: core.log.lastIndex,
    witness,
    cache,
    mailbox,
    proposals,
    onFailure,
    isHalted: isBehind
  })
  const member: NodeContext = {
    core,
    stopped: yield* Deferred.make<never, MemberStopped>(),
    clock,
    random,
    mailbox,
    cache,
    logStore,
    logWriter: yield* LogWriter.make(mailbox),
    applier,
    proposals,
    forwards: new Forwards(),
    changeRequests: new Forwards(),
    readers: new Readers(mailbox.wakeup, firstId(), capacity.readsMax),
    changes: new MembershipRequests(mailbox.wakeup, firstId()),
    completer: new Completer(yield* Wakeup.make),
    events: yield* Events.make,
    stages: new ProposalLatency(),
    transport,
    stateMachine,
    receiver: yield* SnapshotReceiver.make({
      applier,
      mailbox,
      damagedState,
      isOvertaken: (index) => core.applicableIndex >= index,
      compactedIndex: () => member.compactedIndex
    }),
    damagedState,
    compactedIndex: 0,
    held: [],
    makeWakeup: yield* Wakeup.maker,
    slots: new Map(),
    encoded: Replicator.makeEncoded(),
    encodedBare: Replicator.makeEncoded(true),
    transfers: new Map(),
    catchingUp: new Map(),
    snapshotsWanted: [],
    snapshotsWakeup: yield* Wakeup.make,
    peersWakeup: yield* Wakeup.make,
    replicatorsWakeup: yield* Wakeup.make,
    leaderWakeup: yield* Wakeup.make,
    commitWakeup: yield* Wakeup.make,
    silences: new Map(),
    silencesWakeup: yield* Wakeup.make,
    deadlinesWakeup: yield* Wakeup.make,
    capacity,
    appendedBytes: 0,
    known: { leader: "", term: core.term, epoch: core.epoch },
    removed: false,
    malformed: 0
  }
  return member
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

/** The results alone, or the first error among them. */
const resultsOf = (answers: ReadonlyArray<Answer>): Effect.Effect<ReadonlyArray<Uint8Array>, RaftError> => {
  for (const answer of answers) if (answer instanceof RaftError) return Effect.fail(answer)
  return Effect.succeed(answers as ReadonlyArray<Uint8Array>)
}

const holdsNothing = (): RaftError =>
  new RaftError({ reason: "Witness", message: "This member is a witness and holds no data; read from another member." })

const leaderOf = (core: Core): Option.Option<MemberId> => core.leader === "" ? Option.none() : Option.some(core.leader)

const statusOf = (member: NodeContext, time: number): Status => {
  const { core } = member
  const damage = member.damagedState.error
  return {
    id: core.id,
    role: core.role,
    term: core.term,
    leader: leaderOf(core),
    commitIndex: core.commitIndex,
    appliedIndex: core.appliedIndex,
    lastIndex: core.log.lastIndex,
    previousIndex: core.log.previousIndex,
    configuration: core.configuration,
    level: levelOf(core),
    levelHeldBackBy: ClusterLevel.heldBackBy(core),
    copies: Quorum.copies(core.configuration),
    peers: Array.from(core.role === "Leader" ? core.progress.values() : [], (progress) => ({
      id: progress.id,
      matchIndex: progress.match,
      active: progress.isActive(time, core.settings.electionTimeoutMillis)
    })),
    hasLease: Lease.holds(core, time),
    removed: member.removed,
    ...damage === undefined ? {} : { damage: damage.message }
  }
}

/** The level that is committed, and so can no longer be undone. */
const levelOf = (core: Core): number => ClusterLevel.of(core.configurations[0]!.configuration)

const wishOf = (change: MembershipChange): ChangeWish => {
  switch (change._tag) {
    case "Join": {
      const { member, replaces } = change
      return { _tag: "Join", member: Option.isNone(replaces) ? member : { ...member, replaces: replaces.value } }
    }
    case "Configure":
      return { _tag: "Configure", settings: settingsOf(change.settings) }
    default:
      return change
  }
}

const explanations: { readonly [Reason in ChangeReason]: string } = {
  Pending: "Another change of membership or leadership is under way; wait for it and try again.",
  NotReady: "Not ready: the leader is new, or the learner has not caught up; try again soon.",
  NoQuorum: "The members that would form the new quorum do not answer; start them, or force the change.",
  LastVoter: "The last voter that holds data cannot leave the cluster.",
  NotFound: "No such member.",
  Conflict:
    "Another member has this id, name or address, or the member is already in the cluster and only one of the two is a witness.",
  Invalid:
    "A value is outside its limits: a priority has 32 bits, deadMemberMillis is at least 10 election timeouts, and a cluster has at most " +
    `${Configuration.membersMax} members.`,
  NotVoter: "Only a voter that holds data can lead, and no other one answers.",
  NoLeader: "No leader was known before the deadline; nothing changed, try again.",
  Unknown:
    "The outcome is not known: the leader changed or the deadline passed; check the members before you try again.",
  Timeout: "The transfer did not finish within an election timeout, and the leader has not changed; try again.",
  Busy: "Too many membership changes wait for an answer; try again later.",
  Stopped: "The member is stopping; try another member."
}

const refusalOf = (reason: ChangeReason, failure: string | undefined): MembershipError =>
  new MembershipError({
    reason,
    message: reason === "Stopped" && failure !== undefined ? failure : explanations[reason]
  })

/** The error of callers when the member is closed. */
const closing = "The member is stopping; nothing was appended, try another member."
