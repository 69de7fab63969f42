import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as HostAddresses from "../src/ssh/HostAddresses.ts"
import { nameMillisMax, nameRestMillis } from "../src/Limits.ts"

describe("the addresses of a host name", () => {
  it.effect("stay known while DNS fails or does not answer", () =>
    Effect.gen(function*() {
      let answer: Effect.Effect<ReadonlyArray<string>, string> = Effect.succeed(["10.0.0.1"])
      let count = 0
      const addressesOf = yield* HostAddresses.make(() => {
        count++
        return answer
      })
      const found = Effect.map(addressesOf(["db1"]), (names) => names.get("db1"))
      assert.deepStrictEqual(yield* found, ["10.0.0.1"])
      answer = Effect.fail("no answer")
      yield* TestClock.adjust(nameRestMillis)
      assert.deepStrictEqual(yield* found, ["10.0.0.1"])
      answer = Effect.never
      yield* TestClock.adjust(nameRestMillis)
      const first = yield* Effect.forkChild(found)
      yield* TestClock.adjust(nameMillisMax)
      assert.deepStrictEqual(yield* Fiber.join(first), ["10.0.0.1"])
      // The others neither wait nor ask again.
      assert.deepStrictEqual(yield* found, ["10.0.0.1"])
      assert.strictEqual(count, 3)
    }))

  it.effect("are looked up again after a while", () =>
    Effect.gen(function*() {
      let address = "10.0.0.1"
      const addressesOf = yield* HostAddresses.make(() => Effect.succeed([address]))
      yield* addressesOf(["db1"])
      address = "10.0.0.2"
      yield* TestClock.adjust(nameRestMillis)
      assert.deepStrictEqual([...(yield* addressesOf(["db1"]))], [["db1", ["10.0.0.2"]]])
    }))

  it.effect("are none if it was never resolved", () =>
    Effect.gen(function*() {
      const addressesOf = yield* HostAddresses.make(() => Effect.fail("no such host"))
      assert.deepStrictEqual([...(yield* addressesOf(["db1"]))], [["db1", []]])
    }))
})
