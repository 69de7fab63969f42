/** Calls of the store that are sent alone, where `KeyCalls` sends groups. */
import type { Status } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import type { Operation } from "@dkv/protocol"
import type { RaftError } from "@dkv/raft"
import { Effect, Schedule } from "effect"
import * as Limits from "../Limits.ts"
import type { Caller } from "../auth/Logins.ts"
import { noData, statusOf } from "../http/Failures.ts"
import { isBetweenLeaders } from "./KeyCalls.ts"

const timeoutMillis = Limits.apiTimeoutMillis

export const read = (
  kv: Kv.Kv["Service"],
  caller: Caller,
  range: Operation.Range,
  consistency: Operation.Consistency
): Effect.Effect<Operation.RangeResult, Status.Status> =>
  only<Operation.RangeResult>(caller, () => kv.read([range], { caller: caller(), consistency, timeoutMillis }))

export const transact = (
  { transact }: Kv.Kv["Service"],
  caller: Caller,
  transaction: Operation.Transaction
): Effect.Effect<Operation.TransactionResult, Status.Status> =>
  transact === undefined
    ? Effect.fail(noData)
    : only<Operation.TransactionResult>(caller, () => transact([transaction], { caller: caller(), timeoutMillis }))

const untilNextLeader = Schedule.spaced(Limits.apiRetryMillis).pipe(Schedule.upTo({ duration: timeoutMillis / 2 }))

/** The result of a group of one. */
const only = <A extends Operation.RangeResult | Operation.TransactionResult>(
  caller: Caller,
  send: () => Effect.Effect<ReadonlyArray<A | Operation.Invalid | Operation.Failed>, RaftError>
): Effect.Effect<A, Status.Status> =>
  Effect.suspend(send).pipe(
    // `NoLeader` comes only after the whole timeout.
    Effect.retry({
      while: (error) => isBetweenLeaders(error) && error.reason !== "NoLeader",
      schedule: untilNextLeader
    }),
    Effect.mapError(statusOf),
    Effect.flatMap((results) => {
      const result = results[0]!
      return result._tag === "Invalid" || result._tag === "Failed"
        ? Effect.fail(statusOf(result, caller()))
        : Effect.succeed(result)
    })
  )
