import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import { Metrics, Sampling } from "../src/index.ts"

it.effect("keeps the last value while a measurement fails or hangs, and warns once", () =>
  Effect.gen(function*() {
    const own = yield* Metrics.own
    const logged: Array<unknown> = []
    const results: Array<Effect.Effect<number, string>> = [
      Effect.fail("no"),
      Effect.succeed(1),
      Effect.fail("no"),
      Effect.fail("no"),
      Effect.succeed(2),
      Effect.never
    ]
    yield* Sampling.every(1000, "the size", (set) => Effect.map(results.shift()!, (size) => set("size", "", size)))
      .pipe(Effect.provide(Logger.layer([Logger.make(({ message }) => logged.push(message))])))
    const seen: Array<number | undefined> = []
    for (let second = 0; second < 7; second++) {
      seen.push(Metrics.samplesOf(own, "size")[0]?.value)
      yield* TestClock.adjust(1000)
    }
    assert.deepStrictEqual(seen, [undefined, 1, 1, 1, 2, 2, 2])
    assert.lengthOf(logged, 2)
  }).pipe(Effect.provide(Metrics.layerOwn())))
