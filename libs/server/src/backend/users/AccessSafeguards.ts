/** Finds changes of users and roles that are most likely a mistake of the operator. */
import { Access } from "@dkv/kv"
import type { Admin } from "@dkv/protocol"
import type { Proof } from "../../auth/Logins.ts"

/** Returns why the change is refused, or undefined. `proof` is how the operator has logged in. */
export const of = (access: Access.Access, change: Admin.AccessChange, proof: Proof): string | undefined => {
  if (change._tag === "GrantPermission" && change.role === "root") {
    return "the role root may do everything, and takes no permissions"
  }
  if (change._tag === "RevokeRole" && proof.caller() !== undefined) {
    const { role, user } = change
    if (access.users.get(user)?.roles.includes(role) === false) return `${user} does not have the role ${role}`
  }
  const usesPassword = proof.hash !== "" || proof.isToken
  const loser = loserOf(change)
  if (!access.isEnabled || !usesPassword || loser === undefined) return undefined
  const administrators = [...access.users].filter(([name, { hash }]) =>
    hash !== "" && Access.rightsOf(access, name).isRoot
  )
  return administrators.length === 1 && administrators[0]![0] === loser
    ? `${loser} is the last administrator with a password, so this could lock you out: ` +
      "add another one first, or make this change with a certificate"
    : undefined
}

/** The user who can no longer administer with a password after the change. The store itself protects `root`. */
const loserOf = (change: Admin.AccessChange): string | undefined => {
  if (change._tag === "SetPassword") return change.password === "" ? change.user : undefined
  const takesRoot = change._tag === "DeleteUser" || (change._tag === "RevokeRole" && change.role === "root")
  return takesRoot && change.user !== Access.rootUser ? change.user : undefined
}
