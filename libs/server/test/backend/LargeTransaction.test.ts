/** Transactions whose answers are larger than one result of the store, at a member in memory. */
import { Bytes, KeyBounds } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { bytes, start, world } from "@dkv/fixtures/Members"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as Caller from "../../src/auth/Caller.ts"
import type { Asked, Reply } from "../../src/backend/keys/Answers.ts"
import { type Keys, single, transactionOf } from "../../src/backend/keys/Keys.ts"
import type { StepAnswer } from "../../src/backend/keys/LargeTransaction.ts"
import * as LargeResponses from "../../src/etcd/wire/LargeResponses.ts"
import { backendOver } from "../Backends.ts"
import { node, status } from "../Ports.ts"

const prefix = KeyBounds.ofPrefix(bytes("k"))
const all: Operation.Range = { _tag: "Range", ...prefix, limit: 0, reverse: false }
const names = Array.from({ length: 9 }, (_, at) => `k${at}`)
const old = names.map((name) => `${name}=1000000`)

const put = (name: string, size = 1): Extract<Operation.Step, { _tag: "Put" }> => ({
  _tag: "Put",
  key: bytes(name),
  value: new Uint8Array(size)
})

const raft = { ...node, status: Effect.succeed({ ...status, level: 3 }) }

/** A store of 9 MB. */
const filled = Effect.gen(function*() {
  const { kv } = yield* (yield* start("a")).ready
  const { keys } = (yield* backendOver(kv, raft)).as(Caller.program)
  // It waits until the cluster has its level.
  yield* keys.run(transactionOf({ success: [{ ...put("count", 0), increment: 1 }] }))
  for (const name of names) yield* keys.run(put(name, 1_000_000))
  const run = (...success: ReadonlyArray<Operation.Step>) => keys.transact(transactionOf({ success }))
  return { keys, kv, run }
})

/** The keys of each step, with the sizes of their values. */
const keysOf = (answer: StepAnswer): Effect.Effect<ReadonlyArray<unknown>, unknown> =>
  answer._tag === "Transaction" ? Effect.forEach(answer.results, keysOf) : answer._tag === "Grant" ?
    Effect.succeed([]) :
    Effect.map(
      Stream.runCollect(answer.pieces),
      (pieces) => pieces.flatMap(({ kvs }) => kvs.map(({ key, value }) => `${Bytes.text(key)}=${value.length}`))
    )

describe("a transaction with a large answer", () => {
  it.live("returns all previous keys of a delete, whatever is written later", () =>
    Effect.gen(function*() {
      const { keys, run } = yield* filled
      const answer = yield* run(transactionOf({ success: [{ _tag: "Delete", ...prefix, previous: true }] }), all)
      const { revision } = yield* keys.run(put("k3"))
      assert.strictEqual(answer.revision, revision - 1)
      assert.deepStrictEqual(yield* keysOf(answer), [[old], []])
    }).pipe(Effect.provide(world)))

  it.live("returns each range as it was at its step", () =>
    Effect.gen(function*() {
      const { keys, run } = yield* filled
      const answer = yield* run(put("other"), all, { ...put("k0"), previous: true }, all, { ...all, limit: 7 })
      yield* keys.run({ _tag: "Delete", ...prefix })
      const changed = old.with(0, "k0=1")
      assert.deepStrictEqual(yield* keysOf(answer), [[], old, [old[0]], changed, changed.slice(0, 7)])
    }).pipe(Effect.provide(world)))

  it.live("returns single keys and old revisions, also if it only reads", () =>
    Effect.gen(function*() {
      const { keys, run } = yield* filled
      const { revision } = yield* keys.run(put("k8"))
      const before = { ...single(bytes("k8")), details: { revision: revision - 1 } }
      const answer = yield* run(...names.map((name) => single(bytes(name))), before)
      assert.deepStrictEqual((yield* keysOf(answer)).flat(), [...old.with(8, "k8=1"), old[8]])
    }).pipe(Effect.provide(world)))

  it.live("is refused before any change if it writes into a large range before and after it reads it", () =>
    Effect.gen(function*() {
      const { keys, run } = yield* filled
      const { revision } = yield* keys.run(single(bytes("k0")))
      assert.strictEqual((yield* Effect.flip(run(put("k0"), all, put("k1")))).reason, "AnswerTooLarge")
      assert.strictEqual((yield* keys.run(single(bytes("k0")))).revision, revision)
      const answer = yield* run(all, put("k0"), { ...all, end: bytes("k2") }, put("k1"))
      assert.deepStrictEqual(yield* keysOf(answer), [old, [], ["k0=1", old[1]], []])
    }).pipe(Effect.provide(world)))

  it.live("is refused before any change by a member that could not read the keys", () =>
    Effect.gen(function*() {
      const { keys, kv } = yield* filled
      const witness = (yield* backendOver({ transact: kv.transact! }, raft)).as(Caller.program).keys
      for (const step of [{ _tag: "Delete", ...prefix, previous: true }, all] as const) {
        const error = yield* Effect.flip(witness.transact(transactionOf({ success: [step, put("other")] })))
        assert.strictEqual(error.reason, "Witness")
      }
      assert.isEmpty((yield* keys.run(single(bytes("other")))).kvs)
    }).pipe(Effect.provide(world)))
})

describe("an answer in pieces", () => {
  const answerOf = (keys: Keys, asked: Asked) =>
    Effect.flatten(Effect.callback<Parameters<Reply["inPieces"]>[0], unknown>((resume) => {
      const fail = (why: unknown) => resume(Effect.fail(why))
      keys.answer!(asked, { isOver: false, succeed: fail, fail, inPieces: (answer) => resume(Effect.succeed(answer)) })
    }))

  it.live("that cannot be read after a change does not say that nothing was changed", () =>
    Effect.gen(function*() {
      const { kv } = yield* filled
      const read = () => Effect.succeed([{ _tag: "Invalid", reason: "Compacted", message: "" } as const])
      const { keys } = (yield* backendOver({ ...kv, read }, raft)).as(Caller.program)
      const answer = yield* answerOf(keys, { _tag: "Delete", ...prefix, previous: true })
      assert.deepInclude(yield* Effect.flip(keysOf(answer)), { reason: "Unknown" })
    }).pipe(Effect.provide(world)))

  it.live("does not delay the removal of older revisions", () =>
    Effect.gen(function*() {
      const { keys, kv } = yield* filled
      const answer = yield* answerOf(keys, all)
      yield* kv.compact!(answer.revision, { timeoutMillis: 5000 })
      yield* kv.freeSpace!({ rewrites: true, timeoutMillis: 5000 })
      assert.deepStrictEqual(yield* keysOf(answer), old)
    }).pipe(Effect.provide(world)))

  it.live("holds the oldest revision that one of its steps names", () =>
    Effect.gen(function*() {
      const { kv } = yield* filled
      const held: Array<number> = []
      const { as } = yield* backendOver({ ...kv, hold: (oldest) => (held.push(oldest), kv.hold!(oldest)) }, raft)
      const at = (revision: number) => ({ ...all, details: { revision } })
      yield* answerOf(as(Caller.program).keys, transactionOf({ success: [all, at(5)], failure: [at(4)] }))
      assert.deepStrictEqual(held, [4])
    }).pipe(Effect.provide(world)))

  it.live("needs a leader only if the member has not applied its revision", () =>
    Effect.gen(function*() {
      const { kv } = yield* filled
      const asked = new Set<unknown>()
      const read: typeof kv.read = (ranges, options) => (asked.add(options.consistency), kv.read(ranges, options))
      for (const [revision, expected] of [[kv.revision!, "stale"], [Effect.succeed(1), "linearizable"]] as const) {
        const { as } = yield* backendOver({ ...kv, read, revision }, raft)
        const answer = yield* answerOf(as(Caller.program).keys, all)
        asked.clear()
        yield* keysOf(answer)
        assert.deepStrictEqual([...asked], [expected])
      }
    }).pipe(Effect.provide(world)))

  it.live("of a put with five large gets takes two entries", () =>
    Effect.gen(function*() {
      const { kv } = yield* filled
      let entries = 0
      const { as } = yield* backendOver({ ...kv, transact: (...given) => (entries++, kv.transact!(...given)) }, raft)
      const success = [put("other"), ...names.slice(0, 5).map((name) => single(bytes(name)))]
      const answer = yield* answerOf(as(Caller.program).keys, transactionOf({ success }))
      assert.deepStrictEqual((yield* keysOf(answer)).flat(), old.slice(0, 5))
      assert.strictEqual(entries, 2)
    }).pipe(Effect.provide(world)))

  it.live.each([all, { _tag: "Delete", ...prefix, previous: true } as const])(
    "of a $_tag outlasts a compaction, and reads each value once",
    (asked) =>
      Effect.gen(function*() {
        const { kv } = yield* filled
        let valueBytes = 0
        const read: typeof kv.read = (...given) =>
          Effect.map(kv.read(...given), (results) => {
            for (const { value } of results.flatMap((one) => one._tag === "Range" ? one.kvs : [])) {
              valueBytes += value.length
            }
            return results
          })
        const { keys } = (yield* backendOver({ ...kv, read }, raft)).as(Caller.program)
        const answer = yield* answerOf(keys, asked)
        yield* keys.run({ _tag: "Delete", ...prefix })
        yield* kv.compact!((yield* keys.run(put("k8"))).revision, { timeoutMillis: 5000 })
        const { parts, size } = yield* LargeResponses.step(Bytes.empty, answer)
        assert.lengthOf(Buffer.concat(yield* Stream.runCollect(LargeResponses.join(parts))), size)
        assert.strictEqual(valueBytes, 9_000_000)
      }).pipe(Effect.provide(world))
  )
})
