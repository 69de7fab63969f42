/** Converts failures of the storage to those of the state machine. */
import { StateMachine } from "@dkv/raft"
import type { Storage } from "@dkv/storage"
import { Effect } from "effect"

export const toStateMachineError = (error: Storage.StorageError): StateMachine.StateMachineError =>
  new StateMachine.StateMachineError({
    reason: error.reason === "Closed" ? "Io" : error.reason,
    message: error.message,
    cause: error
  })

export const fromStorage = <A, R>(
  effect: Effect.Effect<A, Storage.StorageError, R>
): Effect.Effect<A, StateMachine.StateMachineError, R> => Effect.mapError(effect, toStateMachineError)

/** The storage has data that this program did not write. */
export const corrupt = (what: string, cause?: unknown): StateMachine.StateMachineError =>
  new StateMachine.StateMachineError({
    reason: "Corrupt",
    message: `${what}: the storage is damaged`,
    ...cause === undefined ? {} : { cause }
  })

/** A key in a message, as readable text. */
export const nameOf = (key: string): string => JSON.stringify(Buffer.from(key, "latin1").toString("utf8"))

/** A newer version wrote this store. */
export const foreign = (found: number, known: number): StateMachine.StateMachineError =>
  new StateMachine.StateMachineError({
    reason: "Foreign",
    message: `the store has layout version ${found}, this program reads up to ${known}: start a newer version`
  })

export type Failure = StateMachine.StateMachineError
