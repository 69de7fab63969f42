/** The space that runs take: while they work, when they have finished, and after their retention. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Result, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { millisOf } from "@dkv/shards/base/time/Durations"
import { Workflows } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Exits from "@dkv/workflows/journal/Exits"
import * as Folded from "@dkv/workflows/journal/Folded"
import * as Format from "@dkv/workflows/journal/Format"
import { until } from "../Runners.ts"
import {
  act,
  Counter,
  Flow,
  go,
  inOrder,
  interrupt,
  no,
  note,
  ok,
  options,
  program,
  step,
  test
} from "../workflows/Flows.ts"

const address = { entityType: "Workflow/Order", entityId: "17", shardId: { group: "default", id: 1 } }
const start = Format.row("1234567890123456789", address, "run", "", {})
const stored = <A>(value: A): A => JSON.parse(JSON.stringify(value))

it.each([1, 50])("%i times each kind of entry come out of a folded run as they went in", (times) => {
  const at = Format.timeOf(start.envelope.requestId)
  const attempts = { count: 2, error: "down", key: "k" }
  const entries = Array.from({ length: times }).flatMap((): Array<Format.Entry> => [
    { kind: "step", name: "pay", startedAt: at + 5, endedAt: at + 9, position: 1, exit: Exits.success({ id: null }) },
    { kind: "step", name: "mail", startedAt: at + 2, endedAt: at + 11, position: 1.5, exit: Exits.success(), attempts },
    {
      kind: "call",
      name: "add",
      startedAt: at + 11,
      endedAt: at + 11,
      position: 3,
      exit: Exits.defect("no"),
      isUndo: true
    },
    { kind: "marker", name: "tax", startedAt: at + 12, exit: Exits.success(false), isOptional: true },
    { kind: "sleep", name: "nap", startedAt: at + 12, dueAt: at + 900 }
  ])
  const folded = stored(Folded.fold(start, entries, undefined))
  assert.deepStrictEqual(Folded.entriesOf(folded, undefined), stored(entries))
  assert.isEmpty(Folded.entriesOf(folded, { status: "running", generation: 1 }))
})

const many = (count: number) => ok(...Array.from({ length: count }, (_, at) => step(`s${at}`)))

for (const count of [3, 300]) {
  test(`a finished run of ${count} steps has one key for them, and restarts from any`, function*(flows) {
    const { deploy, keys, outcome, reaches, repair, seen } = flows
    yield* Effect.andThen(deploy(program(inOrder(Workflows.sleep("nap", 5000), many(count)))), outcome())
    const folded = until(keys("request/"), ({ length }) => length <= 2)
    assert.lengthOf(yield* folded, 1)
    const before = yield* reaches("completed")
    assert.deepStrictEqual(before.steps.map(({ name }) => name).slice(1), seen)
    assert.strictEqual(before.steps.at(-1)!.result, `s${count - 1}`)
    yield* Effect.andThen(repair({ action: "restart", from: `s${count - 2}` }), outcome())
    assert.deepStrictEqual(seen.slice(count), [`s${count - 2}`, `s${count - 1}`])
    yield* folded
    assert.deepStrictEqual((yield* reaches("completed")).steps.slice(0, -2), before.steps.slice(0, -2))
  })
}

/** Random results do not get smaller when they are folded. */
const writes = (count: number, bytes: number) => {
  const random = Effect.sync(() => crypto.getRandomValues(Buffer.alloc(bytes)).toString("base64"))
  return ok(...Array.from({ length: count }, () => Workflows.step("write", random, { success: Schema.String })))
}

const leftovers = ["request/", "reply/", "run/", "ended/", "shard/"]

test("retention removes every key of a run, also if that is too large to be folded", function*(flows) {
  const { deploy, keys, outcome, signal, suspend } = flows
  const bodies = { large: writes(600, 600), failed: inOrder(step("pay"), no), event: go }
  yield* deploy(program(({ id }) => bodies[id as "large"]), { retention: { workflows: 5000 } })
  yield* Effect.all([suspend("event"), signal("go", "event"), Effect.forEach(Object.keys(bodies), (id) => outcome(id))])
  assert.isAbove((yield* keys("request/")).length, 500)
  yield* until(keys("ended/"), ({ length }) => length === 0)
  assert.isEmpty((yield* Effect.forEach(leftovers, keys)).flat())
  assert.lengthOf(yield* keys("removed/"), 2)
})

test(
  "a workflow has a retention of its own, which code without one does not shorten",
  function*({ deploy, keys, run }) {
    const flowOf = (name: string, retention?: number) =>
      Workflows.configure(Workflow.make(name, options), { retention })
    const code = (...flows: ReadonlyArray<ReturnType<typeof flowOf>>) =>
      deploy(Layer.mergeAll(Layer.empty, ...flows.map((flow) => flow.toLayer(() => act("work")))), {
        retention: { workflows: 10_000 }
      })
    const flows = [flowOf("Short", 2000), flowOf("Usual"), flowOf("Long", Infinity)]
    const kept = Effect.map(keys("run/completed/Workflow%2F"), (all) => all.map((key) => key.split("/")[0]))
    yield* Effect.andThen(code(...flows), Effect.forEach(flows, (flow) => run(flow.execute({ id: "one" }))))
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(yield* kept, ["Long", "Usual"])
    yield* Effect.andThen(code(flowOf("Usual"), flowOf("Long")), Effect.sleep(10_000))
    assert.deepStrictEqual(yield* kept, ["Long"])
    yield* Effect.andThen(code(flowOf("Long", 1000)), Effect.sleep(2000))
    assert.isEmpty(yield* kept)
  }
)

test("a shorter default spares a workflow whose longer retention is registered late", function*(flows) {
  const { deploy, keys, run } = flows
  const [Invoice, Gone] = [Workflow.make("Invoice", options), Workflow.make("Gone", options)]
  const layerOf = (flow: typeof Invoice | typeof Gone) => flow.toLayer(() => act("work"))
  const kept = Effect.map(keys("ended/"), (all) => all.map((key) => key.split("/")[0]))
  yield* deploy(Layer.merge(layerOf(Invoice), layerOf(Gone)))
  yield* Effect.all([run(Invoice.execute({ id: "one" })), run(Gone.execute({ id: "one" })), Effect.sleep(2000)])
  const late = Effect.as(Effect.sleep(5000), layerOf(Workflows.configure(Invoice, { retention: Infinity })))
  yield* deploy(Layer.unwrap(late), { retention: { workflows: 1000 } })
  assert.deepStrictEqual(yield* kept, ["Gone", "Invoice"])
  yield* Effect.sleep(Limits.registerMillis)
  assert.deepStrictEqual(yield* kept, ["Invoice"])
}, 2 * Limits.registerMillis)

test("a restarted child is kept for its parent, and removed after that", function*(flows) {
  const { deploy, keys, logged, outcome, repair, signal, suspend } = flows
  const code = program(({ id }) => id === "child" ? ok(act("work")) : ok(Flow.execute({ id: "child" }), go))
  yield* Effect.andThen(deploy(code, { retention: { workflows: 5000 } }), suspend("parent"))
  yield* Effect.andThen(repair({ action: "restart" }, "child"), outcome("child"))
  assert.lengthOf(yield* keys("ended/"), 2)
  yield* Effect.andThen(deploy(code, { retention: { workflows: "100 millis" } }), Effect.sleep(8000))
  assert.lengthOf(yield* keys("ended/"), 1)
  assert.isEmpty(logged("could not remove"))
  yield* signal("go", "parent")
  yield* until(keys("request/"), ({ length }) => length === 0)
})

test("runs wait before they use up the reserve, and can be ended meanwhile", function*(flows) {
  const { client, deploy, logged, outcome, reaches, repair, run, start } = flows
  const ids = Array.from({ length: 100 }, (_, at) => `run ${at}`)
  yield* deploy(program(ok(Workflows.sleep("morning", 5000), writes(4, 6000))))
  yield* client.clusterSettings({ spaceBytesMax: 2 * 1024 * 1024 })
  yield* Effect.forEach(ids, (id) => start(id))
  yield* until(Effect.sync(() => logged("runs wait")), ({ length }) => length > 0)
  yield* Effect.sleep(5000)
  yield* run(Counter.call("one").Add())
  assert.match(logged("runs wait")[0]!, /The most room goes to .*the workflow Flow \(about [\d.]+ .iB\)/)
  const waiting = yield* Effect.filter(
    ids,
    (id) => Effect.map(run(Workflows.show(Flow, id)), ({ status }) => status !== "completed")
  )
  const [killed, interrupted] = waiting.splice(-2)
  yield* Effect.all([repair({ action: "kill" }, killed), repair(interrupt, interrupted)])
  yield* Effect.all([reaches("failed", killed), reaches("failed", interrupted), repair({ action: "purge" }, killed)])
  yield* client.clusterSettings({ spaceBytesMax: 0 })
  assert.deepStrictEqual(new Set(yield* Effect.forEach(waiting, (id) => outcome(id))), new Set(["ok"]))
})

test("runs that wait for room end one by one, so that retention can free it", function*(flows) {
  const { client, deploy, logged, outcome, suspend } = flows
  const ids = ["a", "b", "c", "d", "e"]
  yield* deploy(program(ok(Workflows.sleep("morning", 20_000), act("pack", 500), act("ship", 500))))
  yield* client.clusterSettings({ historyTime: 0 })
  yield* Effect.forEach(ids, (id) => Effect.andThen(client.put(`filler/${id}`, "x".repeat(1_000_000)), suspend(id)))
  const { spaceBytes } = yield* until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
  // The reserve is an eighth, and a little less than half of it is left.
  yield* client.clusterSettings({ spaceBytesMax: Math.round(spaceBytes! / (1 - 0.46 / 8)) })
  assert.deepStrictEqual(yield* Effect.forEach(ids, (id) => outcome(id)), ids.map(() => "ok"))
  assert.isNotEmpty(logged("runs wait"))
})

it.each([{ years: 1 }, { day: 1 }, { days: 1, months: 1 }, {}])("the retention %j is refused", (given) => {
  assert.match(String(Result.merge(millisOf("the retention", given as never))), /is no time: .*{ days: 30 }/)
})

test("a runner with little memory lets fewer runs work at a time", function*({ deploy, seen, start }) {
  yield* deploy(program(ok(note("begun"), act("slow", 30_000))), {
    memory: "256MiB",
    sharding: { entityTerminationTimeout: 100 }
  })
  const places = Limits.workingRunsMax / 16
  yield* Effect.forEach(Array.from({ length: places + 50 }, (_, at) => `run ${at}`), (id) => start(id), {
    concurrency: 200
  })
  yield* Effect.sleep(900)
  assert.lengthOf(seen.filter((text) => text === "begun"), places)
})
