/** Serves methods as gRPC, gRPC-Web and Connect. */
import { Monotonic } from "@dkv/base"
import type { DescMessage, DescService, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { Metrics } from "@dkv/telemetry"
import { Effect, FiberSet, Stream } from "effect"
import type { Scope } from "effect"
import { Call, type Method, type Route, type Runtime } from "../calls/Call.ts"
import * as Deadlines from "../calls/Deadlines.ts"
import * as Dialect from "../calls/Dialect.ts"
import { type Exchange, type Headers, ignore, type Listener } from "../exchange/Exchange.ts"
import * as Message from "../calls/Message.ts"
import { MethodCounts } from "../calls/MethodCounts.ts"
import * as Status from "../calls/Status.ts"

export type { Call, Method }

export interface GrpcServer<Peer> {
  /** Serves the methods until the scope closes. Dies if one is served already. */
  readonly add: (methods: ReadonlyArray<Method<Peer>>) => Effect.Effect<void, never, Scope.Scope>
  readonly services: () => ReadonlyArray<DescService>
  /** Whether a request is meant for this server: it has the path of a method, or a content type that only calls have. */
  readonly takes: (headers: Headers) => boolean
  readonly handle: (exchange: Exchange, peer: Peer) => Listener
}

/** A method with one request and one answer. The effect is interrupted by a cancellation and at the deadline. */
export const unary = <I extends DescMessage, O extends DescMessage, Peer>(
  descriptor: Message.Described<I, O>,
  answer: (request: MessageShape<I>, call: Call<Peer>) => Effect.Effect<MessageInitShape<NoInfer<O>>, Status.Status>
): Method<Peer> => ({
  descriptor,
  start: (call, bytes) =>
    call.run(
      Effect.fromResult(Message.decode(descriptor.input, bytes)).pipe(
        Effect.flatMap((request) => answer(request, call)),
        Effect.map((response) => call.reply(Message.encode(descriptor.output, response)))
      )
    )
})

/** A method with a stream on one side or on both. A side without one is a stream of one message. */
export const streaming = <I extends DescMessage, O extends DescMessage, Peer>(
  descriptor: Message.Described<I, O>,
  answer: (
    requests: Stream.Stream<MessageShape<I>, Status.Status>,
    call: Call<Peer>
  ) => Stream.Stream<MessageInitShape<NoInfer<O>>, Status.Status>
): Method<Peer> => ({
  descriptor,
  start: (call, only) => {
    const requests = Stream.mapEffect(
      call.requests ?? Stream.succeed(only),
      (bytes) => Effect.fromResult(Message.decode(descriptor.input, bytes))
    )
    call.run(
      Stream.suspend(() => answer(requests, call)).pipe(
        Stream.runForEach((response) => call.send(Message.encode(descriptor.output, response))),
        Effect.map(() => call.finish())
      )
    )
  }
})

/** Answers a request with an error, in the protocol of its content type. */
export const refuse = (exchange: Exchange, status: Status.Status): Listener => {
  Dialect.finish(Dialect.of(exchange.headers) ?? Dialect.connectJson, exchange, false, status)
  return ignore
}

/** The effects of methods run in the context of the caller, and end with the scope. `metrics` publishes `grpc_server_…`. */
export const make = Effect.fnUntraced(function*<Peer = void>(
  options: { readonly metrics?: boolean } = {}
): Effect.fn.Return<GrpcServer<Peer>, never, Scope.Scope> {
  const runtime: Runtime = { deadlines: yield* Deadlines.make, fork: yield* FiberSet.makeRuntime() }
  const methods = new Map<string | undefined, Method<Peer>>()
  const counts = new WeakMap<Method<Peer>, MethodCounts>()
  const now = yield* Monotonic.reader
  // The calls of one read mostly have the same headers.
  let lastHeaders: Headers | undefined
  let lastRoute: Route<Peer> | undefined
  const addOne = (method: Method<Peer>) => {
    const path = Message.pathOf(method.descriptor)
    return Effect.acquireRelease(
      Effect.suspend(() =>
        methods.has(path)
          ? Effect.die(new Error(`${path} has two handlers`))
          : Effect.succeed(methods.set(path, method))
      ),
      () =>
        Effect.sync(() => {
          methods.delete(path)
          lastHeaders = undefined
        })
    )
  }
  return {
    add: Effect.fnUntraced(function*(added) {
      yield* Effect.forEach(added, addOne, { discard: true })
      if (options.metrics !== true) return
      const publish = yield* Metrics.publisher
      for (const method of added) counts.set(method, new MethodCounts(publish, method.descriptor, now))
    }),
    services: () => [...new Set(Array.from(methods.values(), ({ descriptor }) => descriptor.parent))],
    takes: (headers) =>
      headers === lastHeaders || methods.has(headers.get(":path")) ||
      (Dialect.of(headers)?.kind ?? "connect") !== "connect",
    handle: (exchange, peer) => {
      if (exchange.headers !== lastHeaders) {
        const route = routeOf(exchange, methods.get(exchange.headers.get(":path")))
        if (route === undefined) return ignore
        lastHeaders = exchange.headers
        lastRoute = { ...route, counts: counts.get(route.method) }
      }
      return new Call(exchange, peer, lastRoute!, runtime)
    }
  }
})

/** Undefined if it has refused the request. */
const routeOf = <Peer>(exchange: Exchange, method: Method<Peer> | undefined): Route<Peer> | undefined => {
  const { headers } = exchange
  const unimplemented = (message: string) => Status.make("Unimplemented", message)
  if (headers.get(":method") !== "POST") {
    return void Dialect.refuse(exchange, 405, unimplemented("call this method with POST"), { allow: "POST" })
  }
  const dialect = Dialect.of(headers)
  if (dialect === undefined) {
    return void Dialect.refuse(
      exchange,
      415,
      unimplemented("set the content type: application/json or application/grpc")
    )
  }
  if (dialect.kind === "grpc" && !exchange.isHttp2) {
    return void Dialect.refuse(exchange, 505, unimplemented("gRPC needs HTTP/2: use that, gRPC-Web or Connect"))
  }
  if (method === undefined) return void refuse(exchange, unimplemented(`there is no method ${headers.get(":path")}`))
  const { methodKind } = method.descriptor
  const hasRequestStream = methodKind === "client_streaming" || methodKind === "bidi_streaming"
  if (dialect.kind === "connect" ? methodKind !== "unary" : dialect.kind === "webText" && hasRequestStream) {
    return void Dialect.refuse(
      exchange,
      415,
      unimplemented("this method has a stream: use gRPC, or application/connect+json")
    )
  }
  if (Dialect.isCompressed(dialect, headers)) {
    exchange.extraHeaders = { ...exchange.extraHeaders, "grpc-accept-encoding": "identity" }
    return void refuse(exchange, unimplemented("compressed messages are not accepted: turn compression off"))
  }
  const timeoutMillis = Dialect.timeoutMillisOf(headers)
  if (Number.isNaN(timeoutMillis)) {
    return void refuse(exchange, Status.make("InvalidArgument", "the timeout is malformed"))
  }
  return { method, dialect, timeoutMillis, hasRequestStream }
}
