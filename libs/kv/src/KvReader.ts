/**
 * How other parts of a member read its replicated state. `KvStateMachine.layer` provides it together with the state
 * machine.
 */
import type { StateMachine } from "@dkv/raft"
import { Context } from "effect"
import type { Effect, Scope, Stream } from "effect"
import type { Access, Caller } from "./users/Access.ts"
import type { KeptHistory, RangeOp, RangeResult, Transaction, TransactionResult } from "./Types.ts"
import type { LeaseTable } from "./lease/LeaseTable.ts"
import type { Space } from "./format/Space.ts"
import type { StateWatchStream } from "./watch/Watches.ts"

export class KvReader extends Context.Service<KvReader, {
  /**
   * Reads ranges from the present state of this member, all at the same revision, with one result each. The caller has
   * checked them (`Checks`). `answerBytesMax` is as in `Kv`. Fails if the member has to stop.
   */
  readonly read: (
    ops: ReadonlyArray<RangeOp>,
    answerBytesMax?: number
  ) => Effect.Effect<ReadonlyArray<RangeResult>, StateMachine.StateMachineError>

  /** Optional: the same for transactions that only read. Without it, they go through the log. */
  readonly transact?: (
    transactions: ReadonlyArray<Transaction>
  ) => Effect.Effect<ReadonlyArray<TransactionResult>, StateMachine.StateMachineError>

  /**
   * Optional: begins to load what is stored under these keys, which a command or a read needs soon. A key has one
   * character per byte.
   */
  readonly prefetch?: (keys: Iterable<string>) => Effect.Effect<void>

  /** Optional: the same with their values, for a read. */
  readonly prefetchValues?: (keys: Iterable<string>) => Effect.Effect<void>

  /** Revision of the last applied change. */
  readonly revision: Effect.Effect<number>

  /** Optional: how long old revisions are kept, and from which one on they are there. */
  readonly history?: Effect.Effect<KeptHistory & { readonly compactedRevision: number }>

  /** Optional: the size of the store at its present revision, and its limit. */
  readonly space?: Effect.Effect<Space & { readonly revision: number }>
  /** Optional: what the state takes on the disk. Undefined while there is no state. */
  readonly diskBytes?: () => number | undefined
  /** Optional: as in `Kv`. */
  readonly hold?: (oldest: number) => Effect.Effect<void, never, Scope.Scope>

  /** Optional: reads all keys, and returns their size as it was at the revision `Space.since`. */
  readonly countSpace?: Effect.Effect<
    { readonly since: number; readonly live: number },
    StateMachine.StateMachineError
  >

  /** Optional: returns when compacted revisions have left the disk. With `rewrites`, it also rewrites all other rows. */
  readonly freeSpace?: (rewrites: boolean) => Effect.Effect<void, StateMachine.StateMachineError>

  /** Optional: the leases, which change as commands are applied. Undefined while there is no state. */
  readonly leases?: () => LeaseTable | undefined

  /** Optional: users, roles and logins, as of the last applied command. Undefined while there is no state. */
  readonly access?: () => Access | undefined

  /**
   * Optional: opens a stream of watches, which has to be closed. Undefined while there is no state. `caller` is as in
   * `Watches`.
   */
  readonly watch?: (caller?: () => Caller) => StateWatchStream | undefined

  /** Optional: tells all streams how far they are, once they have every change that is applied now. */
  readonly watchProgress?: Effect.Effect<void>

  /** Optional: the present state as the bytes of a backup (`BackupFile` of @dkv/protocol). */
  readonly backup?: (
    about: { readonly member: string; readonly version: string }
  ) => Stream.Stream<Uint8Array, StateMachine.StateMachineError>
}>()("@dkv/kv/KvReader") {}
