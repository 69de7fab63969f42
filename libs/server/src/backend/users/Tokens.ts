/** Makes and ends the tokens and tickets that stand for a password. */
import { Access } from "@dkv/kv"
import { Admin, Limits as WireLimits, Monotonic } from "@dkv/protocol"
import { Effect } from "effect"
import { randomBytes } from "node:crypto"
import { wrongSoFar } from "../../auth/Authenticator.ts"
import { digestOf, type Logins, type Proof } from "../../auth/Logins.ts"
import { hasRoomForTicket, ticketDigestOf } from "../../auth/Tickets.ts"
import { type Failure, refuse } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import type { Call } from "../Call.ts"
import { lacks } from "../parts/Parts.ts"
import { logInAgain } from "./Permission.ts"
import { apply, present, refusalOf } from "./UserState.ts"

export const logIn = Effect.fnUntraced(function*(
  call: Call,
  user: string,
  password: string,
  wantedMillis: number
): Effect.fn.Return<Admin.TokenView, Failure> {
  const logins = yield* loginsOf(call)
  if (!(wantedMillis <= Limits.tokenMillisMax)) {
    return yield* refuse("Invalid", `a token lasts at most ${Limits.tokenMillisMax / 86_400_000} days`)
  }
  const found = user === "" ? call.caller.proof() : yield* checkPassword(call, user, password)
  const name = found === wrongSoFar ? "" : found.caller() ?? ""
  if (name === Access.unchecked && (yield* present(call)).users.size > 0) return yield* logInAgain
  if (!Access.isNamed(name)) return yield* refuse("PermissionDenied", "give a user and its password")
  // Else a stolen token could be renewed for ever.
  if (found.isToken) return yield* refuse("PermissionDenied", "a token cannot make others: log in with the password")
  const token = newSecret(logins)
  const ttlMillis = wantedMillis > 0 ? wantedMillis : Limits.tokenMillis
  yield* apply(call, { _tag: "Login", user: name, digest: digestOf(token), hash: found.hash, ttlMillis })
  return new Admin.TokenView({ user: name, token, ttlMillis })
})

export const share = Effect.fnUntraced(function*(
  call: Call,
  user: string,
  password: string
): Effect.fn.Return<Uint8Array, Failure> {
  const { sharedTokens, store: { accounts } } = call.shared
  if (accounts.present()?.isEnabled !== true && !(yield* present(call)).isEnabled) {
    return yield* refuse("Unsupported", "authorization is off, so no login is needed")
  }
  const { hash } = yield* checkPassword(call, user, password)
  const now = yield* Monotonic.now
  for (const [name, { until }] of sharedTokens) if (until < now) sharedTokens.delete(name)
  const known = sharedTokens.get(user)?.token
  // A new password ends all tokens. So one that has not ended belongs to this password, if that is still the user's.
  const { tokens, users } = accounts.present()!
  if (known !== undefined && tokens.has(digestOf(known)) && users.get(user)?.hash === hash) return known
  const token = newSecret(yield* loginsOf(call))
  yield* apply(call, { _tag: "Login", user, digest: digestOf(token), hash, ttlMillis: Limits.tokenMillis })
  sharedTokens.set(user, { token, until: now + Limits.tokenSharedMillis })
  return token
})

export const makeTicket = Effect.fnUntraced(function*(
  call: Call,
  user: string,
  password: string
): Effect.fn.Return<Admin.TokenView, Failure> {
  const { hash } = yield* checkPassword(call, user, password)
  if (!hasRoomForTicket(yield* present(call), user)) return yield* refusalOf("LoginFull")
  const [token, ttlMillis] = [newSecret(yield* loginsOf(call)), Limits.ticketMillis]
  yield* apply(call, { _tag: "Login", user, digest: ticketDigestOf(token, password), hash, ttlMillis })
  return new Admin.TokenView({ user, token, ttlMillis })
})

export const logOut = Effect.fnUntraced(function*(call: Call, token: Uint8Array): Effect.fn.Return<void, Failure> {
  const digest = digestOf(token)
  // Any client may call this, so it writes to the log only if there is something to end.
  if ((yield* present(call)).tokens.has(digest)) yield* apply(call, { _tag: "Logout", digest })
})

const loginsOf = ({ shared }: Call): Effect.Effect<Logins, Failure> => {
  const logins = shared.logins()
  return logins === undefined || shared.store.accounts.present() === undefined ? lacks("users") : Effect.succeed(logins)
}

/** The password in a call may be that of another user than the caller. */
const checkPassword = Effect.fnUntraced(function*(
  call: Call,
  user: string,
  password: string
): Effect.fn.Return<Proof, Failure> {
  const logins = yield* loginsOf(call)
  if (user.length > WireLimits.userBytesMax || password.length > WireLimits.passwordBytesMax) {
    return yield* refuse("PermissionDenied", "the name or the password is longer than any user can have")
  }
  const found = yield* Effect.mapError(
    logins.check({ _tag: "Password", user, password }, call.caller.remote),
    ({ message }) => refuse("Busy", message)
  )
  return typeof found === "string" ? yield* refuse("PermissionDenied", found) : found
})

const newSecret = ({ passwords }: Logins): Uint8Array =>
  passwords.secret?.() ?? new Uint8Array(randomBytes(WireLimits.tokenBytes))
