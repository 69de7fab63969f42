/** A read of a held revision returns all its keys, or fails as compacted. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Scope } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../../src/command/Command.ts"
import { chunksOf, del, install, type Machine, open, put, range, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

/** The key has the value 2 at revision 2, and so on. */
const filled = Effect.fnUntraced(function*(storage = new MapStorage()) {
  const kv = yield* open(storage)
  for (const value of "2345") yield* kv.apply([put("a", value)])
  return kv
})

const cleaning = Effect.replicateEffect(Effect.andThen(turns(50), TestClock.adjust(100)), 3)
const compact = (kv: Machine, revision: number) =>
  Effect.andThen(kv.applyBytes([Command.encodeCompaction(revision)]), cleaning)
const held = { ...range("a"), details: { revision: 2 }, isHeld: true }

describe("a hold on an old revision", () => {
  it.effect("keeps it until the read that began under it has ended", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* filled(storage)
      const hold = yield* Scope.make()
      yield* Scope.provide(kv.reader.hold!(2), hold)
      yield* compact(kv, 5)
      const slow = storage.answers = Latch.makeUnsafe()
      const read = yield* Effect.forkChild(kv.show(held))
      yield* turns(10)
      storage.answers = Latch.makeUnsafe(true)
      yield* Scope.close(hold, Exit.void)
      yield* cleaning
      yield* slow.open
      assert.strictEqual(yield* Fiber.join(read), "a=2@2/2/1")
      yield* cleaning
      assert.strictEqual(yield* kv.show(held), "Compacted")
    }))

  it.effect("does not make it readable after its removal", () =>
    Effect.gen(function*() {
      const kv = yield* filled()
      yield* kv.apply([del("a"), put("b", ""), put("b", "")])
      yield* compact(kv, 7)
      yield* kv.reader.hold!(2)
      yield* compact(kv, 8)
      assert.strictEqual(yield* kv.show(held), "Compacted")
    }))

  it.effect("ends with a snapshot that lacks it", () =>
    Effect.gen(function*() {
      const [kv, leader] = [yield* filled(), yield* filled()]
      yield* kv.reader.hold!(2)
      yield* leader.apply([del("a"), put("b", "")])
      yield* compact(leader, 7)
      yield* install(kv, yield* chunksOf(leader))
      assert.strictEqual(yield* kv.show(held), "Compacted")
    }))
})
