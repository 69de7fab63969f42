/** The inputs of the protocol: everything that can happen to a member. */
import type * as ClusterSettings from "./ClusterSettings.ts"
import type { Configuration, Member } from "./Configuration.ts"
import type { LogIndex, MemberId, Term } from "./Entry.ts"
import type { Message } from "./Message.ts"

/** A message from a peer. */
export interface FromPeer<M extends Message = Message> {
  readonly _tag: "Message"
  readonly from: MemberId
  readonly message: M
}

/** `count` commands of `bytes` in all, to be appended in order as one group. */
export interface Propose {
  readonly _tag: "Propose"
  readonly group: number
  readonly count: number
  readonly bytes: number
}

/** Callers at this member want to read. */
export interface Read {
  readonly _tag: "Read"
  readonly id: number
}

/** All writes up to `number` are durable. */
export interface Written {
  readonly _tag: "Written"
  readonly number: number
}

/** The state machine has applied everything up to `index`. */
export interface Applied {
  readonly _tag: "Applied"
  readonly index: LogIndex
}

/** The replicator used its permit: it has sent the entries up to `to`. */
export interface Sent {
  readonly _tag: "Sent"
  readonly peer: MemberId
  readonly permit: number
  readonly to: LogIndex
  readonly bytes: number
}

/**
 * The replicator could not use its permit: the link accepts no more for now, or the entries have just been compacted
 * away.
 */
export interface Unsent {
  readonly _tag: "Unsent"
  readonly peer: MemberId
}

/** The link to a peer has broken. Messages that were sent may be lost. */
export interface Unreachable {
  readonly _tag: "Unreachable"
  readonly peer: MemberId
}

/** The link to a peer has come up. */
export interface Connected {
  readonly _tag: "Connected"
  readonly peer: MemberId
}

/** A peer is ready for the cluster level `level`; undefined once its connection has ended. */
export interface Announced {
  readonly _tag: "Announced"
  readonly peer: MemberId
  readonly level: number | undefined
}

export interface ElectionTimer {
  readonly _tag: "ElectionTimer"
}

export interface HeartbeatTimer {
  readonly _tag: "HeartbeatTimer"
}

export interface QuorumTimer {
  readonly _tag: "QuorumTimer"
}

export interface CommitTimer {
  readonly _tag: "CommitTimer"
}

/** A request to change the membership; see `RaftNode.MembershipChange`. */
export type Change =
  | { readonly _tag: "Join"; readonly member: Member }
  | { readonly _tag: "Claim"; readonly id: MemberId; readonly name: string; readonly clientAddress: string }
  | { readonly _tag: "Promote"; readonly id: MemberId; readonly force: boolean }
  | { readonly _tag: "Leave"; readonly id: MemberId; readonly force: boolean }
  | {
    readonly _tag: "Update"
    readonly id: MemberId
    readonly peerAddress: string
    readonly clientAddress: string
    readonly priority?: number
    /** See `RaftNode.MembershipChange`. */
    readonly swap?: boolean
  }
  | { readonly _tag: "Configure"; readonly settings: Partial<ClusterSettings.Settings> }

export interface ChangeMembership {
  readonly _tag: "ChangeMembership"
  readonly id: number
  readonly change: Change
}

/** Transfer leadership to `to`, or to the most up-to-date voter if `to` is empty. */
export interface Transfer {
  readonly _tag: "Transfer"
  readonly id: number
  readonly to: MemberId
  /** The removal that follows. The transfer is refused if the removal would be. A leader of an older version ignores this. */
  readonly before?: Extract<Change, { readonly _tag: "Leave" }>
}

/** The snapshot for `peer` was delivered whole, or its transfer has failed. */
export interface SnapshotSent {
  readonly _tag: "SnapshotSent"
  readonly peer: MemberId
  readonly index: LogIndex
  readonly delivered: boolean
}

/** The state machine was replaced, durably, by a snapshot up to (`index`, `term`). */
export interface SnapshotInstalled {
  readonly _tag: "SnapshotInstalled"
  readonly index: LogIndex
  readonly term: Term
  readonly configuration: Configuration
  readonly configurationIndex: LogIndex
}

/** The state machine's data is damaged. An installed snapshot ends this. */
export interface StateDamaged {
  readonly _tag: "StateDamaged"
}

/** The log no longer holds entries up to `index`. */
export interface Compacted {
  readonly _tag: "Compacted"
  readonly index: LogIndex
}

export type Input =
  | FromPeer
  | Propose
  | Read
  | Written
  | Applied
  | Sent
  | Unsent
  | Unreachable
  | Connected
  | Announced
  | ElectionTimer
  | HeartbeatTimer
  | QuorumTimer
  | CommitTimer
  | ChangeMembership
  | Transfer
  | SnapshotSent
  | SnapshotInstalled
  | StateDamaged
  | Compacted
