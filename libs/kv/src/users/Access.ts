/**
 * Users, their roles and the permissions of these, as the log has them. All members have the same. `AccessDraft` changes
 * them.
 *
 * Rows have the prefix `U`, then a kind u8 and a name. Big-endian, with texts in UTF-8 after their length u16:
 *
 * - 0: 1 if calls are checked u8, revision u64
 * - 1 user: hash of the password, which is empty if there is none; number of roles u16, roles
 * - 2 role: number of permissions u16, each: kind u8 (1 read, 2 write, 3 both), key, end
 * - 3 SHA-256 of a token: user
 * - 4 index u64, term u64 of a client session: its user
 */
import { Bytes } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { fromText, getUint64, putUint64, toText } from "../format/Bytes.ts"
import * as Layout from "../format/Layout.ts"
import * as Rights from "./Rights.ts"

export interface User {
  /** As `Passwords` of @dkv/server makes it. Empty if the user has no password. */
  readonly hash: string
  readonly roles: ReadonlyArray<string>
}

export interface Access {
  readonly isEnabled: boolean
  /** Grows with each change of rights. */
  readonly revision: number
  readonly users: ReadonlyMap<string, User>
  readonly roles: ReadonlyMap<string, ReadonlyArray<Rights.Permission>>
  /** The users of tokens, by the SHA-256 of the token, with one character per byte. */
  readonly tokens: ReadonlyMap<string, string>
  /** Since the start of this member. */
  readonly endedTokens: number
  /** The users of client sessions, by `sessionOf`. */
  readonly sessions: ReadonlyMap<string, string>
  /** The rights that were looked up, for these users and roles. */
  readonly known: Map<string, Rights.Rights>
}

export const initial: Access = {
  isEnabled: false,
  revision: 0,
  users: new Map(),
  roles: new Map(),
  tokens: new Map(),
  endedTokens: 0,
  sessions: new Map(),
  known: new Map()
}

/** The user with whom a cluster is secured. It has the role of the same name. */
export const rootUser = "root"

/** The name of a client session in `Access.sessions`. Those that began earlier come first. */
export const sessionOf = ({ index, term }: { readonly index: number; readonly term: number }): string => {
  const bytes = new Uint8Array(16)
  putUint64(bytes, 0, index)
  putUint64(bytes, 8, term)
  return toText(bytes, 0, 16)
}

/** Who calls: `undefined` is the program itself, which may do everything. Empty: a client without a login. */
export type Caller = string | undefined

/**
 * The caller whose login this member could not check, because it lacked the present users. It has no rights. Its calls are
 * never denied: they fail with `Stopped`, so that the client logs in again. No user can have this name.
 */
export const unchecked = "\0unchecked"

/** Whether the caller has shown the name of a user, by a login or a certificate. */
export const isNamed = (caller: Caller): caller is string =>
  caller !== undefined && caller !== "" && caller !== unchecked

const everything = new Rights.Rights(true, [])

export const rightsOf = (access: Access, caller: Caller): Rights.Rights => {
  if (caller === undefined) return everything
  const user = access.users.get(caller)
  if (user === undefined) return Rights.none
  let found = access.known.get(caller)
  if (found === undefined) {
    const permissions = user.roles.flatMap((role) => access.roles.get(role) ?? [])
    access.known.set(caller, found = new Rights.Rights(user.roles.includes(Rights.rootRole), permissions))
  }
  return found
}

const kinds = ["read", "write", "readwrite"] as const

const write = (writer: Bytes.Writer, bytes: Uint8Array): void => {
  writer.uint16(bytes.length)
  writer.put(bytes)
}

/** The positions are in the keys of the rows, so only append. */
const rowKinds = ["switch", "user", "role", "token", "session"] as const
type RowKind = (typeof rowKinds)[number]

/** The row of a name, or its end if there is no value. */
const row = (kind: RowKind, name: Uint8Array, value: Uint8Array | undefined): Storage.Write => {
  const key = new Uint8Array(2 + name.length)
  key[0] = Layout.prefix.users
  key[1] = rowKinds.indexOf(kind)
  key.set(name, 2)
  return value === undefined ? { _tag: "Delete", key } : { _tag: "Put", key, value }
}

const join = (parts: ReadonlyArray<Uint8Array>): Uint8Array => {
  const writer = new Bytes.Writer(parts.reduce((sum, part) => sum + 2 + part.length, 0))
  for (const part of parts) write(writer, part)
  return writer.bytes
}

export const switchRow = ({ isEnabled, revision }: Access): Storage.Write => {
  const value = new Uint8Array(9)
  value[0] = isEnabled ? 1 : 0
  putUint64(value, 1, revision)
  return row("switch", new Uint8Array(0), value)
}

export const userRow = (name: string, user: User | undefined): Storage.Write =>
  row("user", Bytes.utf8(name), user && join([user.hash, ...user.roles].map(Bytes.utf8)))

export const roleRow = (name: string, permissions: ReadonlyArray<Rights.Permission> | undefined): Storage.Write =>
  row(
    "role",
    Bytes.utf8(name),
    permissions && join(permissions.flatMap(
      ({ end, key, kind }) => [Uint8Array.of(kinds.indexOf(kind) + 1), fromText(key), fromText(end)]
    ))
  )

export const tokenRow = (digest: string, user: string | undefined): Storage.Write =>
  row("token", fromText(digest), user === undefined ? undefined : Bytes.utf8(user))

export const sessionRow = (session: string, user: string | undefined): Storage.Write =>
  row("session", fromText(session), user === undefined ? undefined : Bytes.utf8(user))

/** Whether a row of the store is about a token or a client session. */
export const isLogin = (key: Uint8Array): boolean => key[0] === Layout.prefix.users && key[1]! >= 3

/** All parts of a value. Undefined if it is damaged. */
const partsOf = (value: Uint8Array): ReadonlyArray<Uint8Array> | undefined => {
  const reader = new Bytes.Reader(value)
  const parts: Array<Uint8Array> = []
  while (reader.remaining > 0 && !reader.failed) parts.push(reader.take(reader.uint16()))
  return reader.failed ? undefined : parts
}

/** The state from its rows. Undefined if one of them cannot be read. */
export const fromRows = (rows: ReadonlyArray<Storage.Row>): Access | undefined => {
  const users = new Map<string, User>()
  const roles = new Map<string, ReadonlyArray<Rights.Permission>>()
  const tokens = new Map<string, string>()
  const sessions = new Map<string, string>()
  let [isEnabled, revision] = [false, 0]
  for (const { key, value } of rows) {
    const name = Bytes.text(key.subarray(2))
    switch (rowKinds[key[1]!]) {
      case "switch":
        if (value.length !== 9) return undefined
        isEnabled = value[0] === 1
        revision = getUint64(value, 1)
        break
      case "user": {
        const [hash, ...names] = partsOf(value)?.map(Bytes.text) ?? []
        if (hash === undefined) return undefined
        users.set(name, { hash, roles: names })
        break
      }
      case "role": {
        const permissions = permissionsOf(partsOf(value))
        if (permissions === undefined) return undefined
        roles.set(name, permissions)
        break
      }
      case "token":
        tokens.set(toText(key, 2, key.length), Bytes.text(value))
        break
      case "session":
        sessions.set(toText(key, 2, key.length), Bytes.text(value))
        break
      default:
        return undefined
    }
  }
  return { isEnabled, revision, users, roles, tokens, endedTokens: 0, sessions, known: new Map() }
}

const permissionsOf = (
  parts: ReadonlyArray<Uint8Array> | undefined
): ReadonlyArray<Rights.Permission> | undefined => {
  if (parts === undefined || parts.length % 3 !== 0) return undefined
  const permissions: Array<Rights.Permission> = []
  for (let at = 0; at < parts.length; at += 3) {
    const kind = kinds[parts[at]![0]! - 1]
    if (kind === undefined) return undefined
    const [start, end] = [parts[at + 1]!, parts[at + 2]!]
    permissions.push({ kind, key: toText(start, 0, start.length), end: toText(end, 0, end.length) })
  }
  return permissions
}
