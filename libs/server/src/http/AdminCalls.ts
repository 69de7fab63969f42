/** The admin calls for HTTP clients: the handlers of the native protocol, with the same checks of rights. */
import type { Exchange, Status } from "@dkv/http2"
import type { Admin } from "@dkv/protocol"
import type { RaftNode } from "@dkv/raft"
import { Context, Effect, Layer, Stream } from "effect"
import type { Rpc, RpcGroup } from "effect/rpc"
import * as AdminService from "../backend/AdminService.ts"
import type { Gateways } from "../Gateways.ts"
import * as Limits from "../Limits.ts"
import type { MemberInfo } from "../backend/MemberInfo.ts"
import { RpcCallers } from "../native/RpcCallers.ts"
import { statusOf } from "./Failures.ts"
import type { HttpPeer } from "./HttpPeer.ts"

/** A gRPC call or a REST call. */
export interface Asker {
  readonly peer: HttpPeer
  readonly exchange: Exchange.Exchange
}

type Calls = RpcGroup.Rpcs<typeof Admin.group>
export type Name = Exclude<Calls["_tag"], "Backup" | "AccessParts">
export type Payload<N extends Name> = Omit<Rpc.Payload<Rpc.ExtractTag<Calls, N>>, "timeoutMillis">
export type Success<N extends Name> = Rpc.Success<Rpc.ExtractTag<Calls, N>>

export class AdminCalls extends Context.Service<AdminCalls, {
  readonly call: <N extends Name>(
    asker: Asker,
    name: N,
    payload: Payload<N>
  ) => Effect.Effect<Success<N>, Status.Status>
  readonly backup: (asker: Asker) => Stream.Stream<Uint8Array, Status.Status>
  /** The members as the leader confirms them, or without a leader as this member has them. */
  readonly members: (asker: Asker) => Effect.Effect<Admin.MemberListView, Status.Status>
}>()("@dkv/server/AdminCalls") {}

type Handler<A> = (payload: object, about: object) => A

const timeoutMillis = Limits.apiTimeoutMillis

export const layer: Layer.Layer<AdminCalls, never, Gateways | RaftNode.RaftNode | MemberInfo> = Layer.effect(
  AdminCalls,
  Effect.gen(function*() {
    const callers: RpcCallers["Service"] = new Map()
    const handlers = yield* Effect.provideService(AdminService.make, RpcCallers, callers)
    let lastId = 0
    /** The handlers take the request for a connection of its own. */
    const enter = Effect.fnUntraced(function*({ exchange, peer }: Asker) {
      const proof = yield* peer.identify(exchange.headers)
      const id = ++lastId
      yield* Effect.addFinalizer(() => Effect.sync(() => callers.delete(id)))
      callers.set(id, { caller: proof.caller, proof: () => proof, remote: peer.connection.remote })
      return { about: { client: { id } }, toStatus: (error: Admin.AdminError) => statusOf(error, proof.caller()) }
    })
    const call = <N extends Name>(asker: Asker, name: N, payload: Payload<N>) => {
      const handler = handlers[name] as Handler<Effect.Effect<Success<N>, Admin.AdminError>>
      return Effect.scoped(Effect.flatMap(
        enter(asker),
        ({ about, toStatus }) => Effect.mapError(handler({ ...payload, timeoutMillis }, about), toStatus)
      ))
    }
    const backup = handlers.Backup as Handler<Stream.Stream<Uint8Array, Admin.AdminError>>
    return AdminCalls.of({
      call,
      backup: (asker) =>
        Stream.unwrap(
          Effect.map(enter(asker), ({ about, toStatus }) => Stream.mapError(backup({ timeoutMillis }, about), toStatus))
        ),
      members: (asker) =>
        Effect.catchIf(
          call(asker, "MemberList", { stale: false }),
          ({ code }) => code === "Unavailable",
          () => call(asker, "MemberList", { stale: true })
        )
    })
  })
)
