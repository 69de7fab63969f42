/**
 * Every file of a database, damaged in many ways: what is found is either whole or `Corrupt`, whatever RocksDB's
 * message says.
 */
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Fiber, Layer, Option } from "effect"
import * as Fs from "node:fs"
import { Disk, DiskError } from "../../src/disk/Disk.ts"
import * as NodeDisk from "../../src/disk/NodeDisk.ts"
import { diagnose } from "../../src/rocksdb/RocksDbDiagnosis.ts"
import * as RocksDbStorage from "../../src/rocksdb/RocksDbStorage.ts"
import { Storage, StorageError } from "../../src/ordered/Storage.ts"
import { temporaryDirectory } from "../support.ts"

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
const text = (value: Uint8Array): string => new TextDecoder().decode(value)

const withStorage = <A, E>(directory: string, use: (storage: Storage["Service"]) => Effect.Effect<A, E>) =>
  Effect.scoped(Effect.flatMap(
    Layer.build(RocksDbStorage.layer({ directory })),
    (context) => use(Context.get(context, Storage))
  ))

/**
 * Keys begin with `letter` too: RocksDB cannot tell large rows apart that have the same key, size and place in another
 * database.
 */
const fill = (directory: string, letter: string) =>
  Effect.gen(function*() {
    for (const flush of [true, false]) {
      yield* withStorage(directory, (storage) =>
        Effect.gen(function*() {
          for (let number = 0; number < 20; number++) {
            const value = bytes(letter.repeat(number % 2 === 0 ? 10 : 6000))
            yield* storage.write([{ _tag: "Put", key: bytes(`${letter}${flush}${number}`), value }])
          }
          if (flush) yield* storage.flush
        }))
    }
  })

const readAll = (directory: string) =>
  withStorage(directory, (storage) =>
    Effect.map(
      storage.scan({ from: bytes(""), to: bytes("~"), limit: 1000 }),
      (rows) => rows.map(({ key, value }) => `${text(key)}=${text(value)}`).join()
    ))

const filesIn = (directory: string): ReadonlyArray<string> =>
  Fs.readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => `${entry.parentPath}/${entry.name}`.slice(directory.length + 1))
    .sort()

const damages: { readonly [name: string]: (file: string, other: string) => void } = {
  "cut in half": (file) => Fs.truncateSync(file, Math.floor(Fs.statSync(file).size / 2)),
  "emptied": (file) => Fs.truncateSync(file, 0),
  "removed": (file) => Fs.rmSync(file),
  "full of flipped bits": (file) => Fs.writeFileSync(file, Fs.readFileSync(file).map((byte) => byte ^ 0x55)),
  "with one flipped bit": (file) => {
    const content = Fs.readFileSync(file)
    if (content.length > 0) content[content.length >> 1]! ^= 1
    Fs.writeFileSync(file, content)
  },
  "replaced by a directory": (file) => {
    Fs.rmSync(file)
    Fs.mkdirSync(file)
  },
  "replaced by a file of another database": (file, other) => {
    if (Fs.existsSync(other)) Fs.copyFileSync(other, file)
  }
}

describe("a damaged database", () => {
  for (const [name, damage] of Object.entries(damages)) {
    it.live(`with any file ${name} is complete or Corrupt`, () =>
      Effect.gen(function*() {
        const root = yield* temporaryDirectory
        yield* fill(`${root}/one`, "a")
        yield* fill(`${root}/other`, "b")
        const whole = yield* readAll(`${root}/one`)
        const found: Array<string> = []
        for (const file of filesIn(`${root}/one`)) {
          Fs.cpSync(`${root}/one`, `${root}/copy`, { recursive: true })
          damage(`${root}/copy/${file}`, `${root}/other/${file}`)
          const result = yield* Effect.match(readAll(`${root}/copy`), {
            onFailure: (error) => (error as StorageError).reason,
            onSuccess: (rows) => rows === whole ? "whole" : "wrong"
          })
          if (result !== "whole") found.push(`${file} ${result}`)
          Fs.rmSync(`${root}/copy`, { recursive: true })
        }
        assert.deepStrictEqual(found.filter((each) => !each.endsWith(" Corrupt")), [])
        assert.isAbove(found.length, 1)
      }))
  }
})

describe("a database that does not open", () => {
  const unexplained = new StorageError({ reason: "Io", message: "words of RocksDB" })

  const reasonWith = (refused: Option.Option<{ readonly reason: DiskError["reason"]; readonly code: string }>) =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      Fs.mkdirSync(`${directory}/000001`)
      Fs.writeFileSync(`${directory}/000001/CURRENT`, "")
      const disk = yield* Disk
      const open: Disk["Service"]["open"] = (path, options) =>
        Option.match(refused, {
          onNone: () => disk.open(path, options),
          onSome: ({ code, reason }) => Effect.fail(new DiskError({ reason, message: code, path, cause: { code } }))
        })
      const diagnosed = diagnose(`${directory}/000001`)(unexplained)
      return (yield* Effect.provideService(diagnosed, Disk, { ...disk, open })).reason
    }).pipe(Effect.provide(NodeDisk.layer))

  it.live("is not Corrupt if the disk is full or access rights are missing", () =>
    Effect.gen(function*() {
      assert.strictEqual(yield* reasonWith(Option.none()), "Corrupt")
      assert.strictEqual(yield* reasonWith(Option.some({ reason: "Full", code: "ENOSPC" })), "Full")
      for (const code of ["EACCES", "EROFS", "EMFILE"]) {
        assert.strictEqual(yield* reasonWith(Option.some({ reason: "Io", code })), "Io")
      }
    }))

  it.live("writes its test file only once, however often the damage is read", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* fill(directory, "a")
      let tests = 0
      const disk = yield* Disk
      const storage = yield* RocksDbStorage.make({ directory }).pipe(Effect.provideService(Disk, {
        ...disk,
        open: (path, options) => {
          if (path.endsWith("current.tmp")) tests++
          return disk.open(path, options)
        }
      }))
      for (const file of filesIn(directory).filter((file) => file.endsWith(".blob"))) {
        damages["replaced by a directory"]!(`${directory}/${file}`, "")
      }
      const read = Effect.flip(storage.get(bytes("atrue1")))
      const errors = yield* Effect.all(Array.from({ length: 5 }, () => read), { concurrency: "unbounded" })
      for (const error of [...errors, yield* read]) assert.strictEqual(error.reason, "Corrupt")
      assert.strictEqual(tests, 1)
    }).pipe(Effect.scoped, Effect.provide(NodeDisk.layer)))

  /** Writing the test file takes a third of a second. */
  const slowDisk = Layer.provide(
    Layer.effect(
      Disk,
      Effect.map(Disk, (disk) => ({
        ...disk,
        open: (...options: Parameters<typeof disk.open>) =>
          Effect.map(disk.open(...options), (file) => ({
            ...file,
            write: (...data: Parameters<typeof file.write>) => Effect.delay(file.write(...data), 5)
          }))
      }))
    ),
    NodeDisk.layer
  )

  it.live("does not disturb a replacement of the database that is committed meanwhile", () =>
    Effect.gen(function*() {
      const directory = yield* temporaryDirectory
      yield* withStorage(directory, (storage) =>
        Effect.scoped(Effect.gen(function*() {
          yield* storage.write([{ _tag: "Put", key: bytes("a"), value: bytes("old") }])
          const replacement = yield* storage.replace
          yield* replacement.put([{ key: bytes("a"), value: bytes("new") }])
          const diagnosing = yield* Effect.forkChild(
            Effect.provide(diagnose(`${directory}/000001`)(unexplained), slowDisk),
            { startImmediately: true }
          )
          yield* Effect.sleep(20)
          yield* replacement.commit
          yield* Fiber.join(diagnosing)
        })))
      assert.strictEqual(yield* readAll(directory), "a=new")
    }))
})
