import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { execFileSync } from "node:child_process"
import * as Fs from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import * as Os from "node:os"
import * as Path from "node:path"
import * as DirectoryBucket from "../../../src/archive/buckets/DirectoryBucket.ts"
import * as MemoryBucket from "../../../src/archive/buckets/MemoryBucket.ts"
import * as Contract from "./Contract.ts"
import { bytesOf } from "./Contract.ts"

/** Returns the calls that an effect makes below `root`, such as `sync /a`. */
const callsOf = Effect.fnUntraced(function*<E>(root: string, effect: Effect.Effect<unknown, E>) {
  const calls: Array<string> = []
  const note = (call: string): void => void calls.push(call.replace(root, ""))
  const { link, open, readdir, writeFile } = Fs.promises
  const use = (functions: object) =>
    Effect.sync(() => {
      Object.assign(Fs.promises, functions)
      syncBuiltinESMExports()
    })
  yield* use({
    readdir: (path: string, options: never) => (note(`readdir ${path}`), readdir(path, options)),
    link: (from: string, to: string) => link(from, to).then(() => note(`link ${to}`)),
    writeFile: (path: string, bytes: Uint8Array, options: { flush?: boolean }) =>
      writeFile(path, bytes, options).then(() => note(options.flush ? "sync draft" : "write draft")),
    open: (path: string, flags: string) =>
      open(path, flags).then((file) => ({
        sync: () => file.sync().then(() => note(`sync ${path}/`)),
        close: () => file.close()
      }))
  })
  yield* Effect.ensuring(effect, use({ link, open, readdir, writeFile }))
  return calls
})

const temporary = Effect.acquireRelease(
  Effect.sync(() => Fs.mkdtempSync(Path.join(Os.tmpdir(), "dkv-bucket-"))),
  (path) => Effect.sync(() => Fs.rmSync(path, { recursive: true, force: true }))
)

const at = (path: string) => DirectoryBucket.make({ _tag: "Directory", url: `file://${path}`, path })

describe("a bucket in memory", () => Contract.check(Effect.sync(() => MemoryBucket.make())))

describe("a bucket in a directory", () => {
  Contract.check(Effect.map(temporary, at))

  it.effect("fails without its root, and never creates that", () =>
    Effect.gen(function*() {
      const root = `${yield* temporary}/mount`
      Fs.mkdirSync(root)
      const bucket = at(root)
      yield* bucket.create("log/a", bytesOf("a"))
      Fs.rmSync(root, { recursive: true })
      const requests: ReadonlyArray<Effect.Effect<unknown, Error>> = [
        bucket.list({ prefix: "log/", limit: 1 }),
        bucket.get("log/a"),
        bucket.create("log/b", bytesOf("b")),
        bucket.remove("log/a")
      ]
      for (const request of requests) {
        assert.include((yield* Effect.flip(request)).message, "is missing: mount its disk")
      }
      assert.isFalse(Fs.existsSync(root))
    }))

  it.effect("syncs an object before it has its name, and its folders after that", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      const calls = yield* callsOf(root, at(root).create("a/b/c", bytesOf("c")))
      assert.deepStrictEqual(
        calls.filter((call) => !call.startsWith("readdir")),
        ["sync draft", "link /a/b/c", "sync /", "sync /a/", "sync /a/b/"]
      )
    }))

  it.effect("finds the first object without reading other folders", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      const bucket = at(root)
      for (const name of ["base/1/1", "log/1/1", "log/2/1", "log/3/1"]) yield* bucket.create(name, bytesOf(name))
      const calls = yield* callsOf(root, bucket.list({ prefix: "log/", after: "log/1/z", limit: 1 }))
      assert.deepStrictEqual(calls.map((call) => call.slice("readdir ".length)), ["", "/log/", "/log/1/", "/log/2/"])
    }))

  it.effect("lists no draft and no foreign file, and removes old drafts and empty folders", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      Fs.mkdirSync(`${root}/.drafts`)
      for (const name of [".drafts/old", ".drafts/new", ".DS_Store"]) Fs.writeFileSync(`${root}/${name}`, "")
      Fs.utimesSync(`${root}/.drafts/old`, 0, 0)
      const bucket = at(root)
      yield* bucket.create("a/b", bytesOf("b"))
      yield* bucket.create("a/b", bytesOf("c"))
      assert.deepStrictEqual((yield* bucket.list({ prefix: "", limit: 9 })).map(({ name }) => name), ["a/b"])
      yield* bucket.remove("a/b")
      assert.sameMembers(Fs.readdirSync(root, { recursive: true, encoding: "utf8" }), [
        ".DS_Store",
        ".drafts",
        ".drafts/new"
      ])
    }))

  it.effect("ends calls that hang, and leaves threads for the log meanwhile", () =>
    Effect.gen(function*() {
      const root = yield* temporary
      // A read of a pipe without a writer hangs, as one of a lost mount does.
      execFileSync("mkfifo", [`${root}/pipe`])
      yield* Effect.addFinalizer(() => Effect.sync(() => Fs.closeSync(Fs.openSync(`${root}/pipe`, "r+"))))
      const bucket = at(root)
      for (let attempt = 0; attempt < 20; attempt++) {
        const reading = yield* Effect.forkChild(Effect.flip(bucket.get("pipe")))
        yield* TestClock.adjust(DirectoryBucket.timeoutMillis)
        assert.include((yield* Fiber.join(reading)).message, "has not answered for 60 s")
      }
      assert.isTrue((yield* Effect.promise(() => Fs.promises.stat(root))).isDirectory())
    }))
})
