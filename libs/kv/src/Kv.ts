/**
 * The key-value service of one member, which gateways call. Writes go through raft as one group. Reads use the local
 * state machine, after a read barrier unless the caller accepts stale data.
 */
import { Monotonic } from "@dkv/protocol"
import { RaftError, RaftNode, type Session, type StateMachine } from "@dkv/raft"
import { Effect, Layer, Stream } from "effect"
import * as Access from "./users/Access.ts"
import type { Caller } from "./users/Access.ts"
import * as AccountCalls from "./service/AccountCalls.ts"
import * as AlarmCalls from "./service/AlarmCalls.ts"
import * as AutoCompaction from "./service/AutoCompaction.ts"
import { toText } from "./format/Bytes.ts"
import * as Checks from "./command/Checks.ts"
import * as Features from "./command/Features.ts"
import * as Denial from "./rights/Denial.ts"
import { KvReader } from "./KvReader.ts"
import { type CallerOption, Kv } from "./KvService.ts"
import * as LeaseKeeper from "./expiry/LeaseKeeper.ts"
import * as Limits from "./Limits.ts"
import * as Permits from "./rights/Permits.ts"
import { type AccessSource, gatedOperations, noAccess, propose, watchLeader, writes } from "./propose/Proposals.ts"
import { merge, sift } from "./propose/Sift.ts"
import * as SizeCompaction from "./service/SizeCompaction.ts"
import * as Space from "./format/Space.ts"
import * as SpaceCount from "./service/SpaceCount.ts"
import * as StoreHash from "./service/StoreHash.ts"
import * as TransactionKeys from "./command/TransactionKeys.ts"
import type { WriteOp, RangeOp, RangeResult } from "./Types.ts"
import * as UsersOnly from "./service/UsersOnly.ts"
import * as WatchService from "./service/WatchService.ts"

export * from "./KvService.ts"
export type * from "./Types.ts"

/** From this cluster level on, a transaction may have `answerBytesMax`. */
export const answerLimitsLevel: number = Features.levels.answerLimits

const stopped = (error: StateMachine.StateMachineError): RaftError =>
  new RaftError({ reason: "Stopped", message: `this member cannot read its state: ${error.message}` })

const make = Effect.gen(function*() {
  const raft = yield* RaftNode.RaftNode
  const reader = yield* KvReader

  // Without a state there is nothing to read, and the other members check what this one proposes.
  const access = () => reader.access?.() ?? Access.initial
  const accessSource: AccessSource = { access, keysOf: (id) => reader.leases?.()?.get(id)?.keys }

  const readState = (ops: ReadonlyArray<RangeOp>, answerBytesMax: number | undefined) =>
    Effect.mapError(reader.read(ops, answerBytesMax), stopped)

  /** Reads from the present state what the caller may read. `isConfirmed`: this member has the present rights. */
  const readLocally = (
    ops: ReadonlyArray<RangeOp>,
    caller: Caller,
    answerBytesMax: number | undefined,
    isConfirmed: boolean
  ): Effect.Effect<ReadonlyArray<RangeResult>, RaftError> =>
    Effect.suspend(() => {
      if (caller === undefined) return readState(ops, answerBytesMax)
      const present = access()
      const rights = present.isEnabled ? Access.rightsOf(present, caller) : undefined
      const { accepted, results } = sift<RangeOp, RangeResult>(
        ops,
        (op) =>
          rights === undefined || Permits.range(rights, op)
            ? undefined
            : Denial.of(present, caller, Denial.deed(op, true))
      )
      const denial = isConfirmed || accepted.length === ops.length ? undefined : results.find(Denial.is)
      if (denial !== undefined) {
        return Effect.andThen(
          Denial.confirm(raft, caller, denial.message),
          readLocally(ops, caller, answerBytesMax, true)
        )
      }
      if (accepted.length === 0) return Effect.succeed(results)
      return Effect.flatMap(readState(accepted, answerBytesMax), (answers) => {
        const { isEnabled, revision } = access()
        // A snapshot may have come meanwhile, with other data and other rights.
        return isEnabled === present.isEnabled && revision === present.revision
          ? Effect.succeed(merge(results, answers, (answer) => answer))
          : readLocally(ops, caller, answerBytesMax, isConfirmed)
      })
    })

  const read: Kv["Service"]["read"] = (ops, { answerBytesMax, caller, consistency, timeline, timeoutMillis }) =>
    Effect.suspend(() => {
      const { accepted, results } = sift<RangeOp, RangeResult>(ops, Checks.range)
      if (accepted.length === 0) return Effect.succeed(results)
      const isConfirmed = consistency === "linearizable" && caller !== Access.unchecked
      const local = Effect.suspend(() => {
        timeline?.enter("read")
        const answers = readLocally(accepted, caller, answerBytesMax, isConfirmed)
        return Effect.map(answers, (all) => merge(results, all, (answer) => answer))
      })
      if (consistency !== "stale") timeline?.enter("barrier")
      const barrier = consistency === "stale" ? Effect.void : raft.readBarrier({
        timeoutMillis,
        maxStalenessMillis: consistency === "linearizable" ? 0 : consistency.maxStalenessMillis
      })
      if (accepted.some(isScan)) return inTime(barrier, local, timeoutMillis)
      const inOrder = Effect.andThen(barrier, local)
      return consistency === "stale" ? inOrder : loading(reader, accepted, singleKey, inOrder)
    })

  const isLed = yield* watchLeader(raft)
  const { change, compactTo, operations, send, setAlarm } = gatedOperations(raft, isLed, accessSource)
  yield* Effect.forkScoped(AutoCompaction.run(raft, reader, compactTo))
  yield* Effect.forkScoped(SizeCompaction.run(raft, reader, compactTo))
  if (reader.access !== undefined) yield* Effect.forkScoped(UsersOnly.run(raft, reader.access))
  yield* Effect.forkScoped(SpaceCount.run(raft, reader, (bytes) =>
    Effect.flatMap(
      send("space", bytes, { timeoutMillis: Limits.spaceCheckMillis }),
      (refusal) => refusal === undefined ? Effect.void : Effect.fail(refusal)
    )))
  const write = propose(raft, isLed, accessSource, writes)
  /** Whether this member has had everything that was acknowledged, since it last found a leader. */
  let isCurrent = false
  yield* Effect.forkScoped(Stream.runForEach(raft.leader, () =>
    Effect.sync(() => {
      isCurrent = false
    })))
  /** Fails if the client session belongs to another user, who could get the results of its writes. */
  const ownSession = Effect.fnUntraced(function*(
    { caller, session, timeoutMillis }:
      & { readonly timeoutMillis: number; readonly session?: Session.Stamp }
      & CallerOption
  ) {
    if (caller === undefined || session === undefined || (isCurrent && !access().isEnabled)) return
    const name = Access.sessionOf(session.session)
    const isOwn = () => !access().isEnabled || access().sessions.get(name) === caller
    if (isCurrent && isOwn()) return
    // The session may have begun a moment ago, through another member, and authorization, too.
    yield* raft.readBarrier({ timeoutMillis })
    isCurrent = true
    if (!isOwn()) return yield* caller === Access.unchecked ? Denial.loginUnchecked : notOwn
  })
  /** The effect, after a check if a user calls with a session. Most clusters have no users, so that costs nothing. */
  const checking = <A>(
    options: { readonly timeoutMillis: number; readonly session?: Session.Stamp } & CallerOption,
    effect: Effect.Effect<A, RaftError>
  ): Effect.Effect<A, RaftError> =>
    options.session === undefined || options.caller === undefined || (isCurrent && !access().isEnabled)
      ? effect
      : Effect.andThen(ownSession(options), effect)
  const { backup, history, leases, space } = reader
  const watches = yield* WatchService.make(raft, reader)
  const keeper = leases === undefined ? undefined : yield* LeaseKeeper.make(raft, leases, reader.access)
  return Kv.of({
    ...operations,
    write: (ops, options) => loading(reader, ops, singleKey, checking(options, write(ops, options))),
    transact: (ops, options) =>
      loading(reader, ops, TransactionKeys.keysOf, checking(options, operations.transact(ops, options))),
    ...history === undefined ? {} : { history },
    ...space === undefined ? {} : { space: Effect.map(space, sizeOf), alarms: AlarmCalls.make(raft, space, setAlarm) },
    hash: StoreHash.make(raft, reader, (range) => Effect.map(readState([range], undefined), ([result]) => result!)),
    ...keeper === undefined ? {} : { leases: keeper },
    ...watches === undefined ? {} : { watches },
    ...reader.access === undefined ? {} : { accounts: AccountCalls.make(raft, reader.access, change) },
    ...backup === undefined ? {} : {
      backup: (about, { stale, timeoutMillis }) =>
        Stream.unwrap(Effect.as(
          stale === true ? Effect.void : raft.readBarrier({ timeoutMillis, maxStalenessMillis: 0 }),
          Stream.mapError(backup(about), stopped)
        ))
    },
    read
  })
})

const notOwn = new RaftError({ reason: "Expired", message: "this session belongs to another user: open a new one" })

/** Runs `effect`, and loads the rows of the keys while it waits for raft. */
const loading = <Op, A>(
  { prefetch }: KvReader["Service"],
  ops: ReadonlyArray<Op>,
  keysOf: (op: Op) => ReadonlyArray<string>,
  effect: Effect.Effect<A, RaftError>
): Effect.Effect<A, RaftError> =>
  prefetch === undefined || ops.length > Limits.prefetchOpsMax
    ? effect
    : Effect.andThen(prefetch(ops.flatMap(keysOf)), effect)

/** A range is not loaded in advance. */
const singleKey = (op: WriteOp | RangeOp): ReadonlyArray<string> =>
  "end" in op && op.end.length > 0 ? [] : [toText(op.key, 0, op.key.length)]

const sizeOf = (space: Space.Space) => ({
  bytes: space.isCounted ? Space.used(space) : undefined,
  bytesMax: space.bytesMax
})

/** Single keys are looked up. A range is scanned, with all tombstones in it. */
const isScan = (op: RangeOp): boolean => op.end.length > 0

/** Runs `local` with the time that `barrier` leaves. */
const inTime = Effect.fnUntraced(function*<A, B>(
  barrier: Effect.Effect<B, RaftError>,
  local: Effect.Effect<A, RaftError>,
  timeoutMillis: number
) {
  const now = yield* Monotonic.reader
  const deadline = now() + timeoutMillis
  yield* barrier
  return yield* Effect.timeoutOrElse(local, {
    duration: Math.max(1, Math.ceil(deadline - now())),
    orElse: () => Effect.fail(tooLate)
  })
})

const tooLate = new RaftError({
  reason: "Busy",
  message: "the range could not be read before the timeout: use a longer timeout or a smaller range"
})

const withoutData = (what: string) => Effect.fail(new RaftError({ reason: "Witness", message: what }))

/** Some users exist, so a write says that it is from the program. */
const someAccess: AccessSource = {
  access: () => ({ ...Access.initial, users: new Map([[Access.rootUser, { hash: "", roles: [] }]]) }),
  keysOf: () => undefined
}

const makeWitness = Effect.gen(function*() {
  const raft = yield* RaftNode.RaftNode
  const isLed = yield* watchLeader(raft)
  const { change, operations } = gatedOperations(raft, isLed)
  const ofProgram = gatedOperations(raft, isLed, someAccess).operations
  const write = propose(raft, isLed, noAccess, writes)
  const writeOfProgram = propose(raft, isLed, someAccess, writes)
  /** While authorization is on, only the program of a witness can write there: the witness does not know the users. */
  const choose = <A>(
    { caller, timeoutMillis }: { readonly timeoutMillis: number } & CallerOption,
    usual: Effect.Effect<A, RaftError>,
    ofProgram: Effect.Effect<A, RaftError>
  ) =>
    Effect.flatMap(raft.configuration({ timeoutMillis }), ({ settings }) =>
      settings.usersOnly !== true
        ? usual
        : caller === undefined
        ? ofProgram
        : withoutData("this member is a witness, and does not know the users: use another one"))
  return Kv.of({
    ...operations,
    write: (ops, options) => choose(options, write(ops, options), writeOfProgram(ops, options)),
    transact: (ops, options) => choose(options, operations.transact(ops, options), ofProgram.transact(ops, options)),
    accounts: AccountCalls.make(raft, () => undefined, change),
    read: () => withoutData("this member is a witness: it takes writes and holds no data; read from another one")
  })
})

/** `Kv` over a raft node and its state machine. */
export const layer: Layer.Layer<Kv, never, RaftNode.RaftNode | KvReader> = Layer.effect(Kv, make)

/**
 * `Kv` of a witness, which has no state. Writes go to the leader, and every read fails with `Witness`, including stale
 * ones.
 */
export const layerWitness: Layer.Layer<Kv, never, RaftNode.RaftNode> = Layer.effect(Kv, makeWitness)
