/** The planted bugs that take few seeds. `npm run sim -- --minutes 30` searches for all. */
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Option, Stream } from "effect"
import * as Patched from "../src/Patched.ts"
import * as Pool from "../src/Pool.ts"
import * as Search from "../src/Search.ts"
import { bugsOf } from "../src/Subjects.ts"

const soonFound = [
  "skip a sync",
  "acknowledge before the sync",
  "send a vote before its sync",
  "count the leader before its own sync",
  "apply twice",
  "truncate an acknowledged entry",
  "send an entry to a witness before a disk has its data",
  "call an actor at each replay of a workflow",
  "free a slot whose lines are needed",
  "recover a direct start without its message"
]

const bugs = [
  ...bugsOf(undefined).filter(({ name }) => soonFound.includes(name)),
  ...bugsOf("gossip").slice(0, 3),
  ...bugsOf("actors").filter(({ name }) => soonFound.includes(name))
]

for (const { subject, ...bug } of bugs) {
  it.live(`"${bug.name}" is found`, () =>
    Effect.gen(function*() {
      const worker = yield* Patched.program(bug)
      // In seed 1, the bug in gossip's digest first breaks another rule.
      const from = subject === "gossip" ? 2 : 1
      const result = yield* Search.search(bug, { from, count: 50, without: [], workers: 1, worker, subject })
      assert.isTrue(Option.isSome(result.found))
      assert.deepStrictEqual(result.others, [])
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)), 600_000)
}

describe("a table of two client sessions", () => {
  it.live("evicts sessions all the time, without any failure", () =>
    Effect.gen(function*() {
      const worker = yield* Patched.program({
        name: "few sessions",
        file: "libs/raft/src/Limits.ts",
        find: "export const sessionsMax = 4096",
        replace: "export const sessionsMax = 2"
      })
      const failures = yield* Pool.run({ from: 1, count: 6, without: [], workers: 2, worker }).pipe(
        Stream.map(({ failure }) => failure),
        Stream.filter((failure) => failure !== null),
        Stream.runCollect
      )
      assert.deepStrictEqual(failures, [])
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))
})
