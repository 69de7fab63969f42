/** Ranges that are larger than one result of the store, read from a member in memory. */
import type { Kv } from "@dkv/kv"
import { Bytes, KeyBounds, Operation } from "@dkv/protocol"
import { bytes, start, world } from "@dkv/fixtures/Members"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import * as Caller from "../../src/auth/Caller.ts"
import { transactionOf } from "../../src/backend/keys/Keys.ts"
import { backendOver } from "../Backends.ts"

const count = 24
const all: Operation.Range = { _tag: "Range", ...KeyBounds.ofPrefix(bytes("k")), limit: 0, reverse: false }

const put = (at: number): Operation.Step => ({
  _tag: "Put",
  key: bytes(`k${(at * 7) % count}`),
  value: new Uint8Array(700_000).fill(at % 5)
})

/** A store of 17 MB. Several keys have the same revisions, version and value. */
const filled = Effect.gen(function*() {
  const { kv } = yield* (yield* start("a")).ready
  let reads = 0
  const read: Kv.Kv["Service"]["read"] = (...given) => (reads++, kv.read(...given))
  const { keys } = (yield* backendOver({ ...kv, read })).as(Caller.program)
  for (let at = 0; at < count + 8; at += 4) {
    yield* keys.run(transactionOf({ success: [0, 1, 2, 3].map((n) => put(at + n)) }))
  }
  const names = Array.from({ length: count }, (_, at) => bytes(`k${at}`))
  const kvs = yield* Effect.forEach(
    names,
    (key) => Effect.map(keys.run({ ...all, key, end: Bytes.empty }), ({ kvs }) => kvs[0]!)
  )
  reads = 0
  return { keys, kv, kvs, reads: () => reads }
})

const namesOf = (kvs: ReadonlyArray<Operation.KeyValue>) => kvs.map(({ key }) => Bytes.text(key))

const compare = (one: number | Uint8Array, other: number | Uint8Array): number =>
  typeof one === "number" ? one - (other as number) : Buffer.compare(one, other as Uint8Array)

describe("a range in pieces", () => {
  it.live.each(Operation.sortKeys)(
    "has all keys in the order of %s, up to its limit",
    (sortBy) =>
      Effect.gen(function*() {
        const { keys, kvs } = yield* filled
        const cases = [[false, 0, false], [true, 0, false], [true, 19, true], [false, count, false]] as const
        for (const [reverse, limit, keysOnly] of cases) {
          const range = { ...all, limit, reverse, details: { sortBy, keysOnly, count: true } }
          const pieces = yield* Stream.runCollect(keys.stream(range))
          const found = pieces.flatMap((piece) => piece.kvs)
          const expected = kvs.toSorted((a, b) =>
            (reverse ? -1 : 1) * compare(a[sortBy], b[sortBy]) || compare(a.key, b.key)
          )
          assert.deepStrictEqual(namesOf(found), namesOf(expected.slice(0, limit || count)))
          assert.isTrue(found.every(({ value }) => value.length === (keysOnly ? 0 : 700_000)))
          assert.deepStrictEqual(
            pieces.map(({ more }) => more),
            pieces.map((_, at) => at < pieces.length - 1 || limit === 19)
          )
          assert.isTrue(pieces.every((piece) => piece.count === count))
          if (!keysOnly) assert.isAbove(pieces.length, 2)
        }
      }).pipe(Effect.provide(world))
  )

  it.live("is read as it is taken, at the revision of its first piece", () =>
    Effect.gen(function*() {
      const { keys, reads } = yield* filled
      const pull = yield* Stream.toPull(keys.stream(all))
      const [first] = yield* pull
      yield* keys.run({ _tag: "Delete", key: all.key, end: all.end })
      assert.strictEqual(reads(), 1)
      const rest = yield* Stream.runCollect(Stream.fromPull(Effect.succeed(pull)))
      assert.lengthOf([first, ...rest].flatMap(({ kvs }) => kvs), count)
      assert.isTrue(rest.every(({ revision }) => revision === first.revision))
    }).pipe(Effect.provide(world)))

  it.live("is complete although its revision is compacted meanwhile", () =>
    Effect.gen(function*() {
      const { keys, kv } = yield* filled
      const pull = yield* Stream.toPull(keys.stream(all))
      const [first] = yield* pull
      const { revision } = yield* keys.run({ _tag: "Delete", key: all.key, end: all.end })
      yield* kv.compact!(revision, { timeoutMillis: 5000 })
      const rest = yield* Stream.runCollect(Stream.fromPull(Effect.succeed(pull)))
      assert.lengthOf([first, ...rest].flatMap(({ kvs }) => kvs), count)
    }).pipe(Effect.provide(world)))
})
