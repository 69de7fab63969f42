/**
 * The Raft log on stable storage: entries, term and vote. A layer of this service decides where they are stored.
 * `@dkv/storage` has two (memory, segment files), and `@dkv/testkit` has a contract suite for other ones.
 */
import { Context, Schema } from "effect"
import type { Effect, Option } from "effect"
import type { LogIndex, Term } from "./core/Entry.ts"
import type { HardState } from "./core/HardState.ts"
import type { Entry } from "./Entry.ts"

/**
 * The log cannot be read or written. The caller cannot repair this `LogStore`: stop the member.
 *
 * - `Corrupt`: synced bytes have changed; `file` and `offset` say where. Rebuild the member from the others.
 * - `Full`: the disk is full. The failed write is not in the log. Free some space and start the member again.
 * - `Locked`: another process has the directory open. Stop that process.
 * - `Foreign`: the directory belongs to another format version or program.
 * - `Io`: the operating system reported an error. After a failed sync, no more writes are allowed.
 */
export class LogStoreError extends Schema.TaggedError<LogStoreError>()("LogStoreError", {
  reason: Schema.Literals(["Corrupt", "Full", "Locked", "Foreign", "Io"]),
  message: Schema.String,
  file: Schema.optional(Schema.String),
  offset: Schema.optional(Schema.Number),
  cause: Schema.optional(Schema.Defect())
}) {}

/**
 * One change of the log. Changes take effect in the order given.
 *
 * - `Append`: contiguous entries, at least one. If the log already has an entry at the first index, everything from
 *   that index on is replaced (conflict repair, Raft paper §5.3).
 * - `HardState`: the term and vote from now on.
 * - `Reset`: a snapshot replaced the state machine. The log becomes empty and continues after (`index`, `term`).
 */
export type LogWrite =
  | { readonly _tag: "Append"; readonly entries: ReadonlyArray<Entry> }
  | { readonly _tag: "HardState"; readonly hardState: HardState }
  | { readonly _tag: "Reset"; readonly index: LogIndex; readonly term: Term }

/** What the log held on start. */
export interface Recovered {
  readonly hardState: HardState
  /** The position just before the first entry in the log; (0, 0) if the log was never compacted. */
  readonly previousIndex: LogIndex
  readonly previousTerm: Term
  /** Index of the last entry, or `previousIndex` if there is none. */
  readonly lastIndex: LogIndex
  /** For each term in the log, its first index that the log still has; ascending. */
  readonly termRuns: ReadonlyArray<{ readonly index: LogIndex; readonly term: Term }>
  /** All entries of kind `Configuration` in the log, ascending. */
  readonly configurations: ReadonlyArray<Entry>
}

/** The last entry that a snapshot covers. */
export interface SnapshotEnd {
  readonly index: LogIndex
  readonly term: Term
}

/**
 * A durable note that a snapshot is replacing the state. The state is replaced first and the log is reset afterwards,
 * so a crash in between leaves a state with entries that the log lacks. A log whose end was lost to a damaged disk
 * looks the same. Only this note tells the two apart. After a crash at any point of `begin` or `end`, the note has its
 * old content or its new one.
 */
export interface PendingSnapshot {
  /** The note as it was when this layer was built. */
  readonly recovered: Option.Option<SnapshotEnd>
  /** Writes the note and replaces an older one. Durable when it succeeds. */
  readonly begin: (end: SnapshotEnd) => Effect.Effect<void, LogStoreError>
  /** Removes the note, durably. Does nothing if there is none. */
  readonly end: Effect.Effect<void, LogStoreError>
}

/** The files that a log had at some moment. It writes no more to them. */
export interface Sealed {
  /** They have no later entry. */
  readonly index: LogIndex
  /** Whether they are durably removed. That takes a `compact` of all their entries. */
  readonly isGone: Effect.Effect<boolean, LogStoreError>
}

export class LogStore extends Context.Service<LogStore, {
  /** What the log held when this layer was built. */
  readonly recovered: Recovered

  /**
   * Makes the changes durable, in order. When it succeeds, they survive a crash of the process and of the machine. Only
   * one call may run at a time. A failure leaves the log in an unknown state: never call it again.
   */
  readonly write: (writes: ReadonlyArray<LogWrite>) => Effect.Effect<void, LogStoreError>

  /**
   * Entries `from` to at most `to`, both inclusive. Stops early once the payloads exceed `bytesMax`, but returns at
   * least one. Empty if `from` has been compacted or is after the end. May run at the same time as `write`, and returns
   * only durable entries.
   */
  readonly read: (from: LogIndex, to: LogIndex, bytesMax: number) => Effect.Effect<ReadonlyArray<Entry>, LogStoreError>

  /**
   * Allows the log to drop the entries up to and including `index`. It may keep more, such as whole segments. Returns
   * the position before the first entry that is still readable.
   */
  readonly compact: (index: LogIndex) => Effect.Effect<
    { readonly previousIndex: LogIndex; readonly previousTerm: Term },
    LogStoreError
  >

  /**
   * Optional: continues in a new file, so that `compact` can remove all that was written so far. It may run at the same time
   * as `write`. `RaftNode.erase` needs it, unless `compact` removes exactly the entries that it may.
   */
  readonly seal?: Effect.Effect<Sealed, LogStoreError>

  /** Bytes that the log occupies. */
  readonly sizeBytes: Effect.Effect<number>

  /**
   * Optional: a test of the disk, for health checks. It takes as long as a write, and fails as a write would, but changes
   * nothing. It may run at the same time as `write`.
   */
  readonly check?: Effect.Effect<void, LogStoreError>

  /**
   * Where the log notes that a snapshot is being installed. Without it, a member that crashes while it installs a
   * snapshot does not start again: its log then looks damaged (`Corrupt`), and the member has to be rebuilt from the
   * others.
   */
  readonly pendingSnapshot?: PendingSnapshot
}>()("@dkv/raft/LogStore") {}
