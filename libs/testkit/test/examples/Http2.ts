import { GrpcClient, GrpcHealth, GrpcServer, Http2Server } from "@dkv/http2"
import { Effect, FiberSet } from "effect"
import { once } from "node:events"
import * as Net from "node:net"

const { check } = GrpcHealth.Health.method

const program = Effect.gen(function*() {
  const grpc = yield* GrpcServer.make()
  yield* grpc.add([GrpcServer.unary(check, () => Effect.succeed({ status: GrpcHealth.Serving.SERVING }))])
  const http2 = yield* Http2Server.make
  const run = yield* FiberSet.makeRuntime()
  const server = Net.createServer({ noDelay: true }, (socket) => run(http2.serve(socket, grpc.handle))).unref()
  yield* Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening"))

  const client = yield* GrpcClient.make({ host: "127.0.0.1", port: (server.address() as Net.AddressInfo).port })
  return yield* client.unary(check, {}, { timeout: "1 minute" })
})

console.log((await Effect.runPromise(Effect.scoped(program))).status) // => 1
