/** The replicated key-value state machine. */
export * as Command from "./command/Command.ts"
export * as Features from "./command/Features.ts"
export * as Outcome from "./command/Outcome.ts"
export * as Layout from "./format/Layout.ts"
export * as Space from "./format/Space.ts"
export * as Kv from "./Kv.ts"
export * from "./KvReader.ts"
export * as KvStateMachine from "./KvStateMachine.ts"
export { LeaderLine, LeaseForwarder } from "./lease/Leases.ts"
export type { Leases, LeaseView, Life, Question } from "./lease/Leases.ts"
export * as Limits from "./Limits.ts"
export * as History from "./mvcc/History.ts"
export { ofPage as hashOfPage } from "./service/StoreHash.ts"
export * as Access from "./users/Access.ts"
export type { AccessChange } from "./users/AccessChange.ts"
export type { Refusal } from "./users/AccessDraft.ts"
export type { Accounts } from "./users/Accounts.ts"
export type {
  StateWatchStream,
  /** @deprecated Use `StateWatchStream`. */
  StateWatchStream as StateLine,
  Watches,
  WatchStream,
  /** @deprecated Use `WatchStream`. */
  WatchStream as WatchLine
} from "./watch/Watches.ts"
