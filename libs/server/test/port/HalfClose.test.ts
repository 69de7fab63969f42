/**
 * Clients that close their sending side after their last request, and clients that send a request when their connection
 * is about to be closed.
 */
import { BatchReply, BatchRequest, Bytes, Frame, Hello, Limits } from "@dkv/protocol"
import { Limits as ServerLimits } from "@dkv/server"
import { NodeSocket } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Net from "node:net"
import { breathing, callOver, dial, open, said, status, until, untilAlone } from "../Ports.ts"

const put = BatchRequest.encode({
  id: 7,
  consistency: "linearizable",
  timeoutMillis: 1000,
  operations: [{ _tag: "Put", key: Bytes.utf8("k"), value: Bytes.utf8("v") }]
})

describe("a client that closes its sending side still gets its reply", () => {
  it.live("over HTTP", () =>
    Effect.gen(function*() {
      const port = yield* open({ node: { readBarrier: () => Effect.as(breathing, 1) } })
      const peer = yield* dial(port)
      peer.socket.end("GET /readyz HTTP/1.1\r\nhost: me\r\n\r\n")
      yield* until(() => peer.isClosed)
      assert.match(said(peer), /^HTTP\/1.1 200 OK.*ok\n$/s)
    }).pipe(Effect.scoped))

  it.live("over the native protocol", () =>
    Effect.gen(function*() {
      const write = () => Effect.as(breathing, [{ _tag: "Put" as const, revision: 2 }])
      const peer = yield* dial(yield* open({ kv: { write } }))
      peer.socket.write(Hello.encodeClient("batch"))
      peer.socket.end(put)
      yield* until(() => peer.isClosed)
      const { consumed } = Hello.decodeServer(peer.received, "batch")!
      const answers: Array<number> = []
      new Frame.Decoder(Limits.replyBytesMax).push(peer.received.subarray(consumed), (frame) => {
        const reply = BatchReply.decode(frame)
        if ("_tag" in reply && reply._tag === "Reply") answers.push(reply.id)
      })
      assert.deepStrictEqual(answers, [7])
    }).pipe(Effect.scoped))

  it.live("for admin calls", () =>
    Effect.gen(function*() {
      const isAsked = yield* Deferred.make<void>()
      const answer = Deferred.succeed(isAsked, undefined).pipe(Effect.andThen(breathing), Effect.as(status))
      const port = yield* open({ node: { status: answer } })
      const raw = Net.connect({ port: port.addresses[0]!.port, host: "127.0.0.1", allowHalfOpen: true })
      const client = yield* callOver(yield* NodeSocket.fromDuplex(Effect.succeed(raw)))
      const asked = yield* Effect.forkChild(client.Status())
      yield* Deferred.await(isAsked)
      raw.end()
      assert.strictEqual((yield* Fiber.join(asked)).term, status.term)
    }).pipe(Effect.scoped))
})

describe("a client that has disconnected", () => {
  it.effect("does not keep its connection until its calls have replies", () =>
    Effect.gen(function*() {
      const port = yield* open()
      const peer = yield* dial(port)
      peer.socket.write(Hello.encodeClient("batch"))
      peer.socket.write(put)
      yield* until(() => peer.received.length > 0)
      peer.socket.destroy()
      yield* untilAlone(port, 5_000)
    }).pipe(Effect.scoped))
})

describe("an HTTP connection without a request", () => {
  it.effect("is closed later than announced, so that a request in time gets its reply", () =>
    Effect.gen(function*() {
      const peer = yield* dial(yield* open())
      const request = "GET /version HTTP/1.1\r\nhost: me\r\n\r\n"
      peer.socket.write(request)
      yield* until(() => said(peer).includes("etcdserver"))
      assert.include(said(peer), `Keep-Alive: timeout=${ServerLimits.httpIdleMillis / 1000}`)
      for (let millis = 0; millis < ServerLimits.httpIdleMillis; millis += 500) yield* TestClock.adjust(500)
      peer.socket.write(request)
      yield* until(() => said(peer).split("etcdserver").length === 3 || peer.isClosed)
      assert.isFalse(peer.isClosed)
    }).pipe(Effect.scoped))
})
