/** The commands about users, roles and logins. */
import { Login } from "@dkv/client"
import type { Admin } from "@dkv/protocol"
import { Effect, Option, Redacted } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import * as Answer from "../Answer.ts"
import { behindAll, first, prefixBounds } from "../cluster/KeyBounds.ts"
import * as Notation from "../keys/Notation.ts"
import * as Password from "../Password.ts"
import * as Session from "../Session.ts"
import { UsageError } from "../Settings.ts"
import * as Text from "../terminal/Text.ts"

const user = Argument.String("user").pipe(Argument.withDescription("The name of the user"))
const role = Argument.String("role").pipe(Argument.withDescription("The name of the role"))

const wrong = (message: string) => Effect.fail(new UsageError({ message }))

/** Makes a change, and prints what is the case now. */
const change = (wanted: Admin.AccessChange, done: string) =>
  Session.run(Effect.fnUntraced(function*({ format }, cluster) {
    yield* cluster.changeAccess(wanted)
    yield* Answer.printChange(format, { simple: `${done}\n`, json: { done }, head: ["done"], rows: [[done]] })
  }))

const unbounded = Uint8Array.of(0)

const isSame = (one: Uint8Array, other: Uint8Array): boolean => Buffer.compare(one, other) === 0

/** A range as people read it. */
const rangeText = ({ end, key }: Pick<Admin.Permission, "key" | "end">): string => {
  const from = Text.inList(key, "text")
  if (end.length === 0) return from
  if (isSame(end, unbounded)) return isSame(key, first) ? "everything" : `${from} and all after it`
  return isSame(prefixBounds(key).end, end) ? `${from}*` : `${from} to ${Text.inList(end, "text")}`
}

const permissionText = (permission: Admin.Permission): string => `${permission.kind} ${rangeText(permission)}`

export const userList = Command.make(
  "user-list",
  {},
  Effect.fnUntraced(function*() {
    yield* Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const { enabled, users } = yield* cluster.access
      yield* Answer.print(format, {
        simple: users.map(({ name, roles }) => `${name}\t${roles.join(",")}\n`).join(""),
        json: { enabled, users },
        head: ["user", "roles", "password"],
        rows: users.map(({ hasPassword, name, roles }) => [name, roles.join(", "), hasPassword ? "yes" : "no"])
      })
    }))
  })
).pipe(Command.withDescription("Lists the users with their roles."), Command.withShortDescription("List users"))

const withoutPassword = Flag.Boolean("no-password").pipe(
  Flag.withDescription("The user has no password, and connects with a certificate of this name"),
  Flag.withDefault(false)
)

const passwordOf = (name: string, isWithout: boolean) =>
  isWithout ? Effect.succeed("") : Effect.map(Password.choose(name), Redacted.value)

export const userAdd = Command.make(
  "user-add",
  { user, withoutPassword },
  Effect.fnUntraced(function*(given) {
    // As in etcdctl, the password may follow the name.
    const [, user = given.user, typed] = given.withoutPassword ? [] : /^([^:]*):(.*)$/s.exec(given.user) ?? []
    const password = typed || (yield* passwordOf(user, given.withoutPassword))
    yield* change({ _tag: "AddUser", user, password }, `the user ${user} was added`)
  })
).pipe(
  Command.withDescription(
    "Adds a user. Asks for his password, or reads it from the input. A client with a certificate is the user whose name the certificate has, and needs none."
  ),
  Command.withShortDescription("Add a user"),
  Command.withExamples([
    { command: "dkvctl user add shop", description: "Asks for a password" },
    { command: "dkvctl user add root --no-password", description: "For the certificate in certs/root" }
  ])
)

export const userPassword = Command.make(
  "user-passwd",
  { user, withoutPassword },
  Effect.fnUntraced(function*(given) {
    const password = yield* passwordOf(given.user, given.withoutPassword)
    yield* change(
      { _tag: "SetPassword", user: given.user, password },
      `${given.user} has ${given.withoutPassword ? "no" : "a new"} password`
    )
  })
).pipe(
  Command.withDescription("Changes the password of a user. His tokens and connections with the old one end."),
  Command.withShortDescription("Change a password")
)

export const userDelete = Command.make(
  "user-delete",
  { user },
  (given) => change({ _tag: "DeleteUser", user: given.user }, `the user ${given.user} was deleted`)
).pipe(Command.withDescription("Deletes a user. His logins end."), Command.withShortDescription("Delete a user"))

export const userGrantRole = Command.make(
  "user-grant-role",
  { user, role },
  (given) =>
    change({ _tag: "GrantRole", user: given.user, role: given.role }, `${given.user} has the role ${given.role}`)
).pipe(
  Command.withDescription("Gives a role to a user. The role root may do everything."),
  Command.withShortDescription("Give a role to a user"),
  Command.withExamples([{ command: "dkvctl user grant-role shop reader", description: "shop gets what reader may do" }])
)

export const userRevokeRole = Command.make(
  "user-revoke-role",
  { user, role },
  (given) =>
    change(
      { _tag: "RevokeRole", user: given.user, role: given.role },
      `${given.user} has the role ${given.role} no more`
    )
).pipe(Command.withDescription("Takes a role from a user."), Command.withShortDescription("Take a role from a user"))

export const roleList = Command.make(
  "role-list",
  {},
  Effect.fnUntraced(function*() {
    yield* Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const { roles } = yield* cluster.access
      yield* Answer.print(format, {
        simple: roles.map(({ name, permissions }) => `${name}\t${permissions.map(permissionText).join(", ")}\n`).join(
          ""
        ),
        json: {
          roles: roles.map(({ name, permissions }) => ({
            name,
            permissions: permissions.map(({ end, key, kind }) => ({
              kind,
              ...Text.jsonField("key", key),
              ...Text.jsonField("end", end)
            }))
          }))
        },
        head: ["role", "permission"],
        rows: roles.flatMap(({ name, permissions }) =>
          permissions.length === 0 ? [[name, ""]] : permissions.map((each) => [name, permissionText(each)])
        )
      })
    }))
  })
).pipe(
  Command.withDescription("Lists the roles with their permissions. The role root is not listed: it may do everything."),
  Command.withShortDescription("List roles")
)

export const roleAdd = Command.make(
  "role-add",
  { role },
  (given) => change({ _tag: "AddRole", role: given.role }, `the role ${given.role} was added`)
).pipe(
  Command.withDescription("Adds a role without permissions."),
  Command.withShortDescription("Add a role")
)

export const roleDelete = Command.make(
  "role-delete",
  { role },
  (given) => change({ _tag: "DeleteRole", role: given.role }, `the role ${given.role} was deleted`)
).pipe(
  Command.withDescription("Deletes a role, and takes it from all users."),
  Command.withShortDescription("Delete a role")
)

const rangeFlags = {
  key: Argument.String("key").pipe(Argument.withDescription("The key, or the first one"), Argument.optional),
  end: Argument.String("end").pipe(Argument.withDescription("The end, which is not included"), Argument.optional),
  prefix: Flag.String("prefix").pipe(
    Flag.withMetavar("TEXT"),
    Flag.withDescription("All keys that begin with this; an empty text means everything"),
    Flag.optional
  ),
  ...Notation.flags
}

const rangeOf = Effect.fnUntraced(function*(given: {
  readonly key: Option.Option<string>
  readonly end: Option.Option<string>
  readonly prefix: Option.Option<string>
  readonly escaped: boolean
  readonly base64: boolean
}) {
  const notation = yield* Notation.notationOf(given)
  if (Option.isSome(given.prefix)) {
    if (Option.isSome(given.key)) return yield* wrong("--prefix and KEY exclude each other: give one of them")
    const { end, key } = prefixBounds(yield* Notation.bytesOf("the prefix", given.prefix.value, notation))
    return { key, end: isSame(end, behindAll) ? unbounded : end }
  }
  if (Option.isNone(given.key) || given.key.value === "") return yield* wrong("name a KEY, or --prefix TEXT")
  const pattern = /^(.*)\*$/s.exec(given.key.value)
  if (pattern !== null && !given.escaped && !given.base64) {
    return yield* wrong(`"${given.key.value}" is a single key: write --prefix ${pattern[1] || "''"} for all below it`)
  }
  const key = yield* Notation.bytesOf("the key", given.key.value, notation)
  if (Option.isNone(given.end)) return { key, end: new Uint8Array(0) }
  if (given.end.value === "") return { key, end: unbounded }
  const end = yield* Notation.bytesOf("the end", given.end.value, notation)
  return Buffer.compare(key, end) < 0 ? { key, end } : yield* wrong("no key comes before the end of this range")
})

const kinds = ["read", "write", "readwrite"] as const

export const roleGrant = Command.make(
  "role-grant-permission",
  {
    role,
    kind: Argument.String("kind").pipe(Argument.withDescription("read, write or readwrite")),
    ...rangeFlags
  },
  Effect.fnUntraced(function*(given) {
    const kind = kinds.find((each) => each === given.kind.toLowerCase())
    if (kind === undefined) return yield* wrong(`"${given.kind}" is no kind of permission: it is ${kinds.join(", ")}`)
    const range = yield* rangeOf(given)
    const permission = { kind, ...range }
    yield* change(
      { _tag: "GrantPermission", role: given.role, permission },
      `${given.role} may ${permissionText(permission)}`
    )
  })
).pipe(
  Command.withDescription(
    "Gives a role a permission for a key, a prefix or a range. It replaces the one for the same range."
  ),
  Command.withShortDescription("Give a permission to a role"),
  Command.withExamples([
    { command: "dkvctl role grant-permission reader read --prefix config/", description: "All keys below config/" },
    { command: "dkvctl role grant-permission shop readwrite --prefix ''", description: "Every key" }
  ])
)

export const roleRevoke = Command.make(
  "role-revoke-permission",
  { role, ...rangeFlags },
  Effect.fnUntraced(function*(given) {
    const range = yield* rangeOf(given)
    yield* change(
      { _tag: "RevokePermission", role: given.role, ...range },
      `${given.role} has no permission for ${rangeText(range)} any more`
    )
  })
).pipe(
  Command.withDescription("Takes the permission for exactly this key, prefix or range from a role."),
  Command.withShortDescription("Take a permission from a role")
)

export const authEnable = Command.make(
  "auth-enable",
  {},
  () => change({ _tag: "Enable" }, "authorization is on: calls without a user are refused")
).pipe(
  Command.withDescription(
    `Turns authorization on: from now on, only users are served, each with the permissions of his roles. Before that:

  dkvctl user add root                    (or --no-password, with a certificate for root)
  dkvctl user grant-role root root
  and the same for each program, with a role and its permissions. Give the programs their passwords or certificates.

  Do this as root (--user root, or --certs-dir certs/root). dkv refuses it until there is a user who can turn it off again.`
  ),
  Command.withShortDescription("Serve only users, with their permissions")
)

export const authDisable = Command.make(
  "auth-disable",
  {},
  () => change({ _tag: "Disable" }, "authorization is off: every client may do everything")
).pipe(
  Command.withDescription("Turns authorization off. Users and roles stay."),
  Command.withShortDescription("Serve everybody")
)

export const authStatus = Command.make(
  "auth-status",
  {},
  Effect.fnUntraced(function*() {
    yield* Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const { enabled, roles, users } = yield* cluster.access
      const state = enabled ? "on" : "off"
      yield* Answer.print(format, {
        simple: `authorization is ${state}; there are ${users.length} users and ${roles.length} roles\n`,
        json: { enabled, users: users.length, roles: roles.length },
        head: ["authorization", "users", "roles"],
        rows: [[state, String(users.length), String(roles.length)]]
      })
    }))
  })
).pipe(
  Command.withDescription("Tells whether authorization is on."),
  Command.withShortDescription("Whether only users are served")
)

export const login = Command.make(
  "login",
  {
    ttl: Flag.String("ttl").pipe(
      Flag.withMetavar("TIME"),
      Flag.withDescription("How long the token lasts: 30m, 8h (default: 1h)"),
      Flag.optional
    )
  },
  Effect.fnUntraced(function*(given) {
    yield* Session.run(Effect.fnUntraced(function*({ format }, cluster) {
      const ttlMillis = Option.isNone(given.ttl)
        ? undefined
        : yield* Session.millisOf({ text: given.ttl.value, from: "--ttl" }, Infinity)
      const { token, ttlMillis: lasts, user } = yield* cluster.logIn(ttlMillis)
      const text = Login.textOf(token)
      yield* Answer.printChange(format, {
        simple: `${text}\n`,
        json: { user, token: text, ttlMillis: lasts },
        head: ["user", "token", "seconds"],
        rows: [[user, text, String(lasts / 1000)]]
      })
    }))
  })
).pipe(
  Command.withDescription(
    "Prints a token for the user of --user or of the certificate. It works on all members, in --login-token or in the variable DKVCTL_LOGIN_TOKEN, until its time is over, a logout, or a new password."
  ),
  Command.withShortDescription("Get a token in place of a password"),
  Command.withExamples([{
    command: "export DKVCTL_LOGIN_TOKEN=$(dkvctl --user shop login)",
    description: "Asks for the password once"
  }])
)

export const logout = Command.make(
  "logout",
  {
    token: Argument.String("token").pipe(
      Argument.withDescription("The token that login has printed (default: the one of this login)"),
      Argument.optional
    )
  },
  Effect.fnUntraced(function*(given) {
    yield* Session.run(Effect.fnUntraced(function*({ login }, cluster) {
      const own = login !== undefined && "token" in login ? login.token : undefined
      const token = Option.isNone(given.token) ? own : Login.tokenOf(given.token.value)
      if (token === undefined) {
        return yield* wrong(
          Option.isNone(given.token)
            ? "name the TOKEN to end, or set DKVCTL_LOGIN_TOKEN"
            : `"${given.token.value}" is no token: login prints one with 64 digits`
        )
      }
      yield* cluster.logOut(token)
    }))
  })
).pipe(Command.withDescription("Ends a token."), Command.withShortDescription("End a token"))

export const commands = [
  authStatus,
  authEnable,
  authDisable,
  userList,
  userAdd,
  userPassword,
  userDelete,
  userGrantRole,
  userRevokeRole,
  roleList,
  roleAdd,
  roleDelete,
  roleGrant,
  roleRevoke,
  login,
  logout
] as const
