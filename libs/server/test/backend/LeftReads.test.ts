/** A read stops in the store when its caller has left, on each protocol. */
import { GrpcServer } from "@dkv/http2"
import type { Kv } from "@dkv/kv"
import { BatchRequest, Bytes, Hello, KeyBounds } from "@dkv/protocol"
import { V1 } from "@dkv/protocol/grpc"
import { Apis, Backend } from "@dkv/server"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import * as Http2 from "node:http2"
import * as Caller from "../../src/auth/Caller.ts"
import { backendOver } from "../Backends.ts"
import { portOver } from "../HttpPorts.ts"
import { dial, open, until } from "../Ports.ts"

const scan = { _tag: "Range", ...KeyBounds.ofPrefix(Bytes.empty), limit: 0, reverse: false } as const

/** A store whose reads never end. `stopsAfter` waits for a read, lets its caller leave, and waits until it has stopped. */
const endless = () => {
  let running = 0
  const kv: Partial<Kv.Kv["Service"]> = {
    read: () =>
      Effect.acquireUseRelease(Effect.sync(() => running++), () => Effect.never, () => Effect.sync(() => running--))
  }
  const stopsAfter = Effect.fnUntraced(function*(leave: () => void) {
    yield* until(() => running > 0)
    assert.strictEqual(running, 1)
    leave()
    yield* until(() => running === 0)
  })
  return { kv, stopsAfter }
}

const overHttp2 = Effect.fnUntraced(function*(kv: Partial<Kv.Kv["Service"]>, headers: Http2.OutgoingHttpHeaders) {
  const { address } = yield* portOver({ kv })
  const session = yield* Effect.acquireRelease(
    Effect.sync(() => Http2.connect(`http://${address}`)),
    (session) => Effect.sync(() => session.destroy())
  )
  return session.request(headers)
})

const list = { ...V1.DkvAPI.method.get, name: "List" } as typeof V1.DkvAPI.method.get

/** Adds a gRPC method that reads a range. */
const listing = Apis.layerExtensions(Layer.effectDiscard(Effect.gen(function*() {
  const backend = yield* Backend.Backend
  yield* (yield* Apis.Endpoints).grpc.add([
    GrpcServer.unary(
      list,
      (_, call) =>
        Effect.flatMap(
          Apis.callsOf(backend, call),
          ({ keys }) => Effect.as(Effect.mapError(keys.run(scan), Apis.statusOf), { value: "" })
        )
    )
  ])
})))

const grpcList = { ":method": "POST", ":path": "/dkv.v1.DkvAPI/List", "content-type": "application/grpc" }
const emptyMessage = new Uint8Array(5)

describe("a read stops", () => {
  it.live("when its native connection is closed", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const { socket } = yield* dial(yield* open({ kv }))
      socket.write(Hello.encodeClient("batch"))
      socket.write(BatchRequest.encode({ id: 1, consistency: "stale", timeoutMillis: 100_000, operations: [scan] }))
      yield* stopsAfter(() => socket.resetAndDestroy())
    }))

  it.live("when its connection of HTTP/1.1 is closed", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const { socket } = yield* dial((yield* portOver({ kv })).port)
      socket.write("GET /v1/kv HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n")
      yield* stopsAfter(() => socket.resetAndDestroy())
    }))

  it.live("when its REST request over HTTP/2 is cancelled", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const request = yield* overHttp2(kv, { ":path": "/v1/kv" })
      yield* stopsAfter(() => request.close(Http2.constants.NGHTTP2_CANCEL))
    }))

  it.live("when its gRPC call is cancelled", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const request = (yield* overHttp2(kv, grpcList)).end(emptyMessage)
      yield* stopsAfter(() => request.close(Http2.constants.NGHTTP2_CANCEL))
    }).pipe(Effect.provide(listing)))

  it.live("at the deadline of its gRPC call", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const request = yield* overHttp2(kv, { ...grpcList, "grpc-timeout": "1S" })
      request.end(emptyMessage)
      yield* stopsAfter(() => request.resume())
    }).pipe(Effect.provide(listing)))

  it.live("when the caller of a stream is interrupted", () =>
    Effect.gen(function*() {
      const { kv, stopsAfter } = endless()
      const { keys } = (yield* backendOver(kv)).as(Caller.program)
      const caller = yield* Effect.forkChild(Stream.runDrain(keys.stream(scan)))
      yield* stopsAfter(() => caller.interruptUnsafe())
    }))
})
