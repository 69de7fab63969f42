import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { Duplex } from "node:stream"
import * as Tls from "node:tls"
import * as Caller from "../src/tcp/Caller.ts"
import * as Limits from "../src/Limits.ts"
import { MemoryNetwork } from "../src/memory/MemoryNetwork.ts"
import * as MemorySocket from "../src/memory/MemorySocket.ts"
import * as SharedPort from "../src/tcp/SharedPort.ts"

/** The first bytes that Node's TLS client writes. */
const helloWith = (ALPNProtocols: Array<string>): Effect.Effect<Buffer> =>
  Effect.callback((resume) => {
    const socket = new Duplex({ read: () => {}, write: (chunk) => resume(Effect.succeed(Buffer.from(chunk))) })
    Tls.connect({ socket, ALPNProtocols, servername: Caller.peerProtocol })
  })

describe("a shared port", () => {
  it.effect("finds members by their frame, by SSH, or by the protocol in their TLS hello", () =>
    Effect.gen(function*() {
      const texts = ["", "SS", "\0", "SSH-2.0", "SEARCH /", "PRI "]
      assert.deepStrictEqual(
        texts.map((text) => Caller.sniff(Buffer.from(text))),
        ["partial", "partial", "member", "member", "client", "client"]
      )
      assert.strictEqual(Caller.sniff(yield* helloWith([])), "client")
      assert.strictEqual(Caller.sniff(yield* helloWith(["h2", "http/1.1"])), "client")
      const hello = yield* helloWith(["h2", Caller.peerProtocol])
      assert.strictEqual(Caller.sniff(hello), "member")
      for (let at = 0; at < hello.length; at++) {
        assert.strictEqual(Caller.sniff(hello.subarray(0, at)), "partial")
        if (at >= 5) assert.notStrictEqual(Caller.sniff(hello.with(at, 0xff)), "partial")
      }
    }))

  it.effect("closes the oldest silent connection at its limit, and the others after a time", () =>
    Effect.gen(function*() {
      const network = yield* MemoryNetwork
      const server = SharedPort.makeSockets(2).members((yield* MemorySocket.listen(network, "a"))!)
      yield* Effect.forkScoped(server.run(() => Effect.never))
      const closed: Array<string> = []
      for (const name of ["member", "first", "second", "third"]) {
        const socket = yield* MemorySocket.dial(network, name, "a")
        const { pull } = yield* socket.reader
        if (name === "member") yield* (yield* socket.writer).write(Uint8Array.of(0))
        yield* Effect.forkScoped(Effect.map(Effect.flip(pull), () => closed.push(name)))
        for (let turn = 0; turn < 10; turn++) yield* TestClock.adjust(1)
      }
      assert.deepStrictEqual(closed, ["first"])
      for (let turn = 0; turn < 3; turn++) yield* TestClock.adjust(Limits.firstBytesMillisMax / 2)
      assert.deepStrictEqual(closed, ["first", "second", "third"])
    }).pipe(Effect.provide(MemoryNetwork.layer)))
})
