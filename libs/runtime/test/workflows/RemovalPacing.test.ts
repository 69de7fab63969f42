/** A backlog of finished runs must not hold up other writes. */
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import * as ShardLocks from "@dkv/shards/placement/ShardLocks"
import * as FinishedRuns from "../../src/retention/FinishedRuns.ts"
import { RemovalPacing } from "../../src/retention/RemovalPacing.ts"
import * as Commits from "@dkv/shards/storage/Commits"
import { Layout } from "@dkv/shards/storage/Layout"
import * as Runners from "../Runners.ts"
import { millisOf, test } from "../Virtual.ts"

const Job = Workflow.make("Job", { payload: { id: Schema.Int }, idempotencyKey: ({ id }) => String(id) })
const jobs = Job.toLayer(() => Effect.void)

test("a backlog is removed in small parts, and leaves most of the time to other writes", () =>
  Effect.gen(function*() {
    const { keys, process } = yield* Runners.make
    const first = yield* process(jobs)
    const ids = Array.from({ length: 6 * Limits.removedMin }, (_, id) => id)
    yield* Effect.forEach(ids, (id) => first.run(Job.execute({ id })), { concurrency: "unbounded" })
    yield* Effect.andThen(first.stop, Effect.sleep("2 seconds"))
    const { client } = yield* process()
    const removals: Array<number> = []
    // Each run takes 5 ms.
    const transact: typeof client.transact = (transaction) =>
      Effect.suspend(() => {
        const millis = 5 * Object.keys(transaction.then!).length / 2
        removals.push(millis)
        return Effect.delay(client.transact(transaction), millis)
      })
    const store = { client: { ...client, transact }, layout: new Layout("actors/") }
    const read = Effect.succeed({ own: new Map(), isAwaited: () => false, leastMillis: () => 0 })
    const now = yield* Clock.currentTimeMillis
    const millis = yield* millisOf(
      FinishedRuns.round(store, Commits.make(store, ShardLocks.none), new RemovalPacing(), { read }, 1000, now)
    )
    assert.isEmpty(yield* keys("ended/"))
    assert.isAtMost(Math.max(...removals), 5 * 2 * Limits.removedMin)
    assert.isAbove(millis, 2 * 5 * ids.length)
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
  yield* FinishedRuns.round(
    store,
    Commits.make(store, ShardLocks.none),
    new RemovalPacing(),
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

/** The size of the parts after a while, if a removal takes this time. */
const sizeAt = (millisOf: (count: number) => number, readMillis: number): number => {
  const window = new RemovalPacing()
  for (let round = 0; round < 20; round++) window.onRemoved(window.size, millisOf(window.size), readMillis)
  return window.size
}

it("the parts are large if the cluster or its disk is slow anyway, and small if the removal itself is", () => {
  assert.strictEqual(sizeAt((count) => 1000 + count, 1000), Limits.removedMax)
  assert.strictEqual(sizeAt(() => 100, 1), Limits.removedMax)
  assert.strictEqual(sizeAt((count) => 3 * count, 1), Limits.removedMin)
})
