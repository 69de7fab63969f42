/**
 * Who makes the requests of one HTTP connection: the user in the header `authorization` (RFC 7617, RFC 6750), or else
 * the user of the certificate. A proxy may send the requests of many users over one connection.
 */
import { type Exchange, Status } from "@dkv/http2"
import { Access } from "@dkv/kv"
import { Limits as WireLimits } from "@dkv/protocol"
import type { Login } from "@dkv/protocol"
import { Effect, Option, Semaphore } from "effect"
import { isUtf8 } from "node:buffer"
import type { Connection } from "../Gateways.ts"
import { unchecked, wrongSoFar } from "../auth/Identity.ts"
import * as Limits from "../Limits.ts"
import type { Logins, Proof } from "../auth/Logins.ts"

const ofProgram: Proof = { caller: () => undefined, isToken: false, hash: "" }

interface Checked {
  readonly found: Proof | string
  /** The revision of the users at the time of the check. */
  readonly revision: number | undefined
}

/** Mutable. It keeps checked logins, so that a password is hashed once for a connection. */
export class HttpPeer {
  readonly connection: Omit<Connection, "socket">
  /** The connection has TLS. */
  readonly isSecure: boolean
  private readonly logins: () => Logins | undefined
  private readonly checked = new Map<string, Checked>()
  private readonly turn = Semaphore.makeUnsafe(1)

  constructor(connection: Omit<Connection, "socket">, logins: () => Logins | undefined) {
    this.connection = connection
    this.isSecure = Option.exists(connection.raw, (raw) => "encrypted" in raw)
    this.logins = logins
  }

  /** Undefined if it takes `identify` to find out. */
  known(headers: Exchange.Headers): Proof | undefined {
    const header = headers.get("authorization")
    const logins = this.logins()
    if (header === undefined || logins === undefined) return this.own()
    // The cluster may have users that this member does not have yet.
    if (!logins.accounts.present()?.users.size) return unchecked
    const found = this.checked.get(header)?.found
    return typeof found === "object" && Access.isNamed(found.caller()) ? found : undefined
  }

  /** While authorization is off, a wrong login counts as none. */
  identify(headers: Exchange.Headers): Effect.Effect<Proof, Status.Status> {
    const known = this.known(headers)
    if (known !== undefined) return Effect.succeed(known)
    const logins = this.logins()!
    const header = headers.get("authorization")!
    const login = loginOf(header)
    if (login === undefined) return this.settle(logins, "write the header authorization as Bearer TOKEN, or as Basic")
    const { accounts } = logins
    const check = Effect.gen({ self: this }, function*() {
      const before = login._tag === "Password" ? this.checked.get(header) : undefined
      // A wrong password may be right by now. Whether it is wrong does not matter while authorization is off.
      const isUsable = before !== undefined && (typeof before.found !== "string" || !accounts.present()?.isEnabled ||
        (yield* Effect.isSuccess(accounts.confirm({ timeoutMillis: Limits.loginConfirmMillis }))))
      const revision = accounts.present()?.revision
      if (isUsable && before.revision === revision) return before.found
      const found = yield* logins.check(login, this.connection.remote)
      if (this.checked.size >= Limits.httpLoginsMax) this.checked.delete(this.checked.keys().next().value!)
      this.checked.set(header, { found, revision })
      return found
    })
    return Effect.matchEffect(login._tag === "Password" ? this.turn.withPermit(check) : check, {
      onSuccess: (found) => this.settle(logins, found),
      onFailure: ({ isBehind, message }) =>
        isBehind && !accounts.present()?.isEnabled
          ? Effect.succeed(unchecked)
          : Effect.fail(Status.make(isBehind ? "Unavailable" : "ResourceExhausted", message))
    })
  }

  private settle({ accounts }: Logins, found: Proof | string): Effect.Effect<Proof, Status.Status> {
    if (typeof found !== "string") return Effect.succeed(found)
    return accounts.present()?.isEnabled
      ? Effect.fail(Status.make("Unauthenticated", found))
      : Effect.succeed(this.own().caller() === "" ? wrongSoFar : this.own())
  }

  private own(): Proof {
    return this.connection.identity?.proof() ?? ofProgram
  }
}

/** Undefined if the header is no login. */
export const loginOf = (header: string): Login.Login | undefined => {
  if (header.length > 2 * WireLimits.loginBytesMax) return undefined
  const token = /^bearer +([0-9a-f]{64})$/i.exec(header)?.[1]
  if (token !== undefined) return { _tag: "Token", token: Buffer.from(token, "hex") }
  const bytes = Buffer.from(/^basic +(\S+)$/i.exec(header)?.[1] ?? "", "base64")
  // Some clients send ISO-8859-1 (RFC 7617 §B.2).
  const pair = bytes.toString(isUtf8(bytes) ? "utf8" : "latin1")
  const colon = pair.indexOf(":")
  return colon < 1 ? undefined : { _tag: "Password", user: pair.slice(0, colon), password: pair.slice(colon + 1) }
}
