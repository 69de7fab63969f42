/** Admits the users of the cluster to another HTTP port of a member. It needs no quorum to admit one: it reads the member's own state. */
import { type Exchange, Status } from "@dkv/http2"
import { Access } from "@dkv/kv"
import { Effect, Option } from "effect"
import type { Socket } from "node:net"
import { HttpPeer } from "./http/HttpPeer.ts"
import { Identity } from "./auth/Identity.ts"
import * as Limits from "./Limits.ts"
import type { Logins } from "./auth/Logins.ts"

export interface Client {
  readonly socket: Socket
  readonly remote: string
  /** The common name of its trusted certificate, or empty. */
  readonly user: string
  /** Other machines can reach the port. It refuses all calls while authorization is off. */
  readonly isOpen: boolean
}

type Needs = "login" | "administrator"

/** `caller` is the user, or else the connection. `ended` fails when the call would no longer be admitted. */
export type Gate = (headers: Exchange.Headers, needs: Needs) => Effect.Effect<
  { readonly caller: string; readonly ended: Effect.Effect<never, Status.Status> },
  Status.Status
>

/** Undefined while Raft does not run. A witness knows it too. */
export const isAuthorizationOn = (logins: () => Logins | undefined): Effect.Effect<boolean | undefined> =>
  Effect.suspend(() =>
    logins()?.accounts.denialOf("", "login").pipe(Effect.map((denial) => denial !== undefined)) ?? Effect.undefined
  )

/** Whether the member has the present users. A witness cannot ask, and goes by its configuration. */
export const hasCaughtUp = (logins: () => Logins | undefined): Effect.Effect<boolean> =>
  Effect.suspend(() =>
    logins()?.accounts.confirm({ timeoutMillis: Limits.gateConfirmMillis }).pipe(
      Effect.match({ onSuccess: () => true, onFailure: ({ reason }) => reason === "Witness" })
    ) ?? Effect.succeed(false)
  )

/** The gate of one connection. `isOn` says whether authorization is on. */
export const make = (
  logins: () => Logins | undefined,
  isOn: Effect.Effect<boolean>,
  { isOpen, remote, socket, user }: Client
): Gate => {
  const identity = new Identity(user, logins, remote)
  const peer = new HttpPeer({ remote, identity, raw: Option.some(socket), closing: Effect.never }, logins)
  return Effect.fnUntraced(function*(headers, needs) {
    const { caller } = (yield* peer.identify(headers)).proof()
    const checkNow = Effect.suspend(() => checkUser(logins()?.accounts.present(), caller() ?? "", needs, isOpen))
    const confirmed = Effect.catchIf(
      checkNow,
      ({ code }) => code !== "Unavailable" && caller() !== "",
      ({ message }) =>
        Effect.flatMap(hasCaughtUp(logins), (isCurrent) => isCurrent ? checkNow : Effect.fail(mayBeOld(message)))
    )
    const check = Effect.flatMap(isOn, (on) => on || isOpen ? confirmed : Effect.void)
    yield* check
    const name = caller()
    return {
      caller: Access.isNamed(name) ? name : remote,
      ended: Effect.forever(Effect.delay(check, Limits.loginCheckMillis))
    }
  })
}

const loginNeeded = Status.make("Unavailable", "the member admits only users from now on: call again")

const mayBeOld = (denial: string): Status.Status =>
  Status.make(
    "Unavailable",
    `this member cannot confirm that it has the present users. By those that it has, ${denial}`
  )

const checkUser = (
  access: Access.Access | undefined,
  user: string,
  needs: Needs,
  isOpen: boolean
): Effect.Effect<void, Status.Status> => {
  const refuse = (code: Status.Code, message: string) => Effect.fail(Status.make(code, message))
  // On loopback, a check means that authorization is taken to be on. So a state without it is an old one.
  if (access === undefined || (!access.isEnabled && !isOpen)) {
    return refuse("Unavailable", "this member does not have the users, so it cannot check a login: use another one")
  }
  if (!access.isEnabled) {
    // Until then, any client of the Raft port can add a user.
    return refuse("Unauthenticated", "this address admits only users, and authorization is off: run dkvctl auth enable")
  }
  if (user === Access.unchecked) return Effect.fail(loginNeeded)
  if (user === "") {
    return refuse("Unauthenticated", "the login is missing, is wrong or has ended: log in as a user of the cluster")
  }
  if (!access.users.has(user)) {
    return refuse("Unauthenticated", `the cluster has no user ${JSON.stringify(user)}: add it with dkvctl user add`)
  }
  return needs === "login" || Access.rightsOf(access, user).isRoot
    ? Effect.void
    : refuse("PermissionDenied", "this call needs the role root: log in as a user who has it")
}
