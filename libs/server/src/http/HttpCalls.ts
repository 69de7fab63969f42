/** Calls `Backend` in the name of a gRPC call or a REST call. */
import type { Exchange, Status } from "@dkv/http2"
import type { Admin } from "@dkv/protocol"
import { Effect } from "effect"
import type * as Backend from "../backend/Backend.ts"
import type { BackendError } from "../BackendError.ts"
import { adminStatusOf, statusOf } from "./Failures.ts"
import type { HttpPeer } from "./HttpPeer.ts"
import { RestCall } from "./RestCall.ts"

/** A gRPC call or a REST call. */
export interface HttpCall {
  readonly peer: HttpPeer
  readonly exchange: Exchange.Exchange
}

/** The calls of the user who has made this call. Fails if its login is wrong. */
export const of = (
  backend: Backend.Backend["Service"],
  call: HttpCall
): Effect.Effect<Backend.Calls, Status.Status> =>
  Effect.map(call.peer.identify(call.exchange.headers), (caller) => backend.as(caller, optionsOf(call)))

export const optionsOf = (call: HttpCall): Backend.CallOptions => ({
  connection: call.exchange.account,
  protocol: call instanceof RestCall ? "rest" : "grpc",
  traceparent: call.exchange.headers.get("traceparent")
})

export const orStatus = <A, R>(effect: Effect.Effect<A, BackendError, R>): Effect.Effect<A, Status.Status, R> =>
  Effect.mapError(effect, statusOf)

/** The same for calls about members, users and the store as a whole. */
export const orAdminStatus = <A>(effect: Effect.Effect<A, BackendError>): Effect.Effect<A, Status.Status> =>
  Effect.mapError(effect, adminStatusOf)

/** The members as the leader confirms them, or without a leader as this member has them. */
export const members = ({ members }: Backend.Calls): Effect.Effect<Admin.MemberListView, Status.Status> =>
  Effect.catchIf(
    orAdminStatus(members.list(false)),
    ({ code }) => code === "Unavailable",
    () => orAdminStatus(members.list(true))
  )
