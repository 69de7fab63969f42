import { assert, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { Bytes, type Operation, RangePieces } from "../src/index.ts"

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
