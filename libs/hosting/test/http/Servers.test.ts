/** `nodeListener` on HTTP/2, behind a parser of bodies, and when its server closes. */
import { once } from "node:events"
import * as Http from "node:http"
import { connect, createServer } from "node:http2"
import { type AddressInfo, createConnection } from "node:net"
import { json, text } from "node:stream/consumers"
import { expect, it, onTestFinished } from "vitest"
import { nodeListener } from "../../src/promise.ts"
import { open } from "../promise/Programs.ts"
import { Cart, Order, program } from "./Shop.ts"

it.each([["none", undefined], ["JSON", json], ["text", text]])(
  "a payload keeps its type with the parser %s",
  async (_, parse) => {
    const listener = nodeListener((await open(program)).fetch, { authorize: "public", allowHosts: ["127.0.0.1"] })
    const server = createServer(async (request, response) =>
      listener(
        Object.assign(request, { body: request.method === "POST" ? await parse?.(request) : undefined }),
        response
      )
    )
    await once(server.listen(0, "127.0.0.1"), "listening")
    const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`)
    onTestFinished(() => void [session.destroy(), server.close()])
    for (const value of ["5", 5, { a: "ü" }]) {
      const body = Buffer.from(JSON.stringify(value))
      const headers = {
        ":method": "POST",
        ":path": "/call/Cart/one/echo",
        "content-type": "application/json",
        "content-length": body.length
      }
      expect(await json(session.request(headers).end(body))).toEqual(value)
    }
    expect(String(await once(session.request({ ":path": "/changes/Cart/one" }), "data"))).toBe(`data: {"total":0}\n\n`)
  }
)

it("changes on the server refuses a signal", async () => {
  const app = await open(program)
  expect(() => Reflect.apply(app.changes, undefined, [Cart, "one", { signal: AbortSignal.abort() }])).toThrow(
    "changes takes no options"
  )
})

const listen = async (server: Http.Server | ReturnType<typeof createServer>): Promise<string> => {
  await once(server.listen(0, "127.0.0.1"), "listening")
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

/** Lets the time of the application pass until the promise has settled. */
const skipUntil = async <A>(app: Awaited<ReturnType<typeof open>>, promise: Promise<A>): Promise<A> => {
  const timer = setInterval(() => void app.skip("1 second").catch(() => {}), 20)
  return await promise.finally(() => clearInterval(timer))
}

it("a server closes while a page follows an actor, waits for a run, and keeps its connections", async () => {
  const app = await open(program)
  await app.start(Order, { id: "one", items: 1 })
  const listener = nodeListener((request) => app.fetch(new Request(request.url), { authorize: "public" }))
  const server = Http.createServer({ keepAliveTimeout: 0 }, listener)
  const url = await listen(server)
  const agent = new Http.Agent({ keepAlive: true })
  const get = async (path: string) =>
    (await once(Http.get(url + path, { agent }), "response"))[0] as Http.IncomingMessage
  const events = text(await get("/changes/Cart/one"))
  const waiting = get("/result/Order/one?timeout=1h")
  await once(server, "request")
  await skipUntil(app, once(server.close(), "close"))
  expect(await events).toMatch(/event: ended\n.*"unavailable"/)
  expect(await waiting).toMatchObject({ statusCode: 202, headers: { connection: "close" } })
})

it("a server of HTTP/2 closes while a page follows an actor", async () => {
  const app = await open(program)
  const server = createServer(nodeListener(app.fetch, { authorize: "public" }))
  const events = connect(await listen(server)).request({ ":path": "/changes/Cart/one" })
  await once(events, "data")
  await skipUntil(app, new Promise((closed) => server.close(closed)))
})

it("a server closes although the reader of a stream takes nothing", async () => {
  const endless = new ReadableStream({ pull: (controller) => controller.enqueue(new Uint8Array(65_536)) })
  const server = Http.createServer(
    nodeListener(() => new Response(endless, { headers: { "content-type": "text/event-stream" } }))
  )
  const request = Http.get(await listen(server))
  onTestFinished(() => void request.destroy())
  await once(request, "response")
  await once(server.close(), "close")
})

it("a server closes although a browser has opened a connection in advance", async () => {
  const server = Http.createServer(nodeListener(() => new Response("page")))
  const url = await listen(server)
  await (await fetch(url)).text()
  const unused = createConnection(Number(new URL(url).port), "127.0.0.1")
  onTestFinished(() => void unused.destroy())
  await once(server, "connection")
  await Promise.all([once(server.close(), "close"), once(unused, "close")])
})

it("stopSignal ends the streams of any other server, and their connections", async () => {
  const app = await open(program)
  const stop = new AbortController()
  const follow = () =>
    app.fetch(new Request("http://localhost/changes/Cart/one"), { authorize: "public", stopSignal: stop.signal })
  const events = (await follow()).text()
  stop.abort()
  expect(await skipUntil(app, events)).toContain("event: ended")
  expect((await follow()).headers.get("connection")).toBe("close")
})

it("a listener refuses options that its function would ignore", async () => {
  const app = await open(program)
  expect(() => nodeListener((request) => app.fetch(request, { authorize: "public" }), { authorize: () => false }))
    .toThrow("would ignore them")
})
