import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { TestClock } from "effect/testing"
import * as Fs from "node:fs"
import { collect, cutoffOf } from "../../src/rocksdb/RocksDbGarbage.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import { Storage, type Write } from "../../src/ordered/Storage.ts"
import { compact } from "../../src/rocksdb/RocksDbCompaction.ts"
import * as Handle from "../../src/rocksdb/RocksDbHandle.ts"
import * as NodeDisk from "../../src/disk/NodeDisk.ts"
import { temporaryDirectory } from "../support.ts"

const size = 200_000
const keys = Array.from({ length: 100 }, (_, at) => Uint8Array.of(1, at))
const [from, to] = [Uint8Array.of(1), Uint8Array.of(2)]
const valueOf = (key: Uint8Array): Buffer => Buffer.alloc(size, key)

const open = (directory: string) => Effect.map(Layer.build(RocksDbStorage.layer({ directory })), Context.get(Storage))
const withHandle = <A, E>(directory: string, use: (handle: Handle.RocksDbHandle) => Effect.Effect<A, E>) =>
  Effect.acquireUseRelease(
    Effect.provide(Handle.open(`${directory}/000001`, false, 64), NodeDisk.layer),
    use,
    Handle.close
  )
const blobsIn = (directory: string) => Fs.globSync(`${directory}/*/*.blob`)

/** A closed database with 100 rows in one blob file, of which so many are deleted. */
const grown = Effect.fnUntraced(function*(deleted: number) {
  const directory = `${yield* temporaryDirectory}/state`
  yield* Effect.scoped(Effect.gen(function*() {
    const storage = yield* open(directory)
    yield* storage.write(keys.map((key): Write => ({ _tag: "Put", key, value: valueOf(key) })))
    yield* storage.flush
    yield* storage.write(keys.slice(0, deleted).map((key): Write => ({ _tag: "Delete", key })))
  }))
  return directory
})

describe("the space of deleted large rows", () => {
  it.effect("is freed although another row of their file stays", () =>
    Effect.gen(function*() {
      const storage = yield* open(yield* grown(99))
      yield* storage.reclaim!(from, to)
      while ((yield* storage.sizeBytes) > 2 * size) yield* Effect.yieldNow
      assert.isTrue(valueOf(keys[99]!).equals((yield* storage.getMany([keys[99]!]))[0]!))
    }))

  it.live("stays if it is little, unless the caller wants all", () =>
    Effect.gen(function*() {
      const directory = yield* grown(20)
      const before = blobsIn(directory)
      yield* withHandle(directory, (handle) => Effect.andThen(compact(handle, from, to), collect(handle, false)))
      assert.deepStrictEqual(blobsIn(directory), before)
      const storage = yield* open(directory)
      yield* storage.reclaim!(from, to, true)
      assert.isBelow(yield* storage.sizeBytes, 81 * size)
    }))

  it.effect("is freed without a call in a directory that has grown already", () =>
    Effect.gen(function*() {
      const directory = yield* grown(99)
      yield* withHandle(directory, (handle) => compact(handle, from, to))
      const storage = yield* open(directory)
      assert.isAbove(yield* storage.sizeBytes, 99 * size)
      while ((yield* storage.sizeBytes) > 2 * size) yield* TestClock.adjust(1000)
    }))
})

it("a collection moves only as many files as the disk has room for", () => {
  const filesWith = (roomBytes: number) => Math.floor(100 * cutoffOf(100, 2 ** 31, roomBytes))
  assert.deepStrictEqual([2 ** 32, 3 * Handle.blobFileBytes, 1000, -1].map(filesWith), [25, 3, 0, 0])
})
