import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Random, Scope } from "effect"
import { randomBytes } from "node:crypto"
import * as Fs from "node:fs"
import { temporarySuffix } from "../../src/disk/AtomicFile.ts"
import { reservedKey, Storage, type Write } from "../../src/ordered/Storage.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import * as SmallFileSystem from "../SmallFileSystem.ts"
import { temporaryDirectory } from "../support.ts"

const open = (directory: string) => Effect.map(Layer.build(RocksDbStorage.layer({ directory })), Context.get(Storage))
const databasesIn = (directory: string) => Fs.readdirSync(directory).filter((name) => /^\d+$/.test(name))
const keyOf = (number: number): Buffer => Buffer.from(String(number).padStart(5, "0"))
const put = (key: Uint8Array, value: Uint8Array): Write => ({ _tag: "Put", key, value })

const contentOf = (storage: Storage["Service"]) =>
  Effect.map(
    storage.scan({ from: new Uint8Array(0), to: reservedKey, limit: 100_000 }),
    (rows) => new Map(rows.map(({ key, value }) => [Buffer.from(key).toString(), Buffer.from(value).toString()]))
  )

describe("an erasure", () => {
  it.live("leaves no key or value of a removed row in a table, a blob file, a log or the manifest", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const storage = yield* open(directory)
      // Random bytes stay as they are when a block is compressed.
      const secrets = [randomBytes(32), randomBytes(32), randomBytes(8192), randomBytes(32)]
      const [key, small, large, unflushed] = secrets as [Buffer, Buffer, Buffer, Buffer]
      key[0] = 0
      yield* storage.write([put(key, small), put(keyOf(1), large), put(keyOf(2), Buffer.alloc(8192, "k"))])
      yield* storage.flush
      yield* storage.write([put(keyOf(1), unflushed)])
      yield* storage.write([{ _tag: "Delete", key }, put(keyOf(1), keyOf(1))])
      const kinds = () =>
        Fs.globSync(`${directory}/*/*`)
          .filter((path) => secrets.some((secret) => Fs.readFileSync(path).includes(secret.subarray(8, 24))))
          .map((path) => /sst|blob|log|MANIFEST/.exec(path.slice(path.lastIndexOf("/")))![0]).sort()
      assert.deepStrictEqual(kinds(), ["MANIFEST", "blob", "log", "sst"])
      yield* storage.erase!
      assert.deepStrictEqual([kinds(), databasesIn(directory)], [[], ["000002"]])
      assert.deepStrictEqual([...(yield* contentOf(storage)).keys()], ["00001", "00002"])
    }))

  it.live("keeps each write that happens meanwhile, also after a restart", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const count = 5000
      const wanted = new Map(Array.from({ length: count }, (_, at) => [keyOf(at).toString(), "first"]))
      yield* Effect.scoped(Effect.gen(function*() {
        const storage = yield* open(directory)
        yield* storage.write(Array.from(wanted, ([key, value]) => put(Buffer.from(key), Buffer.from(value))))
        const erasure = yield* Effect.forkChild(storage.erase!)
        let batches = 0
        for (; erasure.pollUnsafe() === undefined; batches++) {
          const at = yield* Random.nextIntBetween(0, count)
          const changed = keyOf(yield* Random.nextIntBetween(0, count))
          const removal: Write = { _tag: "DeleteRange", from: keyOf(at), to: keyOf(at + 2) }
          yield* storage.write([removal, put(changed, keyOf(batches))])
          for (const removed of [at, at + 1]) wanted.delete(keyOf(removed).toString())
          wanted.set(changed.toString(), keyOf(batches).toString())
        }
        yield* Fiber.join(erasure)
        assert.isAbove(batches, 10)
      }))
      const found = yield* contentOf(yield* open(directory))
      assert.deepStrictEqual([...found], [...wanted].sort(([a], [b]) => a < b ? -1 : 1))
    }), 60_000)

  it.live("waits for a snapshot of the old rows", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const storage = yield* open(directory)
      yield* storage.write([put(keyOf(1), keyOf(1))])
      const scope = yield* Scope.fork(yield* Effect.scope)
      const snapshot = yield* Scope.provide(storage.snapshot, scope)
      yield* storage.write([{ _tag: "Delete", key: keyOf(1) }])
      const erasure = yield* Effect.forkChild(storage.erase!)
      while (Fs.readFileSync(`${directory}/current`, "utf8") !== "000002\n") yield* Effect.sleep(10)
      yield* Effect.sleep(300)
      assert.isUndefined(erasure.pollUnsafe())
      assert.isDefined((yield* snapshot.getMany([keyOf(1)]))[0])
      yield* Scope.close(scope, Exit.void)
      yield* Fiber.join(erasure)
      assert.deepStrictEqual(databasesIn(directory), ["000002"])
    }))

  it.live("does not undo a replacement that happens meanwhile", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const storage = yield* open(directory)
      yield* storage.write(Array.from({ length: 50_000 }, (_, at) => put(keyOf(at), keyOf(at))))
      const replacement = yield* storage.replace
      yield* replacement.put([{ key: keyOf(1), value: keyOf(2) }])
      const erasure = yield* Effect.forkChild(Effect.flip(storage.erase!))
      const hasRows = () => Fs.globSync(`${directory}/000003/*.log`).some((path) => Fs.statSync(path).size > 0)
      while (!hasRows()) yield* Effect.sleep(1)
      yield* replacement.commit
      assert.match((yield* Fiber.join(erasure)).message, /was replaced/)
      assert.deepStrictEqual([...yield* contentOf(storage)], [["00001", "00002"]])
    }), 60_000)

  it.live("stops all writes if it is unknown which database the next start opens", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const storage = yield* open(directory)
      Fs.mkdirSync(`${directory}/current${temporarySuffix}/in-the-way`, { recursive: true })
      yield* Effect.flip(storage.erase!)
      yield* Effect.flip(storage.write([put(keyOf(1), keyOf(1))]))
    }))

  it.live("fails before it fills the disk, and writes continue", (test) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* SmallFileSystem.mount(test, directory, 200)
      const storage = yield* open(directory)
      assert.strictEqual((yield* Effect.flip(storage.erase!)).reason, "Full")
      yield* storage.write([put(keyOf(1), keyOf(1))])
      assert.deepStrictEqual(databasesIn(directory), ["000001"])
    }))
})
