/** Why a member cannot start. */
import type { LogStore, MembershipError, MemberStopped, StateMachine, Transport } from "@dkv/raft"
import type { MemberRecordError } from "./identity/MemberRecord.ts"

/** The errors of the member itself. The errors of its parts are added to them. */
export type DkvError =
  | MemberRecordError
  | LogStore.LogStoreError
  | StateMachine.StateMachineError
  | Transport.TransportError
  | MemberStopped
  | MembershipError
