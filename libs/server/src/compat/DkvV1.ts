/** The services of the package `dkv.v1`: keys and values as text, and membership. */
import { GrpcServer } from "@dkv/http2"
import { Bytes } from "@dkv/protocol"
import { PairCodec, V1 } from "@dkv/protocol/grpc"
import { Effect, Layer } from "effect"
import { isUtf8 } from "node:buffer"
import { AdminCalls } from "../http/AdminCalls.ts"
import { Endpoints } from "../http/Endpoints.ts"
import { invalid, notText } from "../http/Failures.ts"
import * as Joining from "../http/Joining.ts"
import { KeyCalls } from "../backend/KeyCalls.ts"
import { reading, writing } from "./KeyMethods.ts"

export const layer: Layer.Layer<never, never, Endpoints | KeyCalls | AdminCalls> = Layer.effectDiscard(
  Effect.gen(function*() {
    const { grpc } = yield* Endpoints
    const keys = yield* KeyCalls
    const admin = yield* AdminCalls
    const store = V1.DkvAPI.method
    const { getServers, joinServer, leaveServer } = V1.MembershipAPI.method
    yield* grpc.add([
      reading(keys, store.get, ({ value }) => isUtf8(value) ? PairCodec.encode(value) : notText),
      writing(keys, store.set, ({ key, value }) => ({ _tag: "Put", key, value }), Bytes.empty),
      writing(keys, store.delete, ({ key }) => ({ _tag: "Delete", key, end: Bytes.empty }), Bytes.empty),
      GrpcServer.unary(getServers, (_, call) =>
        Effect.map(admin.members(call), ({ members }) => ({
          servers: members.map(({ clientAddress, isLeader, name, peerAddress }) => ({
            id: name,
            raftAddress: peerAddress,
            rpcAddress: clientAddress,
            isLeader
          }))
        }))),
      GrpcServer.unary(
        joinServer,
        ({ address, id }, call) => Effect.as(Joining.join(admin, call, { name: id, peerAddress: address }), {})
      ),
      GrpcServer.unary(leaveServer, ({ id }, call) =>
        id === ""
          ? Effect.fail(invalid("the id is empty: give the name of a member"))
          : Effect.as(admin.call(call, "MemberLeave", { member: id, force: false }), {}))
    ])
  })
)
