/** Other runtimes and systems, imitated in this process. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import * as Fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import Path from "node:path"
import { onTestFinished, vi } from "vitest"
import * as Bindings from "../src/disk/Bindings.ts"
import { Disk } from "../src/disk/Disk.ts"
import * as NodeDisk from "../src/disk/NodeDisk.ts"
import * as RocksDbStorage from "../src/rocksdb/RocksDbStorage.ts"
import { temporaryDirectory } from "./support.ts"

const pretend = (versions: Record<string, string>): void => {
  for (const [name, value] of Object.entries(versions)) {
    const before = Object.getOwnPropertyDescriptor(process.versions, name) ?? { value: undefined }
    Object.defineProperty(process.versions, name, { value, configurable: true })
    onTestFinished(() => void Object.defineProperty(process.versions, name, before))
  }
}

const refusal = Effect.gen(function*() {
  const directory = yield* temporaryDirectory
  const { message } = yield* Effect.flip(Layer.build(RocksDbStorage.layer({ directory })))
  assert.isEmpty(Fs.readdirSync(directory))
  return message
})

const lock = Effect.flatMap(temporaryDirectory, (directory) => Disk.use((disk) => disk.lock(`${directory}/LOCK`))).pipe(
  Effect.provide(NodeDisk.layer)
)

it.effect("a Node that would crash gets the version of the manifest, and an older one that works does not", () =>
  Effect.gen(function*() {
    const { engines } = JSON.parse(Fs.readFileSync(new URL("../../../package.json", import.meta.url), "utf8"))
    pretend({ node: "22.14.0" })
    yield* lock
    pretend({ napi: "9" })
    for (const message of [yield* refusal, (yield* Effect.flip(lock)).message]) {
      assert.include(message, `with Node ${/\d+\.\d+/.exec(engines.node)![0]} `)
    }
  }))

it.effect("Bun can lock a file, but not open RocksDB", () =>
  Effect.gen(function*() {
    pretend({ bun: "1.5.0" })
    yield* lock
    assert.include(yield* refusal, "Bun cannot keep a data directory")
  }))

it.effect("Windows gets no data directory, because a power cut could lose it", () =>
  Effect.gen(function*() {
    const before = Object.getOwnPropertyDescriptor(process, "platform")!
    const directory = yield* temporaryDirectory
    Object.defineProperty(process, "platform", { value: "win32" })
    onTestFinished(() => void Object.defineProperty(process, "platform", before))
    assert.include((yield* Effect.flip(Layer.build(RocksDbStorage.layer({ directory })))).message, "WSL 2")
  }))

it.effect("an error of the system's loader is reported with its first cause", () =>
  Effect.gen(function*() {
    const cause = new Error("libatomic.so.1: cannot open shared object file")
    const loading = () => Promise.reject(new Error("Cannot load addon", { cause }))
    assert.match(yield* Effect.flip(Bindings.load(undefined, loading)), /libatomic\.so\.1.*install\.md/)
  }))

it.effect("the missing parents of a path with backslashes are made on Windows", () =>
  Effect.gen(function*() {
    const directory = yield* temporaryDirectory
    const dirname = vi.spyOn(Path, "dirname").mockImplementation(Path.win32.dirname)
    onTestFinished(() => (dirname.mockRestore(), syncBuiltinESMExports()))
    syncBuiltinESMExports()
    yield* Disk.use((disk) => disk.makeDirectory(`${directory}/parent\\data`))
    assert.include(Fs.readdirSync(directory), "parent")
  }).pipe(Effect.provide(NodeDisk.layer)))
