import { Address } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Queue, Result } from "effect"
import { TestClock } from "effect/testing"
import * as Net from "node:net"
import * as Os from "node:os"
import * as Cipher from "../../src/wire/Cipher.ts"
import { Writer } from "../../src/Bytes.ts"
import * as KeyRing from "../../src/wire/KeyRing.ts"
import * as Limits from "../../src/wire/Limits.ts"
import * as NodeHosts from "../../src/wire/NodeHosts.ts"
import * as NodeNetwork from "../../src/wire/NodeNetwork.ts"
import * as SealedWire from "../../src/wire/SealedWire.ts"
import { Wire } from "../../src/wire/Wire.ts"

const cluster = Buffer.from("root")
const hasIpv6 = Object.values(Os.networkInterfaces()).flat().some((each) => each?.address === "::1")

/** It returns the first message of each channel. */
const start = (name: string, network = NodeNetwork.layer({ listen: "127.0.0.1:0" })) =>
  Layer.build(Layer.provide(SealedWire.layer({ name, cluster }), [network, KeyRing.layerNone])).pipe(
    Effect.map(Context.get(Wire)),
    Effect.tap((wire) => wire.onChannel("tree", ({ receive, send }) => Effect.flatMap(receive, send)))
  )

const echo = (from: Wire["Service"], to: Wire["Service"], message = Buffer.of(1)) =>
  Effect.gen(function*() {
    const channel = yield* from.dial(to.self.address, "tree")
    yield* channel.send(message)
    assert.isTrue(message.equals(yield* channel.receive))
    assert.equal(channel.peer, to.self.name)
    assert.include((yield* Effect.flip(channel.receive)).message, "closed")
  })

/** Connects and sends bytes. The result waits until the server has closed the connection. */
const connect = (wire: Wire["Service"], bytes: Uint8Array) =>
  Effect.callback<Effect.Effect<unknown>>((resume) => {
    const socket = Net.connect(
      Address.parse(wire.self.address)!,
      () => resume(Effect.succeed(Effect.promise(() => closed)))
    )
    const closed = new Promise((resolve) => socket.on("error", resolve).on("close", resolve))
    socket.resume().write(bytes)
  })

describe("the network on sockets", () => {
  for (const host of ["127.0.0.1", "localhost", "[::1]"]) {
    it.effect.skipIf(host === "[::1]" && !hasIpv6)(
      `carries packets and the largest message on one port of ${host}`,
      () =>
        Effect.gen(function*() {
          const network = NodeNetwork.layer({ listen: `${host}:0` })
          const [a, b] = [yield* start("a", network), yield* start("b", network)]
          const answers = yield* Queue.unbounded<string>()
          yield* a.onPacket("tree", ({ name }, payload) => Queue.offerUnsafe(answers, `${name} ${payload[0]}`))
          yield* b.onPacket("tree", ({ address }, payload) => b.send(address, "tree", payload))
          a.send(b.self.address, "tree", Buffer.of(7))
          assert.equal(yield* Queue.take(answers), "b 7")
          yield* echo(yield* start("c", NodeNetwork.layerDialOnly), b, Buffer.alloc(Limits.messageBytesMax, "abc"))
        })
    )
  }

  it.effect("reports a port that is taken, and frees its own with its scope", () =>
    Effect.gen(function*() {
      const again = ({ self }: Wire["Service"]) => start("b", NodeNetwork.layer({ listen: self.address }))
      yield* again(
        yield* Effect.scoped(
          Effect.tap(
            start("a"),
            (a) => Effect.map(Effect.flip(again(a)), ({ message }) => assert.include(message, "another program uses"))
          )
        )
      )
    }))

  it.effect("stays on loopback without a ring", () =>
    Effect.gen(function*() {
      const a = yield* start("a")
      const port = Address.parse(a.self.address)!.port
      const errors = [
        yield* Effect.flip(start("b", NodeNetwork.layer({ listen: `:${port}` }))),
        yield* Effect.flip(a.dial(`0.0.0.0:${port}`, "tree")),
        yield* Effect.flip(NodeHosts.resolve("::ffff:192.0.2.1", true))
      ]
      for (const { message } of errors) assert.match(message, /not a loopback address.*key ring/)
    }))

  it("advertises the only address of the machine, and does not guess among several", () => {
    const choose = (host: string, advertise: string | undefined, ...own: Array<string>) =>
      Result.merge(
        Result.map(NodeHosts.advertised(host, advertise, () => ["127.0.0.1", "fe80::1", ...own]), Address.format)
      )
    assert.equal(choose("0.0.0.0", undefined, "192.0.2.1", "fd00::1"), "192.0.2.1:0")
    assert.equal(choose("::", undefined, "fd00::1"), "[fd00::1]:0")
    assert.include(choose("::", undefined, "192.0.2.1", "192.0.2.2"), "found: 192.0.2.1, 192.0.2.2")
    assert.include(choose("0.0.0.0", undefined, "fd00::1"), "listen on [::]")
    assert.include(choose("0.0.0.0", "fd00::1"), "listen on [::]")
    assert.equal(choose("::", "a.example"), "a.example:0")
    assert.equal(choose("::", "[fd00::1]:7"), "[fd00::1]:7")
    assert.include(choose("::", "0.0.0.0:7"), "cannot reach")
    assert.include(choose("::", "http://a:7"), "write HOST:PORT")
  })

  it.effect("closes the oldest of too many silent connections, and the others after a time", () =>
    Effect.gen(function*() {
      const a = yield* start("a")
      const closed = yield* Effect.replicateEffect(connect(a, Buffer.of()), Limits.handshakesMax)
      yield* echo(a, a)
      yield* closed[0]!
      yield* TestClock.adjust(Limits.handshakeMillisMax)
      yield* Effect.all(closed)
    }))

  it.effect("closes a connection at once that sends another protocol, or a large message before it is authenticated", () =>
    Effect.gen(function*() {
      const a = yield* start("a")
      const { id } = Cipher.secrets(() => [], cluster)()[0]!
      yield* yield* connect(a, Buffer.from("GET / HTTP/1.1\r\n"))
      yield* yield* connect(
        a,
        new Writer().uint(1, Cipher.version).uint(4, id).raw(Buffer.alloc(32)).uint(4, 1000).finish()
      )
    }))
})
