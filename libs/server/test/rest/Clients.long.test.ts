/** What HTTP clients and proxies expect of the answers, and what they send. */
import { need } from "@dkv/testing/Programs"
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { hash } from "node:crypto"
import { run, type Web, webOf } from "@dkv/testing/Web"
import { asJson, exchange, onBothVersions } from "../HttpPorts.ts"
import { served } from "@dkv/fixtures/TcpMember"

const login = (password: string) => ({ authorization: `Basic ${btoa(`root:${password}`)}` })

const enableUsers = async ({ ok }: Web) => {
  await ok("POST /v1/users", { name: "root", password: "grün" })
  await ok("PUT /v1/users/root/roles/root")
  await ok("PATCH /v1/access", { enabled: true }, login(Buffer.from("grün").toString("latin1")))
}

onBothVersions((test) => {
  test("a 401 offers a password and a token, in every interface", async (web) => {
    await enableUsers(web)
    const both = `Basic realm="dkv", charset="UTF-8", Bearer realm="dkv"`
    for (const line of ["GET /v1/kv/a", "GET /key/a", "GET /v0/kv/key/YQ", "POST /dkv.v1.DkvAPI/Get"]) {
      const ask = (headers: object) =>
        web.ask(line, line.startsWith("GET") ? "" : { key: "a" }, { ...asJson, ...headers })
      expect(await ask({}), line).toMatchObject({ status: 401, headers: { "www-authenticate": both } })
      expect(await ask({ authorization: `Bearer ${"0".repeat(64)}` }), line)
        .toMatchObject({ status: 401, headers: { "www-authenticate": `${both}, error="invalid_token"` } })
      assert.strictEqual((await ask(login("grün"))).status, 404, "a password in ISO-8859-1")
    }
  })

  test("every answer has a date, the JSON of /v1 ends with a newline, and Allow has HEAD", async ({ ask }) => {
    const connect = ["POST /dkv.v1.DkvAPI/Get", "POST /grpc.health.v1.Health/List"]
    for (const line of ["GET /v1/status", "GET /v1/kv/a", "GET /v0/cluster/status", "GET /health", ...connect]) {
      const { bytes, headers } = await ask(line, "", asJson)
      assert.match(headers.date, /^\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT$/, line)
      if (!connect.includes(line)) assert.match(String(bytes), line.includes("/v0/") ? /}$/ : /}\n$/, line)
    }
    for (const path of ["/v1/kv/a", "/v1/status", "/key/a", "/v0/kv/key/YQ", "/docs", "/openapi.json", "/health"]) {
      assert.match((await ask(`PATCH ${path}`)).headers.allow, /^GET, HEAD/, path)
    }
  })

  test("raw reads and writes a bare value", async ({ ask, ok, status }) => {
    for (const value of [Buffer.of(0xff, 0, 0x0a), Buffer.from(`\uFEFF{"value": "<script>"}`), Buffer.alloc(0)]) {
      await ok("PUT /v1/kv/a?raw", value, asJson)
      expect(await ask("GET /v1/kv/a?raw=true"))
        .toMatchObject({ bytes: value, headers: { "content-type": "application/octet-stream" } })
    }
    const { id } = await ok("POST /v1/leases", { ttl: "1h" })
    await ok(`PUT /v1/kv/b?lease=${id}&raw=&ifRevision=0`, "bare")
    assert.include(await ok("GET /v1/kv/b?raw=false"), { value: "bare", lease: id })
    assert.strictEqual(await status("PUT /v1/kv/b?raw", "x", { "content-encoding": "gzip" }), 415)
    assert.strictEqual(await status("PUT /v1/kv/b?raw", "x", { "content-range": "bytes 1-1/4" }), 400)
    for (const query of ["raw=no", "raw&raw=false", "ttl=1h"]) {
      assert.strictEqual(await status(`PUT /v1/kv/b?${query}`, { value: "x" }), 400, query)
    }
    assert.strictEqual((await ok("GET /v1/kv/b")).version, 1)
  })

  test("what an answer has can be sent back, and null is a field left out", async ({ ask, ok, status }) => {
    await ok("PUT /v1/kv/%FF", { value: "1", valueBase64: null, lease: 0, ttl: null })
    const read = await ok("GET /v1/kv/%FF")
    await ok("PUT /v1/kv/%FF", { ...read, value: "2" })
    assert.strictEqual(await status("PUT /v1/kv/%FE", read), 400)
    const { kvs } = await ok("GET /v1/kv")
    await ok("POST /v1/txn", { if: null, then: kvs.map((put: object) => ({ put, delete: null })), else: null })
    assert.include(await ok("GET /v1/kv/%FF"), { value: "2", version: 3 })

    await ok("PUT /v1/kv/t", { value: "1", ttl: "1h" })
    const timed = await ok("GET /v1/kv/t")
    assert.match((await ask("PUT /v1/kv/t", timed)).json.message, /add a ttl, or set lease to 0/)
    await ok("PUT /v1/kv/t", { ...timed, ttl: "1h" })

    const lease = await ok("POST /v1/leases", { ttl: "1h", id: 0 })
    await ok(`DELETE /v1/leases/${lease.id}`)
    assert.deepStrictEqual(await ok("POST /v1/leases", lease), lease)
    const settings = await ok("GET /v1/settings")
    assert.deepStrictEqual(await ok("PATCH /v1/settings", settings), settings)
    await ok("POST /v1/roles", { name: "r" })
    await ok("POST /v1/roles/r/grant", { kind: "read", prefix: "a/" })
    await ok("POST /v1/roles/r/revoke", (await ok("GET /v1/access")).roles[0].permissions[0])
    assert.isEmpty((await ok("GET /v1/access")).roles[0].permissions)
  })

  test("a put with a lease and a ttl is refused, so that no key outlives its ttl", async ({ ask, ok }) => {
    await ok("POST /v1/leases", { id: 7, ttl: "1h" })
    const both = { value: "1", lease: 7, ttl: "2s" }
    const answers = [
      await ask("PUT /v1/kv/body", both),
      await ask("PUT /v1/kv/query?raw&lease=7&ttl=2s", "1"),
      await ask("POST /v1/txn", { then: [{ put: { key: "step", ...both } }] })
    ]
    for (const { json } of answers) assert.include(json.message, "a lease or a ttl, but not both")
    expect((await ok("GET /v1/kv")).kvs).toEqual([])
  })

  test("a mistake is explained with its field, its step and an example", async ({ ask, ok }) => {
    const get = { get: { key: "a" } }
    const cases: ReadonlyArray<readonly [string, unknown, string]> = [
      ["PUT /v1/kv/a", { value: 8080 }, "the field value must be a string, not a number."],
      ["PUT /v1/kv/a", { value: null }, "the field value is missing."],
      ["PUT /v1/kv/a", { Value: "" }, `there is no field "Value": write value.`],
      ["PUT /v1/kv/a", [], "the body must be an object, not a list."],
      ["PUT /v1/kv/a", { value: "", modRevision: 2 }, "the field modRevision is no condition"],
      ["POST /v1/leases", { ttl: 30 }, "the field ttl must be a time with its unit"],
      ["POST /v1/roles", {}, "the field name is missing."],
      [
        "POST /v1/txn",
        { then: [get, { put: { key: "a", value: true } }] },
        `step 2 of "then": the field put.value must`
      ],
      ["POST /v1/txn", { then: [get, { put: { key: "", value: "" } }] }, `step 2 of "then": the key is empty.`],
      [
        "POST /v1/txn",
        { else: [{ set: {} }] },
        `step 1 of "else": there is no field "set": use put, increment, delete`
      ],
      [
        "POST /v1/txn",
        { then: [{ txn: { if: [{ key: "a" }] } }] },
        `step 1 of "then", condition 1 of "if": a condition`
      ],
      [
        "POST /v1/txn",
        { if: [{ key: "a", relation: "==" }] },
        `condition 1 of "if": the field relation must be one of "="`
      ]
    ]
    for (const [line, body, start] of cases) {
      const { json: { message }, status } = await ask(line, body)
      assert.deepStrictEqual([status, message.slice(0, start.length)], [400, start])
      const example = JSON.parse(message.split(" Example: ")[1])
      await ok(line, line.endsWith("txn") ? { [start.includes("condition") ? "if" : "then"]: [example] } : example)
    }
    const inUrls = {
      "GET /v1/kv?limit=0": "the parameter limit must be a whole number from 1 to 10000. Example: ?limit=1",
      "GET /v1/kv?prefix=a&prefix=b": "the parameter prefix is given more than once. Example: ?prefix=a",
      "GET /v1/kv?keys_only=true": `there is no parameter "keys_only": write keysOnly`,
      "DELETE /v1/locks/a": "the parameter lease is missing. Example: ?lease=1",
      "GET /v1/leases/x": "the id in the path must be a whole number. Example: /v1/leases/1"
    }
    for (const [line, message] of Object.entries(inUrls)) assert.strictEqual((await ask(line)).json.message, message)
  })

  test("two different keys or names are never taken for one", async ({ ask, ok, status }) => {
    const keys = ["%EF%BB%BFa", "%EF%BF%BD", "%FB%EF%BE", "%FE", "%FF", "%2541", "A", "a"]
    for (const key of keys) await ok(`PUT /v1/kv/${key}?raw`, key)
    const values = []
    for (let after = "", more = true; more;) {
      const page = await ok(`GET /v1/kv?limit=1&${after}`)
      const { key, keyBase64, value } = page.kvs[0]
      values.push(value)
      after = key === undefined ? `afterBase64=${keyBase64}` : `after=${encodeURIComponent(key)}`
      more = page.more
    }
    assert.sameMembers(values, keys)
    expect(await ask("GET /key/%FF")).toMatchObject({ status: 400, json: { code: "failed_precondition" } })
    assert.deepStrictEqual(await ok("GET /key/%EF%BF%BD"), { "\uFFFD": "%EF%BF%BD" })
    assert.strictEqual((await ok("POST /dkv.v1.DkvAPI/Get", { key: "\uFEFFa" }, asJson)).value, "%EF%BB%BFa")
    const halves: ReadonlyArray<readonly [string, unknown]> = [
      ["POST /key", { "\ud800": "" }],
      ["POST /dkv.v1.DkvAPI/Delete", { key: "\ud800" }],
      ["POST /v1/txn", { then: [{ delete: { prefix: "\ud800" } }] }],
      ["POST /v1/users", { name: "\ud800", password: "" }],
      ["POST /v1/leader", { to: "\ud800" }],
      ["DELETE /v1/roles/%FF", ""]
    ]
    for (const [line, body] of halves) assert.strictEqual(await status(line, body, asJson), 400, line)
  })
})

it.live("a name whose bytes are not percent-encoded is not taken for another", () =>
  Effect.gen(function*() {
    const { ok } = yield* webOf(yield* served, "2")
    yield* Effect.promise(async () => {
      // Read as ISO-8859-1, the bytes of the first name are the second.
      for (const name of ["ü", "Ã¼"]) await ok("POST /v1/roles", { name })
      await ok("DELETE /v1/roles/Ã¼")
      expect((await ok("GET /v1/access")).roles).toMatchObject([{ name: "Ã¼" }])
    })
  }))

it.live("a client that waits for a challenge logs in", (test) =>
  Effect.gen(function*() {
    need(test, "curl")
    const address = yield* served
    const web = yield* webOf(address)
    yield* Effect.promise(async () => {
      await enableUsers(web)
      const curl = (...args: ReadonlyArray<string>) => run("curl", "-fsS", "--anyauth", "-u", "root:grün", ...args)
      await curl("-X", "PUT", "-d", "1", `${address}/v1/kv/a?raw`)
      const json = ["-H", "content-type: application/json", "-d", `{"key": "a"}`]
      assert.strictEqual(await curl(...json, `${address}/dkv.v1.DkvAPI/Get`), `{"value":"1"}`)
      // Java and browsers read only the first challenge of a line.
      assert.lengthOf((await exchange(address, "GET /v1/status HTTP/1.0")).match(/^www-authenticate:/gm)!, 2)
    })
  }))

it.live("on HTTP/1.0 an answer has its length, and a backup arrives whole", () =>
  Effect.gen(function*() {
    const address = yield* served
    yield* Effect.promise(async () => {
      const [, file] = /^HTTP\/1.1 200 .*?\r\n\r\n(dkvB.*)/s.exec(await exchange(address, "GET /v1/backup HTTP/1.0"))!
      const backup = Buffer.from(file!, "latin1")
      assert.strictEqual(hash("sha256", backup.subarray(0, -32)), backup.subarray(-32).toString("hex"))
      const connect = ["/grpc.health.v1.Health/Check", "/dkv.v1.DkvAPI/Get"]
        .map((path) => `POST ${path} HTTP/1.0\r\ncontent-type: application/proto`)
      for (const head of ["GET /docs HTTP/1.0", "GET /openapi.json HTTP/1.0", "GET /v1/kv HTTP/1.0", ...connect]) {
        const [, length, body] = /content-length: (\d+).*?\r\n\r\n(.*)/s.exec(await exchange(address, head)) ?? []
        assert.strictEqual(Number(length), body?.length, head)
      }
    })
  }))

it.live("lists work at their limits", () =>
  Effect.gen(function*() {
    const { ask, ok } = yield* webOf(yield* served)
    yield* Effect.promise(async () => {
      await ok("POST /v1/leases", { id: 1, ttl: "1h" })
      const inSteps = async (count: number, step: (at: number) => object) => {
        for (let first = 0; first < count; first += 1024) {
          await ok("POST /v1/txn", {
            then: Array.from({ length: Math.min(1024, count - first) }, (_, at) => step(first + at))
          })
        }
      }
      await inSteps(10_000, (at) => ({ put: { key: `key/${at}`, value: "", lease: 1 } }))
      await inSteps(4000, (at) => ({ grant: { id: at + 2, ttl: "1h" } }))
      const page = await ok("GET /v1/kv?limit=10000")
      assert.deepStrictEqual([page.kvs.length, page.more], [10_000, false])
      const all = async (path: string, field: string, after: (last: any) => string) => {
        const found = []
        for (let more = true; more;) {
          const page = await ok(`GET ${path}${found.length > 0 ? `?after=${after(found.at(-1))}` : ""}`)
          found.push(...page[field])
          more = page.more
        }
        return found.map(after)
      }
      assert.deepStrictEqual(await all("/v1/leases/1", "keys", ({ key }) => key), page.kvs.map(({ key }: any) => key))
      assert.strictEqual(new Set(await all("/v1/leases", "ids", String)).size, 4001)
      const conditions = page.kvs.slice(0, 1024).map(({ key }: any) => ({ key, version: 1 }))
      const steps = conditions.map(({ key }: any) => ({ get: { key } }))
      assert.lengthOf((await ok("POST /v1/txn", { if: conditions, then: steps, else: steps })).results, 1024)
      const nested = (levels: number): object => levels === 1 ? {} : { then: [{ txn: nested(levels - 1) }] }
      await ok("POST /v1/txn", nested(16))
      assert.match((await ask("POST /v1/txn", nested(17))).json.message, /more than 16 levels/)
    })
  }))
