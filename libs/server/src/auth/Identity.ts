/**
 * Who a connection belongs to: the user of its certificate, or the one that its client logs in as. While authorization is off,
 * a login that is wrong or cannot be checked does not matter. Once it is on, the calls of such a client fail with `Stopped`,
 * so that it logs in again.
 */
import { Access } from "@dkv/kv"
import type { Login } from "@dkv/protocol"
import { Effect } from "effect"
import type { Logins, Proof } from "./Logins.ts"
import type { PasswordError } from "./Passwords.ts"

/** Of a client whose login this member could not check. */
export const unchecked: Proof = { caller: () => Access.unchecked, isToken: false, hash: "" }

/** Of a client whose login was wrong while authorization was off. It may be right by the time that a call is checked. */
export const wrongSoFar: Proof = { ...unchecked }

export class Identity {
  private current: Proof
  private readonly logins: () => Logins | undefined
  /** The address of the client. */
  readonly remote: string
  private hasChanged: () => boolean = () => false

  /** `caller` is who calls without a login. */
  constructor(caller: Access.Caller, logins: () => Logins | undefined, remote: string) {
    this.current = { caller: () => caller, isToken: false, hash: "" }
    this.logins = logins
    this.remote = remote
  }

  readonly caller = (): Access.Caller => this.current.caller()

  readonly proof = (): Proof => this.current

  /** Whether the same login on a new connection could have another result. */
  readonly isOutdated = (): boolean => this.hasChanged()

  /** Returns why the login is refused. Fails if it cannot be checked now. */
  readonly login = (login: Login.Login): Effect.Effect<string | undefined, PasswordError> =>
    Effect.gen({ self: this }, function*() {
      const logins = this.logins()
      if (logins === undefined) return undefined
      const access = () => logins.accounts.present()
      const isEnabled = () => access()?.isEnabled === true
      const revision = access()?.revision
      // A witness does not know the users, nor does a member that has no data yet.
      const found = access() === undefined ? unchecked : yield* Effect.catchIf(
        logins.check(login, this.remote),
        () => !isEnabled(),
        () => Effect.succeed(unchecked)
      )
      if (typeof found === "string" && isEnabled()) return found
      this.current = typeof found === "string" ? wrongSoFar : found
      this.hasChanged = typeof found === "string" || found === unchecked
        ? () => access()?.revision !== revision
        : () => !Access.isNamed(found.caller())
      return undefined
    })
}
