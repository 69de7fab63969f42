import { expect } from "@effect/vitest"
import { Effect, Fiber, Layer, Option, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { EventChecks } from "../../src/admin.ts"
import { Actor, Actors } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { Layout } from "../../src/internal.ts"
import { Target } from "../../src/http/ExternalCalls.ts"
import * as RequestLimit from "@dkv/shards/delivery/relay/RequestLimit"
import * as WriteBatches from "@dkv/shards/delivery/relay/WriteBatches"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"
import * as Shop from "./Shop.ts"

const start = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const target = yield* Target.remote({ client: cluster.client, layout: new Layout.Layout("actors/") })
  const process = (...given: Parameters<typeof cluster.process<never>>) =>
    Effect.tap(cluster.process(...given), ({ actors }) => actors.ready)
  return { ...cluster, ...target, process, ...Shop.callerOf(target) }
})

const slow = "POST /call/Counter/a/Slow"

test(
  "a runner that stops answers its requests first, and leaves no keys",
  Effect.fnUntraced(function*() {
    const { ask, keys, process } = yield* start
    yield* process(Shop.hidden)
    const { stop } = yield* process(Shop.layer)
    const call = yield* Effect.forkChild(ask(slow))
    yield* Effect.delay(stop, 500)
    expect(yield* Fiber.join(call)).toEqual([200, 1])
    expect(yield* ask(slow)).toMatchObject([503, { message: expect.stringContaining("no runner of actors/") }])
    yield* Runners.until(Effect.all([keys("relay/"), keys("exposed/")]), (all) => all.flat().length === 0)
  })
)

test(
  "when a runner is lost, only a call with a key goes to another, and the runner publishes again later",
  Effect.fnUntraced(function*() {
    const { ask, keys, process, status } = yield* start
    yield* process(Shop.layer)
    const newest = yield* process(
      Layer.merge(
        Shop.hidden,
        Actors.expose([{ actor: Shop.Counter, calls: ["Add", "Echo", "Slow", "Die", "Reset"], state: true }])
      )
    )
    yield* newest.setCut(true)
    expect(yield* Effect.all([status(slow), ask(slow, "", "key")], { concurrency: 2 })).toEqual([504, [200, 1]])
    yield* newest.setCut(false)
    yield* Runners.until(keys("exposed/"), ({ length }) => length === 2)
    expect(yield* Effect.delay(status("POST /call/Counter/a/Reset"), 100)).toBe(200)
  })
)

test(
  "an evicted runner gets no request, although its lease lasts",
  Effect.fnUntraced(function*() {
    const { ask, client, process } = yield* start
    yield* process(Shop.layer)
    const [{ id: lease }, [, catalog]] = [yield* client.grantLease("1 minute"), yield* ask("GET /schemas")]
    yield* client.put("actors/exposed/crashed", JSON.stringify({ ...catalog, workflows: [] }), { lease })
    yield* client.put(`actors/evicted/${lease}`, "", { lease })
    expect(yield* Effect.delay(ask(slow), 100)).toEqual([200, 1])
  })
)

test(
  "during a deploy, the names and payloads of both releases are accepted",
  Effect.fnUntraced(function*() {
    const { ask, process, status } = yield* start
    const calls = [Rpc.make("Add", { payload: { amount: Schema.Int } })]
    const old = yield* process(Shop.layer)
    const actor = Actor.make("Counter", { state: Schema.Int, initial: 0, calls })
    yield* process(Actors.expose([{ actor, calls: ["Add"] }]))
    const add = "POST /send/Counter/a/Add"
    expect(yield* Effect.forEach([{ by: 1 }, { amount: 1 }], (json) => status(add, json))).toEqual([202, 202])
    expect(yield* ask(add, {})).toMatchObject([400, { issues: [{ path: ["amount"] }] }])
    expect((yield* ask("GET /schemas"))[1].actors[0].calls).toMatchObject([
      { payload: { required: ["amount"] } },
      {},
      {},
      {}
    ])
    yield* old.stop
    expect(yield* status(add, { by: 1 })).toBe(400)
  })
)

test(
  "keys that were written by hand reach no hidden call, and stop nothing",
  Effect.fnUntraced(function*() {
    const { ask, client, keys, process } = yield* start
    yield* process(Shop.layer)
    const [id] = yield* keys("exposed/")
    yield* ask("POST /call/Counter/a/Add", { by: 1 })
    const operation = { kind: "call", type: "Counter", id: "a", name: "Reset", timeoutMillis: 1000 }
    for (const text of ["{", "[null]", JSON.stringify([{ from: "x", number: 0, operation }])]) {
      for (const key of [`relay/request/${id}`, "exposed/other"]) yield* client.put(`actors/${key}`, text)
    }
    expect(yield* Effect.delay(ask("POST /call/Counter/a/Add", { by: 1 }), 100)).toEqual([200, 2])
    expect(Option.getOrThrow(yield* client.getString("actors/relay/reply/x"))).toContain("not_found")
  })
)

test(
  "an operator's event must fit its published schema, or be awaited",
  Effect.fnUntraced(function*() {
    const { ask, process, store } = yield* start
    yield* process(Shop.layer)
    // A watch brings the catalog of the runner.
    yield* Runners.until(ask("POST /execute/Order?timeout=1s", { id: "audited" }), ([status]) => status !== 503)
    for (const id of ["audited", undefined]) {
      const check = (event: string, value?: unknown, name = "Order") =>
        EventChecks.checked(store, { name, id }, { action: "signal", event, value })
      expect(yield* failureOf(check("approved"))).toContain("give one of Approved")
      expect(yield* failureOf(check("Approved", { by: "x" }))).toContain("does not fit")
      expect(yield* check("Approved", { by: 1 })).toMatchObject({ value: { by: 1 } })
      yield* Effect.all([check("Audit"), check("Any", 1, "Hidden")])
    }
  })
)

test(
  "a mistake in expose stops the start",
  Effect.fnUntraced(function*() {
    const { run } = yield* (yield* Runners.make).process()
    const failure = (...all: Array<unknown>) => failureOf(run(Layer.build(Actors.expose(all as never))))
    expect(yield* failure({ actor: Shop.Counter, call: ["Add"] })).toContain("call is no option")
    expect(yield* failure({ actor: Shop.Counter, calls: ["add"] })).toContain("has no call add")
    for (const entry of [Shop.Counter, { actor: Shop.Counter, state: true }, { actor: Shop.Counter, calls: "Add" }]) {
      expect(yield* failure(entry)).toContain("does not list the calls of Counter")
    }
    expect(yield* failure({ actor: Shop.Counter, calls: [] }, { actor: Shop.Counter, calls: [] })).toContain("repeats")
    expect(yield* failure("Counter")).toContain("neither")
  })
)

test(
  "requests and followers beyond their limits are refused until others end",
  Effect.fnUntraced(function*() {
    const [{ follow }, capacity] = [yield* start, RequestLimit.make()]
    for (const excess of [
      capacity(Limits.externalBytesMax, capacity(1, Effect.void)),
      Effect.scoped(Effect.replicateEffect(follow("key"), Limits.followersMax + 1, { discard: true }))
    ]) expect(yield* Effect.flip(excess)).toMatchObject({ code: "unavailable" })
    yield* capacity(Limits.externalBytesMax, Effect.asVoid(follow("key")))
  })
)

test(
  "a call does not overtake a send through another member",
  Effect.fnUntraced(function*() {
    const { ask, process, store } = yield* start
    yield* Effect.replicateEffect(process(Shop.layer), 2)
    yield* process(Shop.layer, {}, { watchDelay: Effect.sleep(200) })
    for (const id of "abcdefghijklmnopqrstuvwxyz") {
      const other = Shop.callerOf(yield* Target.remote(store))
      yield* ask(`POST /send/Counter/${id}/Add`, { by: 3 })
      expect(yield* other.ask(`POST /call/Counter/${id}/Add`, { by: 0 })).toEqual([200, 3])
    }
  })
)

test(
  "a request that has timed out behind a slow write is not sent later",
  Effect.fnUntraced(function*() {
    const written: Array<string> = []
    const post = yield* WriteBatches.make((_: string, text) =>
      Effect.delay(Effect.sync(() => void written.push(text)), 1000)
    )
    for (const text of ["1", "2"]) yield* Effect.timeoutOption(post("runner", text), 100)
    yield* post("runner", "3")
    expect(written).toEqual(["[1]", "[3]"])
  })
)
