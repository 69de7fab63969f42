/** Groups of operations that a gateway has made itself, as the native protocol does. They are sent once, and not repeated. */
import type { Operation } from "@dkv/protocol"
import { Limits as RaftLimits, type RaftError } from "@dkv/raft"
import type { Timeline } from "@dkv/telemetry"
import { Effect } from "effect"
import { needsLogin, userOf } from "../../auth/Caller.ts"
import type { Call } from "../Call.ts"
import type { KeyCounters, Monitor } from "../status/Monitor.ts"

/** A group of changes must stay within these. */
export const { groupBytesMax, groupCommandsMax } = RaftLimits

type Results = Effect.Effect<ReadonlyArray<Operation.Result>>

export interface ChangeOptions {
  readonly timeoutMillis: number
  readonly timeline?: Timeline
  /** With it, an operation that has taken effect is not repeated. */
  readonly session?: Operation.Stamp
}

export interface ReadOptions {
  readonly timeoutMillis: number
  readonly timeline?: Timeline
  readonly consistency: Operation.Consistency
  readonly answerBytesMax?: number
}

/** Each operation gets a result, also if its whole group fails. The gateway counts their memory in `Backend.budget`. */
export interface Batches {
  readonly write: (writes: ReadonlyArray<Operation.Write>, options: ChangeOptions) => Results
  readonly transact: (
    transactions: ReadonlyArray<Operation.Transaction>,
    options: ChangeOptions | Omit<ReadOptions, "answerBytesMax">
  ) => Results
  readonly read: (ranges: ReadonlyArray<Operation.Range>, options: ReadOptions) => Results
  /** The gateway knows when a group begins and when a result is final, so it reports both here. */
  readonly monitor: Monitor
  readonly counters: KeyCounters
}

export const make = ({ caller, protocol, shared: { monitor, store } }: Call): Batches => {
  const asCaller = <Options extends object>(options: Options): Options => {
    const user = userOf(caller)
    return user === undefined ? options : { ...options, caller: user, needsLogin: needsLogin(caller) }
  }
  return {
    write: (writes, options) => orFailed(writes.length, store.write(writes, asCaller(options))),
    transact: (all, options) => orFailed(all.length, store.transact(all, asCaller(options))),
    read: (ranges, options) => orFailed(ranges.length, store.read(ranges, asCaller(options))),
    monitor,
    counters: monitor.ofKeys(protocol)
  }
}

const orFailed = (count: number, results: Effect.Effect<ReadonlyArray<Operation.Result>, RaftError>): Results =>
  Effect.catch(results, (error) => Effect.succeed(new Array<Operation.Result>(count).fill(failedOf(error))))

const failedOf = (error: RaftError): Operation.Failed => ({
  _tag: "Failed",
  reason: error.reason,
  message: error.message
})
