/** A backlog of finished runs must not hold up other writes. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as Limits from "../../src/base/Limits.ts"
import * as ShardLocks from "../../src/placement/ShardLocks.ts"
import * as Runs from "../../src/retention/Runs.ts"
import { Window } from "../../src/retention/Window.ts"
import * as Commits from "../../src/storage/Commits.ts"
import { Layout } from "../../src/storage/Layout.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Job = Workflow.make("Job", { payload: { id: Schema.Int }, idempotencyKey: ({ id }) => String(id) })
const jobs = Job.toLayer(() => Effect.void)

test("a backlog is removed in small parts while its commits are slow", () =>
  Effect.gen(function*() {
    const { client, keys, process } = yield* Runners.make
    const first = yield* process(jobs)
    const ids = Array.from({ length: 3 * Limits.removedMin }, (_, id) => id)
    yield* Effect.forEach(ids, (id) => first.run(Job.execute({ id })), { concurrency: "unbounded" })
    yield* Effect.andThen(first.stop, Effect.sleep("2 seconds"))
    const left = new Set<number>()
    const note = Effect.map(client.count({ prefix: "actors/ended/" }), (count) => left.add(count))
    yield* process(
      jobs,
      { retention: { workflows: "1 second" } },
      { around: (commit) => Effect.delay(Effect.andThen(note, commit), 2 * Limits.removalMillis) }
    )
    yield* Runners.until(keys("ended/"), (all) => all.length === 0)
    assert.includeMembers([...left], [3, 2, 1].map((parts) => parts * Limits.removedMin))
  }))

/** Runs one round on a backlog of three pages, and returns how many runs are left. */
const leftAfterRound = Effect.fnUntraced(function*(keptMillisOfPage: (page: number) => number) {
  const { client, keys, process } = yield* Runners.make
  const runner = yield* process(jobs)
  const ids = Array.from({ length: 4 * Limits.removedMin }, (_, id) => id)
  yield* Effect.forEach(ids, (id) => runner.run(Job.execute({ id })), { concurrency: "unbounded" })
  yield* Effect.andThen(runner.stop, Effect.sleep("2 seconds"))
  const store = { client, layout: new Layout("actors/") }
  let page = 0
  const read = Effect.sync(() => ({
    own: new Map([["Job", keptMillisOfPage(page++)]]),
    isAwaited: () => false,
    leastMillis: () => 0
  }))
  yield* Runs.round(
    store,
    Commits.make(store, ShardLocks.none),
    new Window(),
    { read },
    1000,
    yield* Clock.currentTimeMillis
  )
  return (yield* keys("ended/")).length
})

test("a backlog does not wait for a new list of the types after each page", () =>
  Effect.map(leftAfterRound(() => 1000), (left) => assert.strictEqual(left, 0)))

test("a retention that gets longer during a round counts from the next page", () =>
  Effect.map(
    leftAfterRound((page) => page === 0 ? 1000 : Infinity),
    (left) => assert.strictEqual(left, 3 * Limits.removedMin)
  ))

it("the parts grow while removals are no slower than the cluster is, and shrink otherwise", () => {
  const window = new Window()
  window.onRemoved(1, 1, 1)
  assert.strictEqual(window.size, Limits.removedMin)
  for (let round = 0; round < 10; round++) window.onRemoved(window.size, 2000, 1000)
  assert.strictEqual(window.size, Limits.removedMax)
  window.onRemoved(window.size, 2000, 1)
  assert.strictEqual(window.size, Limits.removedMax / 2)
  window.onFailure()
  assert.strictEqual(window.size, Limits.removedMin)
})
