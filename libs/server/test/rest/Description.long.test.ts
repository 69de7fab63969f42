/** `/openapi.json`, as generators of clients read it. */
import { assert, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import * as Os from "node:os"
import * as Path from "node:path"
import { fileURLToPath } from "node:url"
import generate, { astToString } from "openapi-typescript"
import { run, webOf } from "@dkv/testing/Web"
import { served } from "@dkv/fixtures/TcpMember"

const described = Effect.gen(function*() {
  const address = yield* served
  const web = yield* webOf(address)
  return { address, web, document: yield* Effect.promise(() => web.ok("GET /openapi.json")) }
})

const operationsOf = ({ paths }: any): Array<any> =>
  Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods as object).map(([method, operation]) => ({ ...operation, method, path }))
  )

/** Without extensions, which generators do not read. */
const objectsIn = (json: any): Array<any> =>
  typeof json === "object" && json !== null
    ? [json, ...Object.entries(json).flatMap(([name, part]) => name.startsWith("x-") ? [] : objectsIn(part))]
    : []

it.live("integers have their size, parameters their type, and headers and statuses are listed", () =>
  Effect.gen(function*() {
    const { document } = yield* described
    for (const { format, maximum, type } of objectsIn(document)) {
      assert.notStrictEqual(type, "number")
      if (type === "integer") assert.strictEqual(format, maximum < 2 ** 31 ? "int32" : "int64")
    }
    const operations = operationsOf(document)
    for (const { parameters, responses } of operations) {
      assert.containsAllKeys(responses, ["412", "413"])
      for (const { name, schema } of parameters) assert.isFalse("pattern" in schema || "anyOf" in schema, name)
    }
    const parameter = (id: string, name: string) =>
      operations.find(({ operationId }) => operationId === id).parameters.find((each: any) => each.name === name)
    expect(parameter("keys.list", "limit"))
      .toMatchObject({ description: "Default 1000", schema: { type: "integer", minimum: 1, maximum: 10_000 } })
    assert.deepStrictEqual(parameter("keys.list", "reverse").schema, { type: "boolean" })
    assert.include(parameter("leases.get", "id").schema, { type: "integer", format: "int64" })
    assert.include(parameter("keys.watch", "Last-Event-ID"), { in: "header" })
    assert.match(parameter("keys.put", "ttl").description, /deleted/)
  }))

it.live("each field of each body is explained in words, with an example that has the right form", () =>
  Effect.gen(function*() {
    const { document, web: { ask } } = yield* described
    yield* Effect.promise(async () => {
      for (const { method, path, requestBody } of operationsOf(document).filter((each) => each.requestBody)) {
        const line = `${method.toUpperCase()} ${path.replace(/{\w+}/g, "x")}`
        const { schema } = requestBody.content["application/json"]
        const { examples, properties } = document.components.schemas[schema.$ref?.split("/").at(-1)] ?? schema
        for (const name of Object.keys(properties)) {
          const { message } = (await ask(line, { ...examples[0], [name]: {} })).json
          assert.match(message, new RegExp(`^the field ${name} must be (?!undefined).*, not an object. Example: {"`))
        }
        for (const example of examples) {
          assert.notMatch((await ask(line, example)).json?.message ?? "", /Example:/, line)
        }
      }
    })
  }))

const program = `
import createClient from "openapi-fetch"
import type { paths } from "./dkv.js"

const client = createClient<paths>({ baseUrl: process.argv[2]! })
const lease = (await client.POST("/v1/leases", { body: { ttl: "1h" } })).data!
const path = { key: "a b/c" }
const put = await client.PUT("/v1/kv/{key}", { params: { path, query: { ifRevision: 0 } }, body: { value: "1", lease: lease.id } })
const read = (await client.GET("/v1/kv/{key}", { params: { path } })).data!
const header = { "If-Match": put.response.headers.get("etag")! }
const update = () => client.PUT("/v1/kv/{key}", { params: { path, header }, body: { ...read, value: "2" } })
const updates = [(await update()).response.status, (await update()).error?.code]
const raw = await client.GET("/v1/kv/{key}", { params: { path, query: { raw: true } }, parseAs: "text" })
const page = (await client.GET("/v1/kv", { params: { query: { limit: 5, count: true } } })).data!
const txn = (await client.POST("/v1/txn", { body: { then: [{ txn: { then: [{ get: { prefix: "a" } }] } }] } })).data!
const watch = await client.GET("/v1/watch", { params: { header: { "Last-Event-ID": "1" } }, parseAs: "stream" })
await watch.data!.cancel()
const ended = (await client.DELETE("/v1/leases/{id}", { params: { path: { id: lease.id } } })).data!
// @ts-expect-error: a limit is a number
const wrong = await client.GET("/v1/kv", { params: { query: { limit: "many" } } })
const key: string | undefined = txn.results[0]?.txn?.results[0]?.get?.kvs[0]?.key
console.log(JSON.stringify([...updates, raw.data, page.count, key, ended.deleted, wrong.response.status]))
`

it.live("a client that openapi-typescript generates compiles and runs", () =>
  Effect.gen(function*() {
    const { address, document } = yield* described
    const directory = yield* Effect.acquireRelease(
      Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-openapi-"))),
      (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true }))
    )
    const inside = (name: string) => Path.join(directory, name)
    const workspace = (path: string) => fileURLToPath(new URL(`../../../../${path}`, import.meta.url))
    const compilerOptions = { strict: true, module: "nodenext", target: "es2024", types: ["node"] }
    const printed = yield* Effect.promise(async () => {
      Fs.symlinkSync(workspace("node_modules"), inside("node_modules"))
      Fs.writeFileSync(inside("package.json"), `{"type": "module"}`)
      Fs.writeFileSync(inside("tsconfig.json"), JSON.stringify({ compilerOptions }))
      Fs.writeFileSync(inside("dkv.ts"), astToString(await generate(document)))
      Fs.writeFileSync(inside("main.ts"), program)
      await run(process.execPath, workspace("node_modules/typescript/bin/tsc"), "-p", directory)
      return run(process.execPath, inside("main.js"), `http://${address}`)
    })
    assert.deepStrictEqual(JSON.parse(printed), [200, "failed_precondition", "2", 1, "a b/c", 1, 400])
  }))
