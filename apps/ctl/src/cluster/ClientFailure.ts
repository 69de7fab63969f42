/** What an error of the client means for a command. */
import { Arguments } from "@dkv/cli"
import type { ClientError } from "@dkv/client"
import { ClusterError } from "./Cluster.ts"

export const fromClient = (error: ClientError): ClusterError =>
  new ClusterError({ reason: reasonOf(error), message: error.message, cause: error })

/** Completes the advice to grant a permission: the keys of a lock or an election are below its name. */
export const withGrant = (name: string, kind: "read" | "readwrite") => (error: ClusterError): ClusterError =>
  error.message.endsWith("dkvctl role grant-permission")
    ? new ClusterError({
      reason: error.reason,
      message: `${error.message} ROLE ${kind} --prefix ${Arguments.quote(`${name}/`)}`,
      cause: error.cause
    })
    : error

/** These requests are well formed, and may work at another time. */
const ofInvalid: Readonly<Record<string, ClusterError["reason"]>> = {
  LeaseNotFound: "NotFound",
  KeyNotFound: "NotFound",
  LeaseExists: "Failed",
  NoSpace: "Failed",
  Corrupt: "Failed",
  NotANumber: "Failed",
  Unsupported: "Failed",
  PermissionDenied: "Failed"
}

const reasonOf = ({ detail, reason }: ClientError): ClusterError["reason"] => {
  switch (reason) {
    case "Unknown":
      return "Unknown"
    case "Invalid":
      return ofInvalid[detail ?? ""] ?? "WrongUse"
    case "Refused":
      return detail === "NotFound" ? "NotFound" : "Failed"
    default:
      return "Failed"
  }
}
