/** Nothing waits for a runtime that has closed. */
import { assert } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import type { Actors } from "../../src/index.ts"
import { Counter, Flow, go, program, send, test } from "./Flows.ts"

const operations: Record<string, Effect.Effect<unknown, unknown, Actors.Services>> = {
  execute: Flow.execute({ id: "two" }),
  start: Flow.execute({ id: "three" }, { discard: true }),
  event: send(),
  poll: Effect.flatMap(Flow.executionId({ id: "one" }), (id) => Flow.poll(id)),
  interrupt: Effect.flatMap(Flow.executionId({ id: "one" }), (id) => Flow.interrupt(id)),
  call: Counter.call("one").Add(),
  send: Counter.send("one").Add()
}

for (const [when, millis] of [["with", 1000], ["during a commit before", 950], ["after", 5000]] as const) {
  test(`each operation ends if it begins ${when} the close of its runtime`, function*({ deploy, process, suspend }) {
    yield* Effect.andThen(deploy(program(go)), suspend())
    const caller = yield* process(undefined, { sharding: { shardsPerGroup: 2 } }, { around: Effect.delay(100) })
    const fibers = yield* Effect.forEach(
      Object.values(operations),
      (one) => Effect.forkScoped(Effect.delay(caller.run(one), millis))
    )
    yield* Effect.delay(caller.stop, 1000)
    yield* Effect.timeoutOption(Fiber.awaitAll(fibers), 40_000)
    assert.deepStrictEqual(Object.keys(operations).filter((_, at) => fibers[at]!.pollUnsafe() === undefined), [])
  })
}
