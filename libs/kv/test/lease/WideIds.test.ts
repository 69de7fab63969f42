/** Ids of leases that are no numbers, in the state machine and in its rows. */
import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as Command from "../../src/command/Command.ts"
import * as LeaseCommand from "../../src/command/LeaseCommand.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import * as TransactionChecks from "../../src/command/TransactionChecks.ts"
import * as TransactionLevel from "../../src/command/TransactionLevel.ts"
import { Numbers } from "../../src/format/Bytes.ts"
import * as CurrentRow from "../../src/format/CurrentRow.ts"
import * as HistoryRecord from "../../src/format/HistoryRecord.ts"
import * as LeaseId from "../../src/format/LeaseId.ts"
import { idOfToken, LeaseDraft, LeaseTable } from "../../src/lease/LeaseTable.ts"
import { bytes, chunksOf, install, type Machine, open, partsOf, range, text } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const transaction = (parts: Partial<Operation.Transaction>): Operation.Transaction => ({
  _tag: "Transaction",
  conditions: [],
  success: [],
  failure: [],
  ...parts
})

const condition = (key: string, relation: Operation.Relation, expected: LeaseId.LeaseId): Operation.Condition => ({
  key: bytes(key),
  end: bytes(""),
  target: "lease",
  relation,
  expected
})

const leased = (key: string, id: LeaseId.LeaseId): Operation.Transaction =>
  transaction({
    success: [{ _tag: "Grant", id, ttlMillis: 5000 }, { _tag: "Put", key: bytes(key), value: bytes("v"), lease: id }]
  })

const run = (kv: Machine, all: ReadonlyArray<Operation.Transaction>) =>
  Effect.map(
    kv.applyBytes(all.map((each) => Command.encodeTransaction(each))),
    (outcomes) => outcomes.map(Outcome.decodeTransaction)
  )

const leasesAt = (kv: Machine, revision = 0) =>
  Effect.map(
    kv.reader.read([{ ...range("\0", "\0"), details: { revision } }]),
    ([all]) => all?._tag === "Range" ? all.kvs.map(({ lease, wideLease }) => wideLease ?? lease) : all
  )

const holds = (kv: Machine, one: Operation.Condition) =>
  Effect.map(
    run(kv, [transaction({ conditions: [one] })]),
    ([result]) => result?._tag === "Transaction" ? result.succeeded : result
  )

/** In order. */
const ids = [-(2n ** 63n), -5n, 1, 2 ** 52 - 1, 2n ** 52n, BigInt(idOfToken("digest")), 2n ** 63n - 2n, 2n ** 63n - 1n]

const withAll = Effect.fnUntraced(function*(storage: MapStorage) {
  const kv = yield* open(storage, { level: 3 })
  yield* run(kv, ids.map((id, at) => leased(`${at}`, id)))
  return kv
})

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")
const fromHex = (digits: string): Uint8Array => Buffer.from(digits.replaceAll(" ", ""), "hex")

describe("a wide id", () => {
  it.effect("is exact after a restart, in a snapshot, and in a backup", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const kv = yield* withAll(storage)
      yield* kv.machine.flush
      const backup = Buffer.concat(yield* Stream.runCollect(kv.reader.backup!({ member: "m", version: "1" })))
      const copies = [yield* open(storage, { level: 3 })]
      for (const chunks of [yield* chunksOf(kv), partsOf(backup)]) {
        copies.push(yield* open(new MapStorage(), { level: 3 }))
        yield* install(copies.at(-1)!, chunks)
      }
      for (const copy of copies) {
        const table = copy.reader.leases!()!
        assert.deepStrictEqual(yield* leasesAt(copy), ids)
        assert.deepStrictEqual([...table.openAbove(undefined)], ids)
        assert.deepStrictEqual(ids.map((id) => [...table.get(id)!.keys]), ids.map((_, at) => [`${at}`]))
      }
    }))

  it.effect("is exact at an old revision, after its lease has ended", () =>
    Effect.gen(function*() {
      const kv = yield* withAll(new MapStorage())
      const revision = yield* kv.reader.revision
      yield* run(kv, [transaction({ success: ids.map((id) => ({ _tag: "Revoke", id })) })])
      assert.deepStrictEqual([yield* leasesAt(kv), yield* leasesAt(kv, revision)], [[], ids])
    }))

  it.effect("is compared as a signed integer", () =>
    Effect.gen(function*() {
      const kv = yield* withAll(new MapStorage())
      for (const [at, id] of [...ids, 0].entries()) {
        for (const other of [...ids, 0n, 1n]) {
          const found = yield* Effect.forEach(
            ["=", "!=", "<", ">"] as const,
            (relation) => holds(kv, condition(`${at}`, relation, other))
          )
          const isSame = BigInt(id) === BigInt(other)
          assert.deepStrictEqual(found, [isSame, !isSame, id < other, id > other], `${id} and ${other}`)
        }
      }
    }))

  it.effect("differs from the lease of a key with a time to live, although the digits are the same", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 3 })
      yield* run(kv, [transaction({ success: [{ _tag: "Put", key: bytes("timed"), value: bytes(""), ttl: 9 }] })])
      const [timed] = [...kv.reader.leases!()!.ids] as [number]
      const wide = BigInt(timed)
      yield* run(kv, [leased("wide", wide)])
      assert.deepStrictEqual(yield* leasesAt(kv), [timed, wide])
      const pairs = [["timed", timed], ["timed", wide], ["wide", timed], ["wide", wide]] as const
      assert.deepStrictEqual(yield* Effect.forEach(pairs, ([key, id]) => holds(kv, condition(key, "=", id))), [
        true,
        false,
        false,
        true
      ])
      yield* run(kv, [transaction({ success: [{ _tag: "Revoke", id: wide }] })])
      assert.deepStrictEqual(yield* leasesAt(kv), [timed])
    }))

  it("needs level 3 wherever it is, and has 64 bits", () => {
    const placesOf = (id: bigint): ReadonlyArray<Operation.Transaction> => [
      transaction({ conditions: [condition("a", "=", id)] }),
      transaction({ success: [{ _tag: "Grant", id, ttlMillis: 5000 }] }),
      transaction({ failure: [{ _tag: "Revoke", id }] }),
      transaction({
        failure: [transaction({ success: [{ _tag: "Put", key: bytes("a"), value: bytes(""), lease: id }] })]
      })
    ]
    for (const id of [5n, ...ids.map(BigInt)]) {
      for (const each of placesOf(id)) {
        assert.deepStrictEqual(
          [TransactionChecks.check(each), TransactionLevel.of(each)],
          [undefined, id > 0 && id < 2 ** 52 ? 2 : 3]
        )
      }
    }
    for (const each of [2n ** 63n, -(2n ** 63n) - 1n].flatMap(placesOf)) {
      assert.strictEqual(TransactionChecks.check(each)?.reason, "LeaseInvalid")
    }
    assert.isDefined(
      TransactionChecks.check(transaction({ conditions: [{ ...condition("a", "=", -1n), target: "version" }] }))
    )
  })

  it("is packed and unpacked like every other id", () => {
    const target = new Uint8Array(1 + LeaseId.packedBytesMax)
    for (const id of [0, 2, 127, 2 ** 52 + 320, Number.MAX_SAFE_INTEGER, ...ids]) {
      const end = LeaseId.pack(target, 1, id)
      const numbers = new Numbers(target, 1)
      assert.deepStrictEqual([LeaseId.unpack(numbers), numbers.offset, numbers.isValid], [id, end, true])
    }
  })
})

describe("the stored bytes of the id -5", () => {
  const id = "fffffffffffffffb"
  const u64 = (value: number): string => value.toString(16).padStart(16, "0")

  it("are read from a current row and from a change", () => {
    const row = CurrentRow.decode(fromHex(`1a 020000 02 01 ${id} 01 00 76`))
    assert.deepInclude(row, { main: 2, version: 1, lease: -5n, value: "v" })
    const change = fromHex(`32 02 01 ${id} 01 6b 76`)
    const record = HistoryRecord.decode(change)!
    assert.deepStrictEqual(
      [record.lease, text(record.value), HistoryRecord.nameIn(change, 0, change.length)],
      [-5n, "v", "k"]
    )
  })

  it("are in the rows of its lease", () => {
    const draft = new LeaseDraft(new LeaseTable())
    draft.begin(-5n, 5000, 1)
    draft.move("k", 0, -5n)
    const writes: Parameters<LeaseDraft["write"]>[0] = []
    draft.write(writes)
    assert.deepStrictEqual(writes.map((write) => write._tag === "Put" && hex(write.key)), [`4c01${id}`, `5401${id}6b`])
  })

  it("are in the commands of the log", () => {
    assert.strictEqual(
      hex(
        Command.encodeTransaction(
          transaction({
            conditions: [condition("k", "<", -5n)],
            success: leased("k", -5n).success,
            failure: [{ _tag: "Revoke", id: -5n }]
          })
        )
      ),
      hex(
        fromHex(
          `05 0001 80 02 00000001 00000000 6b ${id} 0002 0f ${id} ${
            u64(5000)
          } 0e 00 ${id} 00000001 00000001 6b 76 0001 10 ${id}`
        )
      )
    )
    const expiry = Command.encodeExpiry(1, -5n, 2)
    const checkpoint = Command.encodeCheckpoint(1, [
      { id: -5n, index: 2, leftMillis: 3 },
      { id: 4, index: 5, leftMillis: 6 }
    ])
    assert.strictEqual(hex(expiry), `0c${u64(1)}01${id}${u64(2)}`)
    assert.strictEqual(hex(checkpoint), `0e${u64(1)}01${id}${[2, 3, 4, 5, 6].map(u64).join("")}`)
    for (const command of [expiry, checkpoint]) {
      assert.deepStrictEqual([command, command.subarray(0, -1)].map(LeaseCommand.isValid), [true, false])
    }
  })
})
