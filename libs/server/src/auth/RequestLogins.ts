/**
 * The logins of a connection whose requests each bring their own, as in HTTP. A proxy may send the requests of many users over
 * one connection.
 */
import { Access } from "@dkv/kv"
import type { Login } from "@dkv/protocol"
import { Effect, Semaphore } from "effect"
import { type BackendError, refuse } from "../BackendError.ts"
import * as Limits from "../Limits.ts"
import { authenticate, unchecked } from "./Authenticator.ts"
import type { Logins, Proof } from "./Logins.ts"

interface Checked {
  readonly found: Proof | string
  /** The revision of the users at the time of the check. */
  readonly revision: number | undefined
}

/** Mutable. It keeps checked logins by their text, so that a password is hashed once for a connection. */
export class RequestLogins {
  private readonly remote: string
  private readonly checked = new Map<string, Checked>()
  private readonly oneAtATime = Semaphore.makeUnsafe(1)

  constructor(remote: string) {
    this.remote = remote
  }

  /** Undefined if it takes `identify` to find out. */
  known({ accounts }: Logins, text: string): Proof | undefined {
    // The cluster may have users that this member does not have yet.
    if (!accounts.present()?.users.size) return unchecked
    const found = this.checked.get(text)?.found
    return typeof found === "object" && Access.isNamed(found.caller()) ? found : undefined
  }

  /** `login` is what `text` means, or why it is no login. */
  identify(logins: Logins, text: string, login: Login.Login | string): Effect.Effect<Proof, BackendError> {
    const check = typeof login === "string"
      ? Effect.succeed(login)
      : login._tag === "Password"
      ? this.oneAtATime.withPermit(this.check(logins, text, login))
      : this.check(logins, text, login)
    return Effect.matchEffect(authenticate(logins, check), {
      onSuccess: (found) => typeof found === "string" ? refuse("Unauthenticated", found) : Effect.succeed(found),
      onFailure: ({ isBehind, message }) => refuse(isBehind ? "Stopped" : "TooManyLogins", message)
    })
  }

  private check({ accounts, check }: Logins, text: string, login: Login.Login): ReturnType<Logins["check"]> {
    return Effect.gen({ self: this }, function*() {
      const before = login._tag === "Password" ? this.checked.get(text) : undefined
      // A wrong password may be right by now. Whether it is wrong does not matter while authorization is off.
      const isUsable = before !== undefined && (typeof before.found !== "string" || !accounts.present()?.isEnabled ||
        (yield* Effect.isSuccess(accounts.confirm({ timeoutMillis: Limits.loginConfirmMillis }))))
      const revision = accounts.present()?.revision
      if (isUsable && before.revision === revision) return before.found
      const found = yield* check(login, this.remote)
      if (this.checked.size >= Limits.httpLoginsMax) this.checked.delete(this.checked.keys().next().value!)
      this.checked.set(text, { found, revision })
      return found
    })
  }
}
