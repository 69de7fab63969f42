/**
 * The key-value service of one member, which gateways call. Writes go through raft as one group. Reads use the local
 * state machine, after a read barrier unless the caller accepts stale data.
 */
import { RaftError, RaftNode, type Session } from "@dkv/raft"
import { Effect, Layer, Stream } from "effect"
import * as Access from "./users/Access.ts"
import * as AccountCalls from "./service/AccountCalls.ts"
import * as AlarmCalls from "./service/AlarmCalls.ts"
import * as AutoCompaction from "./service/AutoCompaction.ts"
import { toText } from "./format/Bytes.ts"
import * as Checks from "./command/Checks.ts"
import * as Denial from "./rights/Denial.ts"
import { KvReader } from "./KvReader.ts"
import { type CallerOption, Kv } from "./KvService.ts"
import * as LeaseKeeper from "./expiry/LeaseKeeper.ts"
import * as Limits from "./Limits.ts"
import * as Permits from "./rights/Permits.ts"
import { type AccessSource, gatedOperations, noAccess, propose, watchLeader, writes } from "./propose/Proposals.ts"
import * as Reads from "./service/Reads.ts"
import { aroundLog, type Transact } from "./service/ReadOnlyTransactions.ts"
import * as TransactionChecks from "./command/TransactionChecks.ts"
import * as SizeCompaction from "./service/SizeCompaction.ts"
import * as Space from "./format/Space.ts"
import * as Growth from "./service/Growth.ts"
import * as SpaceCount from "./service/SpaceCount.ts"
import * as StoreHash from "./service/StoreHash.ts"
import * as TransactionKeys from "./command/TransactionKeys.ts"
import type { RangeOp, WriteOp } from "./Types.ts"
import * as UsersOnly from "./service/UsersOnly.ts"
import * as WatchService from "./service/WatchService.ts"

export * from "./KvService.ts"
export type * from "./Types.ts"

const make = Effect.gen(function*() {
  const raft = yield* RaftNode.RaftNode
  const reader = yield* KvReader

  // Without a state there is nothing to read, and the other members check what this one proposes.
  const access = () => reader.access?.() ?? Access.initial
  const accessSource: AccessSource = { access, keysOf: (id) => reader.leases?.()?.get(id)?.keys }

  const read = Reads.make(raft, access, {
    check: Checks.range,
    isPermitted: Permits.range,
    isScan: (op: RangeOp) => op.end.length > 0,
    read: reader.read
  })
  const readOnly = reader.transact && Reads.make(raft, access, {
    check: TransactionChecks.check,
    isPermitted: (rights, op) => Permits.transaction(rights, op, accessSource.keysOf),
    isScan: () => true,
    read: reader.transact
  })

  const isLed = yield* watchLeader(raft)
  const { change, compactTo, operations, send, setAlarm } = gatedOperations(raft, isLed, accessSource)
  yield* Effect.forkScoped(AutoCompaction.run(raft, reader, compactTo))
  yield* Effect.forkScoped(SizeCompaction.run(raft, reader, compactTo))
  yield* Effect.forkScoped(Growth.run(reader))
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
    yield* raft.readBarrier({ timeout: timeoutMillis })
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
  const transact: Transact = (ops, options) =>
    loading(reader.prefetch, ops, TransactionKeys.keysOf, checking(options, operations.transact(ops, options)))
  const { backup, freeSpace, history, leases, space } = reader
  const watches = yield* WatchService.make(raft, reader)
  const keeper = leases === undefined ? undefined : yield* LeaseKeeper.make(raft, leases, reader.access)
  return Kv.of({
    ...operations,
    write: (ops, options) => loading(reader.prefetch, ops, singleKey, checking(options, write(ops, options))),
    transact: readOnly === undefined ? transact : aroundLog(transact, readOnly),
    ...history === undefined ? {} : { history },
    ...space === undefined
      ? {}
      : {
        space: Effect.map(space, (now) => sizeOf(now, reader.diskBytes?.())),
        alarms: AlarmCalls.make(raft, space, setAlarm)
      },
    revision: reader.revision,
    ...reader.hold && { hold: reader.hold },
    ...freeSpace === undefined ? {} : {
      freeSpace: ({ rewrites, timeoutMillis }) =>
        Effect.andThen(
          raft.readBarrier({ timeout: timeoutMillis, maxStaleness: 0 }),
          Effect.mapError(freeSpace(rewrites), Reads.stopped)
        )
    },
    hash: StoreHash.make(
      raft,
      reader,
      (range) => Effect.mapBoth(reader.read([range]), { onFailure: Reads.stopped, onSuccess: ([result]) => result! })
    ),
    ...keeper === undefined ? {} : { leases: keeper },
    ...watches === undefined ? {} : { watches },
    ...reader.access === undefined ? {} : { accounts: AccountCalls.make(raft, reader.access, change) },
    ...backup === undefined ? {} : {
      backup: (about, { stale, timeoutMillis }) =>
        Stream.unwrap(Effect.as(
          stale === true ? Effect.void : raft.readBarrier({ timeout: timeoutMillis, maxStaleness: 0 }),
          Stream.mapError(backup(about), Reads.stopped)
        ))
    },
    read: (ops, options) =>
      options.consistency === "stale"
        ? read(ops, options)
        : loading(reader.prefetchValues ?? reader.prefetch, ops, singleKey, read(ops, options))
  })
})

const notOwn = new RaftError({ reason: "Expired", message: "this session belongs to another user: open a new one" })

/** Runs `effect`, and loads the rows of the keys while it waits for raft. */
const loading = <Op, A>(
  prefetch: KvReader["Service"]["prefetch"],
  ops: ReadonlyArray<Op>,
  keysOf: (op: Op) => ReadonlyArray<string>,
  effect: Effect.Effect<A, RaftError>
): Effect.Effect<A, RaftError> =>
  prefetch === undefined || ops.length > Limits.prefetchOpsMax
    ? effect
    : Effect.andThen(prefetch(keysOfAll(ops, keysOf)), effect)

/** Lazy, because most prefetches need no keys. */
function* keysOfAll<Op>(ops: ReadonlyArray<Op>, keysOf: (op: Op) => ReadonlyArray<string>): Iterable<string> {
  for (const op of ops) yield* keysOf(op)
}

/** A range is not loaded in advance. */
const singleKey = (op: WriteOp | RangeOp): ReadonlyArray<string> =>
  "end" in op && op.end.length > 0 ? [] : [toText(op.key, 0, op.key.length)]

const sizeOf = (space: Space.Space, diskBytes: number | undefined) => ({
  ...diskBytes !== undefined && { diskBytes },
  bytes: space.isCounted ? Space.used(space) : undefined,
  bytesMax: space.bytesMax,
  ...space.alarms && { alarms: space.alarms }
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
    Effect.flatMap(raft.configuration({ timeout: timeoutMillis }), ({ settings }) =>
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
