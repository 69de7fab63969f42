/** What a request for a lock leaves behind, and what it answers without a cluster. */
import type { Kv } from "@dkv/kv"
import { RaftError } from "@dkv/raft"
import { start, world } from "@dkv/fixtures/Members"
import { assert, expect, it } from "@effect/vitest"
import { Effect, Exit, Latch, Scope } from "effect"
import * as Http from "node:http"
import { type Web, webOf } from "@dkv/testing/Web"
import { onBothVersions, portOver } from "../HttpPorts.ts"

const lineOf = async ({ ok }: Web): Promise<Array<number>> =>
  (await ok("GET /v1/kv?prefix=a/&sortBy=createRevision")).kvs.map(({ lease }: any) => lease)

onBothVersions((test) => {
  test("of many single tries one takes the lock, and the others write nothing", async (web) => {
    const { ask, ok, status } = web
    const ids = Array.from({ length: 20 }, (_, at) => at + 1)
    for (const id of ids) await ok("POST /v1/leases", { id, ttl: "1h" })
    // This one is below the name, but another lock.
    const inner = await ok("POST /v1/locks/a/b", { lease: 1, tryOnce: true })
    const answers = await Promise.all(ids.map((lease) => ask("POST /v1/locks/a", { lease, tryOnce: true })))
    assert.deepStrictEqual(answers.map(({ status }) => status).sort(), [200, ...Array(19).fill(409)])
    const holder = answers.find(({ status }) => status === 200)!.json
    assert.deepStrictEqual(await ok("GET /v1/locks/a"), holder)
    assert.deepStrictEqual([(await ok("GET /v1/kv")).revision, await lineOf(web)], [inner.token + 1, [1, holder.lease]])

    const [waiter, other] = ids.filter((id) => id !== holder.lease)
    assert.strictEqual(await status("POST /v1/locks/a", { lease: waiter, wait: "0s" }), 409)
    assert.deepStrictEqual(await ok("POST /v1/locks/a", { lease: holder.lease, tryOnce: true }), holder)
    assert.strictEqual(await status("POST /v1/locks/a", { lease: waiter, tryOnce: true }), 409)
    await ok(`DELETE /v1/locks/a?lease=${holder.lease}`)
    assert.strictEqual(await status("POST /v1/locks/a", { lease: other, tryOnce: true }), 200)
    assert.strictEqual(await status("POST /v1/locks/a", { lease: waiter, tryOnce: true }), 409)
    assert.strictEqual(await status("POST /v1/locks/c", { lease: 99, tryOnce: true }), 404)
    assert.strictEqual(await status("POST /v1/locks/c", { lease: 1, tryOnce: true, wait: "1s" }), 400)
  })

  test("a lease leaves the queue with 409, and keeps its place after its caller has left", async (web, address) => {
    const { ok, status, watch } = web
    for (const id of [1, 2, 3]) await ok("POST /v1/leases", { id, ttl: "1h" })
    await ok("POST /v1/locks/a", { lease: 1 })
    const next = await watch("key=a/2")
    const leaving = Http.request(`http://${address}/v1/locks/a`, { method: "POST", agent: false })
    const left = new Promise((resolve) => leaving.on("error", resolve))
    leaving.end(`{"lease": 2, "wait": "1h"}`)
    await next().then(next)
    leaving.destroy()
    await left
    assert.strictEqual(await status("POST /v1/locks/a", { lease: 3, wait: "20ms" }), 409)
    assert.deepStrictEqual(await lineOf(web), [1, 2])
    await ok("DELETE /v1/locks/a?lease=1")
    assert.strictEqual((await ok("GET /v1/locks/a")).lease, 2)
  })

  test("a request that gets 409 leaves the place of its lease to a later request", async (web) => {
    const { ok, status, watch } = web
    for (const id of [1, 2]) await ok("POST /v1/leases", { id, ttl: "1h" })
    await ok("POST /v1/locks/a", { lease: 1 })
    const next = await watch("key=a/2")
    const earlier = status("POST /v1/locks/a", { lease: 2, wait: "2s" })
    await next().then(next)
    const later = status("POST /v1/locks/a", { lease: 2, wait: "1h" })
    assert.strictEqual(await earlier, 409)
    await ok("DELETE /v1/locks/a?lease=1")
    assert.strictEqual(await later, 200)
  })
})

it.live("a wait that passes while the cluster is away does not say that the lock is taken", () =>
  Effect.gen(function*() {
    const place = (lease: number) => ({
      key: Buffer.from(`a/${lease}`),
      value: Buffer.alloc(0),
      createRevision: lease,
      modRevision: lease,
      version: 1,
      lease
    })
    const found = (lease: number) => ({ _tag: "Range" as const, revision: 2, kvs: [place(lease)], more: false })
    let isAway = false
    // The cluster goes away when the request has begun to wait. Its watches do not show that yet.
    const line = { begin: () => Effect.sync(() => void (isAway = true)), next: Effect.never }
    const { address } = yield* portOver({
      kv: {
        transact: () =>
          Effect.succeed([
            { _tag: "Transaction", revision: 2, succeeded: true, results: [{ _tag: "Put", revision: 2 }, found(2)] }
          ]),
        read: () =>
          isAway
            ? Effect.fail(new RaftError({ reason: "NoLeader", message: "there is no leader" }))
            : Effect.succeed([{ ...found(2), kvs: [place(2), place(1)] }]),
        watches: { openFor: () => Effect.succeed(line) } as unknown as NonNullable<Kv.Kv["Service"]["watches"]>
      }
    })
    const { ask } = yield* webOf(address)
    expect(yield* Effect.promise(() => ask("POST /v1/locks/a", { lease: 2, wait: "200ms" })))
      .toMatchObject({ status: 504, json: { message: expect.stringMatching(/keeps its place.*no leader/) } })
  }))

it.live.each([
  { request: "POST /v1/locks/a", body: { lease: 1 }, status: 504 },
  { request: "POST /v3/lock/lock", body: { lease: 1, name: btoa("a") }, status: 503 }
])(
  "a port that closes answers $request while it searches among many other keys",
  ({ body, request, status }) =>
    Effect.gen(function*() {
      const { kv } = yield* (yield* start("a")).ready
      const searching = Latch.makeUnsafe()
      let reads = 0
      const read: typeof kv.read = (ranges, options) =>
        ++reads > 2
          ? Effect.andThen(searching.open, Effect.never)
          : Effect.map(kv.read(ranges, options), (pages) => pages.map((page) => ({ ...page, more: true })))
      const scope = yield* Scope.fork(yield* Effect.scope)
      const { ask, ok } = yield* webOf((yield* Scope.provide(portOver({ kv: { ...kv, read } }), scope)).address)
      yield* Effect.promise(() => ok("POST /v1/leases", { id: 1, ttl: "1h" }))
      const answer = ask(request, body)
      yield* searching.await
      yield* Scope.close(scope, Exit.void)
      assert.strictEqual((yield* Effect.promise(() => answer)).status, status)
    }).pipe(Effect.provide(world))
)
