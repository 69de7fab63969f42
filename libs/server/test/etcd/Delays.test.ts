/** Calls at a member whose store is slow, or is behind when it loses its leader. */
import type { Kv } from "@dkv/kv"
import { KV, Lease, Lock } from "@dkv/protocol/internal/etcd"
import { RaftError } from "@dkv/raft"
import { start, world } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { portOver } from "../HttpPorts.ts"
import { bytes, connect, errorOf, text } from "./Clients.ts"

type Store = Kv.Kv["Service"]

/** A client of a real store in which some methods are replaced. */
const memberWith = Effect.fnUntraced(function*(replace: (kv: Store) => Partial<Store>) {
  const { kv } = yield* (yield* start("a")).ready
  return yield* connect((yield* portOver({ kv: { ...kv, ...replace(kv) } })).address)
})

it.live("a call for a lock that is cancelled while its key is written frees the lock, unless its lease held it before", () =>
  Effect.gen(function*() {
    const [written, answered] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
    const { unary } = yield* memberWith((kv) => ({
      transact: (all, options) => Effect.tap(kv.transact!(all, options), Effect.andThen(written.open, answered.await))
    }))
    for (const ID of [1n, 2n]) yield* unary(Lease.method.leaseGrant, { ID, TTL: 600n })
    const lock = (lease: bigint) => unary(Lock.method.lock, { name: bytes("job"), lease })
    const queue = Effect.map(
      unary(KV.method.range, { key: bytes("job/"), rangeEnd: bytes("job0") }),
      ({ kvs }) => kvs.map(({ key }) => text(key)).join()
    )
    const cancelEarly = Effect.fnUntraced(function*(lease: bigint) {
      yield* Effect.andThen(written.close, answered.close)
      const call = yield* Effect.forkChild(lock(lease))
      yield* written.await
      yield* Fiber.interrupt(call)
      // The member has the cancellation when it answers a later call of the same connection.
      yield* unary(Lease.method.leaseLeases, {})
      yield* answered.open
    })
    yield* cancelEarly(1n)
    yield* lock(2n)
    for (const lease of [2n, 1n]) yield* cancelEarly(lease)
    assert.strictEqual(yield* Effect.repeat(queue, { until: (keys) => !keys.includes("job/1") }), "job/2")
  }).pipe(Effect.provide(world)))

it.live("a stream of watchers goes on if the member loses its leader before it has applied its own writes", () =>
  Effect.gen(function*() {
    const noLeader = Effect.fail(new RaftError({ reason: "NoLeader", message: "there is no leader" }))
    const { put, watch } = yield* memberWith(({ watches }) => ({
      revision: Effect.succeed(1),
      watches: {
        open: Effect.map(watches!.open, (stream) => ({
          ...stream,
          begin: (all, options) => options.stale === true ? stream.begin(all, options) : noLeader,
          requestProgress: (options) => options.stale === true ? stream.requestProgress!(options) : noLeader
        }))
      }
    }))
    const revision = yield* put("k")
    const { ask } = yield* watch()
    assert.deepInclude(yield* ask("createRequest", { key: bytes("k") }), { created: true, canceled: false })
    assert.strictEqual((yield* ask("progressRequest")).header!.revision, revision)
  }).pipe(Effect.provide(world)))

it.live("the revision in headers does not fall after a compaction through a member that is behind", () =>
  Effect.gen(function*() {
    const { kv } = yield* (yield* start("a")).ready
    const direct = yield* connect((yield* portOver({ kv })).address)
    const { unary } = yield* connect((yield* portOver({ kv: { ...kv, revision: Effect.succeed(1) } })).address)
    const revision = yield* direct.put("k")
    assert.strictEqual((yield* unary(KV.method.compact, { revision })).header!.revision, revision)
    assert.strictEqual((yield* unary(Lease.method.leaseLeases, {})).header!.revision, revision)
  }).pipe(Effect.provide(world)))

it.live("a port closes while a cancelled call leaves the queue of a lock", () =>
  Effect.gen(function*() {
    const { kv } = yield* (yield* start("a")).ready
    const leaving = Latch.makeUnsafe()
    const scope = yield* Scope.fork(yield* Effect.scope)
    const write = () => Effect.andThen(leaving.open, Effect.never)
    const { unary } = yield* connect((yield* Scope.provide(portOver({ kv: { ...kv, write } }), scope)).address)
    const lock = unary(Lock.method.lock, { name: bytes("job") })
    yield* lock
    const call = yield* Effect.forkChild(lock)
    const queue = unary(KV.method.range, { key: bytes("job/"), rangeEnd: bytes("job0") })
    yield* Effect.repeat(queue, { until: ({ count }) => count === 2n })
    yield* Fiber.interrupt(call)
    yield* leaving.await
    yield* Scope.close(scope, Exit.void)
    assert.match(yield* errorOf(queue), /^Unavailable /)
  }).pipe(Effect.provide(world)))
