/**
 * Tools for a member that does not run: inspect its data, or make it the only voter after the other members were lost
 * permanently.
 *
 * Source: etcd `server/etcdserver/bootstrap.go`, `--force-new-cluster`; unlike there, the configuration is appended as
 * an entry of a new term.
 */
import { Effect, Option, Random } from "effect"
import { batchCount, headAfter, Meta } from "./apply/Batch.ts"
import * as ConfigurationCodec from "./codec/ConfigurationCodec.ts"
import * as MetaCodec from "./codec/MetaCodec.ts"
import * as ClusterLevel from "./core/ClusterLevel.ts"
import * as Configuration from "./core/Configuration.ts"
import type { LogIndex, MemberId, Term } from "./core/Entry.ts"
import { EntryKind } from "./core/Entry.ts"
import { LogShape } from "./core/LogShape.ts"
import * as Entry from "./Entry.ts"
import type { LogStoreError } from "./LogStore.ts"
import * as Limits from "./Limits.ts"
import { LogStore } from "./LogStore.ts"
import { MembershipError } from "./RaftError.ts"
import * as Recovery from "./node/Recovery.ts"
import type { Applied, StateMachineError } from "./StateMachine.ts"
import { StateMachine } from "./StateMachine.ts"

export interface Inspection {
  readonly term: Term
  readonly lastIndex: LogIndex
  readonly lastTerm: Term
  readonly applied: Applied
  /** The last configuration in the log, committed or not. If the log has none, that of the state. */
  readonly configuration: Configuration.Configuration
}

/** Reads log and state. Fails with reason `Corrupt` if they do not belong together. Changes nothing. */
export const inspect: Effect.Effect<Inspection, LogStoreError | StateMachineError, LogStore | StateMachine> = Effect
  .map(Recovery.look, ({ head, log }) => {
    const shape = new LogShape(log)
    const isBehind = shape.termAt(head.index) !== head.term
    const last = isBehind ? undefined : log.configurations.findLast((entry) => entry.index > head.configurationIndex)
    return {
      term: log.hardState.term,
      lastIndex: isBehind ? head.index : log.lastIndex,
      lastTerm: isBehind ? head.term : shape.lastTerm,
      applied: { index: head.index, term: head.term },
      configuration: last === undefined ? head.configuration : ConfigurationCodec.decode(last.data)
    }
  })

/** What a state holds, for when its log is damaged; none if nothing was applied. Changes nothing. */
export const inspectState: Effect.Effect<Option.Option<Inspection>, StateMachineError, StateMachine> = Effect.gen(
  function*() {
    const { head } = yield* (yield* StateMachine).recover
    if (Option.isNone(head)) return Option.none()
    const { configuration, index, term } = yield* Recovery.decodeHead(head.value)
    return Option.some({ term, lastIndex: index, lastTerm: term, applied: { index, term }, configuration })
  }
)

/** The applied position, once it is durable; `None` if nothing was applied yet. */
export const durablyApplied: Effect.Effect<Option.Option<Applied>, StateMachineError, StateMachine> = Effect.gen(
  function*() {
    const stateMachine = yield* StateMachine
    yield* stateMachine.flush
    const { head } = yield* stateMachine.recover
    if (Option.isNone(head)) return Option.none()
    const { index, term } = yield* Recovery.decodeHead(head.value)
    return Option.some({ index, term })
  }
)

/** Applies committed entries to a state, as a running member would. */
export interface Replayer {
  readonly applied: () => Applied
  /** The entries must follow the applied one. */
  readonly apply: (entries: ReadonlyArray<Entry.Entry>) => Effect.Effect<void, StateMachineError>
}

/** Continues the present state, which must not be empty. Make a new one after any other change of that state. */
export const replayer: Effect.Effect<Replayer, StateMachineError, StateMachine> = Effect.gen(function*() {
  const stateMachine = yield* StateMachine
  const recovered = yield* stateMachine.recover
  let head = yield* Recovery.decodeHead(Option.getOrThrow(recovered.head))
  const sessions = yield* Recovery.readSessions(recovered, head)
  const apply = Effect.fnUntraced(function*(entries: ReadonlyArray<Entry.Entry>) {
    for (let from = 0; from < entries.length;) {
      const next = entries.slice(from, from + Limits.applyEntriesMax)
      const batch = next.slice(0, batchCount(next, stateMachine.batchShare))
      const plan = sessions.plan(batch)
      head = headAfter(head, batch, sessions.openGroup)
      plan.answers(yield* stateMachine.apply(plan.commands, new Meta(head, plan.changes)))
      from += batch.length
    }
  })
  return { applied: () => head, apply }
})

/**
 * Makes a state the start of a new cluster, in which `member` is the only member. The state comes from another member,
 * for example from a backup. Its client sessions are removed. Call `takeOverState` next.
 */
export const adoptState = Effect.fnUntraced(function*(member: Configuration.Member): Effect.fn.Return<
  void,
  StateMachineError | MembershipError,
  StateMachine
> {
  const stateMachine = yield* StateMachine
  const { head, records } = yield* stateMachine.recover
  if (Option.isNone(head)) return yield* unknown(member.id)
  const former = yield* Recovery.decodeHead(head.value)
  const configuration = aloneIn(former.configuration, member)
  yield* stateMachine.apply([], {
    head: MetaCodec.encodeHead({ ...former, configuration, group: undefined }),
    level: ClusterLevel.of(configuration),
    changes: () => records.map(([key]) => ({ key, value: undefined }))
  })
})

/** The same as `takeOver`, of a state whose log is discarded: the log at hand is empty, and begins behind the state. */
export const takeOverState = Effect.fnUntraced(function*(
  id: MemberId,
  commands: ReadonlyArray<Uint8Array> = [],
  level: number = ClusterLevel.known
): Effect.fn.Return<
  void,
  LogStoreError | StateMachineError | MembershipError,
  LogStore | StateMachine
> {
  const logStore = yield* LogStore
  yield* (yield* StateMachine).flush
  const found = yield* inspectState
  if (Option.isNone(found)) return yield* unknown(id)
  const { configuration, lastIndex, lastTerm, term } = found.value
  const member = Configuration.find(configuration, id)
  if (member === undefined) return yield* unknown(id)
  const next = yield* laterTerm(term)
  yield* logStore.write([
    { _tag: "HardState", hardState: { term: next, vote: "" } },
    { _tag: "Reset", index: lastIndex, term: lastTerm },
    { _tag: "Append", entries: entriesAlone(lastIndex + 1, next, member, configuration, commands, level) }
  ])
})

/** A later term that no other cluster with the same past has, so that their client sessions differ (`Recovery`). */
const laterTerm = (term: Term): Effect.Effect<Term> =>
  Effect.map(Random.next, (chance) => term + 1 + Math.floor(chance * Recovery.termsMax))

const unknown = (id: MemberId): MembershipError =>
  new MembershipError({ reason: "NotFound", message: `member ${id} is not in its own configuration` })

/** The configuration with `member` as the only one. */
const aloneIn = (
  { level, settings }: Configuration.Configuration,
  member: Configuration.Member
): Configuration.Configuration => {
  const { replaces: _, ...itself } = member
  return {
    members: [itself],
    voters: [member.id],
    outgoing: [],
    settings,
    ...level === undefined ? {} : { level }
  }
}

/** The entry that makes `member` the only one, and the commands after it, which need `level`. */
const entriesAlone = (
  index: LogIndex,
  term: Term,
  member: Configuration.Member,
  former: Configuration.Configuration,
  commands: ReadonlyArray<Uint8Array>,
  level: number
): ReadonlyArray<Entry.Entry> => {
  const isRaised = commands.length > 0 && level > ClusterLevel.of(former)
  const alone = aloneIn(isRaised ? { ...former, level } : former, member)
  return [
    Entry.make(index, term, EntryKind.Configuration, ConfigurationCodec.encode(alone)),
    ...commands.map((command, at) => Entry.make(index + 1 + at, term, EntryKind.Command, command))
  ]
}

/** Whether the log ends with these commands. */
const endsWith = Effect.fnUntraced(function*(commands: ReadonlyArray<Uint8Array>) {
  const { read, recovered: { lastIndex, previousIndex } } = yield* LogStore
  if (commands.length === 0) return true
  const from = lastIndex - commands.length + 1
  if (from <= previousIndex) return false
  const entries = yield* read(from, lastIndex, Infinity)
  return entries.length === commands.length && entries.every(({ data, kind }, at) => {
    const command = commands[at]!
    return kind === EntryKind.Command && data.length === command.length && data.every((byte, i) => byte === command[i])
  })
})

/**
 * Makes `id` the only member and the only voter, with an entry of a new term at the end of its log. Every entry in its
 * log will be committed, whether it was acknowledged or not. Entries that are not in its log are lost. Then
 * `commands` are applied. They need the cluster level `level`, to which a lower one is raised. If it is the only member
 * already, and its log ends with `commands`, this does nothing. Fails with `NotFound` if the configuration does not contain `id`.
 */
export const takeOver = Effect.fnUntraced(function*(
  id: MemberId,
  commands: ReadonlyArray<Uint8Array> = [],
  level: number = ClusterLevel.known
): Effect.fn.Return<
  void,
  LogStoreError | StateMachineError | MembershipError,
  LogStore | StateMachine
> {
  const logStore = yield* LogStore
  const { configuration, lastIndex, lastTerm, term } = yield* inspect
  const member = Configuration.find(configuration, id)
  if (member === undefined) return yield* unknown(id)
  const isAlone = configuration.members.length === 1 && configuration.outgoing.length === 0
  if (isAlone && configuration.voters[0] === id && lastTerm === term && (yield* endsWith(commands))) return
  yield* Recovery.restore
  const next = yield* laterTerm(term)
  yield* logStore.write([
    { _tag: "HardState", hardState: { term: next, vote: "" } },
    { _tag: "Append", entries: entriesAlone(lastIndex + 1, next, member, configuration, commands, level) }
  ])
})
