/**
 * Where a volatile state machine stores its last snapshot: one snapshot, as a sequence of opaque chunks. A layer of
 * this service decides where it is stored. `@dkv/storage` has two (memory, a file), and `@dkv/testkit` has a contract
 * suite for other ones.
 *
 * It fails with `StateMachineError`. `Corrupt`: the stored bytes have changed. `Foreign`: a newer version or another
 * program wrote them. `Locked`, `Full` and `Io`: as the operating system reports. Never with `Snapshot`, because the
 * store does not interpret the chunks.
 */
import { Context } from "effect"
import type { Effect, Option, Scope } from "effect"
import type { StateMachineError } from "../StateMachine.ts"

export interface StoredChunk {
  readonly data: Uint8Array
  /** The position of the next chunk. */
  readonly next: number
}

/**
 * Chunks in the order in which they were written. The first one is at position 0. Each chunk has the position of the
 * next one.
 */
export interface StoredSnapshot {
  /**
   * The chunk at `position`, as it was written; `None` after the last one. The same position returns the same chunk
   * while the scope is open, even if another snapshot is stored meanwhile.
   */
  readonly read: (position: number) => Effect.Effect<Option.Option<StoredChunk>, StateMachineError>
}

/**
 * A snapshot that is being written, next to the stored one. Its chunks can be read back. If the scope closes without
 * `commit`, the draft is discarded.
 */
export interface SnapshotDraft extends StoredSnapshot {
  /**
   * Adds a chunk of at most `Limits.snapshotBlockBytesMax` bytes. The caller must not change the chunk afterwards. One
   * call at a time, and none after `commit`.
   */
  readonly write: (chunk: Uint8Array) => Effect.Effect<void, StateMachineError>
  /**
   * Replaces the stored snapshot with the draft, durably. After a crash at any point, one of the two is stored; after a
   * success, it is the new one. After a failure the draft is lost, and only the next start shows which one is stored.
   */
  readonly commit: Effect.Effect<void, StateMachineError>
}

export class SnapshotStore extends Context.Service<SnapshotStore, {
  /** The stored snapshot; `None` if none was ever committed. It stays readable until the scope closes. */
  readonly stored: Effect.Effect<Option.Option<StoredSnapshot>, StateMachineError, Scope.Scope>
  /** Begins a snapshot. Several drafts may exist at a time; the one that is committed last is stored. */
  readonly draft: Effect.Effect<SnapshotDraft, StateMachineError, Scope.Scope>
}>()("@dkv/raft/SnapshotStore") {}
