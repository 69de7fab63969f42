/**
 * Proposes operations to raft as one group: writes, and the operations of higher cluster levels (`Features`). Waits for
 * a leader, and for the level, for a limited time.
 */
import { Monotonic } from "@dkv/protocol"
import { ClusterLevel, RaftError, type RaftNode, type Session } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect, Option, Stream } from "effect"
import * as Access from "../users/Access.ts"
import type { Caller } from "../users/Access.ts"
import * as AccessChange from "../users/AccessChange.ts"
import type { Refusal as AccessRefusal } from "../users/AccessDraft.ts"
import * as Alarm from "../format/Alarm.ts"
import * as Checks from "../command/Checks.ts"
import * as Command from "../command/Command.ts"
import * as Denial from "../rights/Denial.ts"
import * as Features from "../command/Features.ts"
import type { Kv } from "../KvService.ts"
import type { CompactResult, Failed, Invalid, Transaction } from "../Types.ts"
import { LevelGate } from "./LevelGate.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "../command/Outcome.ts"
import * as Permits from "../rights/Permits.ts"
import type { Rights } from "../users/Rights.ts"
import { merge, partition, stampOf } from "./Partition.ts"
import * as TransactionChecks from "../command/TransactionChecks.ts"
import * as TransactionLevel from "../command/TransactionLevel.ts"
import * as CallerPrefix from "../command/CallerPrefix.ts"

type Raft = RaftNode.RaftNode["Service"]

interface WriteOptions {
  readonly timeoutMillis: number
  readonly session?: Session.Stamp
  /** See `Kv`. */
  readonly caller?: Caller
  readonly needsLogin?: boolean
  readonly timeline?: Timeline | undefined
}

/** Where a member finds users and roles. */
export interface AccessSource {
  readonly access: () => Access.Access
  readonly keysOf: Permits.KeysOf
}

/** For a member without users, such as a witness. */
export const noAccess: AccessSource = { access: () => Access.initial, keysOf: () => undefined }

/** How one kind of operation is checked, encoded and decoded. */
interface Kind<Op, Result> {
  readonly check: (op: Op) => Invalid | Failed | undefined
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
      if (options.needsLogin === true && !access.isEnabled) return Effect.fail(Denial.turnedOff)
      const prefix = isPermitted === undefined ? undefined : CallerPrefix.prefixOf(access, caller)
      const rights = access.isEnabled && caller !== undefined ? Access.rightsOf(access, caller) : undefined
      const { accepted, results } = partition<Op, Result, Invalid | Failed>(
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
            timeout: timeoutMillis,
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

interface AlarmChange {
  readonly alarm: Alarm.Alarm
  readonly isRaised: boolean
}

const alarmInvalid: Invalid = {
  _tag: "Invalid",
  reason: "LimitInvalid",
  message: `this is no alarm: give the kind ${Alarm.kinds.join(" or ")}, and a member id of 16 hexadecimal digits`
}

const alarmChanges = {
  check: ({ alarm }: AlarmChange) => Alarm.isValid(alarm) ? undefined : alarmInvalid,
  encodeAll: (all: ReadonlyArray<AlarmChange>) =>
    all.map(({ alarm, isRaised }) => Command.encodeAlarm(alarm, isRaised)),
  decode: Outcome.decodeAlarm
}

const accessChanges = {
  check: () => undefined,
  encodeAll: (all: ReadonlyArray<AccessChange.AccessChange>) =>
    all.map((change) => AccessChange.encode(Command.tag.access, change)),
  decode: Outcome.decodeAccess
}

interface Timeout {
  readonly timeoutMillis: number
}

type Refusal = Invalid | Failed

export interface GatedOperations {
  readonly operations: Required<Pick<Kv["Service"], "transact" | "compact" | "skip" | "keepHistory" | "limitSpace">>
  readonly compactTo: (
    compaction: Compaction,
    options: Timeout
  ) => Effect.Effect<CompactResult | Refusal, RaftError>
  /** Sends a command about the store as a whole. */
  readonly send: (
    feature: Features.Feature,
    bytes: Uint8Array,
    options: Timeout
  ) => Effect.Effect<Refusal | undefined, RaftError>
  /** Raises or disarms an alarm. Returns whether that has changed something. */
  readonly setAlarm: (change: AlarmChange, options: Timeout) => Effect.Effect<boolean | Refusal, RaftError>
  /** Changes users, roles or logins. Returns why it had no effect, or undefined. */
  readonly change: (
    change: AccessChange.AccessChange,
    options: Timeout
  ) => Effect.Effect<AccessRefusal | Refusal | undefined, RaftError>
}

/** The operations that need a cluster level above the lowest one. */
export const gatedOperations = (
  raft: Raft,
  isLed: () => boolean,
  access: AccessSource = noAccess,
  levelOfTransaction: (transaction: Transaction) => number = TransactionLevel.of
): GatedOperations => {
  const gate = new LevelGate(raft)
  const gated = <Op, Result>(kind: Kind<Op, Result>, levelOf: (op: Op) => number): Propose<Op, Result> => {
    const proposeAll = propose(raft, isLed, access, kind)
    return (ops, options) =>
      Effect.suspend(() => {
        const wanted = gate.level === ClusterLevel.known ? 0 : ops.reduce((most, op) => Math.max(most, levelOf(op)), 0)
        if (wanted <= gate.level) return proposeAll(ops, options)
        return Effect.flatMap(gate.reach(wanted, options.timeoutMillis), (refusal) => {
          const { level } = gate
          const check = (op: Op) => refusal !== undefined && levelOf(op) > level ? refusal : kind.check(op)
          return propose(raft, isLed, access, { ...kind, check })(ops, options)
        })
      })
  }
  const one = <Op, Result>(kind: Kind<Op, Result>, feature: Features.Feature) => {
    const proposeAll = gated(kind, () => Features.levels[feature])
    return (op: Op, options: Timeout) => Effect.map(proposeAll([op], options), ([result]) => result!)
  }
  const compactTo = one(compactions, "compaction")
  const send: GatedOperations["send"] = (feature, bytes, options) => one(storeCommands, feature)(bytes, options)
  const checked = (fault: Invalid | undefined, feature: Features.Feature, bytes: () => Uint8Array, options: Timeout) =>
    fault === undefined ? send(feature, bytes(), options) : Effect.succeed(fault)
  const operations: GatedOperations["operations"] = {
    transact: gated(transactions, levelOfTransaction),
    compact: (revision, options) => compactTo({ revision }, options),
    skip: (revisions, options) =>
      checked(Checks.revisionFault(revisions), "requestedSkip", () => Command.encodeSkip(revisions), options),
    keepHistory: (history, options) =>
      checked(
        Checks.revisionFault(history.millis) ?? Checks.revisionFault(history.revisions),
        "historyLimit",
        () => Command.encodeHistory(history),
        options
      ),
    limitSpace: (bytesMax, options) =>
      checked(Checks.revisionFault(bytesMax), "space", () => Command.encodeSpaceLimit(bytesMax), options)
  }
  return { operations, compactTo, send, setAlarm: one(alarmChanges, "alarms"), change: one(accessChanges, "users") }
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
  const led = raft.configuration({ timeout: Limits.leaderWaitMillis })
  // `Busy` means that this member has a leader and is still behind it.
  yield* Effect.catchIf(led, ({ reason }) => reason === "Busy", () => Effect.void)
  return Math.max(1, Math.ceil(timeoutMillis - (now() - begun)))
})
