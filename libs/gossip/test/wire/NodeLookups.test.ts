import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import * as Limits from "../../src/wire/Limits.ts"
import { Lookups } from "../../src/wire/NodeLookups.ts"

/** Look-ups that end only when the test says so. */
const make = () => {
  const running: Array<{ readonly host: string } & PromiseWithResolvers<ReadonlyArray<string>>> = []
  const lookups = new Lookups((host) => running[running.push({ host, ...Promise.withResolvers() }) - 1]!.promise)
  return {
    hosts: () => running.map(({ host }) => host),
    /** The result or the message that a caller gets while no look-up ends. */
    ask: Effect.fnUntraced(function*(host: string) {
      const call = Effect.match(lookups.addressesOf(host, Limits.lookupMillisMax), {
        onSuccess: (addresses) => addresses.join(),
        onFailure: ({ message }) => message
      })
      const fiber = yield* Effect.forkChild(call, { startImmediately: true })
      return yield* Effect.andThen(TestClock.adjust(Limits.lookupMillisMax), Fiber.join(fiber))
    }),
    /** With addresses, or with the code of an error. */
    end: (result: ReadonlyArray<string> | string) =>
      Effect.promise(() => {
        const { promise, reject, resolve } = running.shift()!
        if (typeof result === "string") reject(Object.assign(new Error(result), { code: result }))
        else resolve(result)
        return Promise.allSettled([promise])
      })
  }
}

describe("look-ups of host names", () => {
  it.effect("run one at a time, once for all retries, and those without an answer come last", () =>
    Effect.gen(function*() {
      const { ask, end, hosts } = make()
      for (const host of "abab") assert.include(yield* ask(host), "check the name servers")
      assert.deepStrictEqual(hosts(), ["a"])
      yield* end("EAI_AGAIN")
      yield* Effect.forEach("ac", ask)
      for (const host of "bca") {
        assert.deepStrictEqual(hosts(), [host])
        yield* end("EAI_AGAIN")
      }
      assert.isEmpty(hosts())
    }))

  it.effect("keep a late answer while the name server is silent, and forget a name that is gone", () =>
    Effect.gen(function*() {
      const { ask, end } = make()
      yield* Effect.andThen(ask("a"), end(["192.0.2.1"]))
      for (const code of ["EAI_AGAIN", "ENOTFOUND"]) {
        assert.strictEqual(yield* ask("a"), "192.0.2.1")
        yield* end(code)
      }
      assert.include(yield* ask("a"), "no answer yet")
    }))
})
