/**
 * The commands that change users, roles and logins. Layout in the log, after the tag of the command: kind u8 (the position
 * in `kinds`), then each field with its length u16.
 */
import { Bytes } from "@dkv/protocol"
import { fromText, getUint64, putUint64, toText } from "../format/Bytes.ts"
import type { Permission, PermissionKind } from "./Rights.ts"

/**
 * - `AddUser`, `SetPassword`: `hash` is that of the password, empty for none. A new password ends the tokens of the user.
 * - `GrantPermission`: replaces that of the role for the same range.
 * - `Enable`: calls are checked from now on. There must be a user `root` with the role `root`.
 * - `Login`: a token for a user, which ends with its own lease. `digest` is the SHA-256 of the token.
 * - `OpenSession`: the client session belongs to this user, and others cannot use it.
 */
export type AccessChange =
  | { readonly _tag: "AddUser" | "SetPassword"; readonly user: string; readonly hash: string }
  | { readonly _tag: "DeleteUser"; readonly user: string }
  | { readonly _tag: "GrantRole" | "RevokeRole"; readonly user: string; readonly role: string }
  | { readonly _tag: "AddRole" | "DeleteRole"; readonly role: string }
  | ({ readonly _tag: "GrantPermission"; readonly role: string } & Permission)
  | { readonly _tag: "RevokePermission"; readonly role: string; readonly key: string; readonly end: string }
  | { readonly _tag: "Enable" | "Disable" }
  | {
    readonly _tag: "Login"
    readonly user: string
    readonly digest: string
    /** The hash of the password that was checked. Empty without one. */
    readonly hash: string
    readonly ttlMillis: number
  }
  | { readonly _tag: "Logout"; readonly digest: string }
  | { readonly _tag: "OpenSession"; readonly session: string; readonly user: string }

/** The positions are in the log, so only append. */
const kinds = [
  "AddUser",
  "SetPassword",
  "DeleteUser",
  "GrantRole",
  "RevokeRole",
  "AddRole",
  "DeleteRole",
  "GrantPermission",
  "RevokePermission",
  "Enable",
  "Disable",
  "Login",
  "Logout",
  "OpenSession"
] as const satisfies ReadonlyArray<AccessChange["_tag"]>

const number = (value: number): Uint8Array => {
  const bytes = new Uint8Array(8)
  putUint64(bytes, 0, value)
  return bytes
}

const fieldsOf = (change: AccessChange): ReadonlyArray<Uint8Array> => {
  switch (change._tag) {
    case "AddUser":
    case "SetPassword":
      return [change.user, change.hash].map(Bytes.utf8)
    case "DeleteUser":
      return [Bytes.utf8(change.user)]
    case "GrantRole":
    case "RevokeRole":
      return [change.user, change.role].map(Bytes.utf8)
    case "AddRole":
    case "DeleteRole":
      return [Bytes.utf8(change.role)]
    case "GrantPermission":
      return [...[change.role, change.kind].map(Bytes.utf8), fromText(change.key), fromText(change.end)]
    case "RevokePermission":
      return [Bytes.utf8(change.role), fromText(change.key), fromText(change.end)]
    case "Enable":
    case "Disable":
      return []
    case "Login":
      return [Bytes.utf8(change.user), fromText(change.digest), Bytes.utf8(change.hash), number(change.ttlMillis)]
    case "Logout":
      return [fromText(change.digest)]
    case "OpenSession":
      return [fromText(change.session), Bytes.utf8(change.user)]
  }
}

/** `tag` is that of the command. */
export const encode = (tag: number, change: AccessChange): Uint8Array => {
  const fields = fieldsOf(change)
  const writer = new Bytes.Writer(fields.reduce((sum, { length }) => sum + 2 + length, 2))
  writer.uint8(tag)
  writer.uint8(kinds.indexOf(change._tag))
  for (const field of fields) {
    writer.uint16(field.length)
    writer.put(field)
  }
  return writer.bytes
}

const isKind = (text: string): text is PermissionKind => text === "read" || text === "write" || text === "readwrite"

/** Decodes a whole command. Undefined if it is malformed. */
export const decode = (data: Uint8Array): AccessChange | undefined => {
  const reader = new Bytes.Reader(data)
  reader.uint8()
  const tag = kinds[reader.uint8()]
  const fields: Array<Uint8Array> = []
  while (reader.remaining > 0 && !reader.failed) fields.push(reader.take(reader.uint16()))
  if (tag === undefined || reader.failed || fields.length !== counts[tag]) return undefined
  const text = (at: number): string => Bytes.text(fields[at]!)
  const bytes = (at: number): string => toText(fields[at]!, 0, fields[at]!.length)
  switch (tag) {
    case "AddUser":
    case "SetPassword":
      return { _tag: tag, user: text(0), hash: text(1) }
    case "DeleteUser":
      return { _tag: tag, user: text(0) }
    case "GrantRole":
    case "RevokeRole":
      return { _tag: tag, user: text(0), role: text(1) }
    case "AddRole":
    case "DeleteRole":
      return { _tag: tag, role: text(0) }
    case "GrantPermission": {
      const kind = text(1)
      return isKind(kind) ? { _tag: tag, role: text(0), kind, key: bytes(2), end: bytes(3) } : undefined
    }
    case "RevokePermission":
      return { _tag: tag, role: text(0), key: bytes(1), end: bytes(2) }
    case "Enable":
    case "Disable":
      return { _tag: tag }
    case "Login":
      return fields[3]!.length !== 8 ? undefined : {
        _tag: tag,
        user: text(0),
        digest: bytes(1),
        hash: text(2),
        ttlMillis: getUint64(fields[3]!, 0)
      }
    case "Logout":
      return { _tag: tag, digest: bytes(0) }
    case "OpenSession":
      return { _tag: tag, session: bytes(0), user: text(1) }
  }
}

/** The number of fields of each kind. */
const counts: { readonly [Kind in AccessChange["_tag"]]: number } = {
  AddUser: 2,
  SetPassword: 2,
  DeleteUser: 1,
  GrantRole: 2,
  RevokeRole: 2,
  AddRole: 1,
  DeleteRole: 1,
  GrantPermission: 4,
  RevokePermission: 3,
  Enable: 0,
  Disable: 0,
  Login: 4,
  Logout: 1,
  OpenSession: 2
}
