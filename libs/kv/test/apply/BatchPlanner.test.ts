import type { Operation } from "@dkv/protocol"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Command from "../../src/command/Command.ts"
import { Limits } from "../../src/index.ts"
import { bytes, del, type Machine, open, put, range, remove, swap } from "../Harness.ts"
import { MapStorage } from "../MapStorage.ts"

const otherwise = (...failure: ReadonlyArray<Operation.Step>): Uint8Array =>
  Command.encodeTransaction({ _tag: "Transaction", conditions: [], success: [], failure })

const get = (key: string, end = ""): Uint8Array => otherwise({ _tag: "Range", ...range(key, end) })

/** How many such commands fit into the next batch, after `first`. */
const fitting = (kv: Machine, command: Uint8Array, ...first: ReadonlyArray<Uint8Array>) =>
  Effect.gen(function*() {
    yield* kv.apply([])
    for (const [at, data] of first.entries()) kv.machine.batchShare!(data, 0, -1 - at)
    let count = 0
    for (let sum = 0; count < 4096 && (sum += kv.machine.batchShare!(command, 0, -100 - count)) <= 1;) count++
    return count
  })

const large = "x".repeat(Limits.valueBytesMax)
const largeFit = Math.floor(Limits.batchAnswerBytesMax / Limits.valueBytesMax)

describe("a batch", () => {
  it.effect("takes any number of commands with small results and small ranges", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      yield* kv.apply([put("a", "1"), put("b", "2")])
      const writes = [del("a"), put("a", "b"), swap("a", "b", 1), remove("a", 1), del("a", "c")]
      for (const command of [
        ...writes.map(Command.encode),
        get("a"),
        otherwise({ _tag: "Delete", key: bytes("new/"), end: bytes("new0") })
      ]) {
        assert.strictEqual(yield* fitting(kv, command), 4096)
      }
    }))

  it.effect("takes few that may return a large value, also if an earlier command of the batch puts it", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage())
      for (const command of [get("a"), get("a", "b")]) {
        assert.isAtMost(yield* fitting(kv, command, Command.encode(put("a", large))), largeFit)
      }
      yield* kv.apply([put("a", large)])
      for (const command of [get("a"), get("a", "b")]) assert.isAtMost(yield* fitting(kv, command), largeFit)
    }))

  it.effect("takes few whose keys are not in the index", () =>
    Effect.gen(function*() {
      const kv = yield* open(new MapStorage(), { indexBytesMax: 0 })
      assert.isAtMost(yield* fitting(kv, get("a")), largeFit)
      assert.strictEqual(yield* fitting(kv, Command.encode(del("a", "b"))), 1)
    }))
})
