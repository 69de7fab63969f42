/** Turns the failures of admin calls into `ClientError`s. */
import type { Admin } from "@dkv/protocol"
import { Cause, SchemaIssue } from "effect"
import type { RpcClientError } from "effect/rpc"
import { at, ClientError, unavailable } from "../ClientError.ts"
import { tooLarge } from "./AdminConnection.ts"

export type CallError = Admin.AdminError | RpcClientError.RpcClientError

/** The schema of a call checks its arguments before anything is sent. */
export const invalidArgument = (error: unknown): ClientError => {
  const issue = error instanceof Error ? error.cause : undefined
  const fault = SchemaIssue.isIssue(issue)
    ? SchemaIssue.makeFormatterDefault()(issue).replaceAll(/\s+/g, " ")
    : String(error)
  return new ClientError({ reason: "Invalid", message: `an argument of this call is not valid: ${fault}` })
}

/** The error of a call that was begun. `failed` makes that of a call without an answer. */
export const errorOf = (
  cause: Cause.Cause<CallError>,
  endpoint: string,
  failed: (error: ClientError) => ClientError
): ClientError => {
  const error = cause.reasons.find(Cause.isFailReason)?.error
  if (error !== undefined) return error._tag === "AdminError" ? translate(error) : failed(unavailable(error.message))
  if (Cause.hasInterruptsOnly(cause)) return failed(unavailable("the connection was closed"))
  const defect = Cause.squash(cause)
  if (defect === tooLarge) return tooLarge
  const message = defect instanceof Error ? defect.message : String(defect)
  // Effect's server has no code for a call that is not in its group, and released members send only this text.
  return message.startsWith("Unknown request tag")
    ? at(endpoint, tooOld)
    : failed(unavailable(`the member has failed in this call (${message})`))
}

const tooOld = new ClientError({
  reason: "Incompatible",
  message: "this member has an older version without this call: upgrade it, or use another member"
})

/** `detail` is set if the error comes from the member. */
const translate = ({ message, reason }: Admin.AdminError): ClientError => {
  switch (reason) {
    case "Unknown":
    case "Invalid":
      return new ClientError({ reason, message, detail: reason })
    case "NoLeader":
    case "Busy":
    case "Refused":
    case "Stopped":
    case "Lost":
      return new ClientError({ reason: "Unavailable", message, detail: reason })
    default:
      return new ClientError({ reason: "Refused", message, detail: reason })
  }
}

/** Joins the errors of all endpoints into one. */
export const summary = (failures: ReadonlyArray<ClientError>): ClientError => {
  const spoken = failures.find(({ detail }) => detail !== undefined)
  const isIncompatible = failures.every(({ reason }) => reason === "Incompatible")
  const message = [...new Set(failures.map(({ message }) => message))].join("; ")
  return new ClientError({
    reason: isIncompatible ? "Incompatible" : "Unavailable",
    message,
    ...(spoken?.detail !== undefined && { detail: spoken.detail })
  })
}
