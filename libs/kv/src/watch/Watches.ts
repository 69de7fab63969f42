/** How the gateways of a member serve watches. */
import type { Watch } from "@dkv/protocol"
import type { RaftError, StateMachine } from "@dkv/raft"
import type { Effect, Scope } from "effect"
import type { Caller } from "../users/Access.ts"

export interface CallOptions {
  readonly timeoutMillis: number
  /** "Now" is the state of this member, which may be old. The call needs no leader. */
  readonly stale?: boolean | undefined
}

/** The watches of one client. What they deliver waits here, up to a limit, and after that in the history. */
export interface WatchStream {
  /**
   * Begins watches. One from now on delivers no change that was acknowledged before the call. Fails if there is no
   * leader to ask for that, or if this member has as many watches as it takes.
   */
  readonly begin: (watches: ReadonlyArray<Watch.Watch>, options: CallOptions) => Effect.Effect<void, RaftError>
  /**
   * Asks for a `RequestedProgress`, whose revision covers every change that was acknowledged before the call. Fails if
   * there is no leader to ask for that.
   */
  readonly requestProgress?: (options: CallOptions) => Effect.Effect<void, RaftError>
  /** Ends a watch. Nothing is delivered for it after the call. */
  readonly end: (id: number) => void
  /** Waits until there is something for the client. Call it again when the client has received that. */
  readonly next: Effect.Effect<ReadonlyArray<Watch.Delivery>, RaftError>
}

export interface StreamOptions {
  /** `next` fails with `NoLeader` when this member is cut off. For clients that do not notice missing progress. */
  readonly needsLeader?: boolean
}

export interface Watches {
  /** All its watches end with the scope. */
  readonly open: Effect.Effect<WatchStream, RaftError, Scope.Scope>
  /** The same for a caller, whose watches are refused, or end, without the right to read the keys. */
  readonly openFor?: (
    caller: () => Caller,
    options?: StreamOptions
  ) => Effect.Effect<WatchStream, RaftError, Scope.Scope>
}

/** A stream of watches on the state of one member. */
export interface StateWatchStream {
  /** Begins a watch at the present state. Returns false if the member has as many as it takes. */
  readonly begin: (watch: Watch.Watch) => boolean
  readonly end: (id: number) => void
  readonly close: () => void
  /**
   * Asks for a `RequestedProgress` with the present revision or a later one. It comes when all watches have caught up,
   * after their changes. Requests that wait together get one answer.
   */
  readonly requestProgress?: (() => void) | undefined
  /** Whether the watches that were denied since the last call would still be denied. */
  readonly denialsHold?: () => boolean
  /** Fails when the state is closed. */
  readonly next: Effect.Effect<ReadonlyArray<Watch.Delivery>, StateMachine.StateMachineError>
}
