/** Another library adds a gRPC service and an HTTP route to a member. It uses only what the packages export. */
import { Client } from "@dkv/client"
import { GrpcServer } from "@dkv/http2"
import { Dkv, MemoryParts } from "@dkv/member"
import { Address, Bytes, Loopback } from "@dkv/protocol"
import { Apis, Backend, ClientPort, HttpRoutes } from "@dkv/server"
import { MemoryNetwork } from "@dkv/transport"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { V1 } from "@dkv/protocol/grpc"

class Prefix extends Context.Service<Prefix, string>()("test/Prefix") {}

const { get } = V1.DkvAPI.method
const count = { ...get, parent: { ...get.parent, typeName: "test.Counter" }, name: "Count" } as typeof get

const counter = Layer.effectDiscard(Effect.gen(function*() {
  const { addRest, grpc } = yield* Apis.Endpoints
  const backend = yield* Backend.Backend
  const prefix = yield* Prefix
  const increment = Effect.fnUntraced(function*(call: Parameters<typeof Apis.callsOf>[1], name: string) {
    const { keys } = yield* Apis.callsOf(backend, call)
    const put = keys.run({ _tag: "Put", key: Bytes.utf8(prefix + name), value: Bytes.empty })
    return String((yield* Effect.mapError(put, Apis.statusOf)).revision)
  })
  yield* addRest("count", (call) => Effect.map(increment(call, "rest"), (text) => HttpRoutes.text(200, text)))
  yield* grpc.add([
    GrpcServer.unary(count, ({ key }, call) => Effect.map(increment(call, key), (value) => ({ value })))
  ])
}))

it.live("an extension serves gRPC and HTTP on the client port, with the rights of its callers", () =>
  Effect.gen(function*() {
    const names = { peerAddress: "a:2380", clientAddress: "a:3000" }
    let address = ""
    const clientPort = Layer.effectDiscard(
      ClientPort.ClientPort.useSync(({ addresses }) => void (address = Address.format(addresses[0]!)))
    ).pipe(Layer.provide(Layer.orDie(ClientPort.layer({ address: "127.0.0.1:0" }))))
    const member = Dkv.layer({ name: "a", ...names }, { ...MemoryParts.make(names), clientPort }).pipe(
      Layer.provide(Layer.provide(Apis.layerExtensions(counter), Layer.succeed(Prefix, "count/"))),
      Layer.provide([MemoryNetwork.MemoryNetwork.layer, Loopback.Loopback.layer])
    )
    const client = Context.get(yield* Layer.build(member), Client.Client)
    const post = (path: string) =>
      Effect.promise(async () => {
        const headers = { "content-type": "application/json" }
        const response = await fetch(`http://${address}${path}`, { method: "POST", headers, body: `{"key":"grpc"}` })
        await response.arrayBuffer()
        return response.status
      })
    const both = Effect.forEach(["/count", "/test.Counter/Count"], post)
    assert.deepStrictEqual(yield* both, [200, 200])
    const { kvs } = yield* client.page({ prefix: "count/" })
    assert.deepStrictEqual(kvs.map(({ key }) => Client.text(key)), ["count/grpc", "count/rest"])

    yield* client.changeAccess({ _tag: "AddUser", user: "root", password: "" })
    yield* client.changeAccess({ _tag: "GrantRole", user: "root", role: "root" })
    yield* client.changeAccess({ _tag: "Enable" })
    assert.deepStrictEqual(yield* both, [401, 401])
  }))
