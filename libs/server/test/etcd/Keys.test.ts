/** What the comparison with etcd does not reach: sizes, renewals, alarms, and a member that is behind. */
import type { Kv } from "@dkv/kv"
import { KV, Lease, Maintenance } from "@dkv/protocol/internal/etcd"
import { webOf } from "@dkv/testing/Web"
import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { portOver } from "../HttpPorts.ts"
import { bytes, connect, errorOf, member } from "./Clients.ts"

const mebibyte = 1024 * 1024

it.live("a request that is too large gets the errors of etcd", () =>
  Effect.gen(function*() {
    const { put } = yield* member
    yield* put("k", "x".repeat(1.5 * mebibyte - 100))
    assert.strictEqual(
      yield* errorOf(put("k", "x".repeat(1.5 * mebibyte))),
      "InvalidArgument etcdserver: request is too large"
    )
    assert.match(
      yield* errorOf(put("k", "x".repeat(2 * mebibyte))),
      /^ResourceExhausted grpc: received message larger than max/
    )
  }))

it.live("a range, a transaction and a delete return more keys than are kept in memory", () =>
  Effect.gen(function*() {
    const { address, put } = yield* member
    const { ok } = yield* webOf(address)
    const keys = Array.from({ length: 36 }, (_, at) => `k${10 + at}`)
    for (const key of keys) yield* put(key, key.padEnd(mebibyte, "x"))
    const all = { key: btoa("k"), range_end: btoa("l") }
    const check = (kvs: ReadonlyArray<{ key: string; value: string }>, expected = keys) =>
      assert.deepStrictEqual(
        kvs.map(({ key, value }) => [atob(key), atob(value.slice(0, 4)), Buffer.byteLength(value, "base64")]),
        expected.map((key) => [key, key, mebibyte])
      )
    yield* Effect.promise(async () => {
      const page = await ok("POST /v3/kv/range", { ...all, limit: 35, sort_order: "DESCEND" })
      check(page.kvs, keys.slice(1).reverse())
      assert.deepInclude(page, { count: "36", more: true })
      const removal = { request_txn: { success: [{ request_delete_range: { ...all, prev_kv: true } }] } }
      const { responses } = await ok("POST /v3/kv/txn", { success: [{ request_range: { ...all, limit: 5 } }, removal] })
      check(responses[0].response_range.kvs, keys.slice(0, 5))
      check(responses[1].response_txn.responses[0].response_delete_range.prev_kvs)
    })
  }), 120_000)

it.live("a serializable read sees what the member has acknowledged, and else needs no leader", () =>
  Effect.gen(function*() {
    const asked: Array<unknown> = []
    let applied = 4
    const kv: Partial<Kv.Kv["Service"]> = {
      revision: Effect.sync(() => applied),
      write: () => Effect.succeed([{ _tag: "Put", revision: 5 }]),
      read: (_, { consistency }) => {
        asked.push(consistency)
        return Effect.succeed([{ _tag: "Range", revision: applied, kvs: [], more: false }])
      }
    }
    const { put, unary } = yield* connect((yield* portOver({ kv })).address)
    const read = unary(KV.method.range, { key: bytes("k"), serializable: true })
    yield* read
    yield* put("k")
    yield* read
    applied = 5
    yield* read
    assert.deepStrictEqual(asked, ["stale", "linearizable", "stale"])
  }))

it.live("leases are renewed in the order of the requests, and one that does not exist has the time 0", () =>
  Effect.gen(function*() {
    const { streaming, unary } = yield* member
    const { ID, TTL } = yield* unary(Lease.method.leaseGrant, { TTL: -1n })
    assert.strictEqual(TTL, 2n)
    yield* unary(Lease.method.leaseGrant, { ID: -5n, TTL: 9_000_000_000n })
    const ids = [-5n, 0n, 7n, -5n]
    const answers = yield* Stream.runCollect(
      streaming(Lease.method.leaseKeepAlive, Stream.fromIterable(ids.map((ID) => ({ ID }))))
    )
    assert.deepStrictEqual(
      answers.map(({ ID, TTL }) => [ID, TTL]),
      ids.map((id) => [id, id < 0n ? 9_000_000_000n : 0n])
    )
    assert.strictEqual(
      yield* errorOf(unary(Lease.method.leaseGrant, { ID: ID + 1n, TTL: 9_000_000_001n })),
      "OutOfRange etcdserver: too large lease TTL"
    )
  }))

it.live("an alarm stops puts, shows in the status, and can be disarmed once", () =>
  Effect.gen(function*() {
    const { put, unary } = yield* member
    const { alarm, status } = Maintenance.method
    const memberID = (yield* unary(status, {})).header!.memberId
    yield* unary(alarm, { action: 1, memberID, alarm: 1 })
    assert.strictEqual(yield* errorOf(put("k")), "ResourceExhausted etcdserver: mvcc: database space exceeded")
    assert.deepStrictEqual((yield* unary(status, {})).errors, [`memberID:${memberID} alarm:NOSPACE `])
    for (const count of [1, 0]) assert.lengthOf((yield* unary(alarm, { action: 2, memberID, alarm: 1 })).alarms, count)
    yield* put("k")
  }))
