/**
 * The errors of a member as gRPC codes, which REST uses too. `Unavailable` means that nothing was changed. An unknown
 * outcome is `DeadlineExceeded`, because gRPC defines that code so, and clients do not repeat it by themselves.
 */
import { Status } from "@dkv/http2"
import * as AdminReasons from "../AdminReasons.ts"
import { type Failure, isTemporary, type Reason } from "../BackendError.ts"

/** Any other reason is `Unavailable` if it is temporary, and else `InvalidArgument`. */
const codes: { readonly [Known in Reason]?: Status.Code } = {
  Compacted: "OutOfRange",
  FutureRevision: "OutOfRange",
  NotFound: "NotFound",
  LeaseNotFound: "NotFound",
  UserNotFound: "NotFound",
  RoleNotFound: "NotFound",
  PermissionNotFound: "NotFound",
  Conflict: "AlreadyExists",
  LeaseExists: "AlreadyExists",
  UserExists: "AlreadyExists",
  RoleExists: "AlreadyExists",
  NoSpace: "ResourceExhausted",
  LeaseFull: "ResourceExhausted",
  KeyNotFound: "NotFound",
  NotANumber: "FailedPrecondition",
  Corrupt: "FailedPrecondition",
  TooManyLogins: "ResourceExhausted",
  Unauthenticated: "Unauthenticated",
  PermissionDenied: "PermissionDenied",
  Unsupported: "FailedPrecondition",
  NoQuorum: "FailedPrecondition",
  LastVoter: "FailedPrecondition",
  NotVoter: "FailedPrecondition",
  LockTaken: "Aborted",
  Unknown: "DeadlineExceeded"
}

export const statusOf = (failure: Failure): Status.Status =>
  Status.make(codes[failure.reason] ?? (isTemporary(failure) ? "Unavailable" : "InvalidArgument"), failure.message)

/** For calls about members, users and the store as a whole, whose codes follow the reasons of the native protocol. */
export const adminStatusOf = ({ message, reason }: Failure): Status.Status =>
  statusOf({ reason: reason === "Unauthenticated" ? reason : AdminReasons.of(reason), message })

export const invalid = (message: string): Status.Status => Status.make("InvalidArgument", message)

export const noKey: Status.Status = Status.make("NotFound", "there is no such key")

export const notText: Status.Status = Status.make(
  "FailedPrecondition",
  "the value is not UTF-8, and this call returns only text: read it with GET /v1/kv/KEY"
)
