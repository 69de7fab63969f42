/** Streams and waiting calls at a member that is cut off from the others. */
import { Election, KV, Lease, Watch } from "@dkv/protocol/internal/etcd"
import { start, world } from "@dkv/fixtures/Members"
import * as FreePorts from "@dkv/testing/FreePorts"
import { MemoryNetwork } from "@dkv/transport"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Queue, Stream } from "effect"
import { bytes, connect, errorOf, text } from "./Clients.ts"

const { campaign, observe, proclaim, resign } = Election.method
const name = bytes("job")
const needsLeader = { metadata: { hasleader: "true" } }

it.live("only the streams that need a leader end when the member is cut off", () =>
  Effect.gen(function*() {
    const network = yield* MemoryNetwork.MemoryNetwork
    const port = yield* FreePorts.one
    const [first] = [yield* start("a", ["a", "b"], port), yield* start("b", ["a", "b"])]
    yield* first.ready
    const { put, streaming, unary } = yield* connect(`127.0.0.1:${port}`)
    for (const ID of [1n, 2n]) yield* unary(Lease.method.leaseGrant, { ID, TTL: 600n })
    const { leader } = yield* unary(campaign, { name, lease: 1n, value: bytes("one") })
    const rival = yield* Effect.forkChild(unary(campaign, { name, lease: 2n }))
    yield* Effect.repeat(unary(KV.method.range, { key: bytes("job/2") }), { until: ({ count }) => count === 1n })
    const seen = yield* Stream.toQueue(streaming(observe, Stream.make({ name })), { capacity: 16 })
    const next = Effect.map(Queue.take(seen), ({ kv }) => text(kv!.value))
    assert.strictEqual(yield* next, "one")
    const renewal = Stream.concat(Stream.make({ ID: 1n }), Stream.never)
    const create = { requestUnion: { case: "createRequest", value: { key: name } } } as const
    const streams = [
      streaming(Lease.method.leaseKeepAlive, renewal, needsLeader),
      streaming(observe, Stream.make({ name }), needsLeader),
      streaming(Watch.method.watch, Stream.make(create), needsLeader)
    ].map((stream) => Stream.map<unknown, Stream.Error<typeof stream>, never, void>(stream, () => {}))
    const ends = yield* Effect.forEach(
      streams,
      Effect.fnUntraced(function*(stream) {
        const pull = yield* Stream.toPull(stream)
        yield* pull
        return yield* Effect.forkChild(errorOf(Stream.runDrain(Stream.fromPull(Effect.succeed(pull)))))
      })
    )

    yield* network.partition(["a:2380"], ["b:2380"])
    for (const end of ends) assert.strictEqual(yield* Fiber.join(end), "Unavailable etcdserver: no leader")
    yield* network.heal
    yield* Effect.eventually(put("healed"))
    yield* unary(proclaim, { leader, value: bytes("two") })
    assert.strictEqual(yield* next, "two")
    yield* unary(resign, { leader })
    assert.strictEqual(text((yield* Fiber.join(rival)).leader!.key), "job/2")
  }).pipe(Effect.provide(world)))
