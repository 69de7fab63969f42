// @effect-diagnostics asyncFunction:off
import { Effect, Scheduler } from "effect"
import { expect, it } from "vitest"
import * as Bridge from "../../src/promise/Bridge.ts"
import { Fibers } from "../../src/workflows/replay/Fibers.ts"

it("an async body is not at rest before it has taken the result of a fiber that has yielded", async () => {
  let rests = 0
  const base = new Scheduler.MixedScheduler()
  const scheduler = new Fibers(base, base.makeDispatcher(), () => rests++)
  const body = Bridge.run({ name: "Flow", id: "a" }, async ({ perform }) => {
    await perform(Effect.yieldNow)
    return rests
  })
  expect(await Effect.runPromise(body, { scheduler })).toBe(0)
})
