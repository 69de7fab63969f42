/** A program decides who may call. */
import { AsyncLocalStorage } from "node:async_hooks"
import { expect, it, vi } from "vitest"
import type { Actors } from "../../src/index.ts"
import { open } from "../promise/Programs.ts"
import { Cart, Order, program } from "./Shop.ts"

const start = async (options: Actors.HandlerOptions) => {
  const app = await open(program)
  const ask = async (user: string, path: string, body?: unknown, headers = {}) => {
    const init = {
      headers: { user, ...headers },
      ...body !== undefined && { method: "POST", body: JSON.stringify(body) }
    }
    const response = await app.fetch(new Request(`http://localhost:8080${path}`, init), options)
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
  expect(keys).toEqual([decided[0], decided[0], decided[2]].map((key) => ({ key })))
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
    "write authorize"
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

it("a guard that is not given as authorize gets a warning, and the context of a framework gets none", async () => {
  const app = await open(program)
  using warn = vi.spyOn(process, "emitWarning").mockImplementation(() => {})
  const deny = () => false
  for (const options of [{ auth: { user: "ann" } }, deny, { auth: deny }, Promise.resolve({ authorize: deny })]) {
    await app.fetch(new Request("http://localhost/schemas"), options as never)
  }
  expect(warn.mock.calls.map(([text]) => text)).toEqual(
    ["a function", "the option auth", "a promise"].map((what) => expect.stringContaining(`ignores ${what}`))
  )
})

it("one origin needs no list, and an unset variable in allowHosts allows no host", async () => {
  const { ask } = await start({ allowOrigins: "https://shop.example", allowHosts: [undefined, "localhost"] } as never)
  const add = (headers: object) => ask("ann", "/call/Cart/one/add", 1, headers)
  expect(await add({ origin: "https://shop.example" })).toBe(1)
  expect(await add({ origin: "https://shop.exam" })).toBe(403)
  expect(await add({ host: "undefined" })).toBe(403)
})
