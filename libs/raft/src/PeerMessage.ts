/**
 * All messages between members: those of the protocol, and those of the actors around the core (forwarded calls,
 * snapshot chunks).
 */
import type { Traces } from "@dkv/telemetry"
import type { MemberId } from "./core/Entry.ts"
import type { Change, Transfer } from "./core/Input.ts"
import type { Message } from "./core/Message.ts"
import type { ChangeRefusal } from "./core/Output.ts"
import type { Reason } from "./RaftError.ts"
import type { RaftError } from "./RaftError.ts"
import type * as Session from "./Session.ts"

/** A proposal group for the leader. Sent once. If the link breaks, the outcome is unknown. */
export interface Forward {
  readonly _tag: "Forward"
  readonly id: number
  readonly timeoutMillis: number
  readonly purpose: Purpose
  readonly commands: ReadonlyArray<Uint8Array>
}

/** The sampled calls of the `Forward` that follows. Sent only to a member that takes traces (`Transport`). */
export interface ForwardTraces {
  readonly _tag: "ForwardTraces"
  readonly id: number
  readonly parents: ReadonlyArray<Traces.Parent>
}

export interface ForwardDone {
  readonly _tag: "ForwardDone"
  readonly id: number
  readonly results: ReadonlyArray<Answer>
}

export interface ForwardFailed {
  readonly _tag: "ForwardFailed"
  readonly id: number
  readonly reason: Reason
  readonly message: string
}

/** A change of membership or leadership, for the leader. */
export type ChangeWish = Change | Omit<Transfer, "id">

export interface ChangeRequest {
  readonly _tag: "ChangeRequest"
  readonly id: number
  readonly timeoutMillis: number
  readonly wish: ChangeWish
}

export interface ChangeAnswer {
  readonly _tag: "ChangeAnswer"
  readonly id: number
  readonly refusal: ChangeRefusal | undefined
  readonly leader: MemberId
}

/** One chunk of a snapshot. `next` of `SnapshotProgress` is the number of the chunk that the receiver needs next. */
export interface SnapshotChunk {
  readonly _tag: "SnapshotChunk"
  readonly snapshot: number
  readonly sequence: number
  readonly last: boolean
  readonly checksum: number
  readonly data: Uint8Array
}

export interface SnapshotProgress {
  readonly _tag: "SnapshotProgress"
  readonly snapshot: number
  readonly next: number
  readonly state: "receiving" | "installed" | "refused"
}

export type PeerMessage =
  | Message
  | Forward
  | ForwardTraces
  | ForwardDone
  | ForwardFailed
  | ChangeRequest
  | ChangeAnswer
  | SnapshotChunk
  | SnapshotProgress

/**
 * The outcome of one command of a group: its result, or the reason why it has none. It says nothing about the other
 * commands.
 */
export type Answer = Uint8Array | RaftError

/**
 * The purpose of a group: plain commands, commands of a client session, or the opening of a session (a single empty
 * command).
 */
export type Purpose = "Commands" | "OpenSession" | Session.Stamp
