/**
 * Single requests between members on the peer port that need no member ids: discovery at bootstrap, and a member that
 * asks to join. All other messages between members use `Transport`. A connection carries one request at a time.
 */
import { Context, Deferred, Effect, Layer, Option, Schema } from "effect"
import type { Scope } from "effect"
import * as Connection from "../wire/Connection.ts"
import type { ConnectionError } from "../wire/Connection.ts"
import { FrameType } from "../wire/Frame.ts"
import { unknownId } from "../wire/Handshake.ts"
import { controlBytesMax, controlConnectionsMax, controlMillisMax } from "../Limits.ts"
import { PeerPort } from "./PeerPort.ts"
import type { DialError } from "./PeerPort.ts"

/**
 * The peer did not answer the request. `Unreachable`: the request was not sent, and a later call may succeed (nothing
 * listens at the address, or the member does not serve requests yet). `Failed`: the connection broke, or the deadline
 * passed, after the request was sent. `Refused`: the other side speaks another protocol or another version of it.
 */
export class ControlError extends Schema.TaggedError<ControlError>()("ControlError", {
  reason: Schema.Literals(["Unreachable", "Failed", "Refused"]),
  message: Schema.String,
  /** Nothing came back in time, not even a refusal of the connection. The member may run, and be frozen or cut off. */
  hasTimedOut: Schema.optional(Schema.Boolean),
  cause: Schema.optional(Schema.Defect())
}) {}

/** Sends one request and waits for the answer. After a failure or an interruption, the connection is of no more use. */
export type Exchange = (request: Uint8Array) => Effect.Effect<Uint8Array, ControlError>

export class Control extends Context.Service<Control, {
  /**
   * Sends one request to the peer port at `address` (`host:port`) and waits for the answer, for at most
   * `timeoutMillis`.
   */
  readonly call: (
    address: string,
    request: Uint8Array,
    timeoutMillis: number
  ) => Effect.Effect<Uint8Array, ControlError>

  /**
   * Opens a connection for several requests, which ends with the scope. The other side closes it after `controlMillisMax`
   * without a request. An older member answers only the first one.
   */
  readonly connect?: (address: string) => Effect.Effect<Exchange, ControlError, Scope.Scope>

  /** Answers requests until the scope closes. Requests that arrive before this call are refused. */
  readonly serve: (
    handler: (request: Uint8Array) => Effect.Effect<Uint8Array>
  ) => Effect.Effect<void, never, Scope.Scope>
}>()("@dkv/transport/Control") {
  static readonly layer: Layer.Layer<Control, never, PeerPort> = Layer.effect(
    Control,
    Effect.map(PeerPort, (port) => Control.of({ call: call(port), connect: connect(port), serve: serve(port) }))
  )
}

const call = (port: PeerPort["Service"]): Control["Service"]["call"] => (address, request, timeoutMillis) =>
  Effect.suspend(() => {
    if (request.length > controlBytesMax) {
      return Effect.fail(
        new ControlError({
          reason: "Unreachable",
          message: `a request of ${request.length} bytes was not sent: the limit is ${controlBytesMax} bytes`
        })
      )
    }
    let sent = false
    return connect(port)(address).pipe(
      Effect.flatMap((exchange) => {
        sent = true
        return exchange(request)
      }),
      Effect.scoped,
      Effect.timeoutOrElse({
        duration: timeoutMillis,
        orElse: () =>
          Effect.fail(
            new ControlError({
              reason: sent ? "Failed" : "Unreachable",
              message: `${address}: no answer within ${timeoutMillis} ms`,
              hasTimedOut: true
            })
          )
      })
    )
  })

const connect = (port: PeerPort["Service"]): NonNullable<Control["Service"]["connect"]> =>
  Effect.fnUntraced(function*(address) {
    const connection = yield* Effect.mapError(port.dial(address, hello), fromDial)
    connection.frames.bytesMax = controlBytesMax
    return Effect.fnUntraced(function*(request) {
      yield* connection.send(FrameType.Request, [request]).pipe(
        Effect.andThen(connection.receive),
        Effect.mapError((cause) =>
          new ControlError({ reason: "Failed", message: `${address}: ${cause.message}`, cause })
        )
      )
      if (connection.frames.type !== FrameType.Response) {
        return yield* new ControlError({
          reason: "Failed",
          message: `${address}: sent a frame of type ${connection.frames.type} instead of a response`
        })
      }
      return connection.frames.message
    })
  })

const serve = (port: PeerPort["Service"]): Control["Service"]["serve"] =>
  Effect.fnUntraced(function*(handler) {
    let open = 0
    const closed = yield* Deferred.make<void>()
    yield* Effect.addFinalizer(() => Deferred.succeed(closed, undefined))

    const respond = Effect.fnUntraced(
      function*(connection: Connection.Connection): Effect.fn.Return<void, ConnectionError> {
        connection.frames.bytesMax = controlBytesMax
        yield* connection.receive
        if (connection.frames.type !== FrameType.Request) {
          return yield* Connection.protocolError(`sent a frame of type ${connection.frames.type} instead of a request`)
        }
        const response = yield* handler(connection.frames.message)
        yield* connection.send(FrameType.Response, [response])
      }
    )

    yield* port.accept(["control"], {
      admit: () =>
        open < controlConnectionsMax
          ? undefined
          : {
            reason: "Busy",
            message: `this member already answers ${controlConnectionsMax} requests, try again later`
          },
      run: (_, connection) =>
        Effect.acquireUseRelease(
          Effect.sync(() => open++),
          () =>
            Effect.timeoutOption(respond(connection), controlMillisMax).pipe(
              Effect.repeat({ while: Option.isSome }),
              Effect.asVoid,
              Effect.raceFirst(Deferred.await(closed))
            ),
          () => Effect.sync(() => open--)
        )
    })
  })

const hello = { kind: "control", clusterId: unknownId, from: unknownId, to: unknownId } as const

const fromDial = (error: DialError): ControlError =>
  new ControlError({
    reason: error.reason === "NotAPeer" || error.refusal?.startsWith("Version") === true ? "Refused" : "Unreachable",
    message: error.message,
    cause: error
  })
