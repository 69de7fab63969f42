/** Reads from the state of this member, after a read barrier unless the caller accepts stale data. */
import { Monotonic } from "@dkv/protocol"
import { RaftError, type RaftNode, type StateMachine } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect } from "effect"
import { merge, partition } from "../propose/Partition.ts"
import * as Denial from "../rights/Denial.ts"
import type { Consistency, Invalid } from "../Types.ts"
import * as Access from "../users/Access.ts"
import type { Rights } from "../users/Rights.ts"

/** How one kind of read is checked and carried out. */
export interface Kind<Op, Result> {
  readonly check: (op: Op) => Invalid | undefined
  readonly isPermitted: (rights: Rights, op: Op) => boolean
  /** Whether it may take long, and so has to be stopped at the timeout. */
  readonly isScan: (op: Op) => boolean
  readonly read: (
    ops: ReadonlyArray<Op>,
    answerBytesMax: number | undefined
  ) => Effect.Effect<ReadonlyArray<Result>, StateMachine.StateMachineError>
}

export interface Options {
  readonly consistency: Consistency
  readonly timeoutMillis: number
  readonly scanMillis?: number
  readonly answerBytesMax?: number
  readonly caller?: Access.Caller
  readonly needsLogin?: boolean
  readonly timeline?: Timeline | undefined
}

export type Read<Op, Result> = (
  ops: ReadonlyArray<Op>,
  options: Options
) => Effect.Effect<ReadonlyArray<Result | Invalid>, RaftError>

export const stopped = (error: StateMachine.StateMachineError): RaftError =>
  new RaftError({ reason: "Stopped", message: `this member cannot read its state: ${error.message}` })

export const make = <Op extends object, Result>(
  raft: RaftNode.RaftNode["Service"],
  access: () => Access.Access,
  { check, isPermitted, isScan, read }: Kind<Op, Result>
): Read<Op, Result> => {
  const readState = (ops: ReadonlyArray<Op>, answerBytesMax: number | undefined) =>
    Effect.mapError(read(ops, answerBytesMax), stopped)

  /** Reads from the present state what the caller may read. `isConfirmed`: this member has the present rights. */
  const readLocally = (
    ops: ReadonlyArray<Op>,
    options: Options,
    isConfirmed: boolean
  ): Effect.Effect<ReadonlyArray<Result | Invalid>, RaftError> =>
    Effect.suspend(() => {
      const { answerBytesMax, caller, needsLogin } = options
      if (caller === undefined) return readState(ops, answerBytesMax)
      const present = access()
      if (needsLogin === true && !present.isEnabled) return Effect.fail(Denial.turnedOff)
      const rights = present.isEnabled ? Access.rightsOf(present, caller) : undefined
      const { accepted, results } = partition<Op, Result>(
        ops,
        (op) =>
          // A transaction without keys needs no right, but it shows the revision.
          rights === undefined || (present.users.has(caller) && isPermitted(rights, op))
            ? undefined
            : Denial.of(present, caller, Denial.deed(op, true))
      )
      const denial = isConfirmed || accepted.length === ops.length ? undefined : results.find(Denial.is)
      if (denial !== undefined) {
        return Effect.andThen(
          Denial.confirm(raft, caller, denial.message),
          readLocally(ops, options, true)
        )
      }
      if (accepted.length === 0) return Effect.succeed(results)
      return Effect.flatMap(readState(accepted, answerBytesMax), (answers) => {
        const { isEnabled, revision } = access()
        // A snapshot may have come meanwhile, with other data and other rights.
        return isEnabled === present.isEnabled && revision === present.revision
          ? Effect.succeed(merge(results, answers, (answer) => answer))
          : readLocally(ops, options, isConfirmed)
      })
    })

  return (ops, options) =>
    Effect.suspend(() => {
      const { caller, consistency, scanMillis, timeline, timeoutMillis } = options
      const { accepted, results } = partition<Op, Result>(ops, check)
      if (accepted.length === 0) return Effect.succeed(results)
      const isConfirmed = consistency === "linearizable" && caller !== Access.unchecked
      const local = Effect.suspend(() => {
        timeline?.enter("read")
        const answers = readLocally(accepted, options, isConfirmed)
        return Effect.map(answers, (all) => merge(results, all, (answer) => answer))
      })
      if (consistency !== "stale") timeline?.enter("barrier")
      const barrier = consistency === "stale" ? Effect.void : raft.readBarrier({
        timeout: timeoutMillis,
        maxStaleness: consistency === "linearizable" ? 0 : consistency.maxStalenessMillis
      })
      return accepted.some(isScan)
        ? inTime(barrier, local, scanMillis ?? timeoutMillis)
        : Effect.andThen(barrier, local)
    })
}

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
  message: "this member is busy, and could not read the keys before the timeout: try again, or use a longer timeout"
})
