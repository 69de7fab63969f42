/** The admin calls about users, roles and logins, and who may make which call. */
import type { AccessChange, Accounts, Refusal } from "@dkv/kv"
import { Access, Limits as KvLimits } from "@dkv/kv"
import { Admin, Limits as WireLimits } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import type { RaftNode } from "@dkv/raft"
import { Effect, Stream } from "effect"
import type { Rpc } from "effect/rpc"
import * as Crypto from "node:crypto"
import * as AccessObjection from "./AccessObjection.ts"
import * as AccessViews from "./AccessViews.ts"
import { raftRefused, refuse } from "./AdminRefusal.ts"
import { wrongSoFar } from "../auth/Identity.ts"
import * as Limits from "../Limits.ts"
import { digestOf } from "../auth/Logins.ts"
import type { Logins } from "../auth/Logins.ts"
import { callerOf, type RpcCallers } from "../native/RpcCallers.ts"
import { hasRoomForTicket, ticketDigestOf } from "../auth/Tickets.ts"

type Callers = RpcCallers["Service"]

export interface Timeout {
  readonly timeoutMillis: number
}

/** What a caller needs. `health` is open to everybody. */
type Need = "health" | "login" | "root"

type Calls = Parameters<typeof Admin.group.of>[0]

const needs: { readonly [Call in keyof Calls]: Need | ((payload: never) => Need) } = {
  MemberList: "login",
  MemberJoin: "root",
  MemberLeave: "root",
  MemberPromote: "root",
  MemberUpdate: "root",
  LeaderTransfer: "root",
  ClusterSettings: ({ changes }: { readonly changes: object }) => Object.keys(changes).length > 0 ? "root" : "login",
  SessionOpen: "login",
  Status: "login",
  Compact: "root",
  LeaseRenew: "login",
  LeaseLook: "login",
  LeaseList: "login",
  Backup: "root",
  AccessList: "root",
  AccessParts: "root",
  AccessChange: "root",
  // The call itself checks the password.
  Login: "health",
  LoginTicket: "health",
  Logout: "health"
}

export interface About {
  readonly client: Rpc.ServerClient
}

/** The same calls, refused for callers who may not make them while authorization is on. */
export const guard = <Handlers extends object>(
  accounts: Accounts | undefined,
  callers: Callers,
  handlers: Handlers
): Handlers => {
  if (accounts === undefined) return handlers
  const check = Effect.fnUntraced(function*(name: string, payload: unknown, { client }: About) {
    const found = needs[name as keyof Calls]
    const need = typeof found === "function" ? found(payload as never) : found
    if (callers.get(client.id)?.isOutdated?.() === true) return yield* logInAgain
    const caller = callerOf(callers, client.id)
    if (need === "health" || caller === undefined) return
    // This member may not know the present rights yet.
    if (need === "root" && accounts.present() !== undefined) {
      yield* Effect.mapError(accounts.confirm({ timeoutMillis: Limits.confirmMillis }), raftRefused)
    }
    yield* allow(accounts, caller, need)
  })
  const stillRoot = ({ client }: About) => allow(accounts, callerOf(callers, client.id), "root")
  type Handler = (payload: unknown, about: About) => Effect.Effect<unknown, unknown> | Stream.Stream<unknown, unknown>
  const guarded = Object.entries(handlers as Record<string, Handler>).map(([name, handler]) => {
    const call: Handler = (payload, about) => {
      const checked = check(name, payload, about)
      return name === "Backup" || name === "AccessParts"
        ? Stream.unwrap(Effect.map(checked, () => handler(payload, about) as Stream.Stream<unknown, unknown>)).pipe(
          Stream.tap(() => stillRoot(about))
        )
        : Effect.andThen(checked, Effect.suspend(() => handler(payload, about) as Effect.Effect<unknown, unknown>))
    }
    return [name, call] as const
  })
  return Object.fromEntries(guarded) as Handlers
}

/** Fails if the caller lacks what the call needs, or if this member cannot tell. */
const allow = Effect.fnUntraced(function*(accounts: Accounts, ...asked: Parameters<Accounts["denialOf"]>) {
  const { confirmedDenialOf = accounts.denialOf } = accounts
  const denial = yield* Effect.mapError(confirmedDenialOf(...asked), raftRefused)
  if (denial !== undefined) return yield* refuse("PermissionDenied", denial)
})

/** After `Stopped`, a client makes a new connection. */
const logInAgain = refuse("Stopped", "the users have changed since this client logged in: try again")

const reasons: Readonly<Record<Refusal, string>> = {
  UserNotFound: "there is no such user: add him with dkvctl user add",
  UserExists: "there is a user with this name already",
  RoleNotFound: "there is no such role: add it with dkvctl role add",
  RoleExists: "there is a role with this name already",
  PermissionNotFound: "the role has no permission for exactly this range: see dkvctl role list",
  RootMissing:
    "nobody could change anything any more: first dkvctl user add root, then dkvctl user grant-role root root",
  RootNeeded: "the user root keeps the role root while authorization is on: nobody else can give it back",
  LoginFull: "there are too many logins: log out, or wait until some have ended",
  PasswordChanged: "the password has just been changed: log in with the new one",
  TooMany: "there are as many users, roles or permissions as a cluster may have"
}

const conflicts: ReadonlySet<Refusal> = new Set<Refusal>(["UserExists", "RoleExists"])

const bounded = (timeoutMillis: number): number => Math.min(Math.max(timeoutMillis, 1), Limits.rpcTimeoutMillisMax)

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1")

const checkName = (name: string): Effect.Effect<void, Admin.AdminError> =>
  name.trim() !== name || name === "" || /[\p{Cc}\p{Cf}]/u.test(name) ||
    new TextEncoder().encode(name).length > WireLimits.userBytesMax
    ? refuse(
      "Invalid",
      `"${
        name.slice(0, WireLimits.userBytesMax)
      }" is no name: it has 1 to ${WireLimits.userBytesMax} bytes, no blanks around it, and no control characters`
    )
    : Effect.void

const checkKey = (key: Uint8Array): Effect.Effect<void, Admin.AdminError> =>
  key.length > KvLimits.keyBytesMax
    ? refuse("Invalid", `a key has at most ${KvLimits.keyBytesMax} bytes, and this one ${key.length}`)
    : Effect.void

/** Without passwords, and with names as JSON, which cannot imitate other lines. */
const logLine = (wanted: Admin.AccessChange, caller: Access.Caller): string => {
  const names = [
    ..."user" in wanted ? [`user ${JSON.stringify(wanted.user)}`] : [],
    ..."role" in wanted ? [`role ${JSON.stringify(wanted.role)}`] : []
  ]
  const by = caller === undefined
    ? "this program"
    : Access.isNamed(caller)
    ? JSON.stringify(caller)
    : "a client without a login"
  return `users and roles: ${[wanted._tag, ...names].join(" ")}, by ${by}`
}

const noUsers = refuse("Refused", "this member has no users: use another one")

/** The calls; `own`, which notes the user of a new client session; `read` and `sees`, which check what he may know. */
export const make = ({ accounts, callers, logins: loginsOf, node }: {
  readonly accounts: Accounts | undefined
  readonly callers: Callers
  readonly node: RaftNode.RaftNode["Service"]
  readonly logins: (() => Logins | undefined) | undefined
}) => {
  const apply = Effect.fnUntraced(function*(change: AccessChange, options: Timeout) {
    if (accounts === undefined) return yield* noUsers
    const refusal = yield* Effect.mapError(accounts.change(change, options), raftRefused)
    if (refusal === undefined) return
    if (typeof refusal === "string") {
      return yield* refuse(conflicts.has(refusal) ? "Conflict" : "Invalid", reasons[refusal])
    }
    if (refusal._tag === "Invalid") return yield* refuse("Invalid", refusal.message)
    return yield* raftRefused(new RaftError({ reason: refusal.reason, message: refusal.message }))
  })

  const hashOf = Effect.fnUntraced(function*(user: string, password: string) {
    const logins = loginsOf?.()
    if (password === "") return ""
    if (logins === undefined) return yield* noUsers
    if (new TextEncoder().encode(password).length > WireLimits.passwordBytesMax) {
      return yield* refuse("Invalid", `a password has at most ${WireLimits.passwordBytesMax} bytes`)
    }
    return yield* Effect.mapError(
      logins.passwords.hash(password, accounts?.present()?.users.get(user)?.hash),
      ({ message }) => new Admin.AdminError({ reason: "Busy", message })
    )
  })

  const present = Effect.fnUntraced(function*(options: Timeout) {
    if (accounts === undefined) return yield* noUsers
    yield* Effect.mapError(accounts.confirm(options), raftRefused)
    return accounts.present() ?? (yield* noUsers)
  })

  const change = Effect.fnUntraced(function*(
    wanted: Admin.AccessChange,
    caller: Access.Caller,
    options: Timeout
  ) {
    if ("user" in wanted) yield* checkName(wanted.user)
    if ("role" in wanted) yield* checkName(wanted.role)
    switch (wanted._tag) {
      case "AddUser":
      case "SetPassword":
        return yield* apply(
          { _tag: wanted._tag, user: wanted.user, hash: yield* hashOf(wanted.user, wanted.password) },
          options
        )
      case "GrantPermission": {
        const { permission: { end, key, kind }, role } = wanted
        yield* checkKey(key)
        yield* checkKey(end)
        return yield* apply({ _tag: wanted._tag, role, kind, key: latin1(key), end: latin1(end) }, options)
      }
      case "RevokePermission":
        yield* checkKey(wanted.key)
        yield* checkKey(wanted.end)
        return yield* apply(
          { _tag: wanted._tag, role: wanted.role, key: latin1(wanted.key), end: latin1(wanted.end) },
          options
        )
      case "Enable": {
        const access = yield* present(options)
        if (!Access.rightsOf(access, Access.rootUser).isRoot) return yield* refuse("Invalid", reasons.RootMissing)
        if (caller === Access.unchecked) return yield* logInAgain
        if (caller !== undefined && !Access.rightsOf(access, caller).isRoot) {
          return yield* refuse(
            "Invalid",
            `${
              caller === ""
                ? "you have not logged in, or your password is wrong"
                : `${caller} does not have the role root`
            }, ` +
              "so you could change nothing any more: do this as root (--certs-dir certs/root, or --user root)"
          )
        }
        // A witness has to know it before the first call is refused elsewhere.
        yield* node.changeMembership({ _tag: "Configure", settings: { usersOnly: true } }, options).pipe(
          Effect.mapError(({ message, reason }) => new Admin.AdminError({ reason, message }))
        )
        return yield* apply(wanted, options)
      }
      default:
        return yield* apply(wanted, options)
    }
  })

  /** Checks a password in a call, which may be that of another user than the caller. */
  const checkPassword = Effect.fnUntraced(function*(user: string, password: string, client: number) {
    const logins = loginsOf?.()
    if (logins === undefined || accounts?.present() === undefined) return yield* noUsers
    if (user.length > WireLimits.userBytesMax || password.length > WireLimits.passwordBytesMax) {
      return yield* refuse("PermissionDenied", "the name or the password is longer than any user can have")
    }
    const found = yield* Effect.mapError(
      logins.check({ _tag: "Password", user, password }, callers.get(client)?.remote ?? ""),
      ({ message }) => new Admin.AdminError({ reason: "Busy", message })
    )
    return typeof found === "string" ? yield* refuse("PermissionDenied", found) : found
  })

  const newSecret = (): Uint8Array =>
    loginsOf?.()?.passwords.secret?.() ?? new Uint8Array(Crypto.randomBytes(WireLimits.tokenBytes))

  const handlers = {
    AccessList: ({ timeoutMillis }: Timeout) =>
      Effect.map(present({ timeoutMillis: bounded(timeoutMillis) }), AccessViews.whole),
    AccessParts: ({ timeoutMillis }: Timeout) =>
      Stream.unwrap(Effect.map(present({ timeoutMillis: bounded(timeoutMillis) }), AccessViews.parts)),
    AccessChange: (
      { change: wanted, timeoutMillis }: Timeout & { readonly change: Admin.AccessChange },
      { client }: About
    ) => {
      const proof = callers.get(client.id)?.proof()
      const caller = proof === wrongSoFar ? "" : callerOf(callers, client.id)
      const access = accounts?.present()
      const objection = access && AccessObjection.of(access, wanted, proof)
      if (objection !== undefined) return refuse("Invalid", objection)
      return Effect.tap(
        change(wanted, caller, { timeoutMillis: bounded(timeoutMillis) }),
        () => Effect.logInfo(logLine(wanted, caller))
      )
    },
    Login: Effect.fnUntraced(function*(
      { password, timeoutMillis, ttlMillis, user }: Timeout & {
        readonly user: string
        readonly password: string
        readonly ttlMillis: number
      },
      { client }: About
    ) {
      if (loginsOf?.() === undefined || accounts?.present() === undefined) return yield* noUsers
      if (!(ttlMillis <= Limits.tokenMillisMax)) {
        return yield* refuse("Invalid", `a token lasts at most ${Limits.tokenMillisMax / 86_400_000} days`)
      }
      const options = { timeoutMillis: bounded(timeoutMillis) }
      const found = user === "" ? callers.get(client.id)?.proof() : yield* checkPassword(user, password, client.id)
      const name = found === wrongSoFar ? "" : found?.caller() ?? ""
      if (name === Access.unchecked && (yield* present(options)).users.size > 0) return yield* logInAgain
      if (found === undefined || !Access.isNamed(name)) {
        return yield* refuse("PermissionDenied", "give a user and its password")
      }
      // Else a stolen token could be renewed for ever.
      if (found.isToken) {
        return yield* refuse("PermissionDenied", "a token cannot make others: log in with the password")
      }
      const token = newSecret()
      const time = ttlMillis > 0 ? ttlMillis : Limits.tokenMillis
      yield* apply(
        { _tag: "Login", user: name, digest: digestOf(token), hash: found.hash, ttlMillis: time },
        options
      )
      return new Admin.TokenView({ user: name, token, ttlMillis: time })
    }),
    LoginTicket: Effect.fnUntraced(function*(
      { password, timeoutMillis, user }: Timeout & { readonly user: string; readonly password: string },
      { client }: About
    ) {
      const { hash } = yield* checkPassword(user, password, client.id)
      const options = { timeoutMillis: bounded(timeoutMillis) }
      if (!hasRoomForTicket(yield* present(options), user)) return yield* refuse("Invalid", reasons.LoginFull)
      const [token, ttlMillis] = [newSecret(), Limits.ticketMillis]
      yield* apply({ _tag: "Login", user, digest: ticketDigestOf(token, password), hash, ttlMillis }, options)
      return new Admin.TokenView({ user, token, ttlMillis })
    }),
    Logout: Effect.fnUntraced(function*({ timeoutMillis, token }: Timeout & { readonly token: Uint8Array }) {
      const digest = digestOf(token)
      const options = { timeoutMillis: bounded(timeoutMillis) }
      // Everybody may call this, so it writes to the log only if there is something to end.
      if ((yield* present(options)).tokens.has(digest)) yield* apply({ _tag: "Logout", digest }, options)
    })
  }

  return {
    handlers,
    /** Whether the caller sees a lease in the list: one without keys may be that of somebody else. */
    sees: (client: number): ((keys: ReadonlySet<string>) => boolean) | undefined => {
      const caller = callerOf(callers, client)
      const access = accounts?.present()
      if (caller === undefined || access === undefined || !access.isEnabled) return undefined
      const rights = Access.rightsOf(access, caller)
      return (keys) =>
        rights.isRoot || (keys.size > 0 && [...keys].every((key) => rights.mayRead({ from: key, to: `${key}\0` })))
    },
    /** Fails if the caller may not read all of the keys. */
    read: (keys: ReadonlyArray<Uint8Array>, client: number): Effect.Effect<void, Admin.AdminError> =>
      accounts === undefined ? Effect.void : allow(accounts, callerOf(callers, client), keys),
    own: Effect.fnUntraced(function*(
      session: { readonly index: number; readonly term: number },
      client: number,
      options: Timeout
    ) {
      const caller = callerOf(callers, client)
      if (!Access.isNamed(caller) || accounts === undefined) return
      // This member may not have the first users yet.
      if (accounts.present()?.users.size === 0) yield* Effect.mapError(accounts.confirm(options), raftRefused)
      if ((accounts.present()?.users.size ?? 0) === 0) return
      yield* apply({ _tag: "OpenSession", session: Access.sessionOf(session), user: caller }, options)
    })
  }
}
