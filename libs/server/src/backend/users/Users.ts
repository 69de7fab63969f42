/** Users, roles and logins. */
import type { Admin } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import { userOf } from "../../auth/Caller.ts"
import type { BackendError } from "../../BackendError.ts"
import * as AccessViews from "./AccessViews.ts"
import type { Call, Unguarded } from "../Call.ts"
import * as Tokens from "./Tokens.ts"
import * as UserChanges from "./UserChanges.ts"
import * as UserState from "./UserState.ts"

type Token = Effect.Effect<Admin.TokenView, BackendError>

export interface Users {
  /** All users and roles, and whether authorization is on. */
  readonly list: () => Effect.Effect<Admin.AccessView, BackendError>
  /** The same in parts of a bounded size. */
  readonly listInParts: () => Stream.Stream<Admin.AccessView, BackendError>
  /** For a caller without the role root: only that user, and its roles. */
  readonly visible: () => Effect.Effect<AccessViews.Visible, BackendError>
  /** Fails unless the caller has logged in, or authorization is off. Returns whether a login was checked. It needs no leader. */
  readonly checkLogin: () => Effect.Effect<boolean, BackendError>
  readonly change: (change: Admin.AccessChange, options?: UserChanges.Options) => Effect.Effect<void, BackendError>
  /**
   * Checks the password, and returns a token that other logins of this user may get too. etcd's clients log in for each stream, and
   * never log out. Fails with `Unsupported` while authorization is off.
   */
  readonly shareToken: (user: string, password: string) => Effect.Effect<Uint8Array, BackendError>
  /** Makes a token for this user, or with an empty name for the caller. A time of 0 is the default one. */
  readonly logIn: (user: string, password: string, ttlMillis: number) => Token
  /** Makes a ticket, with which the same password needs no hash at any member. */
  readonly makeTicket: (user: string, password: string) => Token
  readonly logOut: (token: Uint8Array) => Effect.Effect<void, BackendError>
}

export const make = (call: Call): Unguarded<Users> => ({
  list: () => Effect.map(UserState.present(call), AccessViews.whole),
  listInParts: () => Stream.unwrap(Effect.map(UserState.present(call), AccessViews.parts)),
  visible: () => Effect.map(UserState.present(call), (access) => AccessViews.visible(access, userOf(call.caller))),
  checkLogin: () => Effect.sync(() => call.shared.store.accounts.present()?.isEnabled === true),
  change: (change, options) => UserChanges.run(call, change, options),
  shareToken: (user, password) => Tokens.share(call, user, password),
  logIn: (user, password, ttlMillis) => Tokens.logIn(call, user, password, ttlMillis),
  makeTicket: (user, password) => Tokens.makeTicket(call, user, password),
  logOut: (token) => Tokens.logOut(call, token)
})
