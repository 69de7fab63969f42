import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Outcome from "../../src/command/Outcome.ts"
import * as Alarm from "../../src/format/Alarm.ts"
import * as Limits from "../../src/Limits.ts"
import * as Space from "../../src/format/Space.ts"
import * as StoreMeta from "../../src/format/StoreMeta.ts"
import type { Kv } from "../../src/index.ts"
import { bytes, chunksOf, del, install, put, range, swap } from "../Harness.ts"
import { kindOf, openMember, options } from "../Member.ts"
import { MapStorage } from "../MapStorage.ts"

const noSpace: Kv.Alarm = { kind: "NoSpace", member: "f000000000000001" }
const corrupt: Kv.Alarm = { kind: "Corrupt", member: "0000000000000002" }

const written = (kv: Kv.Kv["Service"], ...ops: ReadonlyArray<Kv.WriteOp>) =>
  Effect.map(kv.write(ops, options), (results) => results.map(kindOf))

describe("an alarm", () => {
  it.effect("stops puts until the last one is disarmed, while reads and deletes go on", () =>
    Effect.gen(function*() {
      const { kv, machine } = yield* openMember()
      const other = { ...noSpace, member: Alarm.noMember }
      yield* written(kv, put("a", "1"), put("b", "1"))
      const raised = yield* Effect.forEach([noSpace, noSpace, other], (alarm) => kv.alarms.raise(alarm, options))
      assert.deepStrictEqual(raised, [true, false, true])
      assert.deepStrictEqual(yield* written(kv, put("a", "2"), swap("c", "", 0), del("b")), [
        "NoSpace",
        "NoSpace",
        "Delete"
      ])
      const success = [{ _tag: "Put", key: bytes("c"), value: bytes("") }] as const
      const [refused] = yield* kv.transact([{ _tag: "Transaction", conditions: [], success, failure: [] }], options)
      assert.strictEqual(kindOf(refused!), "NoSpace")
      assert.strictEqual(yield* machine.show(range("a", "z")), "a=1@2/2/1")
      assert.strictEqual(kindOf(yield* kv.compact(3, options)), "Compacted")

      const disarmed = yield* Effect.forEach([noSpace, noSpace, corrupt], (alarm) => kv.alarms.disarm(alarm, options))
      assert.deepStrictEqual(disarmed, [true, false, false])
      assert.deepStrictEqual(yield* written(kv, put("a", "2")), ["NoSpace"])
      yield* kv.alarms.disarm(other, options)
      assert.deepStrictEqual(yield* written(kv, put("a", "2")), ["Put"])
    }))

  it.effect("of corruption also stops compaction", () =>
    Effect.gen(function*() {
      const { kv } = yield* openMember()
      yield* written(kv, put("a", "1"), put("a", "2"))
      yield* kv.alarms.raise(corrupt, options)
      assert.deepStrictEqual(yield* written(kv, put("a", "3")), ["Corrupt"])
      assert.match(JSON.stringify(yield* kv.compact(3, options)), /the alarm Corrupt is raised/)
      yield* kv.alarms.disarm(corrupt, options)
      assert.deepInclude(yield* kv.compact(3, options), { _tag: "Compacted" })
    }))

  it.effect("is listed while the store is at its limit, cannot be disarmed, and ends by itself", () =>
    Effect.gen(function*() {
      const { kv } = yield* openMember()
      yield* written(kv, put("a", "1"))
      yield* kv.limitSpace(100, options)
      const automatic = { kind: "NoSpace", member: Alarm.noMember } as const
      assert.isFalse(yield* kv.alarms.disarm(automatic, options))
      assert.deepStrictEqual(yield* kv.alarms.list(options), [{ ...automatic, isAutomatic: true }])
      yield* kv.compact(2, options)
      assert.deepStrictEqual(yield* kv.alarms.list(options), [])
    }))

  it.effect("survives a restart and a snapshot", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const chunks = yield* Effect.scoped(Effect.gen(function*() {
        const { kv, machine } = yield* openMember(storage)
        for (const alarm of [noSpace, corrupt]) yield* kv.alarms.raise(alarm, options)
        return yield* chunksOf(machine)
      }))
      const [restarted, other] = [yield* openMember(storage), yield* openMember()]
      yield* install(other.machine, chunks)
      for (const { kv } of [restarted, other]) {
        const listed = [noSpace, corrupt].map((alarm) => ({ ...alarm, isAutomatic: false }))
        assert.deepStrictEqual(yield* kv.alarms.list(options), listed)
        assert.deepStrictEqual(yield* written(kv, put("a", "1")), ["Corrupt"])
      }
    }))

  it.effect("is refused if it is not valid, or if there are too many", () =>
    Effect.gen(function*() {
      const { kv } = yield* openMember()
      const raise = (member: string) => Effect.map(kv.alarms.raise({ kind: "NoSpace", member }, options), kindOf)
      assert.strictEqual(yield* raise("dkv-0"), "LimitInvalid")
      for (let id = 0; id < Limits.alarmsMax; id++) assert.isTrue(yield* raise(String(id).padStart(16, "0")))
      assert.strictEqual(yield* raise(noSpace.member), "LimitInvalid")
      assert.isFalse(yield* raise(Alarm.noMember))
    }))

  const meta = { ...StoreMeta.initial, layoutVersion: 3, space: { ...Space.initial, alarms: [noSpace, corrupt] } }

  it("is stored after the fields of layout 2, and is left out of a backup", () => {
    const row = StoreMeta.encode(meta)
    assert.strictEqual(Buffer.from(row.subarray(74)).toString("hex"), "01f000000000000001" + "020000000000000002")
    assert.deepStrictEqual(StoreMeta.decode(row), meta)
    for (const damaged of [row.subarray(0, -1), row.with(74, 3), row.with(0, 2)]) {
      assert.isUndefined(StoreMeta.decode(damaged))
    }
    assert.lengthOf(StoreMeta.encode(StoreMeta.ofBackup(meta)), 74)
  })

  it("is named in the refusal of a put", () => {
    const messageWith = (alarms?: ReadonlyArray<Kv.Alarm>) =>
      JSON.stringify(Outcome.decode(Outcome.refusedPut({ ...Space.initial, alarms })))
    assert.include(messageWith(), "the store is full")
    assert.include(messageWith([noSpace]), "the alarm NoSpace")
    assert.include(messageWith([noSpace, corrupt]), "the alarm Corrupt")
  })
})
