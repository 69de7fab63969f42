import { Election, KV, Lease, Lock } from "@dkv/protocol/internal/etcd"
import { webOf } from "@dkv/testing/Web"
import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Queue, Stream } from "effect"
import { bytes, errorOf, member, text } from "./Clients.ts"

const name = bytes("job")

const rivals = Effect.gen(function*() {
  const client = yield* member
  for (const ID of [1n, 2n, 255n]) yield* client.unary(Lease.method.leaseGrant, { ID, TTL: 600n })
  const queue = client.unary(KV.method.range, { key: bytes("job/"), rangeEnd: bytes("job0") })
  const untilQueued = (count: bigint) => Effect.repeat(queue, { until: (found) => found.count === count })
  return { ...client, untilQueued }
})

it.live("a lock excludes that of the REST API, and a cancelled call leaves the queue", () =>
  Effect.gen(function*() {
    const { address, unary, untilQueued } = yield* rivals
    const { key } = yield* unary(Lock.method.lock, { name, lease: 255n })
    assert.strictEqual(text(key), "job/ff")
    const web = yield* webOf(address)
    assert.strictEqual(
      (yield* Effect.promise(() => web.ask("POST /v1/locks/job", { lease: 1, tryOnce: true }))).status,
      409
    )
    const impatient = yield* Effect.forkChild(unary(Lock.method.lock, { name, lease: 1n }))
    yield* untilQueued(2n)
    const patient = yield* Effect.forkChild(unary(Lock.method.lock, { name, lease: 2n }))
    yield* untilQueued(3n)
    yield* Fiber.interrupt(impatient)
    yield* untilQueued(2n)
    assert.isUndefined(patient.pollUnsafe())
    yield* unary(Lock.method.unlock, { key })
    assert.strictEqual(text((yield* Fiber.join(patient)).key), "job/2")
  }))

it.live("a call that is cancelled while it looks for its rivals leaves the queue", () =>
  Effect.gen(function*() {
    const { put, unary, watch } = yield* rivals
    yield* unary(Lock.method.lock, { name, lease: 255n })
    // These keys are no rivals, so the call needs several reads to find the holder.
    yield* Effect.forEach(Array.from({ length: 3000 }).keys(), (at) => put(`job/other/${at}`), { concurrency: 500 })
    const { ask, next } = yield* watch()
    yield* ask("createRequest", { key: bytes("job/1") })
    const impatient = yield* Effect.forkChild(unary(Lock.method.lock, { name, lease: 1n }))
    yield* next
    yield* Fiber.interrupt(impatient)
    assert.strictEqual((yield* next).events[0]!.kv!.version, 0n)
  }))

it.live("an observer gets each leader and each value, and only the leader can proclaim", () =>
  Effect.gen(function*() {
    const { streaming, unary, untilQueued } = yield* rivals
    const { campaign, leader: present, observe, proclaim, resign } = Election.method
    assert.strictEqual(yield* errorOf(unary(present, { name })), "Unknown election: no leader")
    const seen = yield* Stream.toQueue(streaming(observe, Stream.make({ name })), { capacity: 16 })
    const next = Effect.map(Queue.take(seen), ({ kv }) => text(kv!.value))
    const { leader } = yield* unary(campaign, { name, lease: 1n, value: bytes("one") })
    assert.strictEqual(yield* next, "one")
    const second = yield* Effect.forkChild(unary(campaign, { name, lease: 2n, value: bytes("two") }))
    yield* untilQueued(2n)
    for (const value of ["a", "b"]) yield* unary(proclaim, { leader, value: bytes(value) })
    yield* unary(resign, { leader })
    yield* Fiber.join(second)
    assert.deepStrictEqual(yield* Effect.replicateEffect(next, 3), ["a", "b", "two"])
    assert.strictEqual(text((yield* unary(present, { name })).kv!.key), "job/2")
    assert.strictEqual(yield* errorOf(unary(proclaim, { leader })), "Unknown election: not leader")
  }))
