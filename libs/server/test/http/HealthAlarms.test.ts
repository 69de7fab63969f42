/** The probes under alarms, as in etcd 3.6. */
import { start, world } from "@dkv/fixtures/Members"
import * as FreePorts from "@dkv/testing/FreePorts"
import { assert, it } from "@effect/vitest"
import { Effect, Schedule } from "effect"

const targets = [
  "/health",
  "/health?serializable=true&exclude=NOSPACE",
  "/health?exclude=NOSPACE&exclude=CORRUPT",
  "/livez",
  "/readyz",
  "/readyz?exclude=data_corruption",
  "/readyz?exclude=CORRUPT"
]

it.live("alarms and a full store fail the probes that do not exclude them", () =>
  Effect.gen(function*() {
    const port = yield* FreePorts.one
    const { client, kv } = yield* (yield* start("a", ["a"], port)).ready
    const ask = (target: string) => Effect.promise(() => fetch(`http://127.0.0.1:${port}${target}`))
    const failing = Effect.filter(targets, (target) => Effect.map(ask(target), ({ ok }) => !ok))
    const health = Effect.flatMap(ask("/health"), (answer) => Effect.promise(() => answer.json()))
    const options = { timeoutMillis: 60_000 }
    yield* client.put("k", "v".repeat(1_200_000), { timeout: 60_000 })

    for (const [kind, more] of [["NoSpace", []], ["Corrupt", [targets[1], "/readyz"]]] as const) {
      const alarm = { kind, member: "0".repeat(16) }
      yield* kv.alarms!.raise(alarm, options)
      assert.deepStrictEqual(yield* failing, ["/health", ...more])
      assert.deepStrictEqual(yield* health, { health: "false", reason: `ALARM ${kind.toUpperCase()}` })
      yield* kv.alarms!.disarm(alarm, options)
      assert.isEmpty(yield* failing)
    }

    assert.isUndefined(yield* kv.limitSpace!(1024 * 1024, options))
    yield* Effect.repeat(kv.space!, { until: ({ bytes }) => bytes !== undefined, schedule: Schedule.spaced(20) })
    assert.deepStrictEqual(yield* failing, ["/health"])
  }).pipe(Effect.scoped, Effect.provide(world)))
