/**
 * Continues with one survivor after a quorum was lost permanently. The survivor becomes the only voter of a new
 * cluster. An operator has to decide this, because the lost members may have acknowledged entries that the survivor
 * lacks.
 *
 * First the decision is saved, then log and state are changed, then the record of the member. After a crash, the next
 * start completes these steps. If the other members are ever started again, they are refused because of the new cluster
 * id.
 */
import { Configuration, Offline } from "@dkv/raft"
import type { LogStore, MembershipError, StateMachine } from "@dkv/raft"
import { KvStateMachine } from "@dkv/kv"
import type { KvReader } from "@dkv/kv"
import { MemoryStorage } from "@dkv/storage"
import { Cause, Effect, Exit, Layer, Option, Schema } from "effect"
import * as Damage from "./Damage.ts"
import * as Limits from "../Limits.ts"
import * as MemberId from "../identity/MemberId.ts"
import { MemberRecord } from "../identity/MemberRecord.ts"
import type { MemberRecordError, Record } from "../identity/MemberRecord.ts"
import type { Parts } from "../Parts.ts"
import { removal } from "./Rebuild.ts"
import * as RevisionSkip from "./RevisionSkip.ts"
import * as RunnerLeases from "./RunnerLeases.ts"

/** The data cannot be the start of a cluster, and nothing was changed. The message says why, and what to do. */
export class TakeOverError extends Schema.TaggedError<TakeOverError>()("TakeOverError", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

/** The result of the inspection, before anything is changed. */
export interface Survivor {
  readonly name: string
  readonly memberId: string
  readonly clusterId: string
  readonly inspection: Offline.Inspection
  /** The damaged part of the data, which will be discarded, and the damage. The cluster starts from the other part. */
  readonly damaged?: { readonly part: "log" | "state"; readonly message: string }
  /** The decision was made before, but a crash interrupted the steps that follow. */
  readonly isDecided: boolean
}

type Data<E, R> =
  & Pick<Parts<E, R>, "log" | "state">
  & Partial<Pick<Parts<E, R>, "mend" | "setLogAside" | "setStateAside">>

type Found = Pick<Survivor, "inspection" | "damaged">

/**
 * Inspects log and state, or only the part that is sound. Fails with the damage if that is not enough to start from.
 * Changes nothing.
 */
const look = Effect.fnUntraced(function*<E, R>(parts: Data<E, R>, record: Record) {
  const both = yield* Effect.exit(withData(parts, record, Offline.inspect))
  if (Exit.isSuccess(both)) return { inspection: both.value } as Found
  const damage = Damage.of(Cause.squash(both.cause))
  if (damage === undefined) return yield* Effect.failCause(both.cause)
  const state = yield* Effect.option(Effect.scoped(Effect.provide(Offline.inspectState, Layer.fresh(parts.state))))
  if (parts.setLogAside !== undefined && Option.isSome(state) && Option.isSome(state.value)) {
    return { inspection: state.value.value, damaged: { part: "log", message: damage.message } } as Found
  }
  // A log that has all entries gives the same state again when it is applied to an empty one.
  const log = yield* Effect.option(withLayers(parts.log(record), emptyState, Offline.inspect))
  if (parts.setStateAside !== undefined && Option.isSome(log) && log.value.lastIndex > 0) {
    return { inspection: log.value, damaged: { part: "state", message: damage.message } } as Found
  }
  return yield* Effect.failCause(both.cause)
})

const emptyState = Layer.provide(KvStateMachine.layer(), MemoryStorage.layer)

/**
 * Changes log and state to those of a cluster of one. A damaged part is moved to `damaged/`. A damaged log is repaired
 * instead if the state allows that.
 */
const begin = Effect.fnUntraced(function*<E, R>(parts: Data<E, R>, record: Record) {
  const { memberId } = record
  const commands = Effect.zipWith(
    RevisionSkip.command(Option.getOrElse(record.takeOver, () => "")),
    RunnerLeases.revocations,
    (skip, revocations) => [skip, ...revocations]
  )
  const { damaged } = yield* look(parts, record)
  if (damaged?.part === "state") yield* parts.setStateAside!(memberId)
  if (damaged?.part === "log") {
    const isMended = parts.mend !== undefined && (yield* parts.mend(() => Effect.succeedNone).pipe(
      // A log that can be read may still be from another time than the state.
      Effect.flatMap(({ _tag }) =>
        _tag === "Mended" ? Effect.as(withData(parts, record, Offline.inspect), true) : Effect.succeed(false)
      ),
      Effect.catchIf((error) => Damage.of(error) !== undefined, () => Effect.succeed(false))
    ))
    if (!isMended) {
      yield* parts.setLogAside!(memberId)
      const takeOver = Effect.flatMap(commands, (all) => Offline.takeOverState(memberId, all, RevisionSkip.level))
      return yield* withData(parts, { ...record, hasLog: false }, takeOver)
    }
  }
  yield* withData(parts, record, Effect.flatMap(commands, (all) => Offline.takeOver(memberId, all, RevisionSkip.level)))
})

const refused = (message: string, cause?: unknown) =>
  Effect.fail(new TakeOverError({ message, ...cause === undefined ? {} : { cause } }))

/**
 * Inspects log and state in the same way as every start, and refuses data that cannot continue alone. `MemberRecord`
 * keeps other processes out meanwhile.
 */
export const inspect = Effect.fnUntraced(function*<E, R>(parts: Data<E, R>) {
  const records = yield* MemberRecord
  const record = Option.getOrUndefined(yield* records.load)
  if (record === undefined || Option.isNone(record.clusterId)) {
    return yield* refused(
      "there is no member of a cluster here that could continue: name the data directory of a survivor"
    )
  }
  if (Option.isSome(record.rebuild) && record.rebuild.value.reason === removal) {
    return yield* refused(`${record.name} is not in the cluster any more: use the data directory of another survivor`)
  }
  if (Option.isSome(record.rebuild)) {
    return yield* refused(
      `the data of ${record.name} is damaged (${record.rebuild.value.reason}) and the member was being rebuilt: use the data directory of another survivor`
    )
  }
  if (!record.hasLog) {
    return yield* refused(
      `${record.name} has never taken part in its cluster: use the data directory of another survivor`
    )
  }
  // A witness has no state to open.
  if (record.witness) {
    return yield* refused(`${record.name} is a witness, which has no data: use the data directory of another survivor`)
  }
  const { damaged, inspection } = yield* Effect.catchIf(
    look(parts, record),
    (error) => Damage.of(error) !== undefined,
    (error) =>
      refused(
        `the data of ${record.name} is damaged: ${
          Damage.of(error)!.message.replace(/\.$/, "")
        }. Use the data directory of another survivor, or restore this one from a backup`,
        error
      )
  )
  const member = Configuration.find(inspection.configuration, record.memberId)
  if (member === undefined) {
    return yield* refused(`${record.name} is not in the cluster any more: use the data directory of another survivor`)
  }
  return {
    name: record.name,
    memberId: record.memberId,
    clusterId: record.clusterId.value,
    inspection,
    isDecided: Option.isSome(record.takeOver),
    ...damaged === undefined ? {} : { damaged }
  } satisfies Survivor
})

/**
 * Makes the survivor the only member of a new cluster, and returns the id of that cluster. No other process may have
 * its data open.
 */
export const run = Effect.fnUntraced(function*<E, R>(parts: Data<E, R>, survivor: Survivor) {
  const records = yield* MemberRecord
  if (!survivor.isDecided) {
    const record = Option.getOrThrow(yield* records.load)
    yield* records.save({ ...record, takeOver: Option.some(yield* MemberId.make) })
  }
  const record = yield* settle(parts)
  return Option.getOrElse(record === undefined ? Option.none() : record.clusterId, () => survivor.clusterId)
})

/** Completes a take-over that was decided, if there is one. Call this before anything else uses the data. */
export const settle = Effect.fnUntraced(function*<E, R>(parts: Data<E, R>): Effect.fn.Return<
  Record | undefined,
  E | MemberRecordError | LogStore.LogStoreError | StateMachine.StateMachineError | MembershipError,
  R | MemberRecord
> {
  const records = yield* MemberRecord
  const record = Option.getOrUndefined(yield* records.load)
  if (record === undefined || Option.isNone(record.takeOver)) return record
  yield* begin(parts, record)
  const { diverged: _diverged, restored: _restored, rivalCluster: _rival, successor: _successor, ...kept } = record
  const taken: Record = {
    ...kept,
    clusterId: record.takeOver,
    founding: Option.none(),
    pending: [],
    contacts: [],
    takeOver: Option.none(),
    formerClusters: [...record.formerClusters, ...Option.toArray(record.clusterId)].slice(-Limits.formerClustersMax)
  }
  yield* records.save(taken)
  yield* Effect.logWarning(
    `${record.name} continues alone, as cluster ${record.takeOver.value}: data that only the other members had is lost`
  )
  return taken
})

const withData = <A, E, R, E2>(
  parts: Data<E, R>,
  record: Record,
  use: Effect.Effect<A, E2, LogStore.LogStore | StateMachine.StateMachine | KvReader>
) => withLayers(parts.log(record), parts.state, use)

const withLayers = <A, E, R, E2, E3, R3>(
  log: Layer.Layer<LogStore.LogStore, E, R>,
  state: Layer.Layer<StateMachine.StateMachine | KvReader, E3, R3>,
  use: Effect.Effect<A, E2, LogStore.LogStore | StateMachine.StateMachine | KvReader>
) => Effect.scoped(Effect.provide(use, Layer.fresh(Layer.merge(log, state))))
