/** Ids of leases that a JSON number cannot hold. */
import { assert } from "@effect/vitest"
import { onBothVersions } from "../HttpPorts.ts"

const [low, high] = ["-5", "9223372036854775807"]

onBothVersions((test) => {
  test("a wide id is a string in every call about leases, keys and locks", async ({ ask, ok, status }) => {
    const granted = await ok("POST /v1/leases", { id: high, ttl: "1h" })
    assert.strictEqual(granted.wideId, high)
    assert.deepStrictEqual(await ok("POST /v1/leases", { id: "7", ttl: "1h" }), { id: 7, ttlMillis: 3_600_000 })
    await ok("POST /v1/txn", {
      then: [{ grant: { id: low, ttl: "1h" } }, { put: { key: "b", value: "", lease: low } }]
    })
    assert.deepStrictEqual(await ok("GET /v1/leases"), { ids: [7], more: false })
    assert.deepStrictEqual((await ok("GET /v1/leases?all=true")).allIds, [low, "7", high])
    assert.deepStrictEqual((await ok(`GET /v1/leases?all=true&after=${low}`)).allIds, ["7", high])
    assert.deepStrictEqual(await ok(`POST /v1/leases/${high}/renew`), granted)

    await ok(`PUT /v1/kv/a?raw&lease=${high}`, "1")
    const read = await ok("GET /v1/kv/a")
    assert.deepInclude(read, { lease: granted.id, wideLease: high })
    await ok("PUT /v1/kv/a", { ...read, value: "2" })
    assert.deepStrictEqual((await ok(`GET /v1/leases/${high}`)).keys, [{ key: "a" }])
    const conditions = [
      { key: "a", lease: high },
      { key: "a", lease: read.lease },
      { key: "b", relation: "<", lease: "-4" }
    ]
    assert.isTrue((await ok("POST /v1/txn", { if: conditions })).succeeded)
    for (const wrong of [
      { ...read, lease: 7 },
      { value: "", lease: read.lease },
      { value: "", lease: `${high}0` }
    ]) {
      assert.strictEqual(await status("PUT /v1/kv/a", wrong), 400, JSON.stringify(wrong))
    }

    assert.match(
      (await ask("POST /v1/leases", { id: 2 ** 52, ttl: "1h" })).json.message,
      /or a string with any integer of 64 bits/
    )

    assert.deepInclude(await ok("POST /v1/locks/job", { lease: low }), { key: "job/-5", wideLease: low })
    assert.strictEqual(await status("POST /v1/locks/job", { lease: high, tryOnce: true }), 409)
    await ok(`DELETE /v1/locks/job?lease=${low}`)
    assert.strictEqual(await status("POST /v1/locks/job", { lease: high, tryOnce: true }), 200)
    assert.strictEqual((await ok(`DELETE /v1/leases/${high}`)).deleted, 2)
    assert.strictEqual(await status(`GET /v1/leases/${high}`), 404)
  })

  test("the lease of a key with a ttl is shown, unless a client has chosen its digits", async ({ ok }) => {
    await ok("PUT /v1/kv/timed", { value: "", ttl: "1h" })
    const { lease } = await ok("GET /v1/kv/timed")
    assert.deepStrictEqual((await ok(`GET /v1/leases/${lease}`)).keys, [{ key: "timed" }])
    await ok("POST /v1/leases", { id: `${lease}`, ttl: "1h" })
    assert.deepInclude(await ok(`GET /v1/leases/${lease}`), { wideId: `${lease}`, keys: [] })
  })
})
