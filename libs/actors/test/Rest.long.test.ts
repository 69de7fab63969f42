/** `/v1/actors` of an embedded member. The tests of the console use the other routes. */
import { Client } from "@dkv/client"
import { DkvNode } from "@dkv/member/node"
import { webOf } from "@dkv/testing/Web"
import * as FreePorts from "@dkv/testing/FreePorts"
import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { assert, expect, it } from "@effect/vitest"
import { Context, Effect, FileSystem, Layer, Logger, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Actors, Workflows } from "../src/index.ts"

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
