/** Deletes of more keys than one batch may hold. */
import type { Operation } from "@dkv/protocol"
import { Storage } from "@dkv/storage"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import * as Store from "../../src/apply/Store.ts"
import * as Command from "../../src/command/Command.ts"
import * as Outcome from "../../src/command/Outcome.ts"
import * as CurrentRow from "../../src/format/CurrentRow.ts"
import { Limits } from "../../src/index.ts"
import * as IndexLoader from "../../src/mvcc/IndexLoader.ts"
import { bytes, chunksOf, del, install, type Machine, open, put, range, text, turns } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const sliced = { level: 3, removalKeysMax: 16 }
const names = Array.from({ length: 41 }, (_, at) => `k${String(at).padStart(2, "0")}`)

const transaction = (...success: ReadonlyArray<Operation.Step>): Uint8Array =>
  Command.encodeTransaction({ _tag: "Transaction", conditions: [], success, failure: [] })

/** Revision 2 has all keys, on lease 7. */
const fill = (kv: Machine) =>
  kv.applyBytes([transaction(
    { _tag: "Grant", id: 7, ttlMillis: 60_000 },
    ...names.map((name): Operation.Step => ({ _tag: "Put", key: bytes(name), value: bytes("v"), lease: 7 }))
  )])

const last = { _tag: "Put", key: bytes("z"), value: bytes("done") } as const
const commands = {
  "a delete": Command.encode(del("k", "l")),
  "a transaction": transaction(last, { _tag: "Delete", key: bytes("k"), end: bytes("l") }),
  "the end of a lease": transaction(last, { _tag: "Revoke", id: 7 })
}

/** All that must be the same on all members. */
const stateOf = Effect.fnUntraced(function*(kv: Machine) {
  const stream = kv.reader.watch!()!
  stream.begin({ id: 1, key: bytes("\0"), end: bytes("\0"), from: 3, previous: false, puts: true, deletes: true })
  const events: Array<string> = []
  while (events.length < names.length) {
    for (const delivery of yield* stream.next) {
      if (delivery._tag !== "Changes") continue
      for (const { kv } of delivery.changes) events.push(`${text(kv.key)}@${kv.modRevision}`)
    }
  }
  stream.close()
  return {
    events,
    now: yield* kv.show(range("\0", "\0")),
    before: yield* kv.show({ ...range("\0", "\0"), details: { revision: 2 } }),
    space: yield* kv.reader.space!,
    leaseKeys: kv.reader.leases!()!.get(7)?.keys.size,
    head: (yield* kv.machine.recover).head
  }
})

for (const [title, command] of Object.entries(commands)) {
  describe(`${title} in slices`, () => {
    const atOnce = Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { level: 3 })
      yield* fill(kv)
      return { outcome: yield* kv.applyBytes([command]), state: yield* stateOf(kv) }
    })

    it.effect("has the same result and changes as at once, and no read sees a part of it", () =>
      Effect.gen(function*() {
        const storage = new MapStorage()
        const kv = yield* open(storage, sliced)
        yield* fill(kv)
        const counts = new Set<number | false>()
        const count = Effect.map(kv.reader.read([range("k", "l"), range("k40")]), (all) => {
          for (const one of all) counts.add(one._tag === "Range" && one.kvs.length > 0 && one.revision)
        })
        const reading = yield* Effect.forkChild(Effect.forever(Effect.andThen(count, Effect.yieldNow)))
        yield* turns(20)
        const outcome = yield* kv.applyBytes([command])
        yield* turns(20)
        yield* Fiber.interrupt(reading)
        assert.deepStrictEqual([...counts], [2, false])
        assert.isAbove(storage.writes, 10)
        assert.deepStrictEqual({ outcome, state: yield* stateOf(kv) }, yield* atOnce)
      }))

    it.effect("is completed after a crash at any write, and from a snapshot of that state", () =>
      Effect.gen(function*() {
        const { state } = yield* atOnce
        const storage = new MapStorage()
        const kv = yield* open(storage, sliced)
        yield* Effect.andThen(fill(kv), kv.machine.flush)
        yield* Effect.andThen(kv.applyBytes([command]), kv.machine.recover)
        for (let kept = 1; kept <= storage.unflushed; kept++) {
          assert.deepStrictEqual(yield* Effect.flatMap(open(storage.crash(kept), sliced), stateOf), state, `${kept}`)
        }
        const source = new MapStorage()
        const sender = yield* open(source)
        source.rows = storage.crash(2).rows
        const receiver = yield* open(new MapStorage(), sliced)
        yield* install(
          receiver,
          yield* chunksOf({ ...sender, machine: { ...sender.machine, snapshot: sender.machine.salvage! } })
        )
        assert.deepStrictEqual(yield* stateOf(receiver), state)
      }))
  })
}

describe("a delete in slices", () => {
  it.effect("reaches a watch that was open before", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), sliced)
      yield* fill(kv)
      const watching = yield* Effect.forkChild(stateOf(kv))
      yield* turns(20)
      yield* kv.apply([del("k", "l")])
      assert.deepStrictEqual((yield* Fiber.join(watching)).events, names.map((name) => `${name}@3`))
    }))

  it.effect("keeps its changes in a full index while a gap is filled, although their revision is published", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const store = yield* Store.make({ indexBytesMax: 0, linger: 0 }).pipe(
        Effect.provideService(Storage.Storage, storage.service)
      )
      const { rows } = store
      const one = { key: "a", row: CurrentRow.put(CurrentRow.absent, { main: 1, sub: 0, position: 0 }, "") }
      yield* IndexLoader.fill(rows, { from: "a", to: "b" }, false, 10)
      rows.unpublished = { used: new Map(), unindexed: [], historyRow: () => undefined }
      rows.index.set(one.key, one.row, CurrentRow.absent)
      yield* IndexLoader.fill(rows, { from: "c", to: "d" }, false, 10)
      assert.deepStrictEqual(rows.index.pageOf("a").get("a"), one.row)
    }))

  it.effect("ends its batch", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), sliced)
      yield* fill(kv)
      const shares = [put("a", ""), del("k", "l"), put("a", "")].map((op, at) =>
        kv.machine.batchShare!(Command.encode(op), 0, at)
      )
      assert.deepStrictEqual(shares, [0, 1, 1])
    }))

  it.effect("makes reads fail, and not wait, after the storage has failed", () =>
    Effect.gen(function*() {
      const storage = new MapStorage()
      const failure = new Storage.StorageError({ reason: "Corrupt", message: "a block is damaged" })
      let scansLeft = Infinity
      const scan: Storage.Reader["scan"] = (options) =>
        scansLeft-- > 0 ? storage.service.scan(options) : Effect.fail(failure)
      const kv = yield* open({ ...storage.service, scan }, { ...sliced, indexBytesMax: 0 })
      yield* fill(kv)
      scansLeft = 3
      assert.strictEqual((yield* Effect.flip(kv.apply([del("k", "l")]))).reason, "Corrupt")
      assert.strictEqual((yield* Effect.flip(kv.reader.read([range("k40")]))).reason, "Corrupt")
    }))

  it.effect("has no limit from level 3 on, if it is the last operation", () =>
    Effect.gen(function*() {
      let level = 2
      const kv = yield* open(new MapStorage(), { level: () => level })
      const count = Limits.deleteKeysMax + 1
      yield* kv.apply(Array.from({ length: count }, (_, at) => put(`k${at}`, "")))
      const all = { _tag: "Delete", key: bytes("k"), end: bytes("l") } as const
      const counting = transaction({ _tag: "Range", ...range("k", "l"), details: { countOnly: true } })
      const run = (command: Uint8Array) =>
        Effect.map(kv.applyBytes([command]), ([outcome]) => {
          const result = command[0] === Command.tag.delete
            ? Outcome.decode(outcome!)
            : Outcome.decodeTransaction(outcome!)
          return "reason" in result ? result.reason : result._tag
        })
      for (const command of [Command.encode(all), transaction(all), counting]) {
        assert.strictEqual(yield* run(command), "RangeTooLarge")
      }
      level = 3
      assert.strictEqual(yield* run(counting), "Transaction")
      assert.strictEqual(yield* run(transaction(all, last)), "RangeTooLarge")
      assert.deepStrictEqual(yield* kv.apply([all]), [{ _tag: "Delete", revision: count + 2, deleted: count }])
      assert.strictEqual(yield* kv.show(range("k", "\0")), "")
    }))
})
