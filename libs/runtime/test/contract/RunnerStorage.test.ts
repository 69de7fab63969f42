/** The contract of Effect's `RunnerStorage`. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Effect, Option } from "effect"
import { virtually } from "./Backends.ts"
import { backends, moment, type Process, shard } from "./Cluster.ts"

const register = ({ runner, runners }: Process, isHealthy = true) => runners.register(runner, isHealthy)

const list = ({ runners }: Process) =>
  Effect.map(
    Effect.andThen(moment, runners.getRunners),
    (all) => all.map(([{ address }, isHealthy]) => `${address.port} ${isHealthy}`).sort()
  )

/** If no shard is free, dkv waits for one. `Sharding` has a timeout for that. */
const acquire = ({ runner, runners }: Process, ...ids: ReadonlyArray<number>) =>
  Effect.map(
    Effect.timeoutOption(runners.acquire(runner.address, ids.map(shard)), 400),
    (acquired) => Option.getOrElse(acquired, () => []).map(({ id }) => id)
  )

const refresh = ({ runner, runners }: Process, ...ids: ReadonlyArray<number>) =>
  Effect.map(runners.refresh(runner.address, ids.map(shard)), (held) => held.map(({ id }) => id))

describe.each(Object.entries(backends))("RunnerStorage on %s", (_, backend) => {
  const test = (name: string, body: (a: Process, b: Process) => Effect.Effect<void, unknown>) =>
    it.effect(name, () =>
      virtually(Effect.gen(function*() {
        const start = yield* backend
        yield* body(yield* start(1), yield* start(2))
      })))

  test(
    "a runner is listed as soon as it has registered, with a machine id of its own that stays",
    Effect.fnUntraced(function*(a, b) {
      assert.isEmpty(yield* list(a))
      const machine = yield* register(a)
      assert.deepStrictEqual(yield* a.runners.getRunners, [[a.runner, true]])
      assert.notStrictEqual(yield* register(b, false), machine)
      assert.strictEqual(yield* register(a), machine)
      assert.deepStrictEqual(yield* list(a), ["1 true", "2 false"])
    })
  )

  test(
    "any runner sets the health of another, and a runner unregisters",
    Effect.fnUntraced(function*(a, b) {
      yield* b.runners.setRunnerHealth(a.runner.address, true)
      assert.isEmpty(yield* list(b))
      yield* Effect.all([register(a), register(b), moment])
      yield* b.runners.setRunnerHealth(a.runner.address, false)
      assert.deepStrictEqual(yield* list(a), ["1 false", "2 true"])
      yield* a.runners.unregister(a.runner.address)
      assert.deepStrictEqual(yield* list(b), ["2 true"])
    })
  )

  test(
    "a shard has one owner, who may acquire it again",
    Effect.fnUntraced(function*(a, b) {
      assert.sameMembers(yield* acquire(a, 1, 2), [1, 2])
      assert.sameMembers(yield* acquire(b, 2, 3), [3])
      assert.isEmpty(yield* acquire(b, 1))
      assert.sameMembers(yield* acquire(a, 1, 3, 4), [1, 4])
      assert.sameMembers(yield* refresh(a, 1, 2, 3, 5), [1, 2])
      assert.isEmpty(yield* refresh(a))
      assert.isEmpty(yield* acquire(a))
    })
  )

  test(
    "two runners that ask at once divide all shards",
    Effect.fnUntraced(function*(a, b) {
      const ids = Arr.range(1, 150)
      const both = yield* Effect.all([acquire(a, ...ids), acquire(b, ...ids.toReversed())], { concurrency: 2 })
      assert.sameMembers(both.flat(), ids)
    })
  )

  test(
    "only the owner releases a shard, and then another can acquire it",
    Effect.fnUntraced(function*(a, b) {
      yield* Effect.all([acquire(a, 1, 2, 3), acquire(b, 4)])
      yield* b.runners.release(b.runner.address, shard(1))
      yield* a.runners.release(a.runner.address, shard(2))
      assert.sameMembers(yield* acquire(b, 1, 2), [2])
      assert.sameMembers(yield* refresh(a, 1, 2, 3), [1, 3])
      yield* a.runners.releaseAll(a.runner.address)
      assert.isEmpty(yield* refresh(a, 1, 2, 3))
      assert.sameMembers(yield* acquire(b, 1, 3), [1, 3])
      assert.sameMembers(yield* refresh(b, 1, 2, 3, 4), [1, 2, 3, 4])
    })
  )
})
