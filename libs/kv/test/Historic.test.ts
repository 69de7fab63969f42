/** Bugs of other stores, by their numbers in `tools/e2e/test/known/Bugs.md`. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../src/command/Command.ts"
import * as Outcome from "../src/command/Outcome.ts"
import { type Kv, Layout, Limits } from "../src/index.ts"
import { bytes, open, range, text } from "./Harness.ts"
import { MapStorage } from "./MapStorage.ts"
import { Dice, Model, randomWrite } from "./Model.ts"
import { stateOf } from "./State.ts"

/** Commands that write and, if asked, also compact. */
const commandsOf = (seed: number, count: number, compacts: boolean): ReadonlyArray<Uint8Array> => {
  const dice = new Dice(seed)
  const model = new Model()
  return Array.from({ length: count }, (_, at) => {
    if (compacts && at % 25 === 24) return Command.encodeCompaction(model.revision - dice.roll(10))
    const op = randomWrite(dice, model)
    model.write(op)
    return Command.encode(op)
  })
}

const everything = range("\0", "\0")

/** The index of the last command that the state has, as raft gets it at a start. */
const appliedOf = (head: Option.Option<Uint8Array>): number =>
  Option.match(head, { onNone: () => 0, onSome: (bytes) => Number(text(bytes).replace("head ", "")) })

/** Lets background work end. */
const settled = Effect.gen(function*() {
  for (let turn = 0; turn < 200; turn++) {
    yield* TestClock.adjust(Limits.cleaningPauseMillisMax)
    yield* Effect.yieldNow
  }
})

describe("historic bugs", () => {
  it.effect(
    "#12: after a crash, the applied index belongs to another state, and members differ without notice (etcd 13766)",
    () =>
      Effect.gen(function*() {
        const commands = commandsOf(12, 60, false)
        const storage = new MapStorage()
        const whole = yield* open(storage)
        for (const command of commands) yield* whole.applyBytes([command])
        yield* whole.machine.recover
        const expected = stateOf(storage)
        for (let kept = 0; kept <= storage.unflushed; kept++) {
          const crashed = storage.crash(kept)
          yield* Effect.scoped(Effect.gen(function*() {
            const applied = appliedOf((yield* (yield* open(crashed)).machine.recover).head)
            const again = yield* open(crashed, { index: applied })
            for (const command of commands.slice(applied)) yield* again.applyBytes([command])
            yield* again.machine.recover
            assert.deepStrictEqual(stateOf(crashed), expected, `${kept} writes were kept`)
          }))
        }
      }),
    60_000
  )

  it.effect("#14: a crash during a compaction takes the revision back (etcd 17780)", () =>
    Effect.gen(function*() {
      const commands = commandsOf(14, 150, true)
      const storage = new MapStorage()
      const whole = yield* open(storage, { level: 2 })
      yield* whole.applyBytes(commands)
      yield* settled
      const revision = yield* whole.reader.revision
      const expected = yield* whole.show(everything)
      const { compactedRevision } = yield* whole.reader.history!
      assert.isTrue(storage.rows.has(text(Layout.cleanedKey)), "something was compacted")
      let before = 0
      for (let kept = 0; kept <= storage.unflushed; kept++) {
        yield* Effect.scoped(Effect.gen(function*() {
          const crashed = storage.crash(kept)
          const applied = appliedOf((yield* (yield* open(crashed, { level: 2 })).machine.recover).head)
          const again = yield* open(crashed, { index: applied, level: 2 })
          const found = yield* again.reader.revision
          assert.isAtLeast(found, before, "a later crash never shows an older revision")
          before = found
          yield* again.applyBytes(commands.slice(applied))
          yield* settled
          assert.strictEqual(yield* again.reader.revision, revision)
          assert.strictEqual((yield* again.reader.history!).compactedRevision, compactedRevision)
          assert.strictEqual(yield* again.show(everything), expected)
        }))
      }
    }), 120_000)

  it.effect("#16: a transaction that reads a compacted revision gives another result where it is still there (etcd 18667)", () =>
    Effect.gen(function*() {
      const transaction: Kv.Transaction = {
        _tag: "Transaction",
        conditions: [],
        success: [
          { _tag: "Range", ...everything, details: { revision: 2 } },
          { _tag: "Put", key: bytes("a"), value: bytes("new") }
        ],
        failure: []
      }
      const results: Array<unknown> = []
      for (const isCleaned of [true, false]) {
        const kv = yield* open(new MapStorage())
        yield* kv.applyBytes([...commandsOf(16, 60, false), Command.encodeCompaction(20)])
        if (isCleaned) yield* settled
        const outcomes = yield* kv.applyBytes([Command.encodeTransaction(transaction)])
        assert.deepInclude(Outcome.decodeTransaction(outcomes[0]!), { reason: "Compacted" })
        results.push([outcomes, yield* kv.reader.read([everything])])
      }
      assert.deepStrictEqual(results[0], results[1])
    }))
})
