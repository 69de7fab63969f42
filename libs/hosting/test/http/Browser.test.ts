/** The client for browsers, over a connection that breaks. */
import { expect, expectTypeOf, it, onTestFinished, vi } from "vitest"
import { client } from "../../src/browser.ts"
import { open } from "../promise/Programs.ts"
import * as Shop from "./Shop.ts"

const connect = async (alter: (response: Response) => Response = (response) => response, retryMillis?: number) => {
  const app = await open(Shop.program)
  const fetch = async (url: string, init: RequestInit) =>
    alter(await app.fetch(new Request(url, init), { authorize: "public", basePath: "/api" }))
  return { app, api: client<typeof Shop>("http://localhost/api/", { fetch, retryMillis }) }
}

it("values, failures and types are those of the definitions", async () => {
  const { api } = await connect()
  const cart = api.call("Cart", "a/b ü")
  const value = { at: new Date(5), big: 1n, bytes: Buffer.from([1]), map: new Map([[1, null]]) }
  expect(await cart.echo(value)).toEqual(value)
  await expect(cart.refuse()).rejects.toMatchObject({
    message: "sold out",
    code: "failed",
    data: { until: new Date(5) }
  })
  // @ts-expect-error The payload is a number.
  await expect(cart.add("5")).rejects.toMatchObject({ status: 400, issues: [{ path: [] }] })
  await expect(api.state("Cart", "..")).rejects.toThrow("is no id")
  expectTypeOf(await api.state("Cart", "one")).toEqualTypeOf<{ total: number }>()
  expectTypeOf(await cart.who()).toEqualTypeOf<string | null>()
})

it("a request whose answer is lost takes effect once", async () => {
  let requests = 0
  const { api, app } = await connect((response) =>
    requests++ % 2 === 0 ? new Response("gateway", { status: 502 }) : response
  )
  await api.send("Cart", "one").add(1)
  expect(await api.call("Cart", "one").add(2, { idempotencyKey: "ключ" })).toBe(3)
  const key = await api.start("Order", { items: 2 })
  for (const item of ["tea", "cup"]) await api.emit("Order", key, "Item", item)
  await api.result("Order", key)
  expect(await Array.fromAsync(api.read("Order", key, "Notes"), ({ value }) => value)).toEqual(["tea", "cup"])
  expect(await app.workflows.count()).toMatchObject([{ count: 1 }])
})

it("a request without an answer ends in doubt", async () => {
  const { api } = await connect(() => new Response("gateway", { status: 502 }), 0)
  await expect(api.call("Cart", "one").add(1)).rejects.toMatchObject({ code: "deadline_exceeded" })
})

it("a reader resumes when its connection ends within an event, and stops at its signal", async () => {
  const { api } = await connect((response) => {
    let left = 150
    const cut = new TransformStream<Uint8Array>({
      transform(bytes, controller) {
        controller.enqueue(bytes.subarray(0, left))
        if ((left -= bytes.length) <= 0) controller.terminate()
      }
    })
    return new Response(response.body?.pipeThrough(cut), response)
  })
  const items = ["tea", "a: b\n\n", "ü\u2028", "cup"]
  const key = await api.start("Order", { id: "one", items: items.length })
  const read = Array.fromAsync(api.read("Order", key, "Notes"), ({ value }) => value)
  for (const item of items) await api.emit("Order", key, "Item", item)
  expect(await read).toEqual(items)
  expect((await Array.fromAsync(api.changes("Order", key))).at(-1)?.status).toBe("completed")
  const stop = new AbortController()
  expect(await Array.fromAsync(api.changes("Cart", "one", { signal: stop.signal }), (state) => (stop.abort(), state)))
    .toEqual([{ total: 0 }])
})

it("an option that would be dropped or misread is refused, and nothing is sent", async () => {
  const fetch = vi.fn(async () => Response.json({}))
  const { add } = client<typeof Shop>("/api", { fetch }).send("Cart", "one")
  await expect(add(1, { delay: "1h" } as never)).rejects.toThrow("delay is no option")
  await expect(add(1, "key" as never)).rejects.toThrow("key is no option")
  await expect(add(1, { idempotencyKey: { id: 1 } as never })).rejects.toThrow(`{"id":1} is no idempotencyKey`)
  await expect(add(1, { idempotencyKey: "a\nb" })).rejects.toThrow("is no idempotencyKey")
  expect(() => client("/api", { headers: {} } as never)).toThrow("headers is no option")
  expect(() => client("/api", { retryMillis: "500" as never })).toThrow("give a number")
  expect(fetch).not.toHaveBeenCalled()
})

it("an error has the text that authorize has answered with", async () => {
  const { api } = await connect(() => new Response("Please log in", { status: 401 }))
  await expect(api.state("Cart", "one")).rejects.toMatchObject({ status: 401, message: "Please log in" })
})

it.each([408, 504, 522, 530])("a result arrives behind a proxy that ends each wait with %i", async (status) => {
  const app = await open(Shop.program)
  const key = await app.start(Shop.Order, { items: 1 })
  const waits: Array<string> = []
  const fetch = async (url: string, init: RequestInit) => {
    if (waits.push(new URL(url).search) === 4) await app.emit(Shop.Order, key, Shop.Item, "tea").then(() => app.skip(0))
    return url.endsWith("=0")
      ? await app.fetch(new Request(url, init), { authorize: "public" })
      : new Response("timeout", { status })
  }
  using any = vi.spyOn(AbortSignal, "any")
  expect(await client<typeof Shop>("http://localhost", { fetch }).result("Order", key)).toBe(null)
  expect(waits).toEqual(["?timeout=5s", "?timeout=0", "?timeout=5s", "?timeout=0"])
  expect(any).not.toHaveBeenCalled()
})

it.each<[string, string, Parameters<typeof client>[1]?]>([
  ["Give a whole URL", "/api"],
  ["Give a whole URL", "localhost:8080/api"],
  ["Give a whole URL", "/api", { fetch: (url, init) => fetch(url, init) }],
  ["the base of the client", undefined as never],
  ["invalid header value", "http://localhost", { fetch: (url) => fetch(url, { headers: { token: "a\nb" } }) }],
  ["Cannot read", "/api", { fetch: (_, init) => Reflect.get(init, "user").token }],
  ["must return a Response", "/api", { fetch: (async () => {}) as never }]
])("a mistake of the program is reported at once: %s", async (message, base, options) => {
  const api = client<typeof Shop>(base, options)
  const error = { code: "invalid_argument", message: expect.stringContaining(message) }
  await expect(api.call("Cart", "one").add(1)).rejects.toMatchObject(error)
  await expect(Array.fromAsync(api.changes("Cart", "one"))).rejects.toMatchObject(error)
})

it.each(["fetch failed", "Failed to fetch", "Load failed", "NetworkError when attempting to fetch resource."])(
  "a lost connection is no mistake: %s",
  async (message) => {
    const fetch = vi.fn(async () => Response.json(1)).mockRejectedValueOnce(new TypeError(message))
    expect(await client<typeof Shop>("/api", { fetch }).state("Cart", "one")).toBe(1)
  }
)

const limited = (headers: Record<string, string>) =>
  vi.fn(async () => new Response(null, { status: 204 })).mockResolvedValueOnce(
    new Response("", { status: 429, headers })
  )

it.each([
  { "retry-after": "30" },
  { "retry-after": "Fri, 01 Mar 2030 10:00:30 GMT", date: "Fri, 01 Mar 2030 10:00:00 GMT" }
])("a request and a reader wait as long as the server asks: %o", async (headers) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const request = limited(headers).mockResolvedValueOnce(Response.json(1))
  const reader = limited(headers)
  const answers = Promise.all([
    client<typeof Shop>("/api", { fetch: request }).call("Cart", "one").add(1),
    Array.fromAsync(client<typeof Shop>("/api", { fetch: reader }).changes("Cart", "one"))
  ])
  await vi.advanceTimersByTimeAsync(29_999)
  expect([request.mock.calls.length, reader.mock.calls.length]).toEqual([1, 1])
  await vi.advanceTimersByTimeAsync(1000)
  expect(await answers).toEqual([1, []])
})

it("a request fails at once, and without doubt, if a rate limiter asks for more time than it has", async () => {
  const fetch = limited({ "retry-after": "61" })
  await expect(client<typeof Shop>("/api", { fetch }).call("Cart", "one").add(1))
    .rejects.toMatchObject({ status: 429, code: undefined, retryAfterMillis: 61_000 })
  expect(fetch).toHaveBeenCalledOnce()
})
