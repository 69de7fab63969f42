/** Who a connection belongs to: the user of its certificate, or the one that its client logs in as. */
import { Access } from "@dkv/kv"
import type { Login } from "@dkv/protocol"
import { Effect } from "effect"
import * as Limits from "../Limits.ts"
import { authenticate, unchecked, wrongSoFar } from "./Authenticator.ts"
import * as Caller from "./Caller.ts"
import type { Logins, Proof } from "./Logins.ts"
import type { PasswordError } from "./Passwords.ts"
import type * as PortAccess from "./PortAccess.ts"

export class Identity implements Caller.Caller {
  private current: Proof
  private readonly logins: () => Logins | undefined
  /** The address of the client. */
  readonly remote: string
  private hasChanged: () => boolean = () => false
  /** Undefined if its port admits it, whether authorization is on or off. */
  guard: PortAccess.Guard | undefined

  /** `caller` is who calls without a login. */
  constructor(caller: Access.Caller, logins: () => Logins | undefined, remote: string, guard?: PortAccess.Guard) {
    this.guard = guard
    this.current = Caller.proofOf(caller)
    this.logins = logins
    this.remote = remote
  }

  readonly caller = (): Access.Caller => this.current.caller()

  readonly proof = (): Proof => this.current

  readonly isOutdated = (): boolean => this.hasChanged()

  /** Undefined while the member does not have the users. */
  readonly isAuthorizationOn = (): boolean | undefined => this.logins()?.accounts.present()?.isEnabled

  private readonly isAuthorizationOff = (): boolean => this.isAuthorizationOn() === false

  get isShutOut(): Caller.Caller["isShutOut"] {
    return this.guard && this.isAuthorizationOff
  }

  /** Whether this member has got the present users. */
  readonly catchUp: Effect.Effect<boolean> = Effect.suspend(() => {
    const confirmed = this.logins()?.accounts.confirm({ timeoutMillis: Limits.loginConfirmMillis })
    return confirmed === undefined ? Effect.succeed(false) : Effect.isSuccess(confirmed)
  })

  /** Returns why the login is refused. Fails if it cannot be checked now. */
  readonly login = (login: Login.Login): Effect.Effect<string | undefined, PasswordError> =>
    Effect.gen({ self: this }, function*() {
      const logins = this.logins()
      if (logins === undefined) return undefined
      const revisionOf = () => logins.accounts.present()?.revision
      const revision = revisionOf()
      const found = yield* authenticate(logins, logins.check(login, this.remote))
      if (typeof found === "string") return found
      this.current = found
      this.hasChanged = found === wrongSoFar || found === unchecked
        ? () => revisionOf() !== revision
        : () => !Access.isNamed(found.caller())
      return undefined
    })
}
