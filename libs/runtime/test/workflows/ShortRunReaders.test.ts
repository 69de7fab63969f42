/** Those who count, await or purge short runs (`ShortRuns.test.ts`), also many at a time. */
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Fiber, Latch, Schema } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { Workflows } from "../../src/index.ts"
import * as RunIndexRebuild from "../../src/takeover/RunIndexRebuild.ts"
import type * as Runners from "../Runners.ts"
import { millisOf } from "../Virtual.ts"
import { Child, note, type open, program, test } from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const ids = (count: number): Array<string> => Arr.makeBy(count, (at) => `run-${at}`)

const work = (latch: Latch.Latch) => ({ id }: { readonly id: string }) =>
  Workflows.step("work", Effect.as(Effect.andThen(note(id), latch.await), id), { success: Schema.String })

/** The first execute of a caller opens its connection. */
const connect = Effect.fnUntraced(function*(flows: Flows) {
  yield* Effect.all([Effect.sleep(1000), flows.outcome("first"), flows.repair({ action: "purge" }, "first")])
  yield* Effect.sleep(3 * Limits.youngMillis)
  flows.seen.length = 0
})

const executeAll = ({ outcome }: Flows, all: ReadonlyArray<string>) =>
  Effect.forEach(all, (id) => outcome(id), { concurrency: "unbounded" })

test("a young run does not count as failing", function*(flows) {
  const latch = Latch.makeUnsafe(true)
  yield* Effect.all([flows.deploy(program(work(latch))), connect(flows), latch.close])
  const running = yield* Effect.forkChild(executeAll(flows, ids(2)))
  yield* Effect.sleep(100)
  assert.deepStrictEqual(yield* flows.run(Workflows.count({})), [{ name: "Flow", status: "running", count: 2 }])
  yield* Effect.andThen(latch.open, Fiber.join(running))
})

test("many starts that a crash has lost begin again at once", function*(flows) {
  const layer = program(work(Latch.makeUnsafe(true)))
  const { setCut } = yield* Effect.tap(flows.add(layer), connect(flows))
  yield* Effect.acquireRelease(setCut(true), () => setCut(false))
  const all = yield* Effect.forkChild(executeAll(flows, ids(20 * Limits.lookupsMax)))
  yield* flows.add(layer)
  while (flows.seen.length === 0) yield* Effect.sleep(50)
  assert.isBelow(yield* millisOf(Fiber.join(all)), 2000)
  assert.sameMembers(flows.seen, ids(20 * Limits.lookupsMax))
})

test("a purge of many short runs takes a few commits for each", function*(flows) {
  let transactions = 0
  const around: Runners.Faulty["around"] = (commit) => Effect.suspend(() => (transactions++, commit))
  yield* Effect.andThen(flows.deploy(program(work(Latch.makeUnsafe(true)))), connect(flows))
  const operator = yield* flows.process(undefined, { sharding: { shardsPerGroup: 2 } }, { around })
  const count = 2 * Limits.sharedListRunsMax
  yield* Effect.andThen(executeAll(flows, ids(count)), Effect.sleep(3 * Limits.youngMillis))
  transactions = 0
  const repaired = yield* operator.run(Workflows.repairAll({ name: "Flow" }, { action: "purge" }))
  assert.deepStrictEqual(repaired, { runs: count, refused: 0 })
  assert.isBelow(transactions, 3 * count)
  assert.isEmpty((yield* Effect.forEach(["request/", "run/", "completed/", "ended/"], flows.keys)).flat())
})

test("a parent gets the result of a direct run, whenever that ends", function*(flows) {
  const child = ({ id }: { readonly id: string }) =>
    Workflows.step("work", Effect.as(Effect.delay(note(id), 40), id), { success: Schema.String })
  yield* flows.deploy(program(({ id }) => id === "first" ? Effect.void : Child.execute({ id }), child))
  yield* connect(flows)
  for (const millis of [0, 20, 38, 39, 40, 41, 42, 100]) {
    const id = String(millis)
    const both = [flows.run(Child.execute({ id })), Effect.delay(flows.outcome(id), millis)]
    assert.deepStrictEqual(yield* Effect.all(both, { concurrency: 2 }), [id, id])
  }
  assert.lengthOf(flows.seen, 8)
})

test("a rebuild of the lists that ends late lists no short run again", function*(flows) {
  const latch = Latch.makeUnsafe(true)
  yield* Effect.all([flows.deploy(program(work(latch))), connect(flows), executeAll(flows, ids(5)), latch.close])
  const running = yield* Effect.forkChild(flows.outcome("held"))
  yield* Effect.all([Effect.sleep(100), flows.client.delete(flows.store.layout.runsAreListed)])
  yield* Effect.all([RunIndexRebuild.unlessComplete(flows.store), latch.open, Fiber.join(running)])
  assert.deepStrictEqual(yield* flows.run(Workflows.count({})), [{ name: "Flow", status: "completed", count: 6 }])
})

test("two purges of the same short runs leave the others listed", function*(flows) {
  yield* Effect.all([flows.deploy(program(work(Latch.makeUnsafe(true)))), connect(flows), executeAll(flows, ids(20))])
  const all = (yield* flows.run(Workflows.list({}))).items.map(({ id }) => id)
  const purge = (ids: ReadonlyArray<string>) => flows.run(Workflows.repairAll({ ids }, { action: "purge" }))
  yield* Effect.all([purge(all.slice(0, 10)), purge(all.slice(5, 15))], { concurrency: 2 })
  assert.deepStrictEqual(yield* flows.run(Workflows.count({})), [{ name: "Flow", status: "completed", count: 5 }])
  assert.lengthOf(yield* flows.keys("request/"), 5)
})
