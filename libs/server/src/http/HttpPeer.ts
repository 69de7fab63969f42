/**
 * Who makes the requests of one HTTP connection: the user in the header `authorization` (RFC 7617, RFC 6750), or else
 * the user of the certificate. etcd's clients send a bare token, there or in `token`. A proxy may send the requests of many users over one connection.
 */
import type { Exchange, Status } from "@dkv/http2"
import { Address, Limits as WireLimits } from "@dkv/protocol"
import type { Login } from "@dkv/protocol"
import { Effect, Option } from "effect"
import { isUtf8 } from "node:buffer"
import { wrongSoFar } from "../auth/Authenticator.ts"
import * as Caller from "../auth/Caller.ts"
import { RequestLogins } from "../auth/RequestLogins.ts"
import type { Connection } from "../Gateways.ts"
import type { Logins, Proof } from "../auth/Logins.ts"
import type { Guard } from "../auth/PortAccess.ts"
import { statusOf } from "./Failures.ts"

const noLogin = "write the header authorization as Bearer TOKEN, or as Basic"

export class HttpPeer {
  readonly connection: Omit<Connection, "socket">
  /** The connection has TLS. */
  readonly isSecure: boolean
  /** The connection has no TLS, and has come to a loopback address. */
  readonly isPlainLoopback: boolean
  private readonly logins: () => Logins | undefined
  private readonly requests: RequestLogins

  constructor(connection: Omit<Connection, "socket">, logins: () => Logins | undefined) {
    this.connection = connection
    this.isSecure = Option.exists(connection.raw, (raw) => "encrypted" in raw)
    this.isPlainLoopback = !this.isSecure &&
      Option.exists(connection.raw, (raw) => Address.isLoopbackIp(raw.localAddress))
    this.logins = logins
    this.requests = new RequestLogins(connection.remote)
  }

  /** Undefined if it takes `identify` to find out. */
  known(headers: Exchange.Headers): Caller.Caller | undefined {
    const header = loginTextOf(headers)
    const logins = this.logins()
    if (header === undefined || logins === undefined) return Caller.on(this.connection)
    const proof = this.requests.known(logins, header)
    return proof && this.callerOf(proof, headers)
  }

  identify(headers: Exchange.Headers): Effect.Effect<Caller.Caller, Status.Status> {
    const known = this.known(headers)
    if (known !== undefined) return Effect.succeed(known)
    const header = loginTextOf(headers)!
    const own = Caller.on(this.connection)
    return Effect.mapBoth(this.requests.identify(this.logins()!, header, loginOf(header) ?? noLogin), {
      onSuccess: (proof) => {
        const caller = this.callerOf(proof, headers)
        if (proof !== wrongSoFar || Caller.userOf(own) === "") return caller
        // A proxy may add a header of its own. The certificate then counts, but only while authorization is off.
        return { ...caller, proof: () => this.logins()?.accounts.present()?.isEnabled === false ? own.proof() : proof }
      },
      onFailure: statusOf
    })
  }

  /** A request may last, so the rule of the port goes with it. The token of the system user lifts that rule. */
  private callerOf(proof: Proof, headers: Exchange.Headers): Caller.Caller {
    const { identity, remote } = this.connection
    const caller = Caller.of(proof, remote)
    return identity?.guard === undefined || hasTokenOf(identity.guard, headers)
      ? caller
      : { ...caller, isShutOut: identity.isShutOut }
  }

  get withoutLogin(): Caller.Caller {
    return { ...Caller.of(Caller.proofOf(""), this.connection.remote), isShutOut: this.connection.identity?.isShutOut }
  }

  /** The same user for a stream that may last longer than its token. A new password ends it. */
  lasting(caller: Caller.Caller): Caller.Caller {
    const proof = caller.proof()
    if (!proof.isToken) return caller
    const user = proof.caller() ?? ""
    const hashOf = () => this.logins()?.accounts.present()?.users.get(user)?.hash ?? ""
    const hash = hashOf()
    // Without a password, nothing would show that the user was deleted and added again.
    if (hash === "") return caller
    const lasting = Caller.of({ ...proof, caller: () => hashOf() === hash ? user : "" }, caller.remote)
    return { ...lasting, isShutOut: caller.isShutOut }
  }
}

const etcdPath = /^\/(?:etcdserverpb|v3lockpb|v3electionpb)\./

/** On the other APIs, a header `token` is no login: a proxy may have added it. */
export const loginTextOf = (headers: Exchange.Headers): string | undefined =>
  headers.get(headers.has("token") && etcdPath.test(headers.get(":path") ?? "") ? "token" : "authorization") ??
    headers.get("dkv-token")

/** Whether the request has the token of the system user. */
export const hasTokenOf = (guard: Guard, headers: Exchange.Headers): boolean =>
  isTokenOf(guard, headers.get("dkv-token") ?? loginTextOf(headers))

export const isTokenOf = (guard: Guard, header: string | undefined): boolean => {
  const login = guard.challenge && loginOf(header ?? "")
  return login?._tag === "Token" && guard.takesToken(login.token)
}

/** Undefined if the header is no login. */
export const loginOf = (header: string): Login.Login | undefined => {
  if (header.length > 2 * WireLimits.loginBytesMax) return undefined
  const token = /^(?:bearer +)?([0-9a-f]{64})$/i.exec(header)?.[1]
  if (token !== undefined) return { _tag: "Token", token: Buffer.from(token, "hex") }
  const bytes = Buffer.from(/^basic +(\S+)$/i.exec(header)?.[1] ?? "", "base64")
  // Some clients send ISO-8859-1 (RFC 7617 §B.2).
  const pair = bytes.toString(isUtf8(bytes) ? "utf8" : "latin1")
  const colon = pair.indexOf(":")
  return colon < 1 ? undefined : { _tag: "Password", user: pair.slice(0, colon), password: pair.slice(colon + 1) }
}
