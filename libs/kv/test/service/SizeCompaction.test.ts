import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { Command, Limits, Space } from "../../src/index.ts"
import { put } from "../Harness.ts"
import { kindOf, openMember, options } from "../Member.ts"

const bytesMax = 1_000_000

const limited = Effect.gen(function*() {
  const member = yield* openMember()
  const { kv, machine, seen } = member
  yield* kv.limitSpace(bytesMax, options)
  yield* TestClock.adjust(1000)
  /** Writes `count` changes of `bytes` each in every 50 ms. Returns the refused puts and the use after each turn. */
  const load = Effect.fnUntraced(function*(turns: number, count: number, bytes = 1000) {
    const used: Array<number> = []
    let refused = 0
    for (let turn = 0; turn < turns; turn++) {
      const value = "v".repeat(bytes - 1 - Limits.spaceOverheadBytes)
      const results = yield* kv.write(Array.from({ length: count }, () => put("k", value)), options)
      refused += results.filter((result) => kindOf(result) === "NoSpace").length
      yield* TestClock.adjust(50)
      used.push(Space.used(yield* machine.reader.space!) / bytesMax)
    }
    return { refused, used }
  })
  const compactions = () => seen.commands.filter((command) => command[0] === Command.tag.compact).length
  /** Adds keys that take this share of the limit, without history. */
  const fill = Effect.fnUntraced(function*(share: number) {
    for (let at = 0; at < share * 200; at++) {
      const key = String(at).padStart(4, "0")
      yield* machine.apply([put(key, "v".repeat(bytesMax / 200 - key.length - Limits.spaceOverheadBytes))])
      yield* machine.applyBytes([Command.encodeCompaction(yield* machine.reader.revision)])
    }
  })
  return { ...member, compactions, fill, load }
})

describe("compaction by size", () => {
  it.effect("keeps a store from filling that would be full in two seconds, and keeps most of the history", () =>
    Effect.gen(function*() {
      const { compactions, load } = yield* limited
      yield* load(29, 25)
      assert.strictEqual(compactions(), 0)
      const { refused, used } = yield* load(200, 25)
      assert.strictEqual(refused, 0)
      assert.isAbove(Math.min(...used), 0.55)
      assert.isBelow(Math.max(...used), Limits.spaceWarningShare)
    }))

  it.effect("cuts at the right revision when changes differ in size, also as a new leader", () =>
    Effect.gen(function*() {
      const { compactions, load, machine, status } = yield* limited
      status.role = "Follower"
      yield* load(20, 1, 20_000)
      yield* load(40, 100, 100)
      assert.strictEqual(compactions(), 0)
      status.role = "Leader"
      yield* TestClock.adjust(200)
      // 800 kB were written and 562 kB may stay, so 12 of the large changes go.
      assert.strictEqual((yield* machine.reader.history!).compactedRevision, 13)
    }))

  it.effect("keeps some history beside keys that take most of the store", () =>
    Effect.gen(function*() {
      const { fill, load } = yield* limited
      yield* fill(0.8)
      const { refused, used } = yield* load(200, 2)
      assert.strictEqual(refused, 0)
      assert.isAbove(Math.min(...used.slice(50)), 0.83)
    }))

  it.effect("does not run again and again when the keys alone nearly fill the store", () =>
    Effect.gen(function*() {
      const { compactions, fill, load } = yield* limited
      yield* fill(0.99)
      assert.isAbove((yield* load(100, 1)).refused, 0)
      assert.strictEqual(compactions(), 0)
    }))

  it.effect("leaves a history alone that has no limit, until it gets one", () =>
    Effect.gen(function*() {
      const { compactions, kv, load } = yield* limited
      yield* kv.keepHistory({ millis: 0, revisions: 0 }, options)
      assert.isAbove((yield* load(60, 25)).refused, 0)
      assert.strictEqual(compactions(), 0)
      yield* kv.keepHistory({ millis: 0, revisions: 1_000_000 }, options)
      yield* TestClock.adjust(1000)
      assert.strictEqual((yield* load(60, 25)).refused, 0)
    }))
})
