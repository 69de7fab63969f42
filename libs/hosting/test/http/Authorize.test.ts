/** A program decides who may call. */
import { AsyncLocalStorage } from "node:async_hooks"
import { expect, it } from "vitest"
import * as z from "zod"
import type { Actors } from "../../src/index.ts"
import { workflow } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"
import { Cart, Item, Order, program } from "./Shop.ts"

const start = async (options: Partial<Actors.HandlerOptions>) => {
  const app = await open(program)
  const ask = async (user: string, path: string, body?: unknown, headers = {}) => {
    const init = {
      headers: { user, ...headers },
      ...body !== undefined && { method: "POST", body: JSON.stringify(body) }
    }
    const response = await app.fetch(new Request(`http://localhost:8080${path}`, init), {
      authorize: "public",
      ...options
    })
    return response.ok ? await response.json() : response.status
  }
  return { app, ask }
}

it("a user reaches only their own actors and runs, which learn who has called", async () => {
  const { app, ask } = await start({ authorize: ({ id }, { headers }) => id === headers.get("user") && id })
  expect(await ask("ann", "/call/Cart/%61nn/who", null)).toBe("ann")
  expect(await ask("ann", "/execute/Order", { id: "ann", items: 0 })).toMatchObject({ result: "ann" })
  const reads = [
    "/state/Cart/ann",
    "/changes/Order/ann",
    "/result/Order/ann",
    "/stream/Order/ann/Notes",
    "/openapi.json"
  ]
  for (const path of reads) expect(await ask("bob", path)).toBe(403)
  const writes = { "/execute/Order": { id: "ann", items: 0 }, "/send/Cart/ann/add": 1, "/emit/Order/ann/Item": "tea" }
  for (const [path, body] of Object.entries(writes)) expect(await ask("bob", path, body)).toBe(403)
  const { id } = await app.workflows.show(Order, "ann")
  expect(await ask(id, `/result/Order/${id}`)).toBe(404)
  expect([await app.as("eve").call(Cart, "ann").who(), await app.call(Cart, "ann").who()]).toEqual(["eve", undefined])
})

it("each user has their own idempotency keys, also for a start whose key is generated", async () => {
  const decided: Array<string> = []
  const { ask } = await start({ authorize: ({ id }, { headers }) => (decided.push(id), headers.get("user")) })
  const keyed = { "idempotency-key": "k" }
  const keys = []
  for (const user of ["ann", "ann", "bob"]) keys.push(await ask(user, "/start/Order", { items: 0 }, keyed))
  expect(keys).toEqual([decided[0], decided[0], decided[3]].map((key) => ({ key })))
  expect(decided[2]).toBe(decided[0])
  for (const user of ["ann", "bob"]) expect(await ask(user, "/call/Cart/shared/who", null, keyed)).toBe(user)
})

it("authorize runs in the context of its request, and a mistake lets nothing pass", async () => {
  const verdicts = new AsyncLocalStorage<() => unknown>()
  const { ask } = await start({ authorize: () => verdicts.getStore()!() as never })
  const all = [
    () => true,
    () => undefined,
    () => new Response(null, { status: 401 }),
    () => ({ id: 1 }),
    () => Promise.reject(new Error("down"))
  ]
  expect(await Promise.all(all.map((verdict) => verdicts.run(verdict, ask, "ann", "/call/Cart/one/add", 1)))).toEqual([
    1,
    403,
    401,
    500,
    500
  ])
  await expect((await start({ authorise: () => false } as never)).ask("ann", "/schemas")).rejects.toThrow(
    "authorise is no option"
  )
})

it("allowHosts refuses another Host, whatever its port", async () => {
  const { ask } = await start({ allowHosts: ["LocalHost", "https://shop.example"] })
  const hosts = ["localhost:3000", "shop.example", "localhost.other.example"]
  expect(await Promise.all(hosts.map((host) => ask("ann", "/state/Cart/one", undefined, { host })))).toEqual([
    { total: 0 },
    { total: 0 },
    403
  ])
})

it.each([
  [200, "localhost:3000"],
  [200, "shop.localhost"],
  [200, "127.0.0.1:8080"],
  [200, "[::1]:8080"],
  [403, "shop.example"],
  [403, "127.0.0.1.other.example"]
])("without allowHosts, only a Host that needs no DNS is served: %i for %s", async (status, host) => {
  const { ask } = await start({ authorize: () => "ann" })
  expect(await ask("ann", "/call/Cart/one/add", 200, { host })).toBe(status)
})

it("authorize gets a payload as the handler would, and a guest cannot spell the idempotency key of a user", async () => {
  const { ask } = await start({
    authorize: ({ payload }, { headers }) => payload !== 999 && (headers.get("user") || true)
  })
  expect(await ask("ann", "/call/Cart/one/add", { $number: "999" })).toBe(403)
  await ask("ann", "/call/Cart/one/who", null, { "idempotency-key": "k" })
  expect(await ask("", "/call/Cart/one/who", null, { "idempotency-key": `["ann","k"]` })).toBe(null)
})

it("a page of an allowed site can read the program's own answer", async () => {
  const app = await open(program)
  const origin = "https://shop.example"
  const { headers, status } = await app.fetch(new Request("http://localhost/state/Cart/ann", { headers: { origin } }), {
    allowOrigins: [origin],
    authorize: () => Response.redirect(`${origin}/login`)
  })
  expect([status, headers.get("location"), headers.get("access-control-allow-origin")])
    .toEqual([302, `${origin}/login`, origin])
})

it("an answer that varies by cookie varies by origin too", async () => {
  const app = await open(program)
  const origin = "https://shop.example"
  const { headers } = await app.fetch(new Request("http://localhost/state/Cart/ann", { headers: { origin } }), {
    allowOrigins: [origin],
    authorize: () => new Response(null, { status: 401, headers: { vary: "cookie" } })
  })
  expect(headers.get("vary")).toBe("cookie, origin")
})

it("a request is not served unless the options say who may call", async () => {
  const app = await open(program)
  const add = (options: unknown) =>
    app.fetch(new Request("http://localhost/call/Cart/one/add", { method: "POST", body: "1" }), options as never)
  const allow = () => true
  const mistakes = [undefined, null, {}, allow, true, { auth: allow }, { authorize: undefined }, { authorize: true }]
  for (const options of mistakes) await expect(add(options)).rejects.toThrow(`{ authorize: "public" }`)
  expect(await (await add({ authorize: "public", allowHost: undefined })).json()).toBe(1)
})

it.each<[string, () => unknown]>([
  ["refuses", () => false],
  ["answers by itself", () => new Response(null, { status: 401 })],
  ["throws", () => Promise.reject(new Error("down"))],
  ["hangs", () => new Promise(() => {})]
])("open streams and waits end when authorize later %s", async (_, later) => {
  const app = await open(program)
  await app.start(Order, { id: "one", items: 2 })
  let decide: () => unknown = () => "ann"
  const ended: Array<string> = []
  const texts = ["changes/Cart/one", "changes/Order/one", "stream/Order/one/Notes", "result/Order/one?timeout=1h"]
    .map(async (path) => {
      const response = await app.fetch(new Request(`http://localhost/${path}`), { authorize: () => decide() as never })
      return await response.text().finally(() => ended.push(path))
    })
  await app.skip("5 minutes")
  await app.emit(Order, "one", Item, "public")
  await app.skip("5 minutes")
  expect(ended).toEqual([])

  decide = later
  await app.skip("61 seconds")
  await app.call(Cart, "one").add(777)
  await app.emit(Order, "one", Item, "secret")
  const [state, progress, notes, result] = await Promise.all(texts)
  for (const text of [state, progress, notes]) expect(text).toMatch(/event: ended\n.*no longer allows/)
  expect(notes).toContain("public")
  expect([state, progress, notes, result].join()).not.toMatch(/"total":777|secret|completed/)
})

it("authorize can read the exact body, also when it is asked twice", async () => {
  const app = await open(program)
  const body = `{ "items":  0 }`
  const seen: Array<unknown> = []
  for (const _ of [1, 2]) {
    const request = new Request("http://localhost/start/Order", {
      method: "POST",
      body,
      headers: { "idempotency-key": "k" }
    })
    await app.fetch(request, { authorize: async (_, given) => seen.push([given === request, await given.text()]) > 0 })
  }
  expect(seen).toEqual([[true, body], [true, body], [false, body]])
})

it("a repeat gets its result whatever the order of its fields, and another payload or call gets 409", async () => {
  const { app, ask } = await start({ authorize: () => true })
  const post = (path: string, body: unknown) => ask("", path, body, { "idempotency-key": "k" })
  expect(await post("/call/Cart/one/echo", { a: 1, b: 2 })).toEqual({ a: 1, b: 2 })
  expect(await post("/call/Cart/one/echo", { b: 2, a: 1 })).toEqual({ a: 1, b: 2 })
  expect(await post("/call/Cart/one/echo", { a: 2 })).toBe(409)
  expect([await post("/send/Cart/one/add", 1), await post("/call/Cart/one/add", 1)]).toEqual([409, 409])
  await app.skip("8 days")
  expect(await post("/call/Cart/one/add", 1)).toBe(1)
})

it("a request runs once if its repeat reaches another release", async () => {
  const { app, ask } = await start({ authorize: (_, { headers }) => headers.get("user") || true })
  for (const user of ["ann", ""]) {
    // ae2da538 sends this key, and no fingerprint.
    const old = (key: string) =>
      app.call(Cart, `of ${user}`).add(1, { idempotencyKey: JSON.stringify([user || null, key]) })
    const now = (key: string) => ask(user, `/call/Cart/of ${user}/add`, 1, { "idempotency-key": key })
    expect([await old("a"), await now("a"), await now("b"), await old("b")]).toEqual([1, 1, 2, 2])
  }
})

it("a run gets the key that authorize has allowed, and no parent from its payload", async () => {
  let day = "monday"
  const Daily = workflow("Daily", { payload: z.looseObject({}), key: () => day, async run() {} })
  const app = await open({ workflows: [Daily], expose: [Daily] })
  const parent = { workflowName: "Daily", executionId: "0".repeat(32) }
  const body = JSON.stringify({ "~effect/cluster/ClusterWorkflowEngine/payloadParentKey": parent })
  await app.fetch(new Request("http://localhost/start/Daily", { method: "POST", body }), {
    authorize: () => day = "tuesday"
  })
  expect(await app.workflows.show(Daily, "monday")).toMatchObject({ key: "monday", parents: [] })
})

it("a start with another payload does not show the run of its key", async () => {
  const { app, ask } = await start({
    authorize: ({ action }, { headers }) => action === "execute" || headers.get("user") === "admin"
  })
  await app.execute(Order, { id: "one", items: 0 })
  const Next = workflow("Order", {
    payload: z.object({ id: z.string(), to: z.string() }),
    key: ({ id }) => id,
    async run() {}
  })
  await app.deploy({ workflows: [Next], expose: [Next] })
  expect(await ask("guest", "/execute/Order", { id: "one", to: "me" })).toBe(409)
})

it.each([
  [200, {}],
  [200, { authorization: "Bearer t" }],
  [200, { authorization: "Basic YTpi", "content-type": "application/json" }],
  [200, { cookie: "a=b", origin: "https://friend.example" }],
  [200, { cookie: "a=b", origin: "http://app0.example:8080", host: "App0.example:8080" }],
  [403, { cookie: "a=b", origin: "http://app0.example:8081", host: "app0.example:8080" }],
  [403, { cookie: "a=b" }],
  [403, { authorization: "Basic YTpi" }]
])("only the own site and a named one may write with a login of the browser: %i for %o", async (status, headers) => {
  const { ask } = await start({ allowOrigins: ["*", "https://friend.example"], allowHosts: ["*"] })
  expect(await ask("", "/call/Cart/one/add", 200, { origin: "https://other.example", ...headers })).toBe(status)
})

it("one origin needs no list, and an unset variable in allowHosts allows no host", async () => {
  const { ask } = await start({ allowOrigins: "https://shop.example", allowHosts: [undefined, "localhost"] } as never)
  const add = (headers: object) => ask("ann", "/call/Cart/one/add", 1, headers)
  expect(await add({ origin: "https://shop.example" })).toBe(1)
  expect(await add({ origin: "https://shop.exam" })).toBe(403)
  expect(await add({ host: "undefined" })).toBe(403)
})
