import { describe, expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema } from "effect"
import { Actor, Actors, Workflows } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { Target } from "../../src/http/ExternalCalls.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"
import * as Shop from "./Shop.ts"

describe.each(["a program", "a member"])("the routes of %s", (place) => {
  const start = Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const { actors, run } = yield* process(Shop.layer)
    yield* actors.ready
    return {
      client,
      run,
      ...Shop.callerOf(place === "a program" ? actors.exposed : yield* Target.remote(actors.store))
    }
  })

  test(
    "call and send once for each idempotency key, and give each outcome its status",
    Effect.fnUntraced(function*() {
      const { ask, run, status } = yield* start
      const add = "/Counter/a%2F%C3%BC/Add"
      for (const key of ["k", `"k"`]) expect(yield* ask(`POST /call${add}`, { by: 2 }, key)).toEqual([200, 2])
      for (const key of ["ü\\", "\xc3\xbc\\", `"ü\\\\"`]) {
        expect(yield* ask(`POST /send${add}`, { by: 3 }, key)).toEqual([202, {}])
      }
      yield* ask(`POST /send${add}?delay=1s`, { by: 10 })
      expect(yield* ask(`POST /call${add}`, { by: 0 })).toEqual([200, 5])
      yield* Runners.until(run(Shop.Counter.state("a/ü")), (state) => state === 15)
      expect(yield* ask(`POST /call${add}`, { by: -1 })).toMatchObject([422, { error: { _tag: "Negative", by: -1 } }])
      expect(yield* status("POST /call/Counter/b/Slow?timeout=1s", {})).toBe(504)
      const [code, { message }] = yield* ask("POST /call/Counter/c/Die")
      expect([code, message.includes("password")]).toEqual([500, place === "a member"])
      expect(yield* ask("POST /call/Counter/c/Echo", { $null: true })).toEqual([200, null])
      const large = ["x".repeat(Limits.externalPayloadBytesMax - 4)]
      const all = yield* Effect.replicateEffect(status("POST /call/Counter/c/Echo", large), 3, { concurrency: 3 })
      expect(all).toEqual([200, 200, 200])
    })
  )

  test(
    "refuse what is hidden or mistyped, and name the cause",
    Effect.fnUntraced(function*() {
      const { ask, status } = yield* start
      const add = "POST /call/Counter/a/Add"
      for (
        const [line, body, code, text] of [
          ["POST /send/Counter/a/Reset", "", 404, "give one of Add, Echo"],
          ["POST /call/counter/a/Add", "", 404, "give one of Counter"],
          ["POST /call/Counter//Add", "", 404, "/call/ACTOR/ID/CALL"],
          ["GET /state/Vault/a", "", 404, "not exposed"],
          ["GET /changes/Vault/a", "", 404, "not exposed"],
          ["GET /result/Other/a", "", 404, "is exposed"],
          ["POST /emit/Order/a/Audit", "", 404, "give one of Approved"],
          ["POST /emit/Order/a/Approved", { by: 1 }, 404, "there is no workflow"],
          ["GET /constructor", "", 404, "no such path"],
          ["GET /call/Counter/a/Add", "", 405, "POST"],
          ["GET /state/Counter/5%", "", 400, "%25"],
          [add, "by=1", 400, "not JSON"],
          [add, { by: 1, bye: 1 }, 400, "bye"],
          [add, "[".repeat(9999) + "]".repeat(9999), 400, "levels"],
          [add, "1e999", 400, "too large"],
          [add, "1".repeat(Limits.externalPayloadBytesMax + 1), 413, "bytes"],
          [`${add}?delay=1s`, { by: 1 }, 400, "takes timeout"],
          [`${add}?timeout=5`, { by: 1 }, 400, "unit"],
          [`${add}?timeout=0`, { by: 1 }, 400, "use send"],
          [`${add}?timeout=2h`, { by: 1 }, 400, "limit"]
        ] as const
      ) expect(yield* ask(line, body), line).toMatchObject([code, { message: expect.stringContaining(text) }])
      for (const line of [add, "POST /send/Counter/a/Add", "POST /emit/Order/a/Approved"]) {
        expect(yield* ask(line, { by: "1" })).toMatchObject([400, { issues: [{ path: ["by"] }] }])
      }
      expect(yield* ask("POST /start/Order", {})).toMatchObject([400, { issues: [{ path: ["id"] }] }])
      expect(yield* status(add, { by: 1 }, "")).toBe(400)
      expect(yield* ask("GET /state/Counter/a")).toEqual([200, 0])
    })
  )

  test(
    "start a run, send it an event, and wait for it by its key",
    Effect.fnUntraced(function*() {
      const { ask, run, status } = yield* start
      for (const id of ["a", "a", "b", "c"]) expect(yield* ask("POST /start/Order", { id })).toEqual([202, { key: id }])
      expect(yield* ask("POST /execute/Order?timeout=1s", { id: "a" })).toEqual([202, {
        key: "a",
        status: "suspended"
      }])
      const waiting = yield* Effect.forkChild(Effect.timeout(ask("GET /result/Order/a"), 5000))
      expect(yield* Effect.delay(status("POST /emit/Order/a/Approved", { by: 7 }), 100)).toBe(202)
      expect(yield* Fiber.join(waiting)).toEqual([200, { key: "a", status: "completed", result: 7 }])
      expect(yield* Effect.forEach([7, 8], (by) => status("POST /emit/Order/a/Approved", { by }))).toEqual([202, 409])
      yield* ask("POST /emit/Order/b/Approved", { by: -1 })
      expect(yield* ask("GET /result/Order/b")).toMatchObject([422, { error: { by: -1 } }])
      yield* run(Workflows.repair("Order", "c", { action: "interrupt" }))
      expect(yield* status("GET /result/Order/c")).toBe(409)
    })
  )

  test(
    "refuse a write to a full store with a known outcome, and still read",
    Effect.fnUntraced(function*() {
      const { ask, client, status } = yield* start
      yield* ask("POST /execute/Order?timeout=1s", { id: "a" })
      const writes = Effect.all([
        status("POST /send/Counter/a/Add", { by: 1 }),
        status("POST /start/Order", { id: "b" }),
        status("POST /emit/Order/a/Approved", { by: 1 })
      ])
      yield* client.raiseAlarm({ kind: "NoSpace" })
      expect(yield* writes).toEqual([503, 503, 503])
      expect(yield* ask("GET /state/Counter/a")).toEqual([200, 0])
      yield* client.disarmAlarm({ kind: "NoSpace" })
      expect(yield* writes).toEqual([202, 202, 202])
      expect(yield* ask("POST /call/Counter/a/Add", { by: 0 })).toEqual([200, 1])
    })
  )

  test(
    "refuse to start a workflow in an almost full store with a known outcome",
    Effect.fnUntraced(function*() {
      const { ask, client } = yield* start
      yield* client.put("filler", "x".repeat(900_000))
      const { spaceBytes } = yield* Effect.delay(client.status, "10 seconds")
      yield* client.clusterSettings({ spaceBytesMax: spaceBytes! + 50_000 })
      expect(yield* Effect.delay(ask("POST /start/Order", { id: "a" }), "10 seconds"))
        .toMatchObject([503, { message: expect.stringContaining("the room that actors need") }])
    })
  )

  test(
    "give a stored state the new fields of initial, but no field that a handler has removed",
    Effect.fnUntraced(function*() {
      const Wallet = Actor.make("Wallet", {
        state: Schema.Struct({
          coupon: Schema.optionalKey(Schema.String),
          limit: Schema.Int,
          plan: Schema.String.pipe(Schema.withDecodingDefaultKey(Effect.succeed("old")))
        }),
        initial: { coupon: "WELCOME", limit: 500, plan: "new" },
        calls: []
      })
      const { client, process } = yield* Runners.make
      const exposed = Actors.expose([{ actor: Wallet, calls: [], state: true }])
      const { actors } = yield* process(Layer.merge(Wallet.toLayer(() => ({})), exposed))
      yield* actors.ready
      const { ask } = Shop.callerOf(place === "a program" ? actors.exposed : yield* Target.remote(actors.store))
      const read = (fields: object) =>
        Effect.andThen(
          client.put("actors/state/Wallet/a", JSON.stringify({ version: 1, state: {}, fields })),
          ask("GET /state/Wallet/a")
        )
      expect(yield* read({ coupon: 0, plan: [0, "own"] })).toEqual([200, { limit: 500, plan: "own" }])
      expect(yield* read({ coupon: 0, limit: [0, 70] })).toEqual([200, { limit: 70, plan: "old" }])
    })
  )

  test(
    "follow a migrated state, give a slow reader the newest, and keep the connection alive",
    Effect.fnUntraced(function*() {
      const { ask, client, events } = yield* start
      yield* client.put("actors/state/Counter/a", `{"version":1,"state":"4"}`)
      const next = yield* events("/changes/Counter/a")
      expect(yield* next).toBe("data: 4\n\n")
      yield* Effect.replicateEffect(ask("POST /call/Counter/a/Add", { by: 1 }), 3)
      expect(yield* Effect.delay(next, 100)).toBe("data: 7\n\n")
      expect(yield* next).toBe(":\n\n")
      yield* client.put("actors/state/Counter/a", "broken")
      expect(yield* next).toMatch(/^event: ended\ndata: {"code":"internal"/)
    })
  )

  test(
    "are described by an OpenAPI document whose references resolve",
    Effect.fnUntraced(function*() {
      const [, document] = yield* (yield* start).ask("GET /openapi.json")
      const text = JSON.stringify(document)
      expect(Object.keys(document.paths)).toContain("/emit/Order/{key}/Approved")
      expect(document.paths["/start/Order"].post.requestBody.required).toBe(true)
      expect(text).not.toMatch(/Reset|Vault/)
      expect(document.components.schemas["Counter.Add.payload"]).toMatchObject({
        properties: { by: { type: "integer" } }
      })
      for (const [, reference] of text.matchAll(/"\$ref":"(.*?)"/g)) {
        expect(document).toHaveProperty(reference!.split("/").slice(1))
      }
    })
  )
})
