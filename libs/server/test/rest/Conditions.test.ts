/** Conditional requests (RFC 9110 §13), on both versions of HTTP. */
import { assert, expect } from "@effect/vitest"
import { asJson, onBothVersions } from "../HttpPorts.ts"

onBothVersions((test) => {
  /** The headers, with `E` for the present tag; whether they are met if the key exists, and if it is missing. */
  const cases: ReadonlyArray<readonly [Record<string, string>, boolean, boolean]> = [
    [{ "if-match": "*" }, true, false],
    [{ "if-match": `"E"` }, true, false],
    [{ "if-match": "E" }, true, false],
    [{ "if-match": `"1"` }, false, false],
    [{ "if-match": `"0"` }, false, false],
    [{ "if-match": `"0E"` }, false, false],
    [{ "if-match": `W/"E"` }, false, false],
    [{ "if-match": `"a,b", "1",, "E"` }, true, false],
    [{ "if-match": `"1", "99999", ""` }, false, false],
    [{ "if-none-match": "*" }, false, true],
    [{ "if-none-match": `"E"` }, false, true],
    [{ "if-none-match": `"1", W/"E"` }, false, true],
    [{ "if-none-match": `"1", "0", "x"` }, true, true],
    [{ "if-match": "*", "if-none-match": "*" }, false, false],
    [{ "if-match": "*", "if-none-match": `"1"` }, true, false],
    [{ "if-match": `"1", "E"`, "if-none-match": `"E"` }, false, false],
    [{ "if-unmodified-since": "Sun, 06 Nov 1994 08:49:37 GMT" }, true, true]
  ]
  const writes: ReadonlyArray<readonly [string, unknown?]> = [
    ["PUT /v1/kv/a", { value: "new" }],
    ["PUT /v1/kv/a?raw&ttl=1h", "new"],
    ["DELETE /v1/kv/a"],
    ["DELETE /key/a"]
  ]

  test("a write takes effect only if its conditions are met", async ({ ask, ok }) => {
    for (const [given, ...areMet] of cases) {
      for (const [line, body] of writes) {
        for (const exists of [true, false]) {
          const { revision } = await ok("PUT /v1/kv/a", { value: "old" })
          if (!exists) await ok("DELETE /v1/kv/a")
          const headers = Object.fromEntries(
            Object.entries(given).map(([name, tags]) => [name, tags.replace(/E/, revision)])
          )
          const answer = await ask(line, body, headers)
          const after = await ask("GET /v1/kv/a")
          const what = `${line} ${JSON.stringify(given)}, exists: ${exists}`
          const expected = areMet[exists ? 0 : 1] ? [200, body && "new"] : [412, exists ? "old" : undefined]
          assert.deepStrictEqual([answer.status, after.json.value], expected, what)
          if (answer.status !== 200) continue
          if (body !== undefined) assert.strictEqual(answer.headers.etag, `"${after.json.modRevision}"`, what)
          else if (line.includes("v1")) assert.strictEqual(answer.json.deleted, Number(exists), what)
        }
      }
    }
  })

  test("of many writes with the same condition, one succeeds", async ({ ask }) => {
    const race = async (headers: Record<string, string>) => {
      const all = await Promise.all(Array.from({ length: 20 }, () => ask("PUT /v1/kv/a", { value: "" }, headers)))
      assert.deepStrictEqual(all.map(({ status }) => status).sort(), [200, ...Array(19).fill(412)])
      return all.find(({ status }) => status === 200)!.headers.etag
    }
    const first = await race({ "if-none-match": "*" })
    await race({ "if-match": `"1", ${await race({ "if-match": first })}` })
  })

  test("a read has the mod revision as its tag, and gets 304 or 412", async ({ ask, ok, status }) => {
    const etag = `"${(await ok("PUT /v1/kv/a", { value: "1" })).revision}"`
    await ok("PUT /v1/kv/other", { value: "1" })
    for (const line of ["GET /v1/kv/a", "HEAD /v1/kv/a", "GET /v1/kv/a?raw", "GET /key/a", "GET /v0/kv/key/YQ"]) {
      expect(await ask(line, "", { "if-match": etag, "if-none-match": `"1"` }), line)
        .toMatchObject({ status: 200, headers: { etag } })
      for (const tags of [etag, `"1", W/${etag}`, "*"]) {
        const { bytes, headers, status } = await ask(line, "", { "if-none-match": tags })
        assert.deepStrictEqual(
          [status, headers.etag, headers["content-length"], bytes.length],
          [304, etag, undefined, 0]
        )
      }
      assert.strictEqual(await status(line, "", { "if-match": `W/${etag}`, "if-none-match": etag }), 412, line)
    }
    assert.strictEqual(await status("GET /v1/kv/missing", "", { "if-match": "*" }), 404)
    for (const line of ["GET /v1/kv", "GET /v1/status", "GET /v1/watch", "GET /openapi.json"]) {
      assert.strictEqual(await status(line, "", { "if-match": etag }), 412, line)
      assert.strictEqual(await status(line, "", { "if-none-match": "*" }), 304, line)
    }
    assert.strictEqual(await status("GET /v1/kv", "", { "if-match": "*", "if-none-match": etag }), 200)
  })

  test("a condition that cannot be checked stops the request", async ({ ok, status }) => {
    const { revision } = await ok("PUT /v1/kv/a", { value: "1" })
    const others: ReadonlyArray<readonly [string, unknown?]> = [
      ["POST /key", { a: "2" }],
      ["POST /v0/kv", { key: "YQ" }],
      ["POST /v1/txn", { then: [{ delete: { key: "a" } }] }],
      ["DELETE /v1/kv?prefix=a"]
    ]
    for (const [line, body] of others) {
      assert.strictEqual(await status(line, body, { "if-match": `"${revision}"` }), 412, line)
      assert.strictEqual(await status(line, body, { "if-none-match": "*" }), 400, line)
    }
    assert.strictEqual(await status("POST /dkv.v1.DkvAPI/Set", { key: "a" }, { ...asJson, "if-none-match": "*" }), 400)
    assert.strictEqual(await status("DELETE /key/a?ifRevision=1"), 400)
    assert.strictEqual(await status("POST /v0/kv?ifRevision=0", { key: "YQ" }), 400)
    for (const tags of ["", "a", `"1" "2"`, `*, "1"`, `"1`]) {
      assert.strictEqual(await status("DELETE /v1/kv/a", "", { "if-none-match": tags }), 400, tags)
    }
    assert.strictEqual(await status("DELETE /v1/kv/a?ifRevision=1", "", { "if-match": "*" }), 412)
    assert.strictEqual((await ok("GET /v1/kv/a")).revision, revision)
  })
})
