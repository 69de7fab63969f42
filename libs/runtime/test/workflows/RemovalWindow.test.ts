/** A backlog of finished runs must not hold up other writes. */
import { assert, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as Limits from "../../src/base/Limits.ts"
import { Window } from "../../src/retention/Window.ts"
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
