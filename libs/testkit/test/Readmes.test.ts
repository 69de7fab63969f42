/**
 * The examples of READMEs that need more libraries than their own. Each is also a file in `examples`, so that its types
 * are checked.
 */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Fs from "node:fs"
import * as Path from "node:path"
import { output, served } from "./programs.ts"

const testkit = Path.join(import.meta.dirname, "..")

const examplesIn = (library: string): ReadonlyArray<string> => {
  const readme = Fs.readFileSync(Path.join(testkit, "..", library, "README.md"), "utf8")
  return Array.from(readme.matchAll(/```ts\n([^]*?)```/g), ([, source]) => source!)
}

const exampleIn = (library: string): string => examplesIn(library)[0]!

/** The endpoints in the client's example. */
const endpoints = /"127\.0\.0\.1:3000", "127\.0\.0\.1:3001"/

const libraries = [
  ["raft", ["Raft.ts"]],
  ["gossip", ["Gossip.ts"]],
  ["http2", ["Http2.ts"]],
  ["server", ["Server.ts"]],
  ["client", ["Client.ts"]],
  ["testkit", ["Testkit.ts", "Counter.ts"]]
] as const

/** Examples that the README of testkit only links to. */
const linked = ["CounterContract.ts", "Journal.ts", "Hidden.ts"]

const sourceOf = (file: string): string => Fs.readFileSync(Path.join(testkit, "test", "examples", file), "utf8")

describe("README", () => {
  for (const [library, files] of libraries) {
    it(`the examples of ${library} are the checked ones`, () => {
      const texts = files.map(sourceOf)
      assert.deepStrictEqual(examplesIn(library).slice(0, texts.length), texts)
    })
  }

  it("the examples of testkit have fewer than 30 lines each", () => {
    for (const example of [...examplesIn("testkit"), ...linked.map(sourceOf)]) {
      assert.isBelow(example.trimEnd().split("\n").length, 30, example)
    }
  })

  for (const [library, files] of libraries) {
    if (library === "client") continue
    it.live(`the examples of ${library} run unchanged and print their comments`, () =>
      Effect.gen(function*() {
        for (const example of examplesIn(library).slice(0, files.length)) {
          assert.strictEqual(yield* output(example), /\/\/ => (.*)/.exec(example)![1])
        }
      }), 120_000)
  }

  for (const file of linked) {
    it.live(`${file} is linked from the README of testkit, runs and prints its comment`, () =>
      Effect.gen(function*() {
        assert.include(Fs.readFileSync(Path.join(testkit, "README.md"), "utf8"), `(test/examples/${file})`)
        assert.strictEqual(yield* output(sourceOf(file)), /\/\/ => (.*)/.exec(sourceOf(file))![1])
      }), 120_000)
  }

  it.live("the example of client prints its comment on a cluster", () =>
    Effect.gen(function*() {
      const example = exampleIn("client")
      assert.match(example, endpoints)
      const said = yield* output(example.replace(endpoints, JSON.stringify(yield* served)))
      assert.strictEqual(said, /\/\/ => (.*)/.exec(example)![1])
    }).pipe(Effect.scoped))
})
