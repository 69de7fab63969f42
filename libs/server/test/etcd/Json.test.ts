import { assert } from "@effect/vitest"
import { once } from "node:events"
import { onBothVersions } from "../HttpPorts.ts"

const key = btoa("k")

onBothVersions((test) => {
  test("a response has the names of the .proto file, numbers as text, and no default values", async ({ ok }) => {
    const { header, ...empty } = await ok("POST /v3/kv/range", { key })
    assert.deepStrictEqual(empty, {})
    assert.sameMembers(Object.keys(header), ["cluster_id", "member_id", "revision", "raft_term"])
    assert.deepStrictEqual(await ok("POST /v3/kv/range", { key, range_end: btoa("l") }), { header })
    await ok("POST /v3beta/kv/put", { key, unknown: 1 })
    const { count, kvs } = await ok("POST /v3/kv/range", { key, rangeEnd: btoa("l"), sort_order: 2, sortTarget: "MOD" })
    assert.deepStrictEqual([count, kvs], ["1", [{ key, create_revision: "2", mod_revision: "2", version: "1" }]])
    assert.strictEqual((await ok("POST /v3/maintenance/status", "")).version, (await ok("GET /version")).etcdserver)
  })

  test("the id of a lease may be a bare number of 64 bits", async ({ ok }) => {
    const ID = "9223372036854775807"
    assert.deepInclude(await ok("POST /v3/lease/grant", `{"TTL": 600, "ID": ${ID}}`), { ID, TTL: "600" })
    assert.deepInclude((await ok("POST /v3/lease/keepalive", `{"ID": ${ID}}`)).result, { ID, TTL: "600" })
    await ok("POST /v3/kv/lease/revoke", { ID })
    assert.notProperty((await ok("POST /v3/lease/keepalive", { ID })).result, "TTL")
  })

  test("an error has the fields of etcd 3.4 and 3.6", async ({ ask }) => {
    const message = "etcdserver: requested lease not found"
    assert.deepInclude(await ask("POST /v3/kv/put", { key, lease: 5 }), {
      status: 404,
      json: { error: message, message, code: 5 }
    })
    const statusOf = async (line: string, body?: string) => (await ask(line, body)).status
    for (const body of ["{", "}", "[]", "key=k", "{\"key\": \"?\"}", "{\"limit\": 1e30}", "{\"key\":".repeat(99)]) {
      assert.strictEqual(await statusOf("POST /v3/kv/range", body), 400, body)
    }
    assert.strictEqual(await statusOf("POST /v3/watch", "{\"create_request\": 5}"), 400)
    assert.strictEqual(await statusOf("POST /v3/kv/other"), 404)
    assert.strictEqual(await statusOf("GET /v3/kv/range"), 405)
  })

  test("a watch goes on after its body, and a message is one line", async ({ ok, open }) => {
    const create = JSON.stringify({ create_request: { key: btoa("{\"}") } })
    const { body } = await open("POST /v3/watch", `${create}\n${JSON.stringify({ create_request: { key } })}`)
    let text = ""
    body.on("data", (chunk) => text += chunk)
    const lines = async (count: number) => {
      while (text.split("\n").length <= count) await once(body, "data")
      return text.trimEnd().split("\n").map((line) => JSON.parse(line).result)
    }
    assert.deepStrictEqual((await lines(2)).map(({ created, watch_id }) => [created, watch_id]), [
      [true, undefined],
      [true, "1"]
    ])
    await ok("POST /v3/kv/put", { key, value: btoa("x".repeat(500_000)) })
    await ok("POST /v3/kv/deleterange", { key })
    const events = (await lines(4)).slice(2).flatMap(({ events }) => events)
    assert.deepStrictEqual(events.map(({ type }) => type), [undefined, "DELETE"])
    body.destroy()
  })

  test("a page of another site cannot write", async ({ ask }) => {
    assert.strictEqual((await ask("POST /v3/kv/put", { key }, { origin: "https://other.example" })).status, 403)
  })
})
