/** The service `Echo` on real ports. */
import { Deferred, Effect, FiberSet, Queue, Stream } from "effect"
import * as Http from "node:http"
import * as Net from "node:net"
import { GrpcHealth, GrpcReflection, GrpcServer, Http1Exchange, Http2Server, Memory, Status } from "../src/index.ts"
import type { Exchange } from "../src/index.ts"
import { Echo } from "./gen/echo_pb.ts"

export const listen = (server: Net.Server) =>
  Effect.acquireRelease(
    Effect.callback<number>((resume) => {
      server.listen(0, "127.0.0.1", () => resume(Effect.succeed((server.address() as Net.AddressInfo).port)))
    }),
    () => Effect.sync(() => server.close())
  )

export const serve = Effect.fnUntraced(function*(handler: Exchange.Handler) {
  const server = yield* Http2Server.make
  const run = yield* FiberSet.makeRuntime()
  let stopping = Deferred.makeUnsafe<void>()
  const account = new Memory.Account(server.memory)
  return {
    memory: server.memory,
    /** Ends the present connections in order. */
    stop: Effect.sync(() => {
      Deferred.doneUnsafe(stopping, Effect.void)
      stopping = Deferred.makeUnsafe()
    }),
    port: yield* listen(
      Net.createServer({ noDelay: true }, (socket) => run(server.serve(socket, handler, Deferred.await(stopping))))
    ),
    http1Port: yield* listen(
      Http.createServer((request, response) => new Http1Exchange(request, response, account).serve(handler))
    )
  }
})

export const oddMessage = " 100%\t\r\nwrong 😈 "

/** `One` fails for the text `fail`, dies for `die`, and reports the start and the end of `hang` in `events`. */
export const echo = Effect.gen(function*() {
  const grpc = yield* GrpcServer.make()
  const events = yield* Queue.unbounded<string>()
  const state = { isServing: true, repeated: 0 }
  yield* grpc.add([
    GrpcServer.unary(Echo.method.one, (note) =>
      note.text === "fail"
        ? Effect.fail(Status.make("NotFound", oddMessage))
        : note.text === "die"
        ? Effect.die("a secret")
        : note.text === "hang"
        ? Effect.ensuring(Effect.andThen(Queue.offer(events, "began"), Effect.never), Queue.offer(events, "ended"))
        : Effect.succeed(note)),
    GrpcServer.streaming(
      Echo.method.join,
      (notes) =>
        Stream.fromEffect(
          Effect.map(Stream.runSum(Stream.map(notes, ({ text }) => text.length)), (count) => ({ count }))
        )
    ),
    GrpcServer.streaming(
      Echo.method.repeat,
      (notes) =>
        Stream.flatMap(
          notes,
          ({ count, text }) =>
            Stream.fromEffectRepeat(Effect.sync(() => ({ text, count: ++state.repeated }))).pipe(
              Stream.take(count),
              Stream.concat(text === "fail" ? Stream.fail(Status.make("NotFound", oddMessage)) : Stream.empty)
            )
        )
    ),
    GrpcServer.streaming(Echo.method.each, (notes) => notes),
    ...GrpcHealth.methods(grpc, Effect.sync(() => state.isServing)),
    ...GrpcReflection.methods(grpc)
  ])
  return { events, state, ...yield* serve((exchange) => grpc.handle(exchange)) }
})
