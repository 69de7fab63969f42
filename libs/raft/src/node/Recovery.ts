/** Checks on start whether log and state belong together, and completes what a crash has interrupted. */
import { Effect, Option } from "effect"
import * as ConfigurationCodec from "../codec/ConfigurationCodec.ts"
import * as MetaCodec from "../codec/MetaCodec.ts"
import * as SessionCodec from "../codec/SessionCodec.ts"
import * as Configuration from "../core/Configuration.ts"
import { EntryKind } from "../core/Entry.ts"
import { LogShape } from "../core/LogShape.ts"
import * as Entry from "../Entry.ts"
import type { Recovered } from "../LogStore.ts"
import { LogStore, LogStoreError } from "../LogStore.ts"
import { Sessions } from "../session/Sessions.ts"
import type { RecoveredMeta } from "../StateMachine.ts"
import { StateMachine, StateMachineError } from "../StateMachine.ts"

export interface Restored {
  readonly log: Recovered
  readonly head: MetaCodec.Head
  readonly sessions: Sessions
}

/**
 * The state lacks entries that the log no longer has. The log is sound, so the member can vote until it gets a
 * snapshot.
 */
export class StateBehindLog extends Error {
  readonly restored: Restored

  constructor(restored: Restored) {
    super("the state is older than the log")
    this.restored = restored
  }
}

/** Term of the founding configuration. It has no leader. */
const foundingTerm = 1

/**
 * The term in which a new cluster begins. It depends on the random ids of its founders, so that it differs from that of
 * any other cluster. A client session is named by an index and a term. After a cluster was replaced by another one at
 * the same address, a client may still use its former session, which must not be one of the new cluster.
 */
const firstTermOf = ({ members }: Configuration.Configuration): number =>
  members.reduce((sum, { id }) => (sum + Number.parseInt(id.slice(0, 7), 16)) % termsMax, foundingTerm)

/** The range of first terms. */
export const termsMax = 2 ** 28

const emptyHead: MetaCodec.Head = {
  index: 0,
  term: 0,
  configurationIndex: 0,
  configuration: Configuration.empty,
  group: undefined
}

/**
 * Reads log and state, and checks whether they belong together. Changes nothing.
 *
 * Entries are applied only after they are durable in the log. So if the state is ahead of its log, or ends with another
 * entry than the log has there, there are two possible reasons. Either a snapshot was being installed, which is noted
 * beforehand (`PendingSnapshot`), or the log is damaged. A damaged log may lack entries that this member has
 * acknowledged, and votes that it has given. Such a member must not take part.
 */
export const look = Effect.gen(function*() {
  const logStore = yield* LogStore
  const stateMachine = yield* StateMachine
  const meta = yield* stateMachine.recover
  const head = Option.isNone(meta.head) ? emptyHead : yield* decodeHead(meta.head.value)
  const sessions = yield* readSessions(meta, head)
  const log = logStore.recovered
  const restored: Restored = { log, head, sessions }
  if (head.index < log.previousIndex) {
    return yield* behind(log, head, new StateBehindLog({ log, head, sessions }))
  }
  if (holdsHead(log, head) || isInstalled(logStore, head)) return restored
  // A crash of the machine could remove the end of the state, and with it the only sign of the damage.
  yield* stateMachine.flush
  return yield* new LogStoreError({ reason: "Corrupt", message: damageOf(log, head) })
})

export const behind = (log: Recovered, head: MetaCodec.Head, cause?: StateBehindLog): StateMachineError =>
  new StateMachineError({
    reason: "Corrupt",
    message:
      `The log begins after entry ${log.previousIndex}, but the state ends at entry ${head.index}: the state was lost or replaced. ` +
      "Rebuild the member from the others.",
    cause
  })

const holdsHead = (log: Recovered, head: MetaCodec.Head): boolean => new LogShape(log).termAt(head.index) === head.term

/** Whether a snapshot replaced the state, and a crash came before the log was reset. */
const isInstalled = ({ pendingSnapshot }: LogStore["Service"], { index, term }: MetaCodec.Head): boolean => {
  const end = pendingSnapshot === undefined ? undefined : Option.getOrUndefined(pendingSnapshot.recovered)
  return end !== undefined && end.index === index && end.term === term
}

const damageOf = (log: Recovered, head: MetaCodec.Head): string => {
  const rebuild = "Rebuild the member from the others."
  if (head.term > log.hardState.term) {
    return `The state has entries of term ${head.term}, but the log ends at term ${log.hardState.term}: the log was lost or replaced. ${rebuild}`
  }
  const found = head.index > log.lastIndex
    ? `the log ends at entry ${log.lastIndex}: it was cut off`
    : "the log has a different entry there: it was replaced"
  return `The state ends at entry ${head.index} of term ${head.term}, but ${found}, and no snapshot was being installed. ` +
    `The log may lack entries that this member has acknowledged. ${rebuild}`
}

/** As `look`, and completes the installation of a snapshot that a crash has interrupted. */
export const restore = Effect.gen(function*() {
  const { head, log, sessions } = yield* look
  const logStore = yield* LogStore
  const { pendingSnapshot } = logStore
  const isComplete = holdsHead(log, head)
  // The term of the leader that sent the snapshot may not have been durable yet. Then this member has not voted in that
  // term either.
  const hardState = head.term > log.hardState.term ? { term: head.term, vote: "" } : log.hardState
  if (!isComplete) {
    yield* logStore.write([
      { _tag: "HardState", hardState },
      { _tag: "Reset", index: head.index, term: head.term }
    ])
  }
  if (pendingSnapshot !== undefined && Option.isSome(pendingSnapshot.recovered)) yield* pendingSnapshot.end
  if (isComplete) return { log, head, sessions }
  const reset: Recovered = {
    hardState,
    previousIndex: head.index,
    previousTerm: head.term,
    lastIndex: head.index,
    termRuns: [],
    configurations: []
  }
  return { log: reset, head, sessions }
})

/** As `restore`, but accepts a state that is older than the log. */
export const restoreBehind = Effect.catchIf(
  restore,
  (error) => error.cause instanceof StateBehindLog,
  (error) => Effect.succeed((error.cause as StateBehindLog).restored)
)

/**
 * An empty founding member starts with the founding configuration as its first entry, like all the others. A crash may
 * have left the term of that write without the entry. Such a member still counts as empty, because no member has led or
 * voted in that term.
 */
export const found = Effect.fnUntraced(function*(
  founding: Option.Option<Configuration.Configuration>,
  restored: Restored
) {
  const { head, log, sessions } = restored
  const { term, vote } = log.hardState
  if (Option.isNone(founding)) return restored
  const firstTerm = firstTermOf(founding.value)
  const isEmpty = log.lastIndex === 0 && head.index === 0 && (term <= foundingTerm || term === firstTerm) && vote === ""
  if (!isEmpty) return restored
  const entry = Entry.make(1, foundingTerm, EntryKind.Configuration, ConfigurationCodec.encode(founding.value))
  const hardState = { term: firstTerm, vote: "" }
  const logStore = yield* LogStore
  yield* logStore.write([{ _tag: "HardState", hardState }, { _tag: "Append", entries: [entry] }])
  const founded: Recovered = {
    hardState,
    previousIndex: 0,
    previousTerm: 0,
    lastIndex: 1,
    termRuns: [{ index: 1, term: foundingTerm }],
    configurations: [entry]
  }
  return { log: founded, head, sessions }
})

export const decodeHead = (bytes: Uint8Array): Effect.Effect<MetaCodec.Head, StateMachineError> =>
  decoded("raft head", MetaCodec.isKnown(bytes), () => MetaCodec.decodeHead(bytes))

/** The client sessions that belong to the state. */
export const readSessions = (
  { records }: RecoveredMeta,
  { group }: MetaCodec.Head
): Effect.Effect<Sessions, StateMachineError> =>
  decoded(
    "table of client sessions",
    records.every(([, value]) => SessionCodec.isKnown(value)),
    () => new Sessions(records, group)
  )

const decoded = <A>(what: string, isKnown: boolean, decode: () => A): Effect.Effect<A, StateMachineError> =>
  Effect.try({
    try: decode,
    catch: (cause) =>
      new StateMachineError({
        reason: isKnown ? "Corrupt" : "Foreign",
        message: `The state's ${what} cannot be read: ${cause instanceof Error ? cause.message : cause}.`,
        cause
      })
  })
