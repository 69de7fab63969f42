/** The proposal group of a session whose entries are being applied. */
import type { LogIndex, Term } from "./core/Entry.ts"
import type * as Session from "./Session.ts"

/** A group whose first entry is in the log, and which of the entries after `firstIndex` belong to it. */
export interface OpenGroup {
  readonly session: Session.SessionId
  readonly firstIndex: LogIndex
  readonly term: Term
  readonly runs: ReadonlyArray<Session.Run>
}
