/** The search for planted bugs. `nx planted`, a part of `npm run check`, checks the types of the patched sources. */
import { NodeServices } from "@effect/platform-node"
import { Rules } from "@dkv/testkit/simulator"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import * as Apply from "../src/Apply.ts"
import * as Patched from "../src/Patched.ts"
import * as Planted from "../src/Planted.ts"
import * as Search from "../src/Search.ts"
import * as Subjects from "../src/Subjects.ts"
import * as Workers from "./Workers.ts"

const { planted } = Planted

describe("planted bugs", () => {
  it("have unique names", () => {
    assert.strictEqual(new Set(planted.map(({ name }) => name)).size, planted.length)
  })

  it("are found only by rules that they break", () => {
    const bug = { breaks: ["log matching", "a member stops only because of a fault"] }
    assert.isTrue(Planted.isFoundBy(bug, "log matching: m1 holds another entry 3"))
    assert.isTrue(Planted.isFoundBy(bug, "a member stops only because of a fault: m1 stops: two leaders in term 3"))
    assert.isFalse(Planted.isFoundBy(bug, "a member shuts down in time: m1:3000 goes on"))
    assert.isFalse(Planted.isFoundBy(bug, "election safety: m1 and m2 lead, and log matching is next"))
    assert.isFalse(Planted.isFoundBy(bug, "crash: Error: log matching"))
    assert.isFalse(Planted.isFoundBy({ breaks: ["crash: Error: log matching"] }, "crash: Error: log matching"))
  })

  it("name existing rules", () => {
    const known = new Set<string>([...Rules.names, "not linearizable", "liveness"])
    for (const { breaks, name } of planted) assert.deepStrictEqual(breaks.filter((rule) => !known.has(rule)), [], name)
  })

  it("need only as many copies as one file has patches", () => {
    const copies = Apply.layers(planted)
    assert.sameMembers([...copies.flat()], [...planted])
    const files = planted.flatMap((bug) => Planted.editsOf(bug).map(({ file }) => file))
    assert.strictEqual(copies.length, Math.max(...files.map((file) => files.filter((other) => other === file).length)))
  })

  it.effect("a patch whose text is missing or occurs twice is an error with its name", () =>
    Effect.gen(function*() {
      const edit = { file: "a.ts", find: "b", replace: "c" }
      for (const text of ["", "b b"]) {
        const { message } = yield* Effect.flip(Patched.patched(text, "gone", edit))
        assert.match(message, /"gone": the text to replace occurs [02] times in a\.ts/)
      }
      assert.strictEqual(yield* Patched.patched("a b", "gone", edit), "a c")
    }))

  it.live("all fit the sources", () =>
    Effect.gen(function*() {
      for (const bug of Subjects.all.flatMap(Subjects.bugsOf)) assert.isNotEmpty(yield* Patched.sources(bug))
    }).pipe(Effect.provide(NodeServices.layer)))
})

describe("a search", () => {
  const request = { from: 1, count: 6, without: [], workers: 1 }

  it.live("continues after crashes and failures that the bug does not explain, and reports them", () =>
    Effect.gen(function*() {
      const failures = {
        2: "crash: Error: patched badly",
        4: "election safety: m1 and m2 lead",
        5: "log matching: m1 holds another entry 3"
      }
      const worker = yield* Workers.make(failures, { 3: "process.exit(1)" })
      const result = yield* Search.search({ breaks: ["log matching"] }, { ...request, worker })
      assert.deepStrictEqual(result.found, Option.some({ seed: 5, failure: failures[5] }))
      assert.deepStrictEqual(result.others.map(({ seed }) => seed), [2, 3, 4])
      assert.match(Search.row("a bug", result, request), /^a bug +5 {3}log matching$/)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))

  it.live("does not count an exception in the simulator as finding the bug", () =>
    Effect.gen(function*() {
      const failure = "crash: TypeError: x is not a function"
      const worker = yield* Workers.make({ 1: failure }, { 2: "process.exit(1)" })
      const result = yield* Search.search({ breaks: ["log matching", failure] }, { ...request, worker })
      assert.isTrue(Option.isNone(result.found))
      assert.strictEqual(result.others.length, 2)
      assert.match(Search.row("a bug", result, request), /^a bug +not found in 6 seeds$/)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))
})
