/** `/v1/actors` of an embedded member. The tests of the console use the other routes. */
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { webOf } from "@dkv/testing/Web"
import * as FreePorts from "@dkv/testing/FreePorts"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, expect, it } from "@effect/vitest"
import { Context, Effect, FileSystem, Layer, Logger, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow } from "effect/workflow"
import { text } from "node:stream/consumers"
import { Actor, Actors, DurableStream, Schedules, Workflows } from "../src/index.ts"

const start = Effect.fnUntraced(function*(layer: typeof DkvNode.layer | typeof DkvNode.layerWorker) {
  const dataDirectory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
  const address = `127.0.0.1:${yield* FreePorts.one}`
  const member: Layer.Layer<Client.Client, unknown> = layer({
    name: "dkv-0",
    dataDirectory,
    listenPeerAddress: "127.0.0.1:0",
    listenClientAddress: address
  })
  const client = Context.get(yield* Layer.build(Layer.provide(member, Actors.layerRest)), Client.Client)
  return { client, ...yield* webOf(address) }
})

const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:secret`)}` })

it.live.each([{ name: "layer", layer: DkvNode.layer }, { name: "layerWorker", layer: DkvNode.layerWorker }])(
  "DkvNode.$name finds and shows the applications that a user may read",
  ({ layer }) =>
    Effect.gen(function*() {
      const { ask, client, ok, status } = yield* start(layer)
      for (const prefix of ["apps/shop/", "other/"]) {
        yield* Layer.build(Layer.provide(Actors.layerCaller({ prefix }), Layer.succeed(Client.Client, client)))
        yield* client.put(`${prefix}state/Account/a%2Fb`, `{"version":1,"state":7}`)
      }
      yield* client.put("other/state/A", "written by hand")
      yield* client.put("apps/settings", "no application")
      yield* Effect.promise(async () => {
        assert.deepStrictEqual(await ok("GET /v1/actors"), { prefixes: ["apps/shop/", "other/"] })
        assert.match((await ask("GET /v1/actors/state?type=Account")).json.message, /the parameter id is missing/)
        expect(await ok("GET /v1/actors/counts?prefix=other/")).toMatchObject({
          types: [{ type: "Account", states: 1 }]
        })
        expect(await ok("GET /v1/actors/search?prefix=other/&id=a/b")).toMatchObject({
          runs: [],
          states: [{ state: 7 }]
        })
        expect((await ok("GET /v1/actors/space?prefix=apps/shop/")).types)
          .toContainEqual({ kind: "actor", name: "Account", bytes: expect.any(Number) })
        for (const list of ["blocked", "slow"]) {
          assert.deepStrictEqual(await ok(`GET /v1/actors/${list}?prefix=other/`), { items: [] })
        }
        assert.deepStrictEqual(await ok("POST /v1/actors/retry-failed", { prefix: "other/" }), { messages: 0 })
        assert.strictEqual(
          await status("POST /v1/actors/cancel", { prefix: "other/", type: "Account", id: "a/b", message: "1" }),
          404
        )
        await ok("POST /v1/roles", { name: "ann" })
        await ok("POST /v1/roles/ann/grant", { kind: "read", prefix: "apps/shop/" })
        for (const name of ["root", "ann"]) {
          await ok("POST /v1/users", { name, password: "secret" })
          await ok(`PUT /v1/users/${name}/roles/${name}`)
        }
        await ok("PATCH /v1/access", { enabled: true }, as("root"))

        const state = "GET /v1/actors/state?type=Account&id=a/b&prefix="
        assert.deepStrictEqual(await ok("GET /v1/actors", undefined, as("ann")), { prefixes: ["apps/shop/"] })
        expect(await ok(`${state}apps/shop/`, undefined, as("ann"))).toMatchObject({ id: "a/b", state: 7 })
        assert.strictEqual(await status(`${state}other/`, undefined, as("ann")), 403)
        assert.strictEqual(await status("GET /v1/actors/space?prefix=apps/shop/", undefined, as("ann")), 200)
        assert.strictEqual(await status(`${state}other/`), 401)
        assert.strictEqual(
          await status(`${state}other/`, undefined, { authorization: `Basic ${btoa("root:wrong")}` }),
          401
        )
        assert.strictEqual(await status(`${state}none/`, undefined, as("root")), 404)
      })
    }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])]))
)

const Order = Workflow.make("Order", {
  payload: { key: Schema.String },
  success: Schema.Int,
  idempotencyKey: ({ key }) => key
})

it.live("runs are found and repaired, and a user who may only read changes none", () =>
  Effect.gen(function*() {
    const { ask, client, ok, status } = yield* start(DkvNode.layer)
    const done: Array<string> = []
    const step = (name: string) => Workflows.step(name, Effect.sync(() => void done.push(name)))
    const approval = DurableDeferred.await(DurableDeferred.make("Approved", { success: Schema.Int }))
    const runner = yield* Order.toLayer(() => step("pay").pipe(Effect.andThen(approval), Effect.tap(step("ship"))))
      .pipe(
        Layer.provideMerge(Actors.layer({ address: `127.0.0.1:${yield* FreePorts.one}`, leaseTtl: "1 minute" })),
        Layer.provide(Layer.succeed(Client.Client, client)),
        Layer.build
      )
    for (const key of ["a", "b", "c"]) yield* Effect.provideContext(Order.execute({ key }, { discard: true }), runner)
    const shows = (path: string, json: object) =>
      expect.poll(() => ok(`GET /v1/actors/${path}`), { timeout: 30_000 }).toMatchObject(json)
    const [post, name] = ["POST /v1/actors/workflow/", "Order"]
    yield* Effect.promise(async () => {
      await shows("workflow-counts?since=1d", { counts: [{ name, status: "suspended", count: 3 }] })
      await shows("totals", { runners: 1, runs: { suspended: 3, failed: 0 }, hasAllRuns: true })
      await shows("search?id=b", { runs: [{ name, key: "b" }], states: [] })
      await shows("workflows?until=2020-01-01", { items: [] })
      await shows("workflow?name=Order&id=a", { key: "a", waits: [{ name: "Approved" }], parents: [], children: [] })
      assert.strictEqual(await status("GET /v1/actors/workflows?since=Monday"), 400)
      assert.strictEqual(await status(`${post}kill`, { name, id: "d" }), 404)
      assert.strictEqual(await status(`${post}kill`, { name }), 400)
      for (const filter of [{}, { name, id: "a" }, { name, state: "blocked" }]) {
        assert.strictEqual(await status(`${post}kill-all`, filter), 400)
      }
      expect(await ask(`${post}skip`, { name, id: "a", step: "pay" })).toMatchObject({
        status: 400,
        json: { message: expect.stringContaining("only a blocked one") }
      })

      await ok(`${post}signal`, { name, id: "a", event: "Approved", value: 7 })
      await shows("workflows?status=completed", { items: [{ key: "a", result: 7 }] })
      expect(await ok(`${post}restart-all`, { status: "completed", from: "ship" })).toEqual({ runs: 1, refused: 0 })
      await shows("workflow?name=Order&id=a", { status: "completed" })
      assert.deepStrictEqual(done, ["pay", "pay", "pay", "ship", "ship"])
      await ok(`${post}signal`, { name, id: "b", prefix: null, event: "Noted", value: { note: null } })
      expect((await ok("GET /v1/actors/workflow?name=Order&id=b")).steps.at(-1).result).toEqual({ note: null })
      await ok(`${post}kill`, { name, id: "b" })
      await shows("workflows?status=failed", { items: [{ key: "b" }] })

      for (const user of ["root", "read", "readwrite"]) {
        if (user !== "root") {
          await ok("POST /v1/roles", { name: user })
          await ok(`POST /v1/roles/${user}/grant`, { kind: user, prefix: "actors/" })
        }
        await ok("POST /v1/users", { name: user, password: "secret" })
        await ok(`PUT /v1/users/${user}/roles/${user}`)
      }
      await ok("PATCH /v1/access", { enabled: true }, as("root"))
      await ok("GET /v1/actors/workflow-counts", undefined, as("read"))
      const saved = "GET /v1/actors/saved-run?name=Order&id="
      expect(await ok(`${saved}c`, undefined, as("read"))).toMatchObject({
        version: 2,
        key: "c",
        steps: expect.arrayContaining([expect.objectContaining({ name: "pay" })])
      })
      assert.strictEqual(await status(`${saved}d`, undefined, as("read")), 404)
      assert.strictEqual(await status(`${saved}c&prefix=other/`, undefined, as("read")), 403)
      assert.strictEqual(await status(`${saved}c`), 401)
      const actions = {
        signal: { event: "Approved" },
        resume: {},
        restart: {},
        skip: { step: "pay" },
        interrupt: {},
        kill: {},
        purge: {}
      }
      for (const [action, fields] of Object.entries(actions)) {
        assert.strictEqual(await status(post + action, { name, id: "a", ...fields }, as("read")), 403, action)
        assert.strictEqual(
          await status(`${post}${action}-all`, { status: "failed", ...fields }, as("read")),
          403,
          action
        )
      }
      expect(await ok(`${post}kill-all`, { name }, as("readwrite"))).toMatchObject({ runs: 1, refused: 2 })
      await ok("PATCH /v1/access", { enabled: false }, as("root"))
    })
  }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])])))

const Tokens = DurableStream.make("Tokens", { value: Schema.String })
const Audit = DurableStream.make("Audit", { value: Schema.String, keep: 3 })
const Message = Workflows.event("Message", { success: Schema.String, repeats: true })
const Chat = Workflows.configure(
  Workflow.make("Chat", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id }),
  { labels: ({ id }) => ({ user: id, plan: "free" }), limit: { key: "chats", concurrent: 1 } }
)
const Log = Actor.make("Log", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add", { payload: Schema.String })] })

/** A chat echoes two messages. `Audit` is not exposed. */
const chats = Layer.mergeAll(
  Chat.toLayer(Effect.fnUntraced(function*() {
    yield* DurableStream.append(Audit, "opened")
    for (let turn = 0; turn < 2; turn++) yield* DurableStream.append(Tokens, yield* DurableDeferred.await(Message))
  })),
  Log.toLayer(() => ({ Add: (line) => DurableStream.append(Audit, line) })),
  Actors.expose([{ actor: Log, calls: ["Add"], state: true }, { workflow: Chat, events: [Message], streams: [Tokens] }])
)

type Web = Effect.Success<ReturnType<typeof start>>

const withChats = (use: (web: Web, shows: (path: string, json: object) => Promise<void>) => Promise<void>) =>
  Effect.gen(function*() {
    const web = yield* start(DkvNode.layer)
    yield* chats.pipe(
      Layer.provide(Actors.layer({ address: `127.0.0.1:${yield* FreePorts.one}`, leaseTtl: "1 minute" })),
      Layer.provide(Layer.succeed(Client.Client, web.client)),
      Layer.build
    )
    const shows = (path: string, json: object) =>
      expect.poll(() => web.ok(`GET /v1/actors/${path}`), { timeout: 30_000 }).toMatchObject(json)
    yield* Effect.promise(async () => {
      await shows("schemas", { workflows: [{ name: "Chat" }] })
      await web.ok("POST /v1/actors/start/Chat", { id: "ann" })
      await shows("workflow?name=Chat&id=ann", { status: "suspended", streams: [{ name: "Audit", entries: 1 }] })
      await use(web, shows)
    })
  }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])]))

it.live("an operator selects runs by label and limit, and reads streams that are not exposed", () =>
  withChats(async ({ ok, status }, shows) => {
    await ok("POST /v1/actors/start/Chat", { id: "bob" })
    await shows("workflows?waitsFor=chats", { items: [{ key: "bob", waitsFor: "chats", labels: { user: "bob" } }] })
    await shows("workflow-counts?label=plan=free", { counts: [{ count: 2 }] })
    await shows("workflows?label=plan=free&label=user=ann", { items: [{ key: "ann" }] })
    for (const idempotencyKey of ["a", "a", "b"]) {
      await ok("POST /v1/actors/workflow/signal", {
        name: "Chat",
        id: "bob",
        event: "Message",
        value: idempotencyKey,
        idempotencyKey
      })
    }
    const toAll = (event: string) => ok("POST /v1/actors/workflow/signal-all", { waitsFor: "chats", event, value: "c" })
    expect([await toAll("Stop"), await toAll("Message")]).toMatchObject([
      { runs: 0, refused: 1 },
      { runs: 1, refused: 0 }
    ])
    await shows("workflow?name=Chat&id=bob", {
      unread: { count: 3, first: [{ value: "a" }, { value: "b" }, { value: "c" }] }
    })
    expect(await ok("POST /v1/actors/workflow/kill-all", { label: ["user=ann"] })).toEqual({ runs: 1, refused: 0 })
    await shows("workflow?name=Chat&id=bob", {
      status: "completed",
      steps: expect.arrayContaining([expect.objectContaining({ value: "b" })])
    })
    await shows("workflow-entries?name=Chat&id=bob&stream=Audit", { items: [{ value: "opened" }], hasMore: false })

    const entries = "entries?type=Log&id=x&stream=Audit"
    const empty = await ok(`GET /v1/actors/${entries}`)
    for (const line of "abcd") await ok("POST /v1/actors/call/Log/x/Add", `"${line}"`)
    await shows("streams?type=Log&id=x", { streams: [{ name: "Audit", entries: 3 }] })
    const first = await ok(`GET /v1/actors/${entries}&limit=2&after=${empty.position}`)
    expect(first).toMatchObject({ items: [{ value: "b", missed: 1 }, { value: "c" }], hasMore: true })
    for (const rest of [`limit=1&after=${first.position}`, "last=1"]) {
      await shows(`${entries}&${rest}`, { items: [{ value: "d" }], hasMore: false })
    }
    for (const path of ["workflows?label=user", `${entries}&after=1`, `${entries}&last=-1`, `${entries}&limit=0`]) {
      expect(await status(`GET /v1/actors/${path}`), path).toBe(400)
    }
    for (const path of ["stream/Log/x/Audit", "workflow-entries?name=Chat&id=eve&stream=Audit"]) {
      expect(await status(`GET /v1/actors/${path}`), path).toBe(404)
    }
  }))

it.live("a caller repeats an event, and follows a run and its stream through a member", () =>
  withChats(async ({ ok, open, status }) => {
    const stream = "GET /v1/actors/stream/Chat/ann/Tokens"
    const changes = "GET /v1/actors/changes/Chat/ann"
    const opened = await Promise.all([open(stream), open(changes)])
    for (const key of ["a", "a", "b"]) {
      expect(await status("POST /v1/actors/emit/Chat/ann/Message", `"${key}"`, { "idempotency-key": key })).toBe(202)
    }
    const [tokens = "", progress = ""] = await Promise.all(opened.map(({ body }) => text(body)))
    const dataOf = (events: string) => events.match(/(?<=^data: ){".*/gm)!.map((json) => JSON.parse(json))
    const after = (events: string) => ({ "last-event-id": events.match(/(?<=^id: ).*/gm)!.at(-1)! })
    expect(dataOf(tokens)).toMatchObject([{ value: "a" }, { value: "b" }])
    expect(dataOf(progress).at(-1)).toEqual({ key: "ann", status: "completed", labels: { user: "ann", plan: "free" } })
    const resumed = await open(stream, "", { "last-event-id": dataOf(tokens)[0].position })
    expect(dataOf(await text(resumed.body))).toMatchObject([{ value: "b" }])
    expect(await status(stream, undefined, after(tokens))).toBe(204)
    expect(await status(changes, undefined, after(progress))).toBe(204)

    const document = await ok("GET /v1/actors/openapi.json")
    for (const path of ["/stream/Chat/{key}/Tokens", "/changes/Chat/{key}"]) {
      expect(document.paths[path].get.responses[200].content).toHaveProperty(["text/event-stream"])
    }
    expect(JSON.stringify(document.paths["/emit/Chat/{key}/Message"])).toMatch(/idempotency-?key/i)
    for (const [, reference] of JSON.stringify(document).matchAll(/"\$ref":"#\/(.*?)"/g)) {
      expect(document).toHaveProperty(reference!.split("/"))
    }
  }))

it.live("schedules are listed and controlled, and a user who may only read changes none", () =>
  Effect.gen(function*() {
    const { client, ok, status } = yield* start(DkvNode.layer)
    const Bill = Workflow.make("Bill", {
      payload: { key: Schema.String, due: Schema.String },
      idempotencyKey: ({ key }) => key
    })
    yield* Layer.merge(Bill.toLayer(() => Effect.void), Schedules.layer("yearly", { workflow: Bill, cron: "@yearly" }))
      .pipe(
        Layer.provide(Actors.layer({ address: `127.0.0.1:${yield* FreePorts.one}`, leaseTtl: "1 minute" })),
        Layer.provide(Layer.succeed(Client.Client, client)),
        Layer.build
      )
    yield* Effect.promise(async () => {
      for (const user of ["root", "read", "readwrite"]) {
        if (user !== "root") {
          await ok("POST /v1/roles", { name: user })
          await ok(`POST /v1/roles/${user}/grant`, { kind: user, prefix: "actors/" })
        }
        await ok("POST /v1/users", { name: user, password: "secret" })
        await ok(`PUT /v1/users/${user}/roles/${user}`)
      }
      const [post, name] = ["POST /v1/actors/schedules/", "yearly"]
      const period = { from: "2020-01-01", until: "2023-01-01" }
      expect(await ok(`${post}backfill`, { name, ...period })).toEqual({ added: 3, skipped: 0 })
      await ok(`${post}trigger`, { name })
      await expect.poll(() => ok("GET /v1/actors/schedules"), { timeout: 30_000 }).toMatchObject({
        items: [{ name, cron: "0 0 1 1 *", waiting: 0, last: { cause: "trigger", status: "completed" } }]
      })
      assert.strictEqual(await status("GET /v1/actors/schedule?name=daily"), 404)
      assert.strictEqual(await status(`${post}backfill`, { name, from: "Monday" }), 400)
      await ok("PATCH /v1/access", { enabled: true }, as("root"))
      await ok("GET /v1/actors/schedule?name=yearly", undefined, as("read"))
      for (const [verb, more] of Object.entries({ pause: {}, resume: {}, trigger: {}, backfill: period, cancel: {} })) {
        assert.strictEqual(await status(post + verb, { name, ...more }, as("read")), 403, verb)
        await ok(post + verb, { name, ...more }, as("readwrite"))
      }
    })
  }).pipe(Effect.scoped, Effect.provide([NodeFileSystem.layer, Logger.layer([])])))
