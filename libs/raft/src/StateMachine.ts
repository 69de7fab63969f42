/**
 * The state that is replicated. Raft passes committed commands in log order, together with its own metadata. The state
 * machine stores both in one atomic batch, so after a crash the state and the applied index always agree.
 */
import { Context, Schema } from "effect"
import type { Effect, Option, Scope } from "effect"
import type { LogIndex, Term } from "./core/Entry.ts"
import type { Entry } from "./Entry.ts"

/**
 * The state machine cannot continue.
 *
 * - `Corrupt`: the state is damaged. The member still votes, and gets the state of another member. If there is no other
 *   member, it stops. Every other reason stops it.
 * - `Full`, `Locked`, `Foreign` and `Io`: as in `LogStoreError`.
 * - `Snapshot`: a snapshot was refused, because it is damaged or has another format. The state is unchanged.
 */
export class StateMachineError extends Schema.TaggedError<StateMachineError>()("StateMachineError", {
  reason: Schema.Literals(["Corrupt", "Full", "Locked", "Foreign", "Io", "Snapshot"]),
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

/** A change of one of raft's records. */
export interface RecordChange {
  readonly key: Uint8Array
  /** Encoded at the first access; `undefined` deletes the record. */
  readonly value: Uint8Array | undefined
}

/**
 * Raft's metadata for an applied index. The state machine stores it without reading it: `head`, which replaces the
 * former one, and a small ordered map of `records`. It returns both on start and includes them in snapshots.
 *
 * Raft encodes it only on access. A state machine that writes several batches at once needs only the last one.
 */
export interface RaftMeta {
  readonly head: Uint8Array
  /** The cluster's level at all commands of this batch. A state machine may use newer formats and rules from then on. */
  readonly level?: number
  /** The changed records, such as the answers to client sessions. Call it once, with the results of the commands. */
  readonly changes: (results: ReadonlyArray<Uint8Array>) => ReadonlyArray<RecordChange>
}

/** What the state machine held on start. */
export interface RecoveredMeta {
  readonly head: Option.Option<Uint8Array>
  readonly records: ReadonlyArray<readonly [key: Uint8Array, value: Uint8Array]>
}

/**
 * A consistent view of the state, read chunk by chunk. The same `cursor` always returns the same chunk while the scope
 * is open, so an interrupted transfer can continue where it stopped. The first cursor is empty.
 */
export interface SnapshotReader {
  readonly read: (cursor: Uint8Array) => Effect.Effect<{
    readonly data: Uint8Array
    /** Cursor of the next chunk; `None` after the last one. */
    readonly next: Option.Option<Uint8Array>
  }, StateMachineError>
}

/**
 * Receives a snapshot next to the present state, which stays in use until `commit`. If the scope closes without
 * `commit`, the snapshot is discarded.
 */
export interface SnapshotWriter {
  readonly write: (chunk: Uint8Array) => Effect.Effect<void, StateMachineError>
  /** Replaces the state atomically and durably. */
  readonly commit: Effect.Effect<void, StateMachineError>
}

export class StateMachine extends Context.Service<StateMachine, {
  /** Raft's metadata as of the last applied batch. Called again after a snapshot was installed. */
  readonly recover: Effect.Effect<RecoveredMeta, StateMachineError>

  /**
   * Applies commands in order and stores `meta` with them, atomically. Returns one result per command. Must be
   * deterministic: the same commands give the same state and results on every member. `commands` may be empty. No sync
   * is needed, because the log can repeat the commands.
   *
   * If a command cannot be executed, for instance because it is invalid, return a result that says so. If `apply` fails
   * or throws, the member stops. The command is committed by then, so every member stops when it reaches that command,
   * and again at each start. The error names the entry (`index`).
   *
   * To recover such a cluster, change `apply` so that it returns a result for that command, and start all members with
   * the new program. That is safe while no member has applied the command. If a member has, as its applied index shows,
   * `apply` was not deterministic: remove the members that stopped, and add others with new ids instead.
   */
  readonly apply: (
    commands: ReadonlyArray<Entry>,
    meta: RaftMeta
  ) => Effect.Effect<ReadonlyArray<Uint8Array>, StateMachineError>

  /**
   * Optional: the share of a batch that a command takes, from 0 to 1. A batch ends before the command that brings the
   * sum above 1. Use it for commands that need much memory in `apply`, so that thousands of them are not applied at
   * once. The command is in `data` from `start` on, and may be any bytes. `index` is that of its entry. Raft asks for the
   * commands of the next batch in order, so the result may depend on the state and on the calls since the last `apply`. Raft
   * calls this for every command, so it has to be fast. Without it, only the number and the bytes of the entries limit
   * a batch (`Limits.applyEntriesMax`, `Limits.applyBytesMax`).
   */
  readonly batchShare?: (data: Uint8Array, start: number, index?: number) => number

  /**
   * Makes everything applied so far durable. The log may then be truncated up to the index that was applied when the
   * call began.
   */
  readonly flush: Effect.Effect<void, StateMachineError>

  /**
   * Optional: returns when no file has data that the commands applied so far have removed. `apply` runs meanwhile. A failure
   * ends only this call.
   */
  readonly erase?: Effect.Effect<void, StateMachineError>

  /** A view of the state as of the last applied batch, kept until the scope closes. */
  readonly snapshot: Effect.Effect<SnapshotReader, StateMachineError, Scope.Scope>

  /**
   * As `snapshot`, for a damaged state: leaves out parts that cannot be read, if no reader can reach them. Fails with
   * `Corrupt` if a reader can. Used when no other member can lead.
   */
  readonly salvage?: Effect.Effect<SnapshotReader, StateMachineError, Scope.Scope>

  /**
   * Starts to receive a snapshot, which includes raft's metadata. No `apply` runs meanwhile. Must also work on a
   * damaged state, and after `apply` has failed with `Corrupt`. If it fails, the member stops.
   */
  readonly install: Effect.Effect<SnapshotWriter, StateMachineError, Scope.Scope>
}>()("@dkv/raft/StateMachine") {}

/** Position up to which a state machine has applied the log. */
export interface Applied {
  readonly index: LogIndex
  readonly term: Term
}
