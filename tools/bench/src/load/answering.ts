/**
 * A gRPC server that decodes each `Set` and answers at once. Arguments: `ours` or `grpc-js`, and `host:port`. Both use
 * the same codec.
 */
import { GrpcServer, Http2Server, Message } from "@dkv/http2"
import { Address } from "@dkv/protocol"
import { PairCodec, V1 } from "@dkv/protocol/grpc"
import { NodeRuntime } from "@effect/platform-node"
import * as GrpcJs from "@grpc/grpc-js"
import { Effect, FiberSet } from "effect"
import * as Net from "node:net"

const [kind, address = ""] = process.argv.slice(2)
const { set } = V1.DkvAPI.method
const reply = Buffer.alloc(0)

const answer = (request: Uint8Array): Buffer => {
  if (PairCodec.decode(request) === undefined) throw new Error("the request is no pair")
  return reply
}

const ours = Effect.gen(function*() {
  const grpc = yield* GrpcServer.make()
  yield* grpc.add([{ descriptor: set, start: (call, request) => call.reply(answer(request)) }])
  const http2 = yield* Http2Server.make
  const run = yield* FiberSet.makeRuntime()
  Net.createServer({ noDelay: true }, (socket) => run(http2.serve(socket, grpc.handle))).listen(Address.parse(address))
  return yield* Effect.never
})

const theirs = Effect.callback<never>((resume) => {
  const server = new GrpcJs.Server({ "grpc.enable_channelz": 0 })
  const handle: GrpcJs.handleUnaryCall<Buffer, Buffer> = ({ request }, done) => done(null, answer(request))
  server.register(Message.pathOf(set), handle, (bytes) => bytes, (bytes) => bytes, "unary")
  server.bindAsync(address, GrpcJs.ServerCredentials.createInsecure(), (error) => error && resume(Effect.die(error)))
})

NodeRuntime.runMain(kind === "ours" ? Effect.scoped(ours) : theirs)
