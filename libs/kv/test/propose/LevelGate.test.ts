import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { type Kv, Limits } from "../../src/index.ts"
import { gatedOperations, noAccess } from "../../src/propose/Proposals.ts"
import { bytes, range } from "../Harness.ts"
import { kindOf, openMember, options } from "../Member.ts"

/** Here, a transaction needs level 3 if it has a second branch. */
const levelOf = ({ failure }: Kv.Transaction): number => failure.length > 0 ? 3 : 2

const putting = (key: string, level: 2 | 3): Kv.Transaction => {
  const steps = [{ _tag: "Put", key: bytes(key), value: bytes("") }] as const
  return { _tag: "Transaction", conditions: [], success: steps, failure: level === 3 ? steps : [] }
}

const alarm: Kv.Alarm = { kind: "NoSpace", member: "0000000000000001" }

describe("an operation of a higher level", () => {
  it.effect("is refused by itself, and only the first one makes its group wait", () =>
    Effect.gen(function*() {
      const { machine, raft, status } = yield* openMember()
      Object.assign(status, { level: 2, levelHeldBackBy: ["old"] })
      const { operations, setAlarm } = gatedOperations(raft, () => true, noAccess, levelOf)
      const group = operations.transact([putting("a", 2), putting("b", 3), putting("c", 2)], options)
      const first = yield* Effect.forkChild(group)
      yield* TestClock.adjust(Limits.levelWaitMillis)
      for (const results of [yield* Fiber.join(first), yield* group]) {
        assert.deepStrictEqual(results.map(kindOf), ["Transaction", "Unsupported", "Transaction"])
        assert.match(JSON.stringify(results[1]), /old must run, with this version/)
      }
      assert.strictEqual(yield* machine.show(range("b")), "")
      assert.strictEqual(kindOf(yield* setAlarm({ alarm, isRaised: true }, options)), "Unsupported")
      Object.assign(status, { level: 3, levelHeldBackBy: [] })
      assert.deepStrictEqual((yield* group).map(kindOf), ["Transaction", "Transaction", "Transaction"])
    }))

  it.effect("waits for a level that is about to come", () =>
    Effect.gen(function*() {
      const { kv, status } = yield* openMember()
      Object.assign(status, { level: 1, levelHeldBackBy: ["starting"] })
      const raised = yield* Effect.forkChild(kv.alarms.raise(alarm, options))
      yield* TestClock.adjust(Limits.levelWaitMillis / 2)
      Object.assign(status, { level: 3, levelHeldBackBy: [] })
      yield* TestClock.adjust(Limits.levelCheckMillis)
      assert.isTrue(yield* Fiber.join(raised))
    }))
})
