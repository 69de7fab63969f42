/** How much work a runner has on its way to the store. */
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Latch, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import { Actor } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const Counter = Actor.make("Counter", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Add", { success: Schema.Int })]
})

/** A runner whose transactions take 20 ms, and wait while `store` is closed. */
const open = Effect.gen(function*() {
  const { owners, process } = yield* Runners.make
  const store = Latch.makeUnsafe(true)
  const seen = { handlers: 0, inFlight: 0, inFlightMax: 0 }
  const counters = Counter.toLayer((self) => ({
    Add: () => {
      seen.handlers++
      return Effect.map(self.set(self.state + 1), () => self.state)
    }
  }))
  yield* process(
    counters,
    {},
    {
      around: (commit) =>
        Effect.acquireUseRelease(
          Effect.sync(() => seen.inFlightMax = Math.max(seen.inFlightMax, ++seen.inFlight)),
          () => Effect.andThen(store.await, Effect.delay(commit, 20)),
          () => Effect.sync(() => seen.inFlight--)
        )
    }
  )
  yield* owners
  return { caller: yield* process(), seen, store }
})

const ids = (count: number): Array<string> => Arr.makeBy(count, String)

for (const [actors, transactions] of [[Limits.overlapUnitsMin - 1, 1], [8 * Limits.overlapUnitsMin, 2]] as const) {
  test(
    `${actors} busy actors keep ${transactions} shared transactions in flight, and each call counts once`,
    Effect.fnUntraced(function*() {
      const { caller, seen } = yield* open
      const addAll = (times: number) =>
        caller.run(
          Effect.forEach(ids(actors), (id) => Effect.replicateEffect(Counter.call(id).Add(), times), {
            concurrency: "unbounded"
          })
        )
      yield* addAll(1)
      seen.inFlightMax = 0
      assert.deepStrictEqual(yield* addAll(3), Arr.replicate([2, 3, 4], actors))
      assert.strictEqual(seen.inFlightMax, transactions)
    })
  )
}

test(
  "a backlog stays in the inbox while the commits are slow, so a call does not wait behind it",
  Effect.fnUntraced(function*() {
    const { caller, seen, store } = yield* open
    const backlog = ids(6 * Limits.queuedMax)
    yield* store.close
    yield* caller.run(Effect.forEach(backlog, (id) => Counter.send(id).Add(), { concurrency: 200 }))
    yield* Effect.sleep(1000)
    assert.isBelow(seen.handlers, backlog.length / 2)
    yield* store.open
    yield* caller.run(Counter.call("urgent").Add())
    assert.isBelow(seen.handlers, backlog.length)
    yield* Runners.until(Effect.sync(() => seen.handlers), (count) => count === backlog.length + 1)
  })
)

test(
  "after a restart, a run does not wait for the backlog of another workflow",
  Effect.fnUntraced(function*() {
    const options = { payload: { id: Schema.String }, idempotencyKey: ({ id }: { readonly id: string }) => id }
    const Chore = Workflow.make("Chore", options)
    const Urgent = Workflow.make("Urgent", options)
    let chores = 0
    const layer = Layer.merge(Chore.toLayer(() => Effect.sync(() => void chores++)), Urgent.toLayer(() => Effect.void))
    const { owners, process } = yield* Runners.make
    const caller = yield* process()
    const backlog = ids(20 * Limits.journalLoadsMax)
    yield* caller.run(Effect.forEach(backlog, (id) => Chore.execute({ id }, { discard: true }), { concurrency: 200 }))
    yield* process(layer, {}, { around: (commit) => Effect.delay(commit, 200) })
    yield* owners
    yield* Runners.until(Effect.sync(() => chores), (count) => count > 0)
    yield* caller.run(Urgent.execute({ id: "a" }))
    assert.isBelow(chores, backlog.length / 2)
  })
)
