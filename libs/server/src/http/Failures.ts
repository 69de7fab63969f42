/**
 * The errors of a member as gRPC codes, which REST uses too. `Unavailable` means that nothing was changed. An unknown
 * outcome is `DeadlineExceeded`, because gRPC defines that code so, and clients do not repeat it by themselves.
 */
import { Status } from "@dkv/http2"
import type { Access } from "@dkv/kv"
import type { Admin, Operation } from "@dkv/protocol"

export interface Failure {
  readonly reason: Operation.InvalidReason | Operation.FailureReason | Admin.AdminReason
  readonly message: string
}

const codes: Readonly<Record<Failure["reason"], Status.Code>> = {
  Invalid: "InvalidArgument",
  KeyEmpty: "InvalidArgument",
  KeyTooLarge: "InvalidArgument",
  ValueTooLarge: "InvalidArgument",
  TooLarge: "InvalidArgument",
  LimitInvalid: "InvalidArgument",
  RevisionInvalid: "InvalidArgument",
  RangeTooLarge: "InvalidArgument",
  AnswerTooLarge: "InvalidArgument",
  TransactionInvalid: "InvalidArgument",
  LeaseInvalid: "InvalidArgument",
  Compacted: "OutOfRange",
  FutureRevision: "OutOfRange",
  NotFound: "NotFound",
  LeaseNotFound: "NotFound",
  Conflict: "AlreadyExists",
  LeaseExists: "AlreadyExists",
  NoSpace: "ResourceExhausted",
  LeaseFull: "ResourceExhausted",
  PermissionDenied: "PermissionDenied",
  Unsupported: "FailedPrecondition",
  NoQuorum: "FailedPrecondition",
  LastVoter: "FailedPrecondition",
  NotVoter: "FailedPrecondition",
  NoLeader: "Unavailable",
  Busy: "Unavailable",
  Refused: "Unavailable",
  Lost: "Unavailable",
  Stopped: "Unavailable",
  Expired: "Unavailable",
  Witness: "Unavailable",
  Pending: "Unavailable",
  NotReady: "Unavailable",
  Timeout: "Unavailable",
  Unknown: "DeadlineExceeded"
}

export const statusOf = ({ message, reason }: Failure, caller?: Access.Caller): Status.Status =>
  Status.make(reason === "PermissionDenied" && caller === "" ? "Unauthenticated" : codes[reason], message)

export const invalid = (message: string): Status.Status => Status.make("InvalidArgument", message)

export const noKey: Status.Status = Status.make("NotFound", "there is no such key")

export const noData: Status.Status = Status.make("Unavailable", "this member has no data: use another one")

export const notText: Status.Status = Status.make(
  "FailedPrecondition",
  "the value is not UTF-8, and this call returns only text: read it with GET /v1/kv/KEY"
)
