import { Entry, EntryKind } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as Command from "../../src/command/Command.ts"
import { Limits } from "../../src/index.ts"
import { bytes, del, type Machine, open, partsOf, put, range, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"
import { Dice, Model, randomWrite } from "../Model.ts"
import { historyKeys } from "../State.ts"

const bytesOf = (kv: Machine) =>
  Effect.map(Stream.runCollect(kv.reader.backup!({ member: "m", version: "1" })), (parts) => Buffer.concat(parts))

/** The store that a backup makes, as `dkv restore` does. */
const restored = Effect.fnUntraced(function*(backup: Buffer) {
  const storage = new MapStorage()
  const kv = yield* open(storage)
  yield* Effect.scoped(Effect.gen(function*() {
    const writer = yield* kv.machine.install
    for (const part of partsOf(backup)) yield* writer.write(part)
    yield* writer.commit
  }))
  return { kv, storage }
})

describe("a backup", () => {
  it.effect("has the present keys, and nothing that was deleted or replaced", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      const large = (word: string) => word.repeat(Limits.inlineValueBytesMax)
      yield* kv.apply([put("small", "secret"), put("large", large("secret")), put("gone", "secret")])
      yield* kv.apply([put("gone secret", ""), put("large", large("first")), put("once", large("other"))])
      yield* kv.apply([put("small", "1"), put("large", large("second")), del("gone", "gonf")])
      const backup = yield* bytesOf(kv)
      for (const word of ["secret", "first"]) assert.isFalse(backup.includes(word), word)
      const copy = yield* restored(backup)
      const all = range("a", "z")
      assert.strictEqual(yield* copy.kv.show(all), yield* kv.show(all))
      assert.strictEqual(historyKeys(copy.storage).length, 2)
      assert.strictEqual(yield* copy.kv.show({ ...all, details: { revision: 3 } }), "Compacted")
    }))

  it.effect("of any store makes one with the same keys, which goes on as the former one would", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 6; seed++) {
        const dice = new Dice(seed)
        const kv = yield* open(new MapStorage(), { level: (index) => index < 100 ? 1 : 2 })
        const model = new Model()
        for (let round = 0; round < 30; round++) {
          const ops = Array.from({ length: dice.roll(12) }, () => randomWrite(dice, model))
          for (const op of ops) model.write(op)
          yield* kv.apply(ops)
        }
        const copy = yield* restored(yield* bytesOf(kv))
        for (let round = 0; round < 20; round++) {
          const ops = Array.from({ length: dice.roll(12) }, () => randomWrite(dice, model))
          assert.deepStrictEqual(yield* copy.kv.apply(ops), ops.map((op) => model.write(op)), `seed ${seed}`)
          if (round === 10) yield* copy.kv.applyBytes([Command.encodeCompaction(model.revision - 5)])
        }
        for (let revision = model.revision - 3; revision <= model.revision; revision++) {
          const op = { ...range("a", "\0"), details: { revision } }
          assert.deepStrictEqual(yield* copy.kv.reader.read([op]), [model.read(op)], `seed ${seed}`)
        }
        assert.isNotEmpty(text(new Uint8Array(yield* bytesOf(copy.kv))))
      }
    }))

  it.effect("makes a store that can be read at every revision since then", () =>
    Effect.gen(function*() {
      for (let seed = 1; seed <= 6; seed++) {
        const dice = new Dice(seed)
        const kv = yield* open(new MapStorage(), { level: (index) => index < 50 ? 1 : 2 })
        const model = new Model()
        const writes = () =>
          Array.from({ length: dice.roll(12) }, () => {
            const op = randomWrite(dice, model)
            model.write(op)
            return op
          })
        for (let round = 0; round < 15; round++) yield* kv.apply(writes())
        const copy = yield* restored(yield* bytesOf(kv))
        const first = model.revision
        for (let round = 0; round < 5; round++) yield* copy.kv.apply(writes())
        for (let revision = first; revision <= model.revision; revision++) {
          const op = { ...range("\0", "\0"), details: { revision } }
          assert.deepStrictEqual(yield* copy.kv.reader.read([op]), [model.read(op)], `seed ${seed}, ${revision}`)
        }
      }
    }))

  it.effect("makes a store whose size can be counted while its keys are written", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 1 })
      yield* kv.apply([put("a", "1"), put("b", "1")])
      const copy = yield* restored(yield* bytesOf(kv))
      yield* copy.kv.applyBytes([Command.beginCount])
      yield* copy.kv.apply([put("a", "2")])
      assert.isAbove((yield* copy.kv.reader.countSpace!).live, 0)
    }))

  it.effect("has no answers that raft keeps for clients, because they may have deleted values", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "1")])
      yield* kv.machine.apply([Entry.make(2, 1, EntryKind.Command, Command.encode(put("b", "1")))], {
        head: bytes("head 2"),
        level: 2,
        changes: () => [{ key: bytes("session"), value: bytes("secret") }]
      })
      assert.isFalse((yield* bytesOf(kv)).includes("secret"))
    }))
})
