/** The budgets of a runner follow one number. */
import { assert, it } from "@effect/vitest"
import { ConfigProvider, Effect, Result } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { Options } from "../src/internal.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const check = (memory: string | number) => Options.check({ address: "localhost:4000", memory }, true)

test("a runner with 512 MiB has an eighth of each budget", () =>
  Effect.gen(function*() {
    const { actors } = yield* (yield* Runners.make).process(undefined, { memory: "512MiB" })
    const { budget } = actors.inbox.mailboxes
    assert.strictEqual(budget.heldCallBytesMax, Limits.heldCallBytesMax / 8)
    assert.strictEqual(budget.workingBytesMax, Limits.workingBytesMax / 8)
    assert.strictEqual(budget.mailboxMax, Limits.mailboxMax)
  }))

it("the cache of workflows follows the memory up to its full size", () => {
  const cacheOf = (memory: string | number) => Result.getOrThrow(check(memory)).runner!.workflowCacheBytes / 2 ** 20
  assert.deepStrictEqual(["256MiB", 2 ** 30, "4GiB", "1TB"].map(cacheOf), [4, 16, 64, 64])
})

it("too little memory, and what is no size, are refused", () => {
  for (const memory of [512, "100MiB", "much", -1, Number.NaN]) {
    assert.match(Result.getOrThrow(Result.flip(check(memory))).message, /is no size from 256 MiB up/)
  }
})

it.effect("the variable wins over the option", () =>
  Effect.gen(function*() {
    assert.strictEqual((yield* Options.withVariables({ memory: "2GiB" })).memory, "1GiB")
  }).pipe(Effect.provide(ConfigProvider.layer(ConfigProvider.fromEnv({ env: { DKV_MEMORY: "1GiB" } })))))
