import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Bytes, type Operation, RangePieces } from "../src/index.ts"
import { SortedRuns } from "../src/ranges/SortedRuns.ts"

it.effect("a piece in the order of versions does not keep the pages of the whole range in memory", () =>
  Effect.gen(function*() {
    const frame = Uint8Array.of(1, 2, 3)
    const all = [0, 1, 2].map((at): Operation.KeyValue => {
      const view = frame.subarray(at, at + 1)
      return { key: view, value: view, createRevision: 2, modRevision: 9, version: at + 1, lease: 0 }
    })
    const result = (kvs: typeof all, more: boolean) => () =>
      Effect.succeed<Operation.RangeResult>({ _tag: "Range", revision: 9, kvs, more })
    const pieces = yield* Stream.runCollect(RangePieces.stream(
      {
        _tag: "Range",
        key: Bytes.utf8("\0"),
        end: Bytes.utf8("\0"),
        limit: 0,
        reverse: false,
        details: { sortBy: "version" }
      },
      result(all.slice(0, 1), true),
      result(all, false)
    ))
    assert.deepStrictEqual(pieces.flatMap(({ kvs }) => kvs), all)
    assert.isFalse(
      pieces[1]!.kvs.some(({ key, value }) => key.buffer === frame.buffer || value.buffer === frame.buffer)
    )
  }))

const value = new Uint8Array(200_000)
const many = Array.from({ length: 250 }, (_, at): Operation.KeyValue => ({
  key: Uint8Array.of(at),
  value,
  createRevision: 2,
  modRevision: 9,
  version: 1 + at * 37 % 50,
  lease: 0
}))
const compare = (one: Operation.KeyValue, other: Operation.KeyValue) =>
  one.version - other.version || one.key[0]! - other.key[0]!
const sorted = many.toSorted(compare)
const namesOf = (kvs: ReadonlyArray<Operation.KeyValue>) => kvs.map(({ key }) => key[0])

it.effect("a range in the order of versions reads each key at most twice", () =>
  Effect.gen(function*() {
    let read = 0
    const result = (kvs: typeof many, more: boolean) =>
      Effect.succeed<Operation.RangeResult>({ _tag: "Range", revision: 9, kvs, more })
    const pieces = yield* Stream.runCollect(RangePieces.stream(
      {
        _tag: "Range",
        key: Uint8Array.of(0),
        end: Uint8Array.of(0),
        limit: 0,
        reverse: false,
        details: { sortBy: "version" }
      },
      () => result(sorted.slice(0, 7), true),
      ({ end, key }) => {
        const from = key[0]! + key.length - 1
        const kvs = many.slice(from, from + (end.length === 0 ? 1 : 20))
        read += kvs.length
        return result(kvs, from + 20 < many.length)
      },
      7
    ))
    assert.deepStrictEqual(namesOf(pieces.flatMap(({ kvs }) => kvs)), namesOf(sorted))
    assert.isAtMost(read, 2 * many.length)
  }))

it.effect("a sort with too many keys for its memory gives the first ones, and asks for another pass", () =>
  Effect.gen(function*() {
    const runs = new SortedRuns(compare, 8000)
    for (const kv of many) runs.add(kv)
    const taken: Array<Operation.KeyValue> = []
    while (!runs.needsPass) taken.push(...yield* runs.take((key) => Effect.succeed(many[key[0]!]!)))
    assert.isNotEmpty(taken)
    assert.isTrue(runs.hasMore)
    assert.deepStrictEqual(namesOf(taken), namesOf(sorted.slice(0, taken.length)))
  }))
