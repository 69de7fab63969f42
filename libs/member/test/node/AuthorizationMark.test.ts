import { MemoryDisk } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { TestClock } from "effect/testing"
import * as AuthorizationMark from "../../src/node/AuthorizationMark.ts"
import * as Limits from "../../src/Limits.ts"

const path = "/authorization"

const mark = (found: boolean | undefined, isOnAtFirst: boolean, hasCaughtUp = true) =>
  AuthorizationMark.make({ path, look: Effect.succeed(found), confirm: Effect.succeed(hasCaughtUp), isOnAtFirst })

/** The answer after a start, before Raft runs. */
const atStart = (isOnAtFirst: boolean) => Effect.scoped(Effect.flatten(mark(undefined, isOnAtFirst)))

describe("the mark of authorization", () => {
  it.effect("keeps the last known answer, and does not store a guess", () =>
    Effect.gen(function*() {
      assert.deepStrictEqual([yield* atStart(false), yield* atStart(true)], [false, true])
      for (const isOn of [false, true]) {
        yield* Effect.scoped(Effect.asVoid(mark(isOn, false)))
        assert.strictEqual(yield* atStart(!isOn), isOn)
      }
    }).pipe(Effect.provide(MemoryDisk.layer)))

  it.effect("stays on until a member whose state says off has caught up", () =>
    Effect.gen(function*() {
      const answer = (hasCaughtUp: boolean) => Effect.scoped(Effect.flatten(mark(false, false, hasCaughtUp)))
      yield* Effect.scoped(Effect.asVoid(mark(true, false)))
      assert.deepStrictEqual([yield* answer(false), yield* atStart(false)], [true, true])
      assert.deepStrictEqual([yield* answer(true), yield* answer(false)], [false, false])
    }).pipe(Effect.provide(MemoryDisk.layer)))

  it.effect("is written again after a failure", () =>
    Effect.gen(function*() {
      const disk = yield* MemoryDisk.MemoryDisk
      yield* Effect.asVoid(mark(true, false))
      disk.fail("write")
      yield* TestClock.adjust(3 * Limits.authorizationMarkMillis)
      assert.isTrue(yield* atStart(false))
    }).pipe(Effect.provide([MemoryDisk.layer, Logger.layer([])])))
})
