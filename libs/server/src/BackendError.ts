/** Why a call of `Backend` failed. It keeps the exact reason; each gateway maps that to the errors of its protocol. */
import type { Refusal } from "@dkv/kv"
import type { Admin, Operation } from "@dkv/protocol"
import { Data } from "effect"

/**
 * The reasons of operations, of admin calls, and of changes of users, and these:
 *
 * - `Unauthenticated`: the caller has not logged in, or its login is wrong.
 * - `TooManyLogins`: the password cannot be checked now. Try again later.
 * - `LockTaken`: another lease holds the lock.
 */
export type Reason =
  | Operation.InvalidReason
  | Operation.FailureReason
  | Admin.AdminReason
  | Refusal
  | "Unauthenticated"
  | "TooManyLogins"
  | "LockTaken"

/** An error of raft, or a result of the store that is no success. */
export interface Failure {
  readonly reason: Reason
  readonly message: string
}

export class BackendError extends Data.TaggedError("BackendError")<Failure> {}

export const refuse = (reason: Reason, message: string): BackendError => new BackendError({ reason, message })

/** `user` has made the call. It is empty without a login. */
export const errorOf = ({ message, reason }: Failure, user: string | undefined): BackendError =>
  refuse(reason === "PermissionDenied" && user === "" ? "Unauthenticated" : reason, message)

/** The call had no effect, and the same call may work later or at another member. */
export const isTemporary = ({ reason }: Failure): boolean => temporary.has(reason)

const temporary: ReadonlySet<Reason> = new Set<Reason>([
  "NoLeader",
  "Busy",
  "Refused",
  "Lost",
  "Stopped",
  "Expired",
  "Witness",
  "Pending",
  "NotReady",
  "Timeout"
])
