/** The admin calls of Effect RPC and REST have fewer reasons than `Backend`. */
import { Admin } from "@dkv/protocol"
import type { Reason } from "./BackendError.ts"

const known: ReadonlySet<Reason> = new Set(Admin.AdminError.fields.reason.literals)

const others: { readonly [Other in Reason]?: Admin.AdminReason } = {
  // After `Refused`, clients use another member.
  Witness: "Refused",
  UserExists: "Conflict",
  RoleExists: "Conflict",
  Unauthenticated: "PermissionDenied",
  TooManyLogins: "Busy"
}

export const of = (reason: Reason): Admin.AdminReason =>
  known.has(reason) ? reason as Admin.AdminReason : others[reason] ?? "Invalid"
