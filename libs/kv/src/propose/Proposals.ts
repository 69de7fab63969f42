/**
 * Proposes operations to raft as one group: writes, and the operations that the cluster knows from level 2 on. Waits for
 * a leader, and for that level, for a limited time.
 */
import { Monotonic } from "@dkv/protocol"
import { RaftError, type RaftNode, type Session } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect, Option, Stream } from "effect"
import * as Access from "../users/Access.ts"
import type { Caller } from "../users/Access.ts"
import * as AccessChange from "../users/AccessChange.ts"
import type { Refusal as AccessRefusal } from "../users/AccessDraft.ts"
import * as Checks from "../command/Checks.ts"
import * as Command from "../command/Command.ts"
import * as Denial from "../rights/Denial.ts"
import type { Kv } from "../KvService.ts"
import type { CompactResult, Failed, Invalid, Transaction } from "../Types.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import * as Permits from "../rights/Permits.ts"
import type { Rights } from "../users/Rights.ts"
import { merge, sift } from "./Sift.ts"
import * as TransactionChecks from "../command/TransactionChecks.ts"
import * as CallerPrefix from "../command/CallerPrefix.ts"

type Raft = RaftNode.RaftNode["Service"]

interface WriteOptions {
  readonly timeoutMillis: number
  readonly session?: Session.Stamp
  /** See `Kv`. */
  readonly caller?: Caller
  readonly timeline?: Timeline | undefined
}

/** Where a member finds users and roles. */
export interface AccessSource {
  readonly access: () => Access.Access
  readonly keysOf: Permits.KeysOf
}

/** For a member without users, such as a witness. */
export const noAccess: AccessSource = { access: () => Access.initial, keysOf: () => [] }

/** How one kind of operation is checked, encoded and decoded. */
interface Kind<Op, Result> {
  readonly check: (op: Op) => Invalid | undefined
  readonly encodeAll: (ops: ReadonlyArray<Op>, prefix?: Uint8Array) => ReadonlyArray<Uint8Array>
  readonly decode: (outcome: Uint8Array, op: Op) => Result
  /** Without it, the command needs no user. */
  readonly isPermitted?: (rights: Rights, op: Op, keysOf: Permits.KeysOf) => boolean
}

type Propose<Op, Result> = (
  ops: ReadonlyArray<Op>,
  options: WriteOptions
) => Effect.Effect<ReadonlyArray<Result | Invalid | Failed>, RaftError>

/** Proposes the operations that `check` accepts, and that the caller may do, as one group. */
export const propose = <Op, Result>(
  raft: Raft,
  isLed: () => boolean,
  { access: accessOf, keysOf }: AccessSource,
  { check, decode, encodeAll, isPermitted }: Kind<Op, Result>
): Propose<Op, Result> => {
  const attempt = (
    ops: ReadonlyArray<Op>,
    options: WriteOptions,
    isConfirmed = false
  ): ReturnType<Propose<Op, Result>> =>
    Effect.suspend(() => {
      const access = accessOf()
      const { caller, timeline, timeoutMillis } = options
      const prefix = isPermitted === undefined ? undefined : CallerPrefix.prefixOf(access, caller)
      const rights = access.isEnabled && caller !== undefined ? Access.rightsOf(access, caller) : undefined
      const { accepted, results } = sift<Op, Result | Failed>(
        ops,
        rights === undefined || isPermitted === undefined
          ? check
          : (op) =>
            check(op) ??
              (isPermitted(rights, op, keysOf)
                ? undefined
                : Denial.of(access, caller!, Denial.deed(op as object, false)))
      )
      const denial = isConfirmed || accepted.length === ops.length ? undefined : results.find(Denial.is)
      if (denial !== undefined) {
        return Effect.andThen(Denial.confirm(raft, caller, denial.message, timeoutMillis), attempt(ops, options, true))
      }
      if (accepted.length === 0) return Effect.succeed(results)
      const session = accepted.length === ops.length ? options.session : stampOf(options.session, results)
      // A member without the users leaves out the caller. The cluster then denies the write of any user.
      const lacksCaller = prefix === undefined && caller !== ""
      const resultOf = (outcome: Uint8Array | RaftError, at: number): Result | Failed =>
        outcome instanceof RaftError
          ? failed(outcome)
          : lacksCaller && outcome[0] === Outcome.denied[0]
          ? callerLeftOut
          : decode(outcome, accepted[at]!)
      const send = (timeoutMillis: number) =>
        Effect.map(
          raft.proposeEach(encodeAll(accepted, prefix), {
            timeoutMillis,
            timeline,
            ...session === undefined ? {} : { session }
          }),
          (outcomes) => merge(results, outcomes, resultOf)
        )
      if (isLed() || timeoutMillis <= Limits.leaderWaitMillis) return send(timeoutMillis)
      timeline?.enter("election")
      return Effect.flatMap(untilLed(raft, timeoutMillis), send)
    })
  return attempt
}

/** A session keeps the denial as the result of the write, so the client needs a new one to repeat it. */
const callerLeftOut: Failed = {
  _tag: "Failed",
  reason: "Expired",
  message: "authorization was turned on before this member had the users; nothing was written, try again"
}

const failed = ({ message, reason }: RaftError): Failed => ({ _tag: "Failed", reason, message })

export const writes = {
  check: Checks.write,
  encodeAll: Command.encodeAll,
  decode: Outcome.decode,
  isPermitted: Permits.write
}

const transactions = {
  check: TransactionChecks.check,
  encodeAll: (all: ReadonlyArray<Transaction>, prefix?: Uint8Array) =>
    all.map((transaction) => Command.encodeTransaction(transaction, prefix)),
  decode: Outcome.decodeTransaction,
  isPermitted: Permits.transaction
}

/** A revision, and `Space.written` at it if that is known. */
interface Compaction {
  readonly revision: number
  readonly written?: number | undefined
}

const compactions = {
  check: ({ revision }: Compaction) => Checks.revisionFault(revision),
  encodeAll: (all: ReadonlyArray<Compaction>) =>
    all.map(({ revision, written }) => Command.encodeCompaction(revision, written)),
  decode: (outcome: Uint8Array, { revision }: Compaction) => Outcome.decodeCompaction(outcome, revision)
}

/** Commands about the store as a whole, whose result is only that they were applied. */
const storeCommands = {
  check: () => undefined,
  encodeAll: (all: ReadonlyArray<Uint8Array>) => all,
  decode: () => undefined
}

const accessChanges = {
  check: () => undefined,
  encodeAll: (all: ReadonlyArray<AccessChange.AccessChange>) =>
    all.map((change) => AccessChange.encode(Command.tag.access, change)),
  decode: Outcome.decodeAccess
}

/** Runs `send` once the cluster has the level for new commands, or else refuses each operation. */
const atNewLevel = (raft: Raft) => {
  let isKnown = false
  /** The status that shows that the cluster does not get there in time. A new cluster needs a moment. */
  const heldBack = Effect.fnUntraced(function*(timeoutMillis: number) {
    const waitMillis = Math.min(timeoutMillis / 2, Limits.levelWaitMillis)
    for (let waited = 0;; waited += Limits.levelCheckMillis) {
      const status = yield* raft.status
      isKnown = (status.level ?? 1) >= Command.newCommandsLevel
      if (isKnown) return undefined
      if (waited >= waitMillis) return status
      // This member may be behind.
      if (waited === 0) yield* raft.configuration({ timeoutMillis })
      yield* Effect.sleep(Limits.levelCheckMillis)
    }
  })
  return <Op, Result>(
    ops: ReadonlyArray<Op>,
    timeoutMillis: number,
    send: Effect.Effect<ReadonlyArray<Result>, RaftError>
  ): Effect.Effect<ReadonlyArray<Result | Invalid | Failed>, RaftError> =>
    isKnown
      ? send
      : Effect.flatMap(heldBack(timeoutMillis), (status): Effect.Effect<
        ReadonlyArray<Result | Invalid | Failed>,
        RaftError
      > => {
        if (status === undefined) return send
        const refusal = tooEarly(status)
        return Effect.succeed(ops.map(() => refusal))
      })
}

interface Timeout {
  readonly timeoutMillis: number
}

type Refusal = Invalid | Failed

export interface NewOperations {
  readonly operations: Required<Pick<Kv["Service"], "transact" | "compact" | "keepHistory" | "limitSpace">>
  readonly compactTo: (
    compaction: Compaction,
    options: Timeout
  ) => Effect.Effect<CompactResult | Refusal, RaftError>
  /** Sends a command about the store as a whole. */
  readonly send: (bytes: Uint8Array, options: Timeout) => Effect.Effect<Refusal | undefined, RaftError>
  /** Changes users, roles or logins. Returns why it had no effect, or undefined. */
  readonly change: (
    change: AccessChange.AccessChange,
    options: Timeout
  ) => Effect.Effect<AccessRefusal | Refusal | undefined, RaftError>
}

/** The operations that only members of this version know. */
export const newOperations = (raft: Raft, isLed: () => boolean, access: AccessSource = noAccess): NewOperations => {
  const whenKnown = atNewLevel(raft)
  const transact = propose(raft, isLed, access, transactions)
  const compact = propose(raft, isLed, access, compactions)
  const command = propose(raft, isLed, access, storeCommands)
  const changes = propose(raft, isLed, access, accessChanges)
  const send: NewOperations["send"] = (bytes, options) =>
    Effect.map(whenKnown([bytes], options.timeoutMillis, command([bytes], options)), ([result]) => result)
  const checked = (fault: Invalid | undefined, bytes: () => Uint8Array, options: Timeout) =>
    fault === undefined ? send(bytes(), options) : Effect.succeed(fault)
  const compactTo: NewOperations["compactTo"] = (compaction, options) =>
    Effect.map(
      whenKnown([compaction], options.timeoutMillis, compact([compaction], options)),
      ([result]) => result!
    )
  const operations: NewOperations["operations"] = {
    transact: (ops, options) => whenKnown(ops, options.timeoutMillis, transact(ops, options)),
    compact: (revision, options) => compactTo({ revision }, options),
    keepHistory: (history, options) =>
      checked(
        Checks.revisionFault(history.millis) ?? Checks.revisionFault(history.revisions),
        () => Command.encodeHistory(history),
        options
      ),
    limitSpace: (bytesMax, options) =>
      checked(Checks.revisionFault(bytesMax), () => Command.encodeSpaceLimit(bytesMax), options)
  }
  const change: NewOperations["change"] = (wanted, options) =>
    Effect.map(whenKnown([wanted], options.timeoutMillis, changes([wanted], options)), ([result]) => result)
  return { operations, compactTo, send, change }
}

const tooEarly = ({ configuration, levelHeldBackBy = [] }: RaftNode.Status): Invalid | Failed => {
  // All members are ready, so the level rises soon.
  if (levelHeldBackBy.length === 0) {
    return { _tag: "Failed", reason: "Busy", message: "the upgrade of the cluster is just being completed: try again" }
  }
  const names = levelHeldBackBy.map((id) => configuration.members.find((member) => member.id === id)?.name ?? id)
  return {
    _tag: "Invalid",
    reason: "Unsupported",
    message: `the upgrade of the cluster is not complete: ${
      names.join(", ")
    } must run, with this version and without --keep-level`
  }
}

/** Returns a function that tells whether the member has a leader now. */
export const watchLeader = Effect.fnUntraced(function*(raft: Raft) {
  let isLed = false
  const watch = Stream.runForEach(raft.leader, (leader) =>
    Effect.sync(() => {
      isLed = Option.isSome(leader)
    }))
  yield* Effect.forkScoped(watch)
  return () => isLed
})

/**
 * Waits for a leader for a limited time, and returns what is left of the timeout. Raft would also wait for a leader
 * with a proposed group. But then the group fails late, possibly with an unknown outcome, and the caller could not send
 * it to a member that has a leader.
 */
const untilLed = Effect.fnUntraced(function*(raft: Raft, timeoutMillis: number) {
  const now = yield* Monotonic.reader
  const begun = now()
  const led = raft.configuration({ timeoutMillis: Limits.leaderWaitMillis })
  // `Busy` means that this member has a leader and is still behind it.
  yield* Effect.catchIf(led, ({ reason }) => reason === "Busy", () => Effect.void)
  return Math.max(1, Math.ceil(timeoutMillis - (now() - begun)))
})

/** The sequence numbers of the operations whose positions are free. */
const stampOf = (
  stamp: Session.Stamp | undefined,
  results: ReadonlyArray<unknown>
): Session.Stamp | undefined => {
  if (stamp === undefined) return undefined
  const runs: Array<{ readonly sequence: number; count: number }> = []
  let position = 0
  for (const run of stamp.runs) {
    for (let offset = 0; offset < run.count; offset++) {
      if (results[position++] !== undefined) continue
      const sequence = run.sequence + offset
      const last = runs.at(-1)
      if (last !== undefined && last.sequence + last.count === sequence) last.count++
      else runs.push({ sequence, count: 1 })
    }
  }
  return { ...stamp, runs }
}
