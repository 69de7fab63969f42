/** External calls over real connections. The tests of the runtime cover the routes themselves. */
import { DkvNode } from "@dkv/member/node"
import * as FreePorts from "@dkv/testing/FreePorts"
import { run, webOf } from "@dkv/testing/Web"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { once } from "node:events"
import { createServer, type RequestListener } from "node:http"
import type { AddressInfo } from "node:net"
import { json, text } from "node:stream/consumers"
import { Actor, Actors } from "../src/index.ts"
import { Limits } from "@dkv/runtime/internal"

const Counter = Actor.make("Counter", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Add", { payload: { by: Schema.Int }, success: Schema.Int })]
})

const Approved = DurableDeferred.make("Approved")
const Order = Workflow.make("Order", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })

const live = Layer.mergeAll(
  Order.toLayer(() => DurableDeferred.await(Approved)),
  Counter.toLayer((self) => ({ Add: ({ by }) => Effect.map(self.set(self.state + by), () => self.state) })),
  Actors.expose([{ actor: Counter, calls: ["Add"], state: true }, { workflow: Order, events: [Approved] }])
)

const inMemory = Layer.provideMerge(live, Actors.layerMemory)

const listen = Effect.fnUntraced(function*(listener: RequestListener) {
  const server = createServer(listener).listen(0, "127.0.0.1")
  yield* Effect.addFinalizer(() => Effect.sync(() => server.close().closeAllConnections()))
  yield* Effect.promise(() => once(server, "listening"))
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  return { address, ...yield* webOf(address) }
})

it.live("the handler serves its base path in node:http, and refuses other sites", () =>
  Effect.gen(function*() {
    const [handler, friend] = [yield* Actors.handler, "https://friend.example"]
    const { address, ask, ok, open, status } = yield* listen(
      Actors.nodeListener(handler, { authorize: "public", basePath: "/api/", allowOrigins: [friend] })
    )
    const parsing = yield* listen(async (incoming, outgoing) =>
      Actors.nodeListener(handler, { authorize: "public" })(
        Object.assign(incoming, { body: await json(incoming) }),
        outgoing
      )
    )
    yield* Effect.promise(async () => {
      const add = "/call/Counter/a/Add"
      const events = (await open("GET /api/changes/Counter/a")).body[Symbol.asyncIterator]()
      expect(String((await events.next()).value)).toBe("data: 0\n\n")
      expect(await run("curl", "-s", `${address}/api${add}`, "-d", `{"by":1}`)).toBe("1\n")
      expect(String((await events.next()).value)).toBe("data: 1\n\n")
      await events.return!()
      for (const [base, code] of [["", 404], ["/api/x", 404], ["/api/state/%2e%2E", 400]] as const) {
        expect(await status(`POST ${base}${add}`, { by: 1 })).toBe(code)
      }
      expect(await status(`POST /api${add}`, " ".repeat(3_000_000))).toBe(413)
      expect(await status("HEAD /api/changes/Counter/a")).toBe(200)
      for (
        const headers of [{ origin: "https://other.example" }, { origin: "null" }, { "sec-fetch-site": "same-site" }]
      ) {
        expect(await status(`POST /api${add}`, { by: 1 }, headers)).toBe(403)
      }
      for (const origin of [friend, `http://${address}`]) {
        expect(await ok(`POST /api${add}`, { by: 1 }, { origin, "idempotency-key": "k" })).toBe(2)
      }
      expect(await ask(`OPTIONS /api${add}`, "", { origin: friend })).toMatchObject({
        status: 200,
        headers: { "access-control-allow-origin": friend }
      })
      expect((await ask("GET /api/schemas", "", { origin: "https://other.example" })).headers).not.toHaveProperty(
        "access-control-allow-origin"
      )
      expect((await parsing.ask(`POST ${add}`, { by: 1 })).json.message).toContain("middleware")
      expect(await parsing.ok(`POST ${add}`, { by: 1 }, { "content-type": "application/json" })).toBe(3)
    })
  }).pipe(Effect.scoped, Effect.provide(inMemory)))

it("events end with their request, and with the application", async () => {
  const [controller, url] = [new AbortController(), "http://localhost/changes/Counter/a"]
  const { handler, lasting } = await Effect.runPromise(
    Effect.provide(
      Effect.flatMap(Actors.handler, (serve) =>
        Effect.promise(async () => {
          const handler = (request: Request) => serve(request, { authorize: "public" })
          const response = await handler(new Request(url, { signal: controller.signal }))
          controller.abort()
          await response.text()
          return { handler, lasting: await handler(new Request(url)) }
        })),
      inMemory
    )
  )
  expect(await lasting.text()).toContain("event: ended")
  expect((await handler(new Request(url))).status).toBe(503)
  const forBrowser = await handler(new Request(url, { headers: { accept: "text/event-stream" } }))
  expect([forBrowser.status, await forBrowser.text()]).toEqual([200, expect.stringContaining("event: ended")])
})

const member = Effect.gen(function*() {
  const dataDirectory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
  const address = `127.0.0.1:${yield* FreePorts.one}`
  yield* Layer.build(live.pipe(
    Layer.provide(Actors.layer({ address: `127.0.0.1:${yield* FreePorts.one}`, prefix: "shop/", leaseTtl: 30_000 })),
    Layer.provide(
      DkvNode.layer({ name: "dkv-0", dataDirectory, listenPeerAddress: "127.0.0.1:0", listenClientAddress: address })
    ),
    Layer.provide(Actors.layerRest)
  ))
  return yield* webOf(address)
})

it.live("after the first calls, a member passes them on without the store", () =>
  Effect.flatMap(member, ({ ok }) =>
    Effect.promise(async () => {
      const relayed = async () => JSON.stringify((await ok("GET /v1/kv?prefix=shop/relay/reply/")).kvs)
      const usesStore = async () => {
        const before = await relayed()
        await ok("POST /v1/actors/call/Counter/a/Add?prefix=shop/", { by: 1 })
        return before !== await relayed()
      }
      expect(await usesStore()).toBe(true)
      await expect.poll(usesStore, { timeout: 60_000 }).toBe(false)
    })).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])])))

const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:secret`)}` })

it.live("a member lets writers of the prefix call, and readers follow, until they lose the right or log out", () =>
  Effect.gen(function*() {
    const { ok, open, status } = yield* member
    yield* Effect.promise(async () => {
      const add = "POST /v1/actors/call/Counter/%C3%BC/Add?prefix=shop/"
      const read = (route: string) => `GET /v1/actors/${route}/Counter/%C3%BC?prefix=shop/`
      for (const key of ["k", `"k"`]) expect(await ok(add, { by: 1 }, { "idempotency-key": key })).toBe(1)
      expect(await status(add, { by: 1 }, { origin: "https://other.example" })).toBe(403)
      expect(await status(`${add}none/`, { by: 1 })).toBe(404)
      for (const [name, kind, prefix] of [
        ["ann", "readwrite", "shop/"],
        ["bob", "read", "shop/"],
        ["eve", "readwrite", "x/"],
        ["root"]
      ]) {
        if (kind !== undefined) {
          await ok("POST /v1/roles", { name })
          await ok(`POST /v1/roles/${name}/grant`, { kind, prefix })
        }
        await ok("POST /v1/users", { name, password: "secret" })
        await ok(`PUT /v1/users/${name}/roles/${name}`)
      }
      await ok("PATCH /v1/access", { enabled: true }, as("root"))
      const all = (line: string, body?: object) =>
        Promise.all([as("ann"), as("bob"), as("eve"), {}].map((user) => status(line, body, user)))
      expect(await all(add, { by: 1 })).toEqual([200, 403, 403, 401])
      for (const line of [read("state"), "GET /v1/actors/openapi.json?prefix=shop/"]) {
        expect(await all(line)).toEqual([200, 200, 403, 401])
      }
      const { body } = await open(read("changes"), "", as("bob"))
      for (const name of ["ann", "bob"]) await ok(`DELETE /v1/users/${name}/roles/${name}`, "", as("root"))
      expect(await all(add, { by: 1 })).toEqual([403, 403, 403, 401])
      expect(await text(body)).toMatch(/^data: 2\n\nevent: ended\n.*permission_denied/)
      await ok("PUT /v1/users/ann/roles/ann", "", as("root"))
      expect(await ok(add, { by: 1 }, as("ann"))).toBe(3)

      const token = { authorization: `Bearer ${(await ok("POST /v1/login", {}, as("ann"))).token}` }
      const events = await open(read("changes"), "", token)
      const waiting = status("POST /v1/actors/execute/Order?prefix=shop/&timeout=1h", { id: "a" }, token)
      const progress = () => status("GET /v1/actors/result/Order/a?prefix=shop/&timeout=0", "", as("ann"))
      await expect.poll(progress, { timeout: 60_000 }).toBe(202)
      await ok("POST /v1/logout", "", token)
      await ok(add, { by: 1 }, as("ann"))
      await ok("POST /v1/actors/emit/Order/a/Approved?prefix=shop/", "", as("ann"))
      expect(await waiting).toBe(401)
      expect(await text(events.body)).toMatch(/^data: 3\n\n(:\n\n)*event: ended\n.*unauthenticated/)
    })
  }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])])))

it.live("a member at its limit of users refuses a further one, and serves the others", () =>
  Effect.flatMap(member, ({ ask, ok, status }) =>
    Effect.promise(async () => {
      const schemas = (at: number) => `GET /v1/actors/schemas?prefix=${at}/`
      const create = (at: number) => ok(`PUT /v1/kv/${at}/settings`, { value: `{"layout":1}` })
      const forAll = async (use: (at: number) => Promise<unknown>): Promise<void> => {
        for (let from = 0; from < Limits.relaysMax; from += 32) {
          await Promise.all(Array.from({ length: 32 }, (_, at) => use(from + at)))
        }
      }
      expect(await status(schemas(-1))).toBe(404)
      await forAll(create)
      // On a busy machine, some users time out or expire during the first round.
      const further = () => forAll((at) => status(schemas(at))).then(() => ask(schemas(-1)))
      await expect.poll(further, { timeout: 300_000 })
        .toMatchObject({ status: 503, json: { message: expect.stringContaining("limit") } })
      expect(await status(schemas(0))).toBe(200)
    })).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])])))
