/** Counters, puts that keep something, reads of many keys, alarms and hashes. */
import { assert } from "@effect/vitest"
import { onBothVersions } from "../HttpPorts.ts"

onBothVersions((test) => {
  test("a put keeps the value or the lease", async ({ ok, status }) => {
    await ok("POST /v1/leases", { id: 7, ttl: "1h" })
    assert.strictEqual(await status("PUT /v1/kv/a", { keepValue: true }), 404)
    await ok("PUT /v1/kv/a", { value: "1" })
    await ok("PUT /v1/kv/a", { keepValue: true, lease: 7 })
    assert.deepInclude(await ok("GET /v1/kv/a"), { value: "1", lease: 7 })
    await ok("PUT /v1/kv/a?raw&keepLease=true", "2")
    await ok("POST /v1/txn", { then: [{ put: { key: "a", keepValue: true, keepLease: true } }] })
    assert.deepInclude(await ok("GET /v1/kv/a"), { value: "2", lease: 7, version: 4 })
    assert.strictEqual(await status("PUT /v1/kv/a", { keepValue: true, value: "3" }), 400)
    assert.strictEqual(await status("PUT /v1/kv/a", { keepLease: true, value: "3", ttl: "1h" }), 400)
  })

  test("an increment returns the sum, alone and as a step", async ({ ok, status }) => {
    await ok("POST /v1/leases", { id: 7, ttl: "1h" })
    const { revision, sum } = await ok("POST /v1/increment", { key: "n", lease: 7 })
    assert.strictEqual(sum, 1)
    const { results } = await ok("POST /v1/txn", {
      then: [{ increment: { key: "n", by: -5, ttl: "1h" } }, { get: { key: "n", revision } }]
    })
    assert.deepStrictEqual([results[0], results[1].get.kvs[0].value], [{ increment: { sum: -4 } }, "1"])
    assert.deepInclude(await ok("GET /v1/kv/n"), { value: "-4", lease: 7 })
    await ok("PUT /v1/kv/n", { value: "one" })
    assert.strictEqual(await status("POST /v1/increment", { key: "n" }), 400)
  })

  test("many keys come in parts, and only a missing key is null", async ({ ok }) => {
    await ok("PUT /v1/kv/a", { value: "x".repeat(900_000) })
    const keys = ["none", "a", "a", "a", "a", "a"].map((key) => ({ key }))
    const { kvs, more, revision } = await ok("POST /v1/get-many", { keys })
    assert.deepStrictEqual([kvs.length, kvs[0], kvs[2].key, more], [3, null, "a", true])
    await ok("DELETE /v1/kv/a")
    const rest = await ok("POST /v1/get-many", { keys: keys.slice(3), revision })
    assert.deepStrictEqual([rest.kvs.length, rest.kvs[2].key, rest.more, rest.revision], [3, "a", false, revision])
  })

  test("every call that can only read takes a consistency", async ({ ask, ok, status }) => {
    await ok("PUT /v1/kv/a", { value: "1" })
    const bodies = { "get-many": { keys: [{ key: "a" }] }, txn: { then: [{ get: { key: "a" } }] } }
    for (const [path, body] of Object.entries(bodies)) {
      assert.deepStrictEqual(await ok(`POST /v1/${path}?consistency=stale`, body), await ok(`POST /v1/${path}`, body))
      assert.match((await ask(`POST /v1/${path}?consistency=soon`, body)).json.message, /^the consistency must be/)
      assert.strictEqual(await status(`POST /v1/${path}`, body, { "dkv-consistency": "soon" }), 400)
    }
  })

  test("a mistake in an id, a large number or a list of keys is named as it is", async ({ ask }) => {
    const cases: ReadonlyArray<readonly [string, object, RegExp]> = [
      ["leases", { ttl: "1h", id: "694d77aa" }, /64 bits in decimal digits\. Example/],
      ["leases", { ttl: "1h", id: 2 ** 62 }, /, or a string, not a number beyond 2\^53 - 1\. /],
      ["txn", { if: [{ key: "a", lease: -5 }] }, /a whole number from 0, or a string\. /],
      ["increment", { key: "n", by: -(2 ** 60) }, /a whole number, not a number beyond 2\^53 - 1\. /],
      ["get-many", { keys: ["a"] }, /^entry 1 of "keys"/]
    ]
    for (const [path, body, message] of cases) assert.match((await ask(`POST /v1/${path}`, body)).json.message, message)
  })

  test("an alarm stops puts until it is disarmed, and leaves the hash as it is", async ({ ok, status }) => {
    const { revision } = await ok("PUT /v1/kv/a", { value: "1" })
    const { hash } = await ok("GET /v1/hash")
    assert.deepStrictEqual(await ok("POST /v1/alarms", { kind: "Corrupt" }), { changed: true })
    assert.deepInclude((await ok("GET /v1/alarms")).alarms[0], { kind: "Corrupt", isAutomatic: false })
    assert.lengthOf((await ok("GET /v1/status")).alarms, 1)
    assert.strictEqual(await status("PUT /v1/kv/a", { value: "2" }), 400)
    assert.deepStrictEqual(await ok("DELETE /v1/alarms/Corrupt"), { changed: true })
    await ok("PUT /v1/kv/a", { value: "2" })
    assert.deepInclude(await ok(`GET /v1/hash?revision=${revision}`), { hash, hashedRevision: revision })
  })
})
