import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import * as Fs from "node:fs"
import { boundOf } from "../../src/rocksdb/RocksDbCompaction.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import { Storage } from "../../src/ordered/Storage.ts"
import { temporaryDirectory } from "../support.ts"

const key = (...bytes: ReadonlyArray<number>) => Uint8Array.from(bytes)

describe("the bounds of a compaction", () => {
  it("include every key of the range", () => {
    assert.strictEqual(boundOf(key(0x45, 0, 7), false), "E\0\x07")
    assert.strictEqual(boundOf(key(0x45, 0, 7), true), "E\0\x07")
    assert.strictEqual(boundOf(key(0x45, 1, 0x80, 3), false), "E\x01")
    assert.strictEqual(boundOf(key(0x45, 1, 0x80, 3), true), "E\x02")
    assert.strictEqual(boundOf(key(0x45, 0x7f, 0xff), true), "F")
    assert.strictEqual(boundOf(key(0x7f, 0xff), true), "")
  })

  it.live("reach RocksDB", () =>
    Effect.gen(function*() {
      const directory = `${yield* temporaryDirectory}/state`
      const storage = Context.get(yield* Layer.build(RocksDbStorage.layer({ directory })), Storage)
      yield* storage.write([{ _tag: "Put", key: key(0x45, 1, 5), value: key(1) }])
      yield* storage.flush
      yield* storage.reclaim!(key(0x45, 1), key(0x45, 2))
      const logs = Fs.readdirSync(directory, { recursive: true, encoding: "utf8" }).filter((name) =>
        name.endsWith("/LOG")
      )
      const text = logs.map((name) => Fs.readFileSync(`${directory}/${name}`, "utf8")).join("")
      assert.match(text, /Manual compaction from level-0 .* from '4501' .* \.\. '4502' /)
    }))
})
