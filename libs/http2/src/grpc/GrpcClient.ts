/** A gRPC client for one server. It connects at the first call, and again when its connection has ended. */
import type { DescMessage, MessageInitShape, MessageShape } from "@bufbuild/protobuf"
import { Duration, Effect, Latch, Stream } from "effect"
import type { Scope } from "effect"
import * as Net from "node:net"
import * as Tls from "node:tls"
import { ClientCall, type Events } from "../calls/ClientCall.ts"
import { ClientConnection } from "../connection/ClientConnection.ts"
import { Collector } from "../frames/Collector.ts"
import * as Deadlines from "../calls/Deadlines.ts"
import * as Envelope from "../calls/Envelope.ts"
import { type Fields, HeaderBlock } from "../hpack/HeaderBlock.ts"
import { Inbox } from "../calls/Inbox.ts"
import * as Limits from "../Limits.ts"
import { Account } from "../exchange/Memory.ts"
import * as Message from "../calls/Message.ts"
import * as Status from "../calls/Status.ts"
import * as Ticker from "../connection/Ticker.ts"

export interface Options {
  readonly host: string
  readonly port: number
  /** Use TLS with these options of Node. */
  readonly tls?: Tls.ConnectionOptions | undefined
  /** A call with a larger answer fails with `ResourceExhausted`. Default `Limits.messageBytesMax`. */
  readonly messageBytesMax?: number | undefined
}

export interface CallOptions {
  /** Default: none. */
  readonly timeout?: Duration.Input | undefined
  readonly metadata?: Fields | undefined
}

/** Sends one encoded request, and calls back with the encoded answer or a status. Returns how to cancel the call. */
export type Prepared = (request: Uint8Array, done: (result: Uint8Array | Status.Status) => void) => () => void

/** An interruption cancels a call. */
export interface GrpcClient {
  readonly unary: <I extends DescMessage, O extends DescMessage>(
    method: Message.Described<I, O>,
    request: MessageInitShape<NoInfer<I>>,
    options?: CallOptions
  ) => Effect.Effect<MessageShape<O>, Status.GrpcError>
  /** A side without a stream is a stream of one message. */
  readonly streaming: <I extends DescMessage, O extends DescMessage, E, R>(
    method: Message.Described<I, O>,
    requests: Stream.Stream<MessageInitShape<NoInfer<I>>, E, R>,
    options?: CallOptions
  ) => Stream.Stream<MessageShape<O>, Status.GrpcError | E, R>
  /** The unary method `/package.Service/Method` for many calls, without fibers and codecs. */
  readonly prepare: (path: string, options?: CallOptions) => Prepared
}

const cancelled = Status.make("Canceled", "the call was cancelled")

const toError = (status: Status.Status): Status.GrpcError => new Status.GrpcError(status)

export const make = Effect.fnUntraced(function*(target: Options): Effect.fn.Return<GrpcClient, never, Scope.Scope> {
  const { messageBytesMax = Limits.messageBytesMax } = target
  const connect = yield* connector(target)
  const deadlines = yield* Deadlines.make

  const begin = (timeoutMillis: number, events: Events): ClientCall | undefined => {
    const connection = connect()
    if (connection === undefined) return void events.done(Status.make("Unavailable", "the client is closed"))
    const done: Events["done"] = (status) => {
      deadlines.remove(call)
      events.done(status)
    }
    const call = new ClientCall(connection, timeoutMillis === Infinity ? events : { ...events, done })
    if (timeoutMillis !== Infinity) deadlines.add(call, timeoutMillis)
    call.start()
    return call
  }

  const prepare: GrpcClient["prepare"] = (path, options) => {
    const head = headOf(target, path, options)
    const timeoutMillis = millisOf(options)
    return (request, done) => {
      const body = new Collector()
      const call: ClientCall | undefined = begin(timeoutMillis, {
        opened: (stream) => {
          stream.begin(head, false)
          stream.endWith(Envelope.wrap(request))
        },
        data: (bytes) => {
          body.add(bytes)
          if (body.size > messageBytesMax + Envelope.headBytes) call?.finish(Envelope.largerThan(messageBytesMax))
        },
        done: (status) => done(status ?? Envelope.only(body.take(), messageBytesMax))
      })
      return () => call?.finish(cancelled)
    }
  }

  const unary: GrpcClient["unary"] = (method, request, options) =>
    Effect.callback<Uint8Array, Status.Status>((resume) =>
      Effect.sync(
        prepare(Message.pathOf(method), options)(
          Message.encode(method.input, request),
          (result) => resume(result instanceof Uint8Array ? Effect.succeed(result) : Effect.fail(result))
        )
      )
    ).pipe(
      Effect.retry({ while: (status) => status === Status.refused, times: Limits.refusedRetriesMax }),
      Effect.flatMap((bytes) => Effect.fromResult(Message.decode(method.output, bytes))),
      Effect.mapError(toError)
    )

  const streaming: GrpcClient["streaming"] = (method, requests, options) =>
    Stream.unwrap(Effect.gen(function*() {
      const writable = Latch.makeUnsafe()
      const inbox = new Inbox((_, isFull) => call?.stream?.setPaused(isFull), messageBytesMax)
      const events: Events = {
        opened: (stream) => {
          stream.begin(headOf(target, Message.pathOf(method), options), false)
          writable.openUnsafe()
        },
        data: (bytes) => inbox.add(bytes),
        drained: () => writable.openUnsafe(),
        done: (status) => inbox.end(status)
      }
      const call: ClientCall | undefined = yield* Effect.acquireRelease(
        Effect.sync(() => begin(millisOf(options), events)),
        (call) => Effect.sync(() => call?.finish(cancelled))
      )
      const sending = Stream.runForEach(requests, (request) =>
        Effect.map(writable.await, () => {
          if (!call?.stream?.write(Envelope.wrap(Message.encode(method.input, request)))) writable.closeUnsafe()
        })).pipe(Effect.andThen(writable.await), Effect.map(() => call?.stream?.end()))
      return inbox.messages.pipe(
        Stream.mapError(toError),
        // Before `mapEffect`, which splits the batches.
        Stream.mergeEffect(sending),
        Stream.mapEffect((bytes) =>
          Effect.mapErrorEager(Effect.fromResult(Message.decode(method.output, bytes)), toError)
        )
      )
    }))

  return { prepare, streaming, unary }
})

/** Returns a function for the connection in use. After the scope has closed, there is none. */
const connector = Effect.fnUntraced(function*({ host, port, tls }: Options) {
  const ticker = yield* Ticker.make
  const run = Effect.runForkWith(yield* Effect.context<never>())
  let current: ClientConnection | undefined
  let isClosed = false
  yield* Effect.addFinalizer(() => Effect.sync(() => isClosed = true))
  return (): ClientConnection | undefined => {
    if (isClosed) return undefined
    if (current?.isUsable === true) return current
    const socket = tls === undefined
      ? Net.connect({ host, port })
      : Tls.connect({ host, port, ...Net.isIP(host) === 0 && { servername: host }, ...tls, ALPNProtocols: ["h2"] })
    const connection = new ClientConnection(socket.setNoDelay().setKeepAlive(true, Limits.stallMillis), {
      account: new Account(),
      onClosed: (_, defect) => {
        ticker.remove(connection)
        if (defect !== undefined) run(Effect.logError("the callback of a gRPC call failed", defect))
      }
    })
    ticker.add(connection)
    return current = connection
  }
})

const millisOf = (options: CallOptions | undefined): number =>
  options?.timeout === undefined ? Infinity : Math.max(0, Math.ceil(Duration.toMillis(options.timeout)))

const headOf = ({ host, port, tls }: Options, path: string, options: CallOptions | undefined): HeaderBlock => {
  const millis = millisOf(options)
  return new HeaderBlock({
    ":method": "POST",
    ":scheme": tls === undefined ? "http" : "https",
    ":path": path,
    ":authority": `${Net.isIPv6(host) ? `[${host}]` : host}:${port}`,
    "content-type": "application/grpc",
    te: "trailers",
    // The field has at most eight digits.
    ...millis < 1e10 && { "grpc-timeout": millis < 1e8 ? `${millis}m` : `${Math.ceil(millis / 1000)}S` },
    ...options?.metadata
  })
}
