/** The errors of etcd (`api/v3rpc/rpctypes/error.go`). Its clients compare the whole text, so these texts must not change. */
import { Status } from "@dkv/http2"
import type { Failure, Reason } from "../../BackendError.ts"
import { statusOf } from "../../http/Failures.ts"

const error = (code: Status.Code, text: string): Status.Status => Status.make(code, `etcdserver: ${text}`)

export const emptyKey: Status.Status = error("InvalidArgument", "key is not provided")
export const keyNotFound: Status.Status = error("InvalidArgument", "key not found")
export const valueProvided: Status.Status = error("InvalidArgument", "value is provided")
export const leaseProvided: Status.Status = error("InvalidArgument", "lease is provided")
export const tooManyOperations: Status.Status = error("InvalidArgument", "too many operations in txn request")
export const invalidSort: Status.Status = error("InvalidArgument", "invalid sort option")
export const tooLarge: Status.Status = error("InvalidArgument", "request is too large")
export const compacted: Status.Status = error("OutOfRange", "mvcc: required revision has been compacted")
export const leaseTooLong: Status.Status = error("OutOfRange", "too large lease TTL")
export const leaseNotFound: Status.Status = error("NotFound", "requested lease not found")
export const noLeader: Status.Status = error("Unavailable", "no leader")
export const notLeader: Status.Status = error("FailedPrecondition", "not leader")
export const badTransferee: Status.Status = error("FailedPrecondition", "bad leader transferee")

export const memberNotFound: Status.Status = error("NotFound", "member not found")
export const badUrls: Status.Status = error("InvalidArgument", "given member URLs are invalid")
export const urlsExist: Status.Status = error("FailedPrecondition", "Peer URLs already exists")
export const notLearner: Status.Status = error("FailedPrecondition", "can only promote a learner member")
export const learnerNotReady: Status.Status = error(
  "FailedPrecondition",
  "can only promote a learner member which is in sync with leader"
)
export const tooManyLearners: Status.Status = error("FailedPrecondition", "too many learner members in cluster")
export const tooFewStarted: Status.Status = error(
  "Unknown",
  "re-configuration failed due to not enough started members"
)
export const unhealthy: Status.Status = error("Unavailable", "unhealthy cluster")

export const userEmpty: Status.Status = error("InvalidArgument", "user name is empty")
export const roleEmpty: Status.Status = error("InvalidArgument", "role name is empty")
export const userNotFound: Status.Status = error("FailedPrecondition", "user name not found")
export const roleNotFound: Status.Status = error("FailedPrecondition", "role name not found")
export const roleNotGranted: Status.Status = error("FailedPrecondition", "role is not granted to the user")
export const rootMissing: Status.Status = error("FailedPrecondition", "root user does not exist")
export const rootWithoutRole: Status.Status = error("FailedPrecondition", "root user does not have root role")
export const permissionNotGiven: Status.Status = error("InvalidArgument", "permission not given")
export const invalidManagement: Status.Status = error("InvalidArgument", "invalid auth management")
export const authorizationOff: Status.Status = error("FailedPrecondition", "authentication is not enabled")
export const wrongLogin: Status.Status = error("InvalidArgument", "authentication failed, invalid user ID or password")
export const invalidToken: Status.Status = error("Unauthenticated", "invalid auth token")
export const denied: Status.Status = error("PermissionDenied", "permission denied")

export const malformed: Status.Status = Status.make(
  "Internal",
  "grpc: error unmarshalling request: the message is cut off, or a field has the wrong type"
)

const tooManyRequests = error("ResourceExhausted", "too many requests")
const timedOut = error("Unavailable", "request timed out")

/** `no leader` tells a client that nothing was proposed. An unknown outcome is always `request timed out`. */
const byReason: { readonly [Known in Reason]?: Status.Status } = {
  KeyEmpty: emptyKey,
  KeyNotFound: keyNotFound,
  KeyTooLarge: tooLarge,
  ValueTooLarge: tooLarge,
  TooLarge: tooLarge,
  // The decoder has found all other faults of a transaction.
  TransactionInvalid: error("InvalidArgument", "duplicate key given in txn request"),
  Compacted: compacted,
  FutureRevision: error("OutOfRange", "mvcc: required revision is a future revision"),
  NoSpace: error("ResourceExhausted", "mvcc: database space exceeded"),
  Corrupt: error("DataLoss", "corrupt cluster"),
  Unsupported: error("FailedPrecondition", "not capable"),
  LeaseNotFound: leaseNotFound,
  LeaseExists: error("FailedPrecondition", "lease already exists"),
  NoLeader: noLeader,
  Refused: noLeader,
  Lost: error("Unavailable", "leader changed"),
  Stopped: error("Unavailable", "server stopped"),
  Unknown: timedOut,
  Timeout: timedOut,
  Busy: tooManyRequests,
  TooManyLogins: tooManyRequests,
  PermissionDenied: denied,
  UserNotFound: userNotFound,
  UserExists: error("FailedPrecondition", "user name already exists"),
  RoleNotFound: roleNotFound,
  RoleExists: error("FailedPrecondition", "role name already exists"),
  PermissionNotFound: error("FailedPrecondition", "permission is not granted to the role"),
  RootMissing: rootMissing,
  RootNeeded: invalidManagement,
  PasswordChanged: wrongLogin
}

/** A failure that etcd does not have keeps its own text. */
export const of = (failure: Failure | Status.Status, hasToken: boolean): Status.Status =>
  !("reason" in failure)
    ? failure
    : failure.reason === "Unauthenticated"
    ? hasToken ? invalidToken : userEmpty
    : byReason[failure.reason] ?? statusOf(failure)
