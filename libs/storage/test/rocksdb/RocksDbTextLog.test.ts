import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import { setImmediate as nextTurn } from "node:timers/promises"
import * as Limits from "../../src/Limits.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import * as RocksDbTextLog from "../../src/rocksdb/RocksDbTextLog.ts"
import { Storage } from "../../src/ordered/Storage.ts"
import { temporaryDirectory } from "../support.ts"

it.effect("a text log above its limit is emptied while the database is in use", () =>
  Effect.gen(function*() {
    const directory = `${yield* temporaryDirectory}/state`
    const log = `${directory}/000001/LOG`
    const storage = Context.get(yield* Layer.build(RocksDbStorage.layer({ directory })), Storage)
    yield* RocksDbTextLog.trim(`${directory}/000001`, Limits.textLogBytesMax)
    assert.include(Fs.readFileSync(log, "latin1"), "RocksDB version")

    Fs.appendFileSync(log, randomBytes(Limits.textLogBytesMax), { flush: true })
    while (Fs.statSync(log).size > Limits.textLogBytesMax) {
      yield* TestClock.adjust(Limits.textLogCheckMillis)
      yield* Effect.promise(() => nextTurn())
    }
    yield* storage.write([{ _tag: "Put", key: Uint8Array.of(1), value: Uint8Array.of(2) }])
    yield* storage.flush
    const text = Fs.readFileSync(log, "latin1")
    assert.notInclude(text, "RocksDB version")
    assert.include(text, "flush")
  }))
