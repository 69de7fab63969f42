/** A short run has one key of its own. Lists, repairs and retention treat it like any other run. */
import { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Array as Arr, Clock, Effect, Fiber, Latch, Schema, Stream } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { type Actors, Workflows } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { Flow, note, type open, program, test } from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const ids = (from: number, to: number): Array<string> => Arr.range(from, to).map((id) => `run-${id}`)

/** Each run notes its id, and returns it. One that is `held` waits in a second step until the latch opens. */
const deploy = Effect.fnUntraced(
  function*(flows: Flows, options: Partial<Actors.Options> = {}, faulty?: Runners.Faulty) {
    const latch = Latch.makeUnsafe()
    const body = Effect.fnUntraced(function*({ id }: { readonly id: string }) {
      const result = yield* Workflows.step("work", Effect.as(note(id), `result of ${id}`), { success: Schema.String })
      if (id.startsWith("held")) yield* Workflows.step("hold", latch.await)
      return result
    })
    yield* flows.deploy(program(body), options, faulty)
    // The first execute of a caller opens its connection.
    yield* Effect.all([Effect.sleep(1000), flows.outcome("first"), flows.repair({ action: "purge" }, "first")])
    yield* Effect.sleep(3 * Limits.youngMillis)
    flows.seen.length = 0
    return { latch }
  }
)

const executeAll = ({ outcome }: Flows, all: ReadonlyArray<string>) =>
  Effect.forEach(all, (id) => outcome(id), { concurrency: "unbounded" })

const countOf = ({ run }: Flows, filter: Workflows.Filter = {}) =>
  Effect.map(run(Workflows.count(filter)), (all) => all.reduce((sum, { count }) => sum + count, 0))

/** All pages. */
const listed = Effect.fnUntraced(function*({ run }: Flows, filter: Workflows.Filter = {}, limit = 7) {
  let page = yield* run(Workflows.list({ ...filter, limit }))
  const all = [...page.items]
  while (page.next !== undefined) {
    page = yield* run(Workflows.list({ ...filter, limit, after: page.next }))
    all.push(...page.items)
  }
  return all
})

const keysListed = (flows: Flows, filter?: Workflows.Filter) =>
  Effect.map(listed(flows, filter), (all) => all.map(({ key }) => key))

/** The keys whose names or values have one of these texts. */
const mentioning = ({ client }: Flows, ...texts: ReadonlyArray<string>) =>
  Effect.map(
    Stream.runCollect(client.stream({ prefix: "actors/" })),
    (all) =>
      all.filter(({ key, value }) => texts.some((text) => (Client.text(key) + Client.text(value)).includes(text)))
        .map(({ key }) => Client.text(key))
  )

const ofRuns = ({ keys }: Flows) =>
  Effect.map(Effect.forEach(["request/", "reply/", "run/", "completed/", "ended/"], keys), Arr.flatten)

test("short runs of one commit share their keys in the lists, and have no reply", function*(flows) {
  yield* deploy(flows)
  assert.deepStrictEqual(yield* executeAll(flows, ids(1, 40)), ids(1, 40).map((id) => `result of ${id}`))
  assert.lengthOf(yield* flows.keys("request/"), 40)
  assert.isEmpty(yield* flows.keys("reply/"))
  assert.isBelow((yield* ofRuns(flows)).length, 40 + 10)
})

test("a caller gets the result of a short run only after its commit", function*(flows) {
  const commits = Latch.makeUnsafe(true)
  const { latch } = yield* deploy(flows, {}, { around: (commit) => commits.whenOpen(commit) })
  const held = yield* Effect.forkChild(flows.outcome("held"))
  yield* Effect.all([Effect.sleep(100), commits.close, latch.open, Effect.sleep(500)])
  assert.isUndefined(held.pollUnsafe())
  yield* commits.open
  assert.deepStrictEqual([yield* Fiber.join(held), yield* flows.keys("reply/")], ["result of held", []])
})

test("lists and counts have each run once, the newest first", function*(flows) {
  const { latch } = yield* deploy(flows)
  const times: Array<number> = []
  for (const first of [1, 11, 21, 31, 41]) {
    times.push(yield* Clock.currentTimeMillis)
    yield* executeAll(flows, ids(first, first + 7))
    // One has keys of its own, and one comes through the inbox.
    yield* Effect.all([flows.outcome(`run-${first + 8}`), flows.start(`run-${first + 9}`), Effect.sleep(430)])
  }
  const held = yield* Effect.forkChild(executeAll(flows, ["held-1", "held-2"]))
  yield* Effect.sleep(100)
  const starts = (yield* listed(flows)).map(({ startedMillis }) => startedMillis)
  assert.deepStrictEqual(starts, starts.toSorted((one, other) => other - one))
  for (
    const [filter, expected] of [
      [{}, [...ids(1, 50), "held-1", "held-2"]],
      [{ status: "running" }, ["held-1", "held-2"]],
      [{ name: "Flow", status: "completed" }, ids(1, 50)],
      [{ name: "Child" }, []],
      [{ sinceMillis: times[1], untilMillis: times[4] }, ids(11, 40)],
      [{ sinceMillis: times[2], untilMillis: times[3] }, ids(21, 30)],
      [{ untilMillis: times[1] }, ids(1, 10)]
    ] as const
  ) {
    assert.sameMembers(yield* keysListed(flows, filter), [...expected])
    assert.strictEqual(yield* countOf(flows, filter), expected.length)
  }
  yield* Effect.andThen(latch.open, Fiber.join(held))
})

test("a second execute gets the result of a short run, while it works and afterwards", function*(flows) {
  const { latch } = yield* deploy(flows)
  const first = yield* Effect.forkChild(flows.outcome("held"))
  const second = yield* Effect.forkChild(Effect.delay(flows.outcome("held"), 100))
  yield* Effect.delay(latch.open, 300)
  const outcomes = [...yield* Fiber.joinAll([first, second]), yield* flows.outcome("held")]
  assert.deepStrictEqual([outcomes, flows.seen], [Arr.replicate("result of held", 3), ["held"]])
  assert.isEmpty(yield* flows.keys("reply/"))
})

test("the changes of a short run end with its result", function*(flows) {
  const { latch } = yield* deploy(flows)
  yield* Effect.andThen(Effect.forkChild(flows.outcome("held")), Effect.sleep(100))
  yield* Effect.forkChild(Effect.delay(latch.open, 300))
  const changes = yield* flows.run(Stream.runCollect(Workflows.changes(Flow, "held")))
  assert.deepStrictEqual(changes.map(({ status }) => status), ["running", "completed"])
})

test("a purge leaves nothing of a short run, and all of its neighbours", function*(flows) {
  yield* deploy(flows)
  yield* executeAll(flows, ids(1, 5))
  const executionId = yield* Flow.executionId({ id: "run-3" })
  yield* flows.repair({ action: "purge" }, "run-3")
  assert.isEmpty(yield* mentioning(flows, "run-3", executionId))
  assert.sameMembers(yield* keysListed(flows), ["run-1", "run-2", "run-4", "run-5"])
  assert.strictEqual(yield* countOf(flows), 4)
  yield* flows.run(Workflows.repairAll({ name: "Flow" }, { action: "purge" }))
  assert.isEmpty(yield* ofRuns(flows))
})

test("a purge waits for a slot that a running run needs", function*(flows) {
  const { latch } = yield* deploy(flows)
  const held = yield* Effect.forkChild(flows.outcome("held"))
  yield* Effect.andThen(flows.outcome("run-1"), flows.repair({ action: "purge" }, "run-1"))
  assert.isEmpty(yield* mentioning(flows, "run-1", yield* Flow.executionId({ id: "run-1" })))
  yield* latch.open
  assert.deepStrictEqual([yield* Fiber.join(held), flows.seen.toSorted()], ["result of held", ["held", "run-1"]])
})

test("a short run can be restarted, and is then listed once", function*(flows) {
  yield* deploy(flows)
  yield* executeAll(flows, ids(1, 5))
  yield* flows.repair({ action: "restart", from: "work" }, "run-2")
  yield* Runners.until(Effect.sync(() => flows.seen.length), (count) => count === 6)
  assert.strictEqual(yield* flows.outcome("run-2"), "result of run-2")
  assert.sameMembers(yield* keysListed(flows), ids(1, 5))
  assert.strictEqual(yield* countOf(flows, { status: "completed" }), 5)
})

for (const ifExists of ["rerun", "replace"] as const) {
  test(`${ifExists} gives the key of a short run a new one, which the old list does not remove`, function*(flows) {
    yield* deploy(flows, { retention: { workflows: 60_000 } })
    yield* Effect.andThen(executeAll(flows, ids(1, 5)), Effect.sleep(50_000))
    yield* flows.run(Workflows.start(Flow, { id: "run-2" }, { ifExists }))
    yield* Runners.until(Effect.sync(() => flows.seen.length), (count) => count === 6)
    yield* flows.reaches("completed", "run-2")
    assert.sameMembers(yield* keysListed(flows), ids(1, 5))
    yield* Runners.until(countOf(flows), (count) => count < 5)
    assert.deepStrictEqual(yield* keysListed(flows), ["run-2"])
  }, 200_000)
}

test("retention removes short runs with their lists, also after a purge has changed one", function*(flows) {
  yield* deploy(flows, { retention: { workflows: 60_000 } })
  yield* executeAll(flows, ids(1, 3 * Limits.sharedListRunsMax))
  yield* Effect.all([flows.outcome("alone"), flows.repair({ action: "purge" }, "run-7"), Effect.sleep(45_000)])
  assert.strictEqual(yield* countOf(flows), 3 * Limits.sharedListRunsMax)
  yield* Runners.until(ofRuns(flows), Arr.isArrayEmpty)
}, 200_000)

test("a run that outlasts its youth gives its callers the result, and is listed once", function*(flows) {
  const { latch } = yield* deploy(flows)
  const both = yield* Effect.forkChild(
    Effect.all([flows.outcome("held"), Effect.delay(flows.outcome("held"), 100)], { concurrency: 2 })
  )
  yield* Effect.sleep(5 * Limits.youngMillis)
  assert.deepStrictEqual(yield* keysListed(flows, { status: "running" }), ["held"])
  yield* latch.open
  assert.deepStrictEqual(yield* Fiber.join(both), ["result of held", "result of held"])
  assert.deepStrictEqual(yield* keysListed(flows), ["held"])
})

test("an event for a short run that has finished is refused", function*(flows) {
  yield* Effect.andThen(deploy(flows), flows.outcome())
  const sent = yield* Effect.exit(
    flows.run(Workflows.emit(Flow, "one", Workflows.event("Late", { success: Schema.Int }), 1))
  )
  assert.match(String(sent), /has finished/)
})

test("a message that comes during the last commit of a short run does not run it again", function*(flows) {
  const commits = Latch.makeUnsafe(true)
  const { latch } = yield* deploy(flows, {}, { around: (commit) => commits.whenOpen(commit) })
  const held = yield* Effect.forkChild(flows.outcome("held"))
  yield* Effect.all([Effect.sleep(100), commits.close, latch.open, Effect.sleep(100)])
  yield* Effect.all([flows.signal("go", "held"), Effect.sleep(300), commits.open, Fiber.join(held), Effect.sleep(1000)])
  assert.deepStrictEqual([yield* flows.outcome("held"), flows.seen], ["result of held", ["held"]])
  assert.isEmpty(yield* flows.keys("shard/"))
})

test("an interrupt that meets the end of a short run leaves its result and no message", function*(flows) {
  const { latch } = yield* deploy(flows)
  const held = yield* Effect.forkChild(flows.outcome("held"))
  yield* Effect.sleep(100)
  const executionId = yield* Flow.executionId({ id: "held" })
  yield* Effect.all([flows.run(Flow.interrupt(executionId)), latch.open], { concurrency: 2 })
  const outcome = yield* Fiber.join(held)
  yield* Effect.sleep(1000)
  assert.deepStrictEqual([yield* flows.outcome("held"), yield* countOf(flows)], [outcome, 1])
  assert.isEmpty(yield* flows.keys("shard/"))
})
