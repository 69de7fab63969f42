/** The lists of leases and locks, and what a user sees of them and of itself. */
import { Limits } from "@dkv/server"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { served } from "@dkv/fixtures/TcpMember"
import { type Web, webOf } from "@dkv/testing/Web"

const test = (name: string, body: (web: Web) => Promise<void>) =>
  it.live(name, () => Effect.flatMap(Effect.flatMap(served, webOf), (web) => Effect.promise(() => body(web))))

const grant = async ({ ok }: Web, count: number): Promise<void> => {
  for (let first = 1; first <= count; first += 100) {
    const ids = Array.from({ length: Math.min(100, count - first + 1) }, (_, at) => first + at)
    await ok("POST /v1/txn", { then: ids.map((id) => ({ grant: { id, ttl: "1h" } })) })
  }
}

const queuesOf = ({ locks }: any) =>
  Object.fromEntries(
    locks.map(({ name, queue }: any) => [name, queue.map(({ lease, wideLease }: any) => wideLease ?? lease)])
  )

test("locks are listed with their queues, without other keys and without the locks below them", async (web) => {
  const { ok } = web
  await grant(web, 3)
  await ok("POST /v1/leases", { id: "-5", ttl: "1h" })
  await ok("PUT /v1/kv/a/other", { value: "", lease: 1 })
  const value = "€".repeat(1000)
  for (const lease of [3, "-5", 1]) await ok(`PUT /v1/kv/a/${lease}`, { lease, value })
  await ok("POST /v1/locks/a/b", { lease: 2 })
  const all = await ok("GET /v1/locks")
  assert.deepStrictEqual(queuesOf(all), { a: [3, "-5", 1], "a/b": [2] })
  assert.strictEqual(all.locks[0].queue[0].value, value.slice(0, 85))
  assert.deepStrictEqual(queuesOf(await ok("GET /v1/locks?name=a/b")), { "a/b": [2] })
  assert.deepStrictEqual(await ok("GET /v1/locks?name=free"), { locks: [] })
})

test("the pages of locks and of leases reach all of many leases", async (web) => {
  const { ok } = web
  const count = Limits.lockListLeasesMax + 250
  await grant(web, count)
  const holders = [...Array.from({ length: Limits.lockListLocksMax + 20 }, (_, at) => at + 1), count]
  await Promise.all(holders.map((lease) => ok(`POST /v1/locks/l${lease}`, { lease })))
  const found: Array<number> = []
  for (let after: string | undefined = "0"; after !== undefined;) {
    const page: any = await ok(`GET /v1/locks?after=${after}`)
    assert.isAtMost(page.locks.length, Limits.lockListLocksMax)
    found.push(...page.locks.map(({ queue }: any) => queue[0].lease))
    after = page.next
  }
  assert.sameMembers(found, holders)
  expect(await ok("GET /v1/leases?details=true")).toMatchObject({ more: true, leases: { length: Limits.restEntries } })
  expect(await ok(`GET /v1/leases?details=true&after=${count - 1}`)).toMatchObject({
    more: false,
    leases: [{ id: count, ttlMillis: 3_600_000, keys: [{ key: `l${count}/${count.toString(16)}` }] }]
  })
})

test("a transaction deletes all keys only with `all`", async ({ ok, status }) => {
  await ok("PUT /v1/kv/a", { value: "" })
  for (const range of [{ prefix: "" }, { from: "\0" }]) {
    assert.strictEqual(await status("POST /v1/txn", { then: [{ delete: range }] }), 400)
  }
  await ok("POST /v1/txn", { then: [{ delete: { all: true } }] })
  assert.strictEqual(await status("GET /v1/kv/a"), 404)
})

test("the deletes of a key are found in the history that is left", async ({ ok }) => {
  const revisions: Array<number> = []
  for (let round = 0; round < 3; round++) {
    await ok("PUT /v1/kv/a", { value: "" })
    revisions.unshift((await ok("DELETE /v1/kv/a")).revision)
  }
  assert.deepStrictEqual(await ok("GET /v1/deletes?key=a"), { revisions })
  await ok("POST /v1/compact", { revision: revisions[2]! + 1 })
  assert.deepStrictEqual(await ok(`GET /v1/deletes?key=a&revision=${revisions[1]}`), { revisions: [revisions[1]] })
})

test("a user sees its own permissions, and only the folders, leases and locks that it may read", async (web) => {
  const { ok, status } = web
  const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:secret`)}` })
  assert.deepStrictEqual(await ok("GET /v1/me"), { enabled: false, mayDoAll: true, permissions: [] })
  await grant(web, 2)
  await ok("POST /v1/locks/own/lock", { lease: 1 })
  await ok("POST /v1/locks/other/lock", { lease: 2 })
  // The key that ann may not read is beyond the first page of this lease.
  await ok("POST /v1/leases", { id: 3, ttl: "1h" })
  const keys = [...Array.from({ length: 20 }, (_, at) => `own/lock/${at}`.padEnd(8000, "x")), "private"]
  await ok("POST /v1/txn", { then: keys.map((key) => ({ put: { key, value: "", lease: 3 } })) })
  await ok("POST /v1/roles", { name: "ann" })
  await ok("POST /v1/roles/ann/grant", { kind: "read", prefix: "own/" })
  for (const name of ["root", "ann"]) {
    await ok("POST /v1/users", { name, password: "secret" })
    await ok(`PUT /v1/users/${name}/roles/${name}`)
  }
  await ok("PATCH /v1/access", { enabled: true }, as("root"))

  for (const path of ["me", "cluster", "folder", "locks", "leases?details=true"]) {
    assert.strictEqual(await status(`GET /v1/${path}`), 401, path)
  }
  const get = (path: string) => ok(`GET /v1/${path}`, undefined, as("ann"))
  assert.deepStrictEqual(await get("me"), {
    enabled: true,
    user: "ann",
    mayDoAll: false,
    permissions: [{ kind: "read", prefix: "own/" }]
  })
  assert.deepStrictEqual((await get("folder?prefix=own/")).entries, [{ folder: "own/lock/" }])
  assert.deepStrictEqual(queuesOf(await get("locks")), { "own/lock": [1] })
  expect((await get("leases?details=true")).leases).toMatchObject([{ id: 1 }])
  assert.deepStrictEqual((await get("leases/1?after=z")).keys, [])
  assert.deepStrictEqual(await get("leases?after=1"), { ids: [], more: false })
  assert.deepStrictEqual(await get("locks?after=1"), { locks: [] })
  assert.strictEqual(await status("POST /v1/leases/1/renew", undefined, as("ann")), 403, "a reader renews no lease")
  await ok("POST /v1/leases/1/renew", undefined, as("root"))
  const pages = [
    "deletes?key=private",
    "leases/2",
    "leases/2?after=z",
    "leases/3",
    "leases/3?after=z",
    "folder?prefix=other/&after=other/z"
  ]
  for (const path of ["folder", "locks?name=other/lock", ...pages]) {
    assert.strictEqual(await status(`GET /v1/${path}`, undefined, as("ann")), 403, path)
  }
})

for (
  const [where, folder, queue, more] of [["in a folder", "data/", [2, 1], false], ["directly", "", [2], true]] as const
) {
  test(`the holder of a lock is right with many other keys ${where} below its name`, async (web) => {
    const { ok } = web
    await grant(web, 2)
    await ok("POST /v1/locks/jobs", { lease: 2 })
    for (let part = 0; part <= Limits.lockEntriesMax / 100; part++) {
      await ok("POST /v1/txn", {
        then: Array.from({ length: 100 }, (_, at) => ({ put: { key: `jobs/${folder}0-${part}-${at}`, value: "" } }))
      })
    }
    await ok("PUT /v1/kv/jobs/1", { lease: 1, value: "" })
    const all = await ok("GET /v1/locks")
    assert.deepStrictEqual([queuesOf(all), all.locks[0].more], [{ jobs: queue }, more])
  })
}
