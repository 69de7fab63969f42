import { GrpcClient, GrpcServer, Http2Server } from "@dkv/http2"
import { assert, it } from "@effect/vitest"
import { Effect, FiberSet, Queue, Stream } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import * as Net from "node:net"
import { hex, sha256 } from "../src/Bytes.ts"
import * as RemoteCalls from "../src/client/RemoteCalls.ts"
import * as ControlService from "../src/control/ControlService.ts"
import * as Protobuf from "../src/control/Protobuf.ts"
import * as Pb from "../src/gen/ctl/control_pb.ts"
import * as Limits from "../src/Limits.ts"
import { node, type Options, outcome, text, trusting } from "./nodes.ts"
import { alice, bob, grant, passOn, revocation, root, signed, start, stranger } from "./signing.ts"

const served = Effect.fnUntraced(function*(options?: Options) {
  const member = yield* node(options)
  const grpc = yield* GrpcServer.make()
  yield* grpc.add(ControlService.methods(member.calls, () => Effect.succeed({ caller: "test" })))
  const http2 = yield* Http2Server.make
  const run = yield* FiberSet.makeRuntime()
  const server = Net.createServer({ noDelay: true }, (socket) => run(http2.serve(socket, grpc.handle)))
  yield* Effect.acquireRelease(
    Effect.promise(() => once(server.listen(0, "127.0.0.1"), "listening")),
    () => Effect.sync(() => server.close())
  )
  const address = { host: "127.0.0.1", port: (server.address() as Net.AddressInfo).port }
  return { ...member, remote: yield* RemoteCalls.make(address), raw: yield* GrpcClient.make(address) }
})

const reader = <A, E>(stream: Stream.Stream<A, E>) => Effect.map(Stream.toQueue(stream, { capacity: 16 }), Queue.take)

it.effect("BuildTransaction gives a shortest chain, the ended grants, and whether there is access", () =>
  Effect.gen(function*() {
    const { remote } = yield* served()
    const [direct, ...chain] = [grant(root, bob, "/k"), grant(root, alice, "/*", passOn), grant(alice, bob, "/k")]
    yield* remote.putGrants([...chain, direct, grant(root, bob, "/other")])
    const build = ({ publicKey }: typeof bob) =>
      Effect.map(
        remote.buildTransaction(publicKey, { key: "/k", value: undefined }),
        (built) => [built.hasAccess, built.grants, built.invalid, built.revocations]
      )
    assert.deepStrictEqual(yield* build(bob), [true, [direct], [], []])
    yield* remote.putRevocation(revocation(root, direct))
    assert.deepStrictEqual(yield* build(bob), [true, chain, [direct], [revocation(root, direct)]])
    assert.deepStrictEqual([yield* build(root), yield* build(stranger)], [[true, [], [], []], [false, [], [], []]])
  }))

it.effect("ListKeys filters in order, has a limit, and uses the same filters for its tail", () =>
  Effect.gen(function*() {
    const { client, remote } = yield* served()
    const write = (value: string) =>
      Effect.forEach(["/b", "/a/x/1", "/a/x/2", "/a/y"], (key) => client.set(root, key, value))
    const keys = (filters: Array<string>, keysMax = 0) =>
      Stream.runCollect(Stream.map(remote.listKeys({ filters, keysMax }), ({ key }) => key))
    const filters = ["/a/**", "!/a/x/*", "/a/*/2"]
    yield* Effect.andThen(write("1"), client.delete(root, "/a/gone"))
    assert.deepStrictEqual(yield* keys([]), ["/a/x/1", "/a/x/2", "/a/y", "/b"])
    assert.deepStrictEqual(
      [yield* keys(filters), yield* keys(["!/a/**"]), yield* keys(["/b", "/a/y"], 1)],
      [["/a/x/2", "/a/y"], ["/b"], ["/a/y"]]
    )
    assert.strictEqual(yield* outcome(keys(["a"])), "Invalid")
    const next = yield* reader(Stream.map(remote.listKeys({ filters, keysMax: 1, watch: true }), Object.values))
    assert.deepStrictEqual([yield* next, yield* next], [["/a/x/2", hex(sha256("1")), false], ["", "", true]])
    yield* write("2")
    assert.deepStrictEqual([yield* next, yield* next], ["/a/x/2", "/a/y"].map((key) => [key, hex(sha256("2")), true]))
    assert.deepStrictEqual(yield* Effect.andThen(client.delete(root, "/a/y"), next), ["/a/y", "", true])
  }))

it.effect("SubscribeKeyVer sends the present verification, then each change, without the value", () =>
  Effect.gen(function*() {
    const { raw, remote } = yield* served()
    const subscribe = reader(raw.streaming(Pb.ControlService.method.subscribeKeyVer, Stream.succeed({ key: "/list" })))
    const next = yield* subscribe
    assert.isUndefined((yield* next).verification)
    for (const time of [1, 2]) {
      yield* remote.putTransaction(signed(root, "/list", "v".repeat(100_000), [], time))
      for (const { valueHash, verification } of [yield* next, yield* Effect.flatten(subscribe)]) {
        assert.deepStrictEqual([verification?.timestamp, valueHash.length], [BigInt(time), 32])
      }
    }
    assert.strictEqual(text((yield* remote.getKey("/list"))?.value)?.length, 100_000)
    assert.strictEqual(yield* outcome(remote.getKey("")), "Invalid")
  }))

it.effect("a time of 64 bits is refused, and a malformed grant beside a chain is left out", () =>
  Effect.gen(function*() {
    const { raw } = yield* served()
    const given = grant(root, alice, "/k")
    const { key, signature, value } = signed(alice, "/k", "v")
    const put = (timestamp: bigint) => {
      const pool = { signedGrants: [{ body: Buffer.alloc(9) }, Protobuf.writeRule(given)] }
      const verification = { valueSignature: signature, signerPublicKey: alice.publicKey.der, grant: pool, timestamp }
      return raw.unary(Pb.ControlService.method.putTransaction, { transaction: { key, value, verification } })
    }
    for (const time of [0n, 2n ** 48n + BigInt(start), 2n ** 63n, 2n ** 64n - 1n]) {
      assert.strictEqual((yield* Effect.flip(put(time))).code, "InvalidArgument")
    }
    yield* put(BigInt(start))
  }))

it.effect("GetGrants returns more grants than one answer holds", () =>
  Effect.gen(function*() {
    const { calls, remote } = yield* served({ signatures: trusting })
    for (let at = 0; at <= Limits.pageGrants; at++) yield* calls.putGrants([grant(root, alice, `/${at}`)])
    assert.strictEqual((yield* remote.getGrants("valid")).length, Limits.pageGrants + 1)
  }))

it.effect("more watches than one connection holds leave room for calls", () =>
  Effect.gen(function*() {
    const { remote } = yield* served()
    const watches = Array.from({ length: 1100 }, (_, at) => Effect.flatten(reader(remote.subscribeKeyVer(`/${at}`))))
    yield* Effect.all(watches, { concurrency: 100 })
    assert.strictEqual((yield* remote.status).name, "a")
  }))

it.effect("large values leave one by one, and a small one passes them", () =>
  Effect.gen(function*() {
    const { client, remote } = yield* served()
    yield* Effect.all([
      client.set(root, "/large", Buffer.alloc(Limits.largeValueBytes)),
      client.set(root, "/small", "")
    ])
    const answers = yield* Queue.make<string | undefined>()
    const get = (key: string) => Effect.flatMap(remote.getKey(key), (found) => Queue.offer(answers, found?.key))
    yield* Effect.replicateEffect(Effect.forkChild(get("/large")), 3)
    for (let count = 0; count < 3; count++) {
      yield* Effect.replicateEffect(get("/small"), 20)
      assert.notInclude(yield* Queue.takeAll(answers), "/large")
      yield* TestClock.adjust(1)
      assert.strictEqual(yield* Queue.take(answers), "/large")
    }
  }))
