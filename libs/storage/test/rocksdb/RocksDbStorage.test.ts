import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Option } from "effect"
import { execFileSync } from "node:child_process"
import { EventEmitter } from "node:events"
import * as Fs from "node:fs"
import { Disk } from "../../src/disk/Disk.ts"
import * as NodeDisk from "../../src/disk/NodeDisk.ts"
import * as Limits from "../../src/Limits.ts"
import * as Handle from "../../src/rocksdb/RocksDbHandle.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import { Storage, type StorageError } from "../../src/ordered/Storage.ts"
import * as SmallFileSystem from "../SmallFileSystem.ts"
import { failureOf, temporaryDirectory } from "../support.ts"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const open = (directory: string) =>
  Effect.map(Layer.build(RocksDbStorage.layer({ directory })), (context) => Context.get(context, Storage))
const withStorage = <A, E>(directory: string, use: (storage: Storage["Service"]) => Effect.Effect<A, E>) =>
  Effect.scoped(Effect.flatMap(open(directory), use))
const put = (key: string, value: string) => ({ _tag: "Put", key: bytes(key), value: bytes(value) } as const)
const get = (storage: Storage["Service"], key: string) =>
  Effect.map(
    storage.get(bytes(key)),
    Option.match({ onNone: () => undefined, onSome: (value) => new TextDecoder().decode(value) })
  )
const refusal = (directory: string) =>
  Effect.map(
    failureOf(withStorage(directory, (storage) => storage.scan({ from: bytes(""), to: bytes("~"), limit: 1_000_000 }))),
    (error) => error as StorageError
  )

describe("RocksDbStorage", () => {
  it.live("sync syncs a file that contains the last batch, and the directory when that file is new", () =>
    Effect.gen(function*() {
      const directory = `${yield* temporaryDirectory}/state`
      const disk = yield* Disk
      let synced: Array<string> = []
      const note = (what: () => string) => Effect.sync(() => synced.push(what()))
      const storage = yield* Effect.provideService(RocksDbStorage.make({ directory }), Disk, {
        ...disk,
        syncDirectory: (path) => Effect.andThen(note(() => path), disk.syncDirectory(path)),
        open: (path, options) =>
          Effect.map(disk.open(path, options), (file) => ({
            ...file,
            sync: Effect.andThen(note(() => Fs.readFileSync(path, "latin1")), file.sync)
          }))
      })
      for (const [value, isNew] of [["first", true], ["second", false], ["third", true]] as const) {
        if (isNew) yield* storage.flush
        synced = []
        yield* Effect.andThen(storage.write([put("a", value)]), storage.sync!)
        assert.include(synced.join(), value)
        if (isNew) assert.include(synced, `${directory}/000001`)
      }
    }).pipe(Effect.provide(NodeDisk.layer)))

  it.live("a log that has lost a synced batch is damage, at each start", () =>
    Effect.gen(function*() {
      const home = yield* temporaryDirectory
      const storage = yield* open(`${home}/state`)
      for (const key of "abc") yield* Effect.andThen(storage.write([put(key, `value ${key}`)]), storage.sync!)
      for (const copy of ["sound", "damaged"]) Fs.cpSync(`${home}/state`, `${home}/${copy}`, { recursive: true })
      const [log] = Fs.globSync(`${home}/damaged/*/*.log`)
      Fs.writeFileSync(log!, Fs.readFileSync(log!, "latin1").replace("value b", "VALUE b"), "latin1")
      assert.strictEqual(yield* get(yield* open(`${home}/sound`), "c"), "value c")
      for (let start = 0; start < 2; start++) {
        assert.include((yield* refusal(`${home}/damaged`)).message, "last 2 synced")
      }
    }))

  it.live("a directory that another storage uses is refused with Locked and the process id", () =>
    Effect.gen(function*() {
      const directory = `${yield* temporaryDirectory}/state`
      yield* open(directory)
      const error = yield* refusal(directory)
      assert.strictEqual(error.reason, "Locked")
      assert.include(error.message, String(process.pid))
    }))

  it.live("a directory with foreign files is refused and not changed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      Fs.writeFileSync(`${directory}/notes.txt`, "mine")
      assert.strictEqual((yield* refusal(directory)).reason, "Foreign")
      assert.strictEqual(Fs.readFileSync(`${directory}/notes.txt`, "utf8"), "mine")
    }))

  it.live("a missing database is Corrupt, and no empty one is created", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) => storage.write([put("a", "1")]))
      Fs.rmSync(`${directory}/000001`, { recursive: true })
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
    }))

  for (const damage of ["CURRENT", "MANIFEST"]) {
    it.live(`a database without its ${damage} is Corrupt`, () =>
      Effect.gen(function*() {
        const directory = yield* temporaryDirectory
        yield* withStorage(directory, (storage) => storage.write([put("a", "1")]))
        const name = Fs.readdirSync(`${directory}/000001`).find((name) => name.startsWith(damage))!
        Fs.rmSync(`${directory}/000001/${name}`)
        assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
      }))
  }

  it.live("damaged data in a table is never returned: the read fails with Corrupt", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) =>
        Effect.andThen(
          storage.write(Array.from({ length: 2000 }, (_, at) => put(`key${at}`, `value ${at}`))),
          storage.flush
        ))
      const table = Fs.readdirSync(`${directory}/000001`).find((name) => name.endsWith(".sst"))!
      const content = Fs.readFileSync(`${directory}/000001/${table}`)
      content.fill(0x55, 5000, 5008)
      Fs.writeFileSync(`${directory}/000001/${table}`, content)
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
    }))

  it.live("damaged data in a blob file is never returned: the read fails with Corrupt", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const large = "x".repeat(10_000)
      yield* withStorage(directory, (storage) =>
        Effect.andThen(
          storage.write([put("a", large), put("b", "small"), put("c", large)]),
          storage.flush
        ))
      const file = Fs.readdirSync(`${directory}/000001`).find((name) => name.endsWith(".blob"))!
      const content = Fs.readFileSync(`${directory}/000001/${file}`)
      content.fill(0x55, 15_000, 15_008)
      Fs.writeFileSync(`${directory}/000001/${file}`, content)
      yield* withStorage(directory, (storage) =>
        Effect.gen(function*() {
          assert.strictEqual(yield* get(storage, "a"), large)
          assert.strictEqual(yield* get(storage, "b"), "small")
          const error = yield* Effect.flip(storage.get(bytes("c")))
          assert.strictEqual(error.reason, "Corrupt")
          assert.strictEqual((yield* Effect.flip(storage.getMany([bytes("b"), bytes("c")]))).reason, "Corrupt")
        }))
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
      Fs.rmSync(`${directory}/000001/${file}`)
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
    }))

  it.live("a file `current` that does not name a database is Corrupt", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, () => Effect.void)
      Fs.writeFileSync(`${directory}/current`, "garbage")
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
    }))

  it.live("an interrupted first start is completed, at any point", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      Fs.mkdirSync(`${directory}/000001`)
      Fs.writeFileSync(`${directory}/000001/MANIFEST-000001`, "half made")
      yield* withStorage(directory, (storage) => storage.write([put("a", "1")]))
      Fs.rmSync(`${directory}/current`)
      yield* withStorage(
        directory,
        (storage) => Effect.map(get(storage, "a"), (value) => assert.strictEqual(value, "1"))
      )
      assert.strictEqual(Fs.readFileSync(`${directory}/current`, "utf8"), "000001\n")
    }))

  it.live("a missing file `current` is Corrupt and nothing is removed, unless there is only the first database", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) =>
        Effect.scoped(Effect.gen(function*() {
          const replacement = yield* storage.replace
          yield* replacement.put([{ key: bytes("a"), value: bytes("1") }])
          yield* replacement.commit
        })))
      Fs.rmSync(`${directory}/current`)
      assert.deepInclude(yield* refusal(directory), {
        reason: "Corrupt",
        message:
          `the file current is missing in ${directory}, so it is unknown which database was in use (000002): nothing was removed`
      })
      Fs.writeFileSync(`${directory}/current`, "000002\n")
      yield* withStorage(
        directory,
        (storage) => Effect.map(get(storage, "a"), (value) => assert.strictEqual(value, "1"))
      )
    }))

  it.live("a first database with rows is not replaced by a new one if `current` and `CURRENT` are missing", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) => Effect.andThen(storage.write([put("a", "1")]), storage.flush))
      Fs.rmSync(`${directory}/current`)
      Fs.renameSync(`${directory}/000001/CURRENT`, `${directory}/000001/aside`)
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
      Fs.renameSync(`${directory}/000001/aside`, `${directory}/000001/CURRENT`)
      yield* withStorage(
        directory,
        (storage) => Effect.map(get(storage, "a"), (value) => assert.strictEqual(value, "1"))
      )
    }))

  it.live("replaced databases and old text logs are removed on start", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) => storage.write([put("a", "1")]))
      Fs.mkdirSync(`${directory}/000007`)
      Fs.writeFileSync(`${directory}/000001/LOG.old.1234`, "")
      yield* withStorage(
        directory,
        Effect.fnUntraced(function*(storage) {
          assert.strictEqual(yield* get(storage, "a"), "1")
          assert.deepStrictEqual(Fs.readdirSync(directory).sort(), ["000001", "LOCK", "current"])
          assert.notInclude(Fs.readdirSync(`${directory}/000001`), "LOG.old.1234")
        })
      )
    }))

  it.live("nothing is removed if the database in use cannot be opened", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) => storage.write([put("a", "1")]))
      Fs.mkdirSync(`${directory}/000007`)
      Fs.renameSync(`${directory}/000001/CURRENT`, `${directory}/000001/aside`)
      assert.strictEqual((yield* refusal(directory)).reason, "Corrupt")
      assert.isTrue(Fs.existsSync(`${directory}/000007`))
      Fs.renameSync(`${directory}/000001/aside`, `${directory}/000001/CURRENT`)
      yield* withStorage(directory, () => Effect.void)
      assert.isFalse(Fs.existsSync(`${directory}/000007`))
    }))

  it.live("a replaced database is removed when its last snapshot has closed", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(
        directory,
        Effect.fnUntraced(function*(storage) {
          yield* storage.write([put("a", "old")])
          yield* Effect.scoped(Effect.gen(function*() {
            const view = yield* storage.snapshot
            yield* Effect.scoped(Effect.gen(function*() {
              const replacement = yield* storage.replace
              yield* replacement.put([{ key: bytes("a"), value: bytes("new") }])
              yield* replacement.commit
            }))
            assert.isTrue(Fs.existsSync(`${directory}/000001`))
            assert.isTrue(Option.isSome(yield* view.get(bytes("a"))))
          }))
          assert.isFalse(Fs.existsSync(`${directory}/000001`))
          assert.strictEqual(yield* get(storage, "a"), "new")
        })
      )
    }))

  it.effect("one step of a scan reads few rows, unless rowBytesMax is small", () =>
    Effect.gen(function*() {
      const capacities: Array<number> = []
      const db = {
        iterator: ({ capacity }: { readonly capacity: number }) => {
          capacities.push(capacity)
          const native = new EventEmitter()
          queueMicrotask(() => native.emit("close"))
          return Object.assign(native, { destroy: () => {} })
        }
      } as unknown as Handle.RocksDbHandle["db"]
      const handle = new Handle.RocksDbHandle("", db, {} as Handle.RocksDbHandle["disk"])
      const range = { from: bytes("a"), to: bytes("z"), limit: 10_000 }
      yield* Handle.scanRows(handle, db, range)
      yield* Handle.scanRows(handle, db, { ...range, rowBytesMax: 1000 })
      yield* Handle.scanRows(handle, db, { ...range, rowBytesMax: 1e9 })
      yield* Handle.scanRows(handle, db, { ...range, limit: 3 })
      assert.deepStrictEqual(capacities, [
        Math.floor(Limits.scanStepBytes / Limits.scanRowBytes),
        Limits.scanStepRows,
        1,
        3
      ])
    }))

  it.live("closing waits for a scan in progress", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      const scan = yield* withStorage(
        directory,
        Effect.fnUntraced(function*(storage) {
          yield* storage.write(Array.from({ length: 20_000 }, (_, at) => put(`key${at}`, "value")))
          return yield* Effect.forkDetach(
            Effect.exit(storage.scan({ from: bytes("a"), to: bytes("z"), limit: 20_000 })),
            { startImmediately: true }
          )
        })
      )
      yield* Effect.scoped(open(directory))
      assert.isDefined(scan.pollUnsafe())
    }))

  it.live("a write to a full file system fails with Full, and acknowledged data is kept", (test) =>
    Effect.gen(function*() {
      const base = yield* temporaryDirectory
      yield* SmallFileSystem.mount(test, base, 4)
      let acknowledged = 0
      yield* withStorage(
        base,
        Effect.fnUntraced(function*(storage) {
          while (true) {
            const exit = yield* Effect.exit(
              storage.write([put(`key${String(acknowledged + 1).padStart(6, "0")}`, "x".repeat(50_000))])
            )
            if (exit._tag === "Failure") break
            acknowledged++
          }
          assert.strictEqual((yield* failureOf(storage.write([put("more", "x")]))).reason, "Full")
        })
      )
      assert.isAbove(acknowledged, 20)
      execFileSync("mount", ["-o", "remount,size=16m", base])
      const rows = yield* withStorage(
        base,
        (storage) => storage.scan({ from: bytes("key"), to: bytes("kez"), limit: 10_000 })
      )
      assert.isAtLeast(rows.length, acknowledged)
    }))
})
