/** What an error of the client means for a command. */
import type { ClientError } from "@dkv/client"
import { ClusterError } from "./Cluster.ts"

export const fromClient = (error: ClientError): ClusterError =>
  new ClusterError({ reason: reasonOf(error), message: error.message, cause: error })

const reasonOf = ({ detail, reason }: ClientError): ClusterError["reason"] => {
  switch (reason) {
    case "Unknown":
      return "Unknown"
    case "Invalid":
      return detail === "LeaseNotFound"
        ? "NotFound"
        : detail === "LeaseExists" || detail === "NoSpace" || detail === "Unsupported" || detail === "PermissionDenied"
        ? "Failed"
        : "WrongUse"
    case "Refused":
      return detail === "NotFound" ? "NotFound" : "Failed"
    default:
      return "Failed"
  }
}
