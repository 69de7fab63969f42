import { Configuration, type RaftNode } from "@dkv/raft"
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import * as MembershipLog from "../../src/run/MembershipLog.ts"

/** Each id is also the name. */
const configurationOf = (...voters: Array<string>): Configuration.Configuration => ({
  ...Configuration.empty,
  members: voters.map((id) => ({ id, name: id } as Configuration.Member)),
  voters
})

/** What the member `a` logs for these states of its log. */
const logged = Effect.fnUntraced(function*(
  log: ReturnType<typeof MembershipLog.make>,
  states: ReadonlyArray<readonly [term: number, commitIndex: number, lastIndex: number, voters: string]>
) {
  const lines: Array<string> = []
  const logger = Logger.layer([Logger.make(({ message }) => void lines.push(String(message)))])
  for (const [term, commitIndex, lastIndex, voters] of states) {
    const status = { id: "a", term, commitIndex, lastIndex, configuration: configurationOf(...voters.split("")) }
    yield* Effect.provide(log(status as RaftNode.Status), logger)
  }
  return lines
})

it.effect("a change is complete once it is committed, also under load, and never if a new leader drops it", () =>
  Effect.gen(function*() {
    const log = MembershipLog.make(false, configurationOf("a", "b", "c"))
    assert.deepStrictEqual(yield* logged(log, [[1, 4, 5, "abcd"], [2, 6, 6, "abc"], [2, 6, 7, "ab"]]), [])
    assert.deepStrictEqual(yield* logged(log, [[2, 8, 9, "ab"], [2, 9, 9, "ab"]]), [
      "the removal of c is complete: the voters are a, b"
    ])
  }))

it.effect("a new member logs its own join, and no change from before it", () =>
  Effect.gen(function*() {
    const log = MembershipLog.make(true, Configuration.empty)
    assert.deepStrictEqual(yield* logged(log, [[1, 1, 1, "bc"], [1, 2, 2, "b"], [1, 3, 3, "ba"]]), [
      "a has caught up, and its join is complete: the voters are b, a"
    ])
  }))
