/** Commands that were proposed together, and their outcome. */
import type { Timeline } from "@dkv/telemetry"
import type { Exit } from "effect"
import type { LogIndex, MemberId, Term } from "../core/Entry.ts"
import type { Entry } from "../Entry.ts"
import type { Answer, Purpose } from "../PeerMessage.ts"
import type { RaftError } from "../RaftError.ts"
import type { Refusal } from "../session/Sessions.ts"

/** The entries that were applied in one batch. */
export interface AppliedBatch {
  /** The log indexes that it covers. */
  readonly from: LogIndex
  readonly to: LogIndex
  /** The entries among them that need an answer, in order, and their results. */
  readonly entries: ReadonlyArray<Entry>
  readonly results: ReadonlyArray<Uint8Array>
  /** Those of them that were not executed. */
  readonly refusals: ReadonlyMap<LogIndex, Refusal>
}

export interface Group {
  /** Changes each time the group is forwarded: an id is never sent twice. */
  id: number
  readonly commands: ReadonlyArray<Uint8Array>
  readonly purpose: Purpose
  readonly bytes: number
  readonly arrivedAt: number
  readonly deadline: number
  readonly answer: (exit: Exit.Exit<ReadonlyArray<Answer>, RaftError>) => void
  /** Another member has forwarded it. That member waits if there is no leader here. */
  readonly isForwarded: boolean
  readonly timeline: Timeline | undefined
  /** Position in the log, once appended here. */
  firstIndex: LogIndex
  term: Term
  /** The member that it was forwarded to; empty if it was not. */
  forwardedTo: MemberId
  /** When a parked group is tried again. */
  retryAt: number
  results: Array<Answer> | undefined
  done: boolean
}
