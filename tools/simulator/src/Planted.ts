/**
 * Bugs that the simulator has to find. Each is a patch for the sources, so the shipped code has no switch for
 * it. Many are bugs of other systems (`tools/e2e/test/known/Bugs.md`). The simulator first found the others in
 * this code.
 */
import * as Protocol from "./Protocol.ts"

export interface Planted extends Patch {
  /**
   * The failures that may show the bug: names of rules, `answers` and `liveness`. No other failure counts, and never a
   * crash of the simulator.
   */
  readonly breaks: ReadonlyArray<string>
}

export interface Patch extends Edit {
  readonly name: string
  /** Further changes in other files. */
  readonly and?: ReadonlyArray<Edit>
}

export interface Edit {
  /** Path from the root of the workspace. */
  readonly file: string
  /** A text that occurs exactly once in the file. */
  readonly find: string
  readonly replace: string
}

export const editsOf = ({ and = [], file, find, replace }: Edit & Pick<Patch, "and">): ReadonlyArray<Edit> => [
  { file, find, replace },
  ...and
]

/** Whether a failure shows this bug and not another one. */
export const isFoundBy = ({ breaks }: Pick<Planted, "breaks">, failure: string): boolean =>
  !Protocol.isCrash(failure) && breaks.includes(Protocol.ruleOf(failure))

// Rules that break together. The seed decides which one breaks first.

/** Wrong answers to clients. */
const answers = "not linearizable"

/** Wrong answers to reads of former states. */
const shown = "a stale read shows a state that existed"

/** Wrong answers in the runs with ranges. */
const modelled = "results agree with a sequential model"

const held = "a lease does not end early"

const delivered = [
  "a watch delivers each revision once, in order",
  "a watch misses no change",
  "progress never overtakes a change",
  "a watch delivers what was written"
]

const oneHolder = "a lock has one holder at a time, and a new token for each"

const errors = "a call fails only with documented errors"

const turnedDown = "a refused proposal never takes effect"

/** An entry counts before it is durable. */
const syncs = [
  "an acknowledgement follows its sync",
  "a quorum holds each committed entry",
  "a committed entry has the promised copies",
  "a witness gets an entry after a disk has its data"
]

const restarts = ["synced entries survive a restart", "term and vote survive a restart"]

/** Logs or states that differ between members. */
const logs = [
  "log matching",
  "leader completeness",
  "state machine safety",
  "a quorum holds each committed entry",
  "a committed entry has the promised copies",
  "members that applied the same have the same state"
]

const elections = ["election safety", "a quorum of durable votes elects"]

const votes = [
  "a vote is durable before it is sent",
  "one vote per term",
  "a leader's own vote is durable",
  ...elections
]

const liveness = ["liveness", "without faults every call succeeds"]

const leases = ["no new leader is elected during a lease", answers]

const witnesses = ["a witness holds no data", "a witness gets an entry after a disk has its data"]

/** A member stops with the reason when it finds an impossible state, such as a broken invariant. */
const stops = "a member stops only because of a fault"

const core = "libs/raft/src/core"

export const planted: ReadonlyArray<Planted> = [
  {
    name: "lose the sessions on snapshot",
    breaks: [answers, "state machine safety"],
    file: "libs/raft/src/peer/SnapshotReceiver.ts",
    find: "new Sessions(meta.records, replaced.group)",
    replace: "new Sessions([], replaced.group)"
  },
  {
    name: "forget the sessions on restart",
    breaks: [answers, "state machine safety"],
    file: "libs/raft/src/node/Recovery.ts",
    find: "new Sessions(records, group)",
    replace: "new Sessions([], group)"
  },
  {
    name: "skip a sync",
    breaks: [...restarts, ...logs, "one vote per term", ...elections, ...liveness, stops],
    file: "libs/storage/src/log/SegmentWriter.ts",
    find: "{ access: \"write\", durableWrites: true }",
    replace: "{ access: \"write\" }"
  },
  {
    name: "acknowledge before the sync",
    breaks: [...syncs, ...restarts, ...logs],
    file: `${core}/Disagreement.ts`,
    find: "hintTerm },\n    core.writeNumber\n",
    replace: "hintTerm },\n    0\n"
  },
  {
    name: "send a vote before its sync",
    breaks: [...votes, "the term of a reply is durable"],
    file: `${core}/CoreState.ts`,
    find: "after = this.hardStateWrite",
    replace: "after = 0"
  },
  {
    name: "count the leader before its own sync",
    breaks: [...syncs, ...logs],
    file: `${core}/Replication.ts`,
    find: "id === core.id ? core.durableIndex",
    replace: "id === core.id ? core.log.lastIndex"
  },
  {
    name: "commit an older term by counting",
    breaks: [...logs, answers, stops],
    file: `${core}/Replication.ts`,
    find: "if (index <= core.commitIndex || core.log.termAt(index) !== core.term) return",
    replace: "if (index <= core.commitIndex) return"
  },
  {
    name: "forget the vote on restart",
    breaks: votes,
    file: "libs/raft/src/node/Assembly.ts",
    find: "hardState: log.hardState,",
    replace: "hardState: { term: log.hardState.term, vote: \"\" },"
  },
  {
    name: "two writes for term and vote",
    breaks: [...votes, "term and vote survive a restart"],
    file: "libs/raft/src/log/LogWriter.ts",
    find: "let ordered = 0\n",
    replace: "let ordered = 0\n  let term = 0\n",
    and: [{
      file: "libs/raft/src/log/LogWriter.ts",
      find: "Effect.map(logStore.write(writes), () => {",
      replace: "Effect.map(\n        Effect.andThen(\n" +
        "          Effect.forEach(writes, (write) => {\n" +
        "            if (write._tag !== \"HardState\") return Effect.void\n" +
        "            const former = term === 0 ? write.hardState.term : term\n" +
        "            term = write.hardState.term\n" +
        "            return logStore.write([{ _tag: \"HardState\", hardState: { term: former, vote: write.hardState.vote } }])\n" +
        "          }),\n          logStore.write(writes)\n        ), () => {"
    }]
  },
  {
    name: "vote for a candidate with a shorter log",
    breaks: [...logs, answers, stops],
    file: `${core}/LogShape.ts`,
    find: "return term > lastTerm || (term === lastTerm && index >= this.lastIndex)",
    replace: "return term + lastTerm + index >= 0"
  },
  {
    name: "apply twice",
    breaks: [
      answers,
      "state machine safety",
      "applied indexes grow",
      "all members apply a command at the same level",
      stops
    ],
    file: "libs/raft/src/apply/Applier.ts",
    find: "new Meta(next, plan.changes)",
    replace: "new Meta(head, plan.changes)"
  },
  {
    name: "truncate an acknowledged entry",
    breaks: [...syncs, ...logs, answers, stops],
    file: `${core}/Replication.ts`,
    find: "const fresh = firstFresh(core, entries)",
    replace: "const fresh = firstFresh(core, entries) < entries.length ? firstFresh(core, entries) : 0"
  },
  {
    name: "accept entries after any other entry",
    breaks: [...logs, answers, stops],
    file: `${core}/Replication.ts`,
    find: "if (core.log.termAt(previousIndex) !== message.previousTerm) {",
    replace: "if (core.log.termAt(previousIndex) < 0) {"
  },
  {
    name: "serve a read without a quorum",
    breaks: [answers],
    file: `${core}/Read.ts`,
    find: "  reads.round = core.round\n  confirm(core)",
    replace: "  reads.round = core.round\n  PendingReads.release(core, core.reads.confirming, core.reads.index)"
  },
  {
    name: "confirm a read with a stale acknowledgement",
    breaks: [answers],
    file: `${core}/Read.ts`,
    find: "if (message.round > progress.round) {\n    progress.round = message.round",
    replace: "{\n    progress.round = core.round"
  },
  {
    name: "ignore stickiness (with leases on)",
    breaks: leases,
    file: `${core}/Election.ts`,
    find: "(hasLiveLeader(core) || Lease.isBound(core))",
    replace: "Lease.isBound(core)",
    and: [{ file: `${core}/Lease.ts`, find: "Math.max(core.contactAt, core.startedAt)", replace: "core.startedAt" }]
  },
  {
    name: "start a lease when the reply arrives",
    breaks: leases,
    file: `${core}/Read.ts`,
    find: "Lease.sentAt(core, message.round)",
    replace: "core.now"
  },
  {
    name: "vote right after a restart (with leases on)",
    breaks: leases,
    file: `${core}/Lease.ts`,
    find: "Math.max(core.contactAt, core.startedAt)",
    replace: "core.contactAt"
  },
  {
    name: "keep the lease after asking another member to lead",
    breaks: leases,
    file: `${core}/Lease.ts`,
    find: "if (core.sentTimeoutNow || core.transfer !== undefined || ",
    replace: "if ("
  },
  {
    name: "take the request of any follower for a confirmation",
    breaks: [answers, errors],
    file: `${core}/Read.ts`,
    find: "    Quorum.isQuorum(core.configuration, (id) => id === core.id || id === from)\n",
    replace: "    from !== \"\"\n"
  },
  {
    name: "read before an entry of the current term is committed",
    breaks: [answers],
    file: `${core}/Read.ts`,
    find: " || core.commitIndex < core.leaderSince) return",
    replace: ") return"
  },
  {
    name: "a joint configuration's new half alone commits",
    breaks: [...logs, ...elections, answers, stops],
    file: `${core}/Quorum.ts`,
    find: ": Math.min(majorityValue(configuration.voters, valueOf), majorityValue(configuration.outgoing, valueOf))",
    replace: ": majorityValue(configuration.voters, valueOf)"
  },
  {
    name: "a joint configuration's new half alone elects",
    breaks: [...elections, ...logs, answers, stops],
    file: `${core}/Quorum.ts`,
    find: "if (configuration.outgoing.length === 0) return incoming",
    replace: "if (configuration.voters.length > 0) return incoming"
  },
  {
    name: "change to another configuration in one step",
    breaks: ["quorums of successive configurations overlap", ...elections, ...logs],
    file: `${core}/Membership.ts`,
    find: "changesVoters(core.configuration, next) ? joint(core.configuration, next) : next",
    replace: "next"
  },
  {
    name: "raise the level without asking the members",
    file: "libs/raft/src/core/ClusterLevel.ts",
    find: "configuration.members.every(({ id }) => readiness(core, id) > level)",
    replace: "configuration.members.some(({ id }) => readiness(core, id) > level)",
    breaks: ["a member gets only what its program knows"]
  },
  {
    name: "count the learners",
    breaks: [...logs, ...elections, answers, stops],
    file: `${core}/Quorum.ts`,
    find: ": Math.min(majorityValue(configuration.voters, valueOf), majorityValue(configuration.outgoing, valueOf))",
    replace: ": Math.min(\n" +
      "      configuration.members.map(({ id }) => id)\n" +
      "        .filter((id) => configuration.voters.includes(id) || !configuration.outgoing.includes(id)).map(valueOf)\n" +
      "        .sort((a, b) => b - a)[majority(configuration.voters.length) - 1]!,\n" +
      "      majorityValue(configuration.outgoing, valueOf)\n    )"
  },
  {
    name: "let a witness stand for election",
    breaks: [...witnesses, ...liveness, stops],
    file: `${core}/CoreState.ts`,
    find: "return this.witness ? \"Witness\" : this.isElectable",
    replace: "return this.isElectable"
  },
  {
    name: "send an entry to a witness before a disk has its data",
    breaks: [...witnesses, ...logs, ...liveness],
    file: `${core}/Replication.ts`,
    find: "  progress.witness\n    ? Math.min(",
    replace: "  progress.match < 0\n    ? Math.min("
  },
  {
    name: "match completions to the last write",
    breaks: [...syncs, ...logs],
    file: "libs/raft/src/log/LogWriter.ts",
    find: "mailbox.complete({ _tag: \"Written\", number })",
    replace: "mailbox.complete({ _tag: \"Written\", number: ordered })"
  },
  {
    name: "match completions by index alone",
    breaks: [...syncs, ...logs, stops],
    file: `${core}/CoreState.ts`,
    find: "    for (const pending of this.pendingAppends) pending.lastIndex = Math.min(pending.lastIndex, index - 1)\n",
    replace: "",
    and: [{
      file: `${core}/Disagreement.ts`,
      find: "hintTerm },\n    core.writeNumber\n",
      replace: "hintTerm },\n    Math.max(\n      core.hardStateWrite,\n" +
        "      core.pendingAppends.find(({ lastIndex }) => lastIndex >= index)?.number ?? 0\n    )\n"
    }]
  },
  {
    name: "ignore a failed sync",
    breaks: [...syncs, ...votes, ...restarts, ...logs],
    file: "libs/raft/src/log/LogWriter.ts",
    find: "Effect.map(logStore.write(writes), ",
    replace: "Effect.map(Effect.ignore(logStore.write(writes)), "
  },
  {
    name: "compact the log by a state that was not flushed",
    breaks: [...liveness, stops],
    file: "libs/raft/src/tasks/Compactor.ts",
    find: "let flushedIndex = 0",
    replace: "let flushedIndex = applier.head().index"
  },
  {
    name: "trust data that a failed sync left readable",
    breaks: [...liveness, ...restarts, stops],
    file: "libs/storage/src/log/LogRecovery.ts",
    find: "for (let at = Math.max(markOffset, segment.headerBytes); at < segment.bytes;",
    replace: "for (let at = segment.bytes; at < segment.bytes;"
  },
  {
    name: "apply a repeated forward",
    breaks: [answers],
    file: "libs/raft/src/loop/Receiving.ts",
    find: "if (!member.forwards.isNew(from, id)) return",
    replace: "member.forwards.isNew(from, id)"
  },
  {
    name: "refuse a proposal that was replaced in one log",
    breaks: [turnedDown, answers],
    file: "libs/raft/src/proposal/LoggedProposals.ts",
    find: "this.displaced = [...this.displaced, ...this.appended.slice(kept)].filter(({ done }) => !done)",
    replace: "for (const group of this.appended.slice(kept)) this.fail(group, \"Lost\", \"Replaced.\")"
  },
  {
    name: "client: repeat a write with a new number",
    breaks: [answers],
    file: "libs/client/src/batch/WriteSession.ts",
    find: "    if (call.session === this.id) return true\n    if (call.isDoubtful) return false\n",
    replace: ""
  },
  {
    name: "client: report all replies as received",
    breaks: [answers, ...liveness, "a call fails only with documented errors"],
    file: "libs/client/src/batch/WriteSession.ts",
    find: "lowestUnanswered: this.lowestUnanswered, runs }",
    replace: "lowestUnanswered: this.nextSequence, runs }"
  },
  {
    name: "client port: drop the session of writes",
    breaks: [answers],
    file: "libs/server/src/native/GroupRunner.ts",
    find: "...stamp === undefined ? {} : { session: stamp }",
    replace: "...stamp === undefined ? {} : {}"
  },
  {
    name: "client: report a sent write as unavailable",
    breaks: [answers],
    file: "libs/client/src/batch/Calls.ts",
    find: "else if (mayBeWritten) this.fail(call, \"Unknown\", late)\n    ",
    replace: "",
    and: [{
      file: "libs/client/src/batch/Calls.ts",
      find: "const error = reason === \"Unknown\" || call.isDoubtful\n",
      replace: "const error = reason === \"Unknown\"\n"
    }]
  },
  {
    name: "client: ignore the deadline of sent calls",
    breaks: ["a call ends by its deadline", ...liveness],
    file: "libs/client/src/batch/Calls.ts",
    find: "if (call.state !== \"done\" && call.deadline <= now) this.expire(call)\n    }\n    for",
    replace: "if (call.state === \"queued\" && call.deadline <= now) this.expire(call)\n    }\n    for"
  },
  {
    name: "client: ask for stale reads",
    breaks: [answers],
    file: "libs/client/src/batch/BatchSession.ts",
    find: "consistency: consistencyOf(calls),",
    replace: "consistency: \"stale\","
  },
  {
    name: "client port: report an unknown outcome as a refusal",
    breaks: [answers, "a call fails only with documented errors"],
    file: "libs/server/src/backend/keys/Batches.ts",
    find: "reason: error.reason,",
    replace: "reason: error.reason === \"Unknown\" ? \"Lost\" : error.reason,"
  },
  {
    name: "send beyond the window",
    breaks: ["queues stay within their limits"],
    file: `${core}/Replication.ts`,
    find: "progress.next <= sendable && !progress.window.isFull",
    replace: "progress.next <= sendable"
  },
  {
    name: "accept proposals without limit",
    breaks: ["queues stay within their limits"],
    file: "libs/raft/src/proposal/Proposals.ts",
    find: "this.groups.size >= this.groupsMax || ",
    replace: ""
  },
  {
    name: "accept reads without limit",
    breaks: ["queues stay within their limits"],
    file: "libs/raft/src/request/Readers.ts",
    find: "if (this.count >= this.readsMax) {",
    replace: "if (this.count > this.nextId) {"
  },
  {
    name: "treat damage as an interrupted write",
    breaks: [...restarts, ...logs, stops],
    file: "libs/storage/src/log/LogRecovery.ts",
    find: "if (rest.mark !== undefined) {",
    replace: "if (rest.mark === -1) {"
  },
  {
    name: "ignore the checksum of entries that are read",
    breaks: ["a log returns entries as they were written", ...logs, answers, stops],
    file: "libs/storage/src/log/SegmentReader.ts",
    find:
      "view.getUint32(record + 4) === length &&\n      LogFormat.isSound(bytes, view, record, length, segment.salt)",
    replace: "view.getUint32(record + 4) === length"
  },
  {
    name: "treat a truncated log as an interrupted snapshot",
    breaks: ["a member whose log lost its end is fenced", ...logs, answers, stops],
    file: "libs/raft/src/node/Recovery.ts",
    find: "return end !== undefined && end.index === index",
    replace: "return end === undefined || end.index === index"
  },
  {
    name: "look for members only at their old addresses",
    breaks: liveness,
    file: "libs/member/src/identity/AddressBook.ts",
    find: "if (expected === undefined || at.includes(expected)) return false",
    replace: "if (expected !== \"\") return false"
  },
  {
    name: "transactions: carry out the first path always",
    breaks: [answers, modelled, ...delivered],
    file: "libs/kv/src/apply/TransactionPlan.ts",
    find: "for (const step of succeeded ? transaction.success : transaction.failure) {",
    replace: "for (const step of (succeeded = true) ? transaction.success : transaction.failure) {"
  },
  {
    name: "reads: show the present in place of an old revision",
    breaks: [shown, modelled, ...delivered],
    file: "libs/kv/src/read/RangeRead.ts",
    find: "Selection.read(rows, op, revision, bytesMax)",
    replace: "Selection.read(rows, op, meta.revision, bytesMax)"
  },
  {
    name: "space: put the key that was refused",
    breaks: [answers, turnedDown, errors],
    file: "libs/kv/src/apply/BatchApplier.ts",
    find: "      if (draft.isFull) return Outcome.refusedPut(draft.space)\n",
    replace:
      "      if (draft.isFull) return (draft.putCommand(one, data, Command.keyLengthOffset(first), Command.keyEnd(data)), Outcome.noSpace)\n"
  },
  {
    name: "space: decide by the batches that this member has applied",
    breaks: [...logs, answers, errors],
    file: "libs/kv/src/apply/Draft.ts",
    find: "return Space.isFull(this.space)",
    replace: "return Space.isFull(this.space) && this.rows.behind.pendingBytes === 0"
  },
  {
    name: "leases: renew without a majority",
    breaks: [held],
    file: "libs/kv/src/expiry/LeaseRenewal.ts",
    find: "    yield* raft.readBarrier({ timeout: timeoutMillis, waitsForApply })\n    while (true) {",
    replace: "    while (true) {"
  },
  {
    name: "leases: renew one that is being ended",
    breaks: [held],
    file: "libs/kv/src/expiry/LeaseRenewal.ts",
    find: "deadline.isEnding ? undefined : renewed",
    replace: "deadline.id === 0 ? undefined : renewed"
  },
  {
    name: "leases: let a time to live end within its last second",
    breaks: [held],
    file: "libs/kv/src/lease/LeaseTable.ts",
    find: "(this.clock + seconds + 2)",
    replace: "(this.clock + seconds)"
  },
  {
    name: "leases: forget to end them",
    breaks: liveness,
    file: "libs/kv/src/expiry/LeaseExpiry.ts",
    find: "      yield* endDue(context, deadlines)\n",
    replace: "      deadlines.takeDue(now())\n"
  },
  {
    name: "watches: believe a progress that was sent before the watch began",
    breaks: delivered,
    file: "libs/client/src/watch/WatchTable.ts",
    find: "if (watch.isServed && !except.has(id))",
    replace: "if (watch.next > 0 && !except.has(id))"
  },
  {
    name: "watches: answer a request for progress before the changes that wait",
    breaks: delivered,
    file: "libs/kv/src/watch/WatchQueue.ts",
    find: "    this.items.push(news)\n",
    replace:
      "    this.items.splice(news._tag === \"RequestedProgress\" ? this.items.findLastIndex(({ _tag }) => _tag !== \"Revision\") + 1 : Infinity, 0, news)\n"
  },
  {
    name: "watches: answer a request for progress without asking the leader",
    breaks: ["requested progress covers every acknowledged write"],
    file: "libs/server/src/native/WatchGateway.ts",
    find: "stream.requestProgress()",
    replace: "stream.requestProgress({ stale: true })"
  },
  {
    name: "watches: leave out a change after a reconnect",
    breaks: delivered,
    file: "libs/client/src/watch/OpenWatch.ts",
    find: "from: this.next }",
    replace: "from: this.next === 0 ? 0 : this.next + 1 }"
  },
  {
    name: "watches: repeat a change after a reconnect",
    breaks: delivered,
    file: "libs/client/src/watch/OpenWatch.ts",
    find: "from: this.next }",
    replace: "from: Math.max(0, this.next - 1) }"
  },
  {
    name: "watches: go on after a compaction",
    breaks: delivered,
    file: "libs/kv/src/watch/WatchCatchUp.ts",
    find: "watch.next >= revision",
    replace: "watch.next >= 0"
  },
  {
    name: "watches: deliver a part of a revision",
    breaks: delivered,
    file: "libs/kv/src/watch/WatchHub.ts",
    find: "if (revision !== this.begun) {",
    replace: "{"
  },
  {
    name: "watches: end when a member waits without data",
    breaks: ["a watch ends only after a compaction"],
    file: "libs/server/src/native/NotReadyGateway.ts",
    find: "of [\"batch\", \"watch\"] as const",
    replace: "of [\"batch\"] as const",
    and: [{
      file: "libs/client/src/watch/Watches.ts",
      find: "if (detail !== undefined || !watch.hasBegun) ",
      replace: ""
    }]
  },
  {
    name: "users: report a denial after an attempt without an answer",
    breaks: ["a write that is refused has no effect"],
    file: "libs/client/src/batch/Calls.ts",
    find: "PermissionDenied: false",
    replace: "PermissionDenied: true"
  },
  {
    name: "users: take a login that cannot be checked for none",
    breaks: ["a user who has the right is never denied"],
    file: "libs/server/src/auth/Authenticator.ts",
    find: "{ caller: () => Access.unchecked, isToken",
    replace: "{ caller: () => \"\", isToken"
  },
  {
    name: "locks: take one without waiting",
    breaks: [oneHolder],
    file: "libs/client/src/recipes/LockQueue.ts",
    find: "return ahead !== undefined && ahead.before === undefined\n",
    replace: "return token > 0\n"
  },
  {
    name: "locks: wait only for the last in the queue",
    breaks: [oneHolder],
    file: "libs/client/src/recipes/LockQueue.ts",
    find: "if (before === undefined) return revision\n",
    replace: "if (before !== null) return revision\n"
  },
  {
    name: "compaction: let compacted revisions be read",
    breaks: [shown, modelled, ...delivered],
    file: "libs/kv/src/command/Checks.ts",
    find: "wanted >= compactedRevision",
    replace: "wanted >= 0"
  },
  {
    name: "compaction: remove changes that can still be read",
    breaks: [shown, stops, errors, modelled, ...delivered],
    file: "libs/kv/src/apply/HistoryCleaner.ts",
    find: "if (record.previous !== undefined) remove(record.previous)",
    replace: "remove(place)"
  },
  {
    name: "compaction: remove a key that was put again",
    breaks: [answers, shown, modelled, ...delivered],
    file: "libs/kv/src/apply/HistoryCleaner.ts",
    find: "if (isDead && AppliedBatches.find(confirmed, key) === undefined) {",
    replace: "if (isDead && confirmed !== undefined) {"
  },
  {
    name: "index: fill a gap without the batches that are not stored",
    breaks: [...logs, answers, shown, modelled, ...delivered],
    file: "libs/kv/src/mvcc/IndexLoader.ts",
    find: "AppliedBatches.overlay(confirmed, { from, to }, found)",
    replace: "void confirmed"
  },
  {
    name: "index: fill a gap without the changes of the present batch",
    breaks: [...logs, answers, shown, modelled, ...delivered],
    file: "libs/kv/src/mvcc/IndexLoader.ts",
    find: "rows.unpublished?.unindexed ?? []",
    replace: "rows.unpublished?.used.values().take(0) ?? []"
  },
  {
    name: "index: take a key that was put again for one that is new",
    breaks: [answers, shown, modelled, ...delivered],
    file: "libs/kv/src/keyindex/IndexEntry.ts",
    find: "return isFirstLife ? false : undefined",
    replace: "return false"
  },
  {
    name: "index: keep the pages of a state that was replaced",
    breaks: [...logs, answers, shown, stops, modelled, ...delivered],
    file: "libs/kv/src/mvcc/Rows.ts",
    find: "    this.index.clear()\n",
    replace: ""
  },
  {
    name: "removal: forget the slices that are left after a crash",
    breaks: [...logs, answers, shown, ...delivered, modelled],
    file: "libs/kv/src/apply/Store.ts",
    find: "this.removal = Option.isNone(row) ? undefined : Removal.decode(row.value)",
    replace: "if (this.removal === undefined) return"
  },
  {
    name: "removal: serve reads between the slices",
    breaks: [answers, shown, modelled, ...delivered],
    file: "libs/kv/src/apply/Store.ts",
    find: "      this.close()\n      this.rows.replacements++\n",
    replace: ""
  },
  {
    name: "transactions: lose the lease that a put should keep",
    breaks: [modelled, ...delivered],
    file: "libs/kv/src/apply/TransactionRun.ts",
    find: "keepLease === true ? one.draft.lease :",
    replace: "keepLease === true ? 0 :"
  },
  {
    name: "transactions: increment again after a result was too large",
    breaks: [modelled, ...delivered],
    file: "libs/kv/src/apply/TransactionRun.ts",
    find: "!(yield* plan.fits(answerBytesMax))) return Outcome.answerTooLarge",
    replace: "!(yield* plan.fits(answerBytesMax))) {\n" +
      "    if (plan.puts.some(({ sum }) => sum !== undefined)) yield* new Run(draft, plan, index, isLast).carryOut(chosen)\n" +
      "    return Outcome.answerTooLarge\n  }"
  },
  {
    name: "transactions: read without a barrier",
    breaks: [modelled, answers],
    file: "libs/kv/src/service/ReadOnlyTransactions.ts",
    find: "{ ...rest, consistency }",
    replace: "{ ...rest, consistency: \"stale\" }"
  },
  {
    name: "compaction: remove history under a running read",
    breaks: [modelled],
    file: "libs/kv/src/mvcc/Pins.ts",
    find: "if (until > now)",
    replace: "if (until < now)"
  },
  {
    name: "levels: let a batch span a rise of the level",
    breaks: ["all members apply a command at the same level"],
    file: "libs/raft/src/apply/Batch.ts",
    find: "    if (kind === EntryKind.Configuration && count > 0) return count\n",
    replace: ""
  },
  {
    name: "alarms: take puts while one is raised",
    breaks: ["an alarm stops puts until it is disarmed"],
    file: "libs/kv/src/format/Space.ts",
    find: "space.alarms !== undefined || isAtLimit(space, overdraft)",
    replace: "isAtLimit(space, overdraft)"
  },
  {
    name: "hash: read the newest revision",
    breaks: ["members have the same hash at a revision"],
    file: "libs/kv/src/service/StoreHash.ts",
    find: "const details = { revision }",
    replace: "const details = { revision: 0 }"
  },
  {
    name: "leases: take a high id for one of the store's own",
    breaks: [held],
    file: "libs/kv/src/lease/LeaseTable.ts",
    find: "typeof id === \"bigint\" || id < firstTimed",
    replace: "id < firstTimed"
  },
  {
    name: "backup: take a record of another attempt for its own",
    breaks: ["a restore equals the history at a committed index"],
    file: "libs/member/src/archive/Records.ts",
    find: "archive.create(nameOf(record.number), encode(record))",
    replace: "Effect.as(archive.create(nameOf(record.number), encode(record)), true)"
  },
  {
    name: "backup: remove the first record of the oldest base",
    breaks: ["a restore equals the history at a committed index"],
    file: "libs/member/src/archive/Bases.ts",
    find: "Records.nameOf(oldest)",
    replace: "Records.nameOf(oldest + 1)"
  }
]
