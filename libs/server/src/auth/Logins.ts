/** Finds out who a client is, by its password or token. */
import { Access } from "@dkv/kv"
import type { Accounts } from "@dkv/kv"
import type { Login } from "@dkv/protocol"
import { Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import { createHash } from "node:crypto"
import * as Limits from "../Limits.ts"
import * as Passwords from "./Passwords.ts"
import { ticketDigestOf } from "./Tickets.ts"

export interface Proof {
  /** Who calls, at each moment: a login ends with its token, or when the user gets a new password. */
  readonly caller: () => Access.Caller
  readonly isToken: boolean
  /** The hash of the password that was checked. Empty without one. */
  readonly hash: string
}

export type Caller = Proof["caller"]

export interface Logins {
  /**
   * Returns who the client is, or why its login is refused. Fails if it cannot be checked now. `remote` is its address.
   */
  readonly check: (login: Login.Login, remote: string) => Effect.Effect<Proof | string, Passwords.PasswordError>
  readonly passwords: Passwords.Passwords
  readonly accounts: Accounts
}

/** The SHA-256 of a token, with one character per byte. */
export const digestOf = (token: Uint8Array): string => createHash("sha256").update(token).digest().toString("latin1")

const wrong = "the user or the password is wrong"

const behind = new Passwords.PasswordError({
  message: "this member cannot confirm that it has the present users, and those that it has do not accept the login: " +
    "try again, or use another member",
  isBehind: true
})

export const make = (accounts: Accounts, passwords: Passwords.Passwords): Logins => {
  const present = () => accounts.present()
  let wrongCount = 0
  let loggedAt = -Infinity
  const logWrong = Effect.fnUntraced(function*(user: string, address: string) {
    wrongCount++
    const now = yield* Monotonic.now
    if (now - loggedAt < Limits.wrongPasswordsMillis) return
    yield* Effect.logWarning(
      `${wrongCount === 1 ? "a wrong password" : `${wrongCount} wrong passwords, the last one`} for ${
        JSON.stringify(user)
      } from ${address}`
    )
    wrongCount = 0
    loggedAt = now
  })
  /** Whether this member has got the present users. Only then may it refuse a login. */
  const catchUp = Effect.isSuccess(Effect.suspend(() => accounts.confirm({ timeoutMillis: Limits.loginConfirmMillis })))
  const byToken = Effect.fnUntraced(
    function*(token: Uint8Array): Effect.fn.Return<Proof | string, Passwords.PasswordError> {
      const digest = digestOf(token)
      const userOf = () => present()?.tokens.get(digest) ?? ""
      const isCurrent = userOf() === "" && (yield* catchUp)
      if (userOf() !== "") return { caller: userOf, isToken: true, hash: "" }
      return isCurrent ? "the token has ended: log in again" : yield* behind
    }
  )
  const byPassword: (
    login: Login.Login & { readonly _tag: "Password" },
    remote: string
  ) => ReturnType<Logins["check"]> = Effect.fnUntraced(function*(login, remote) {
    const { password, ticket, user } = login
    const hashOf = () => present()?.users.get(user)?.hash ?? ""
    const isCurrent = yield* catchUp
    const hash = hashOf()
    if (hash === "" && !isCurrent) return yield* behind
    const address = remote.replace(/:\d+$/, "")
    // A new password ends all tickets of its user, so the ticket was made for this hash.
    const isProven = ticket !== undefined && present()?.tokens.get(ticketDigestOf(ticket, password)) === user
    if (yield* passwords.verify({ user, password, hash, address, isProven })) {
      // A member that was behind may yet get a new hash of the same password.
      const ended = isCurrent ? "" : Access.unchecked
      return { caller: () => hashOf() === hash ? user : ended, isToken: false, hash }
    }
    if (!isCurrent) return yield* behind
    // The user may have got this password during the check.
    if (hashOf() !== hash) return yield* byPassword(login, remote)
    yield* logWrong(user, address)
    return wrong
  })
  return {
    accounts,
    passwords,
    check: (login, remote) => login._tag === "Token" ? byToken(login.token) : byPassword(login, remote)
  }
}
