/** The size of the store: how it is counted, and what happens at its limit. */
import type { RaftNode } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import * as Command from "../../src/command/Command.ts"
import { type Kv, Limits, Space } from "../../src/index.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import * as SpaceCount from "../../src/service/SpaceCount.ts"
import { bytes, del, open, put, range, swap } from "../Harness.ts"
import type { Machine } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, randomWrite } from "../Model.ts"

const everything = range("\0", "\0")

/** The size of all keys that a read returns. */
const sizeOf = (result: Kv.RangeResult): number =>
  result._tag === "Invalid"
    ? 0
    : result.kvs.reduce((sum, { key, value }) => sum + key.length + value.length + Limits.spaceOverheadBytes, 0)

/** Lets the leader count the store. */
const counted = Effect.fnUntraced(function*(
  kv: Machine,
  between: Effect.Effect<unknown, unknown> = Effect.void,
  turns = 100
) {
  const raft = { status: Effect.succeed({ role: "Leader", level: 2 }) } as unknown as RaftNode.RaftNode["Service"]
  const send = (command: Uint8Array) => Effect.andThen(Effect.orDie(kv.applyBytes([command])), Effect.orDie(between))
  yield* Effect.forkScoped(SpaceCount.run(raft, kv.reader, send))
  for (let turn = 0; turn < turns && !(yield* kv.reader.space!).isCounted; turn++) {
    yield* TestClock.adjust(1000)
    yield* Effect.yieldNow
  }
  assert.isTrue((yield* kv.reader.space!).isCounted)
})

const used = (kv: Machine) => Effect.map(kv.reader.space!, Space.used)

const compact = (kv: Machine, revision: number) => kv.applyBytes([Command.encodeCompaction(revision)])

describe("the size of a store", () => {
  it.effect("is that of its keys once the history is compacted, whenever it was counted", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 10; seed++) {
        const dice = new Dice(seed)
        const storage = new MapStorage()
        const model = new Model()
        const writes = (count: number) =>
          Array.from({ length: count }, () => {
            const op = randomWrite(dice, model)
            model.write(op)
            return op
          })
        const before = writes(dice.roll(60))
        // What a member of an older version has stored has no count. A restart keeps what was counted.
        yield* Effect.scoped(Effect.flatMap(open(storage), (kv) => kv.apply(before)))
        yield* Effect.scoped(Effect.gen(function*() {
          const kv = yield* open(storage, { level: 2 })
          yield* counted(kv, Effect.suspend(() => kv.apply(writes(5))))
          yield* kv.apply(writes(60))
        }))
        const kv = yield* open(storage, { level: 2 })
        yield* kv.apply(writes(5))
        assert.isAtLeast(yield* used(kv), sizeOf(model.read(everything)))
        yield* compact(kv, model.revision)
        assert.strictEqual(yield* used(kv), sizeOf(model.read(everything)), `seed ${seed}`)
      }
    }))

  it.effect("is known a second after the start, so that the limit holds", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* counted(kv, Effect.void, 1)
    }))

  it.effect("is the same on all members, however their batches were formed", () =>
    Effect.gen(function*() {
      const [one, other] = [yield* open(new MapStorage(), { level: 2 }), yield* open(new MapStorage(), { level: 2 })]
      const dice = new Dice(4)
      const model = new Model()
      const commands = [Command.beginCount, Command.encodeEndOfCount(1, 0)]
      for (let i = 0; i < 400; i++) {
        const op = randomWrite(dice, model)
        model.write(op)
        commands.push(Command.encode(op))
        if (i % 50 === 49) commands.push(Command.encodeCompaction(model.revision - dice.roll(20)))
      }
      yield* one.applyBytes(commands)
      for (const command of commands) yield* other.applyBytes([command])
      assert.deepStrictEqual(yield* one.reader.space!, yield* other.reader.space!)
    }))

  it.effect("is not reduced by a compaction of what was written before the count", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* kv.apply([put("a", "1"), put("a", "2")])
      // A leader notes the size with each revision, and compacts an hour later.
      const { revision, written } = yield* kv.reader.space!
      yield* kv.applyBytes([Command.beginCount, Command.encodeEndOfCount(revision, 66)])
      yield* kv.apply([put("a", "3"), put("a", "4"), put("a", "5")])
      const before = yield* used(kv)
      yield* kv.applyBytes([Command.encodeCompaction(revision, written)])
      assert.strictEqual(yield* used(kv), before)
    }))

  it.effect("is counted again if a compaction has overtaken the count, and the state does not seem damaged", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* kv.apply([put("a", "1"), put("b", "1")])
      yield* kv.applyBytes([Command.beginCount])
      yield* kv.apply([put("a", "2"), del("b"), put("a", "3")])
      yield* compact(kv, 6)
      yield* TestClock.adjust("20 seconds")
      assert.strictEqual((yield* Effect.flip(kv.reader.countSpace!)).reason, "Io")
      yield* counted(kv)
      assert.strictEqual(yield* used(kv), sizeOf((yield* kv.reader.read([everything]))[0]!))
    }))

  it.effect("a store that was larger than the default limit before it was counted can still grow", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* kv.applyBytes([Command.beginCount, Command.encodeEndOfCount(1, 3 * Limits.spaceBytesMax)])
      const [result] = yield* kv.apply([put("k", "v")])
      assert.strictEqual(result!._tag, "Put")
    }))
})

describe("at its limit", () => {
  it.effect("a store refuses puts, and takes them again when there is room", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* counted(kv)
      yield* kv.applyBytes([Command.encodeSpaceLimit(1000)])
      const tags = (ops: ReadonlyArray<Kv.WriteOp>) =>
        Effect.map(
          kv.apply(ops),
          (results) => results.map((result) => result._tag === "Invalid" ? result.reason : result._tag)
        )
      const value = "v".repeat(450)
      assert.deepStrictEqual(yield* tags([put("a", value), put("b", value), put("c", ""), swap("c", "", 0)]), [
        "Put",
        "NoSpace",
        "NoSpace",
        "NoSpace"
      ])
      const step = { _tag: "Put", key: bytes("c"), value: bytes("") } as const
      const transaction = (steps: Kv.Transaction["success"]) =>
        Command.encodeTransaction({ _tag: "Transaction", conditions: [], success: steps, failure: [] })
      const [refused, accepted] = yield* kv.applyBytes([
        transaction([{ _tag: "Delete", key: bytes("x"), end: bytes("") }, step]),
        transaction([{ _tag: "Delete", key: bytes("x"), end: bytes("") }])
      ])
      assert.deepInclude(Outcome.decodeTransaction(refused!), { _tag: "Invalid", reason: "NoSpace" })
      assert.deepInclude(Outcome.decodeTransaction(accepted!), { _tag: "Transaction" })
      assert.strictEqual(yield* kv.show(range("c")), "")

      assert.deepStrictEqual(yield* tags([del("a"), put("c", "")]), ["Delete", "Put"])
      assert.deepStrictEqual(yield* tags([put("a", value), put("d", "")]), ["Put", "NoSpace"])
      yield* compact(kv, 5)
      assert.deepStrictEqual(yield* tags([put("d", "")]), ["Put"])
      yield* kv.applyBytes([Command.encodeSpaceLimit(0)])
      assert.deepStrictEqual(yield* tags([put("e", value), put("f", value)]), ["Put", "Put"])
    }))
})

describe("skipped revisions", () => {
  it.effect("cannot be read, and no compare meets them", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 2 })
      yield* kv.apply([put("a", "1"), put("a", "2")])
      yield* kv.applyBytes([Command.encodeSkip(1000)])
      assert.strictEqual(yield* kv.show({ ...range("a", "b"), details: { revision: 2 } }), "Compacted")
      assert.strictEqual(yield* kv.show(range("a")), "a=2@2/3/2")
      const [result] = yield* kv.apply([put("a", "3")])
      assert.deepStrictEqual(result, { _tag: "Put", revision: 1004 })
      assert.strictEqual(yield* kv.show({ ...range("a", "b"), details: { revision: 1003 } }), "a=2@2/3/2")
    }))
})
