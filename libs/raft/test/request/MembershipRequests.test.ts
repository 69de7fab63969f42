import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { MembershipRequests } from "../../src/request/MembershipRequests.ts"
import * as Limits from "../../src/Limits.ts"
import * as Wakeup from "../../src/actor/Wakeup.ts"

const make = Effect.map(Wakeup.make, (bell) => {
  const changes = new MembershipRequests(bell, 1)
  const answers: Array<string | undefined> = []
  const add = (deadline = 1000) => {
    const position = answers.push(undefined) - 1
    changes.add({ _tag: "Transfer", to: "" }, deadline, (refusal, leader) => {
      assert.isUndefined(answers[position], "answered twice")
      answers[position] = refusal ?? `done by ${leader}`
    })
    return changes.take()[0]
  }
  return { changes, answers, add }
})

describe("requests to change membership or leadership", () => {
  it.effect("the caller gets the leader's answer once", () =>
    Effect.gen(function*() {
      const { add, answers, changes } = yield* make
      const one = add()!
      const other = add()!
      changes.settle(one.id, undefined, "l")
      changes.settle(one.id, "Pending", "l")
      changes.settle(other.id, "NotReady", "l")
      assert.deepStrictEqual(answers, ["done by l", "NotReady"])
      assert.strictEqual(changes.size, 0)
    }))

  it.effect("at the deadline a request is Unknown if a leader may have it, and had no effect otherwise", () =>
    Effect.gen(function*() {
      const { add, answers, changes } = yield* make
      add()!.underWay = true
      add()
      assert.strictEqual(changes.expire(999), 1000)
      assert.strictEqual(changes.expire(1000), Infinity)
      assert.deepStrictEqual(answers, ["Unknown", "NoLeader"])
    }))

  it.effect("when a link breaks, the requests that were sent over it are Unknown", () =>
    Effect.gen(function*() {
      const { add, answers, changes } = yield* make
      add()!.forwardedTo = "one"
      add()!.forwardedTo = "two"
      add()
      changes.linkLost("one", "self")
      assert.deepStrictEqual(answers, ["Unknown", undefined, undefined])
    }))

  it.effect("a request that found no leader is tried again at its time, or as soon as there is a leader", () =>
    Effect.gen(function*() {
      const { add, answers, changes } = yield* make
      const change = add()!
      const { id } = change
      change.forwardedTo = "one"
      change.underWay = true
      changes.park(change, 0)
      assert.isUndefined(changes.get(id), "whoever had it would take it for a copy")
      assert.strictEqual(changes.get(change.id), change)
      changes.linkLost("one", "self")
      assert.deepStrictEqual(answers, [undefined])
      changes.unpark(Limits.retryMillis - 1, false)
      assert.deepStrictEqual(changes.take(), [])
      changes.unpark(Limits.retryMillis, false)
      assert.strictEqual(changes.take().length, 1)
      changes.park(change, 100)
      changes.unpark(100, true)
      assert.strictEqual(changes.take().length, 1)
      changes.park(change, 200)
      changes.expire(1000)
      changes.unpark(2000, true)
      assert.deepStrictEqual(changes.take(), [])
      assert.deepStrictEqual(answers, ["NoLeader"])
    }))

  it.effect("when the member stops, all callers get an answer", () =>
    Effect.gen(function*() {
      const { add, answers, changes } = yield* make
      add()!.underWay = true
      add()
      changes.stop()
      assert.deepStrictEqual(answers, ["Unknown", "Stopped"])
    }))

  it.effect("their number is limited, and further ones are refused as Busy", () =>
    Effect.gen(function*() {
      const { add, answers } = yield* make
      for (let count = 0; count < Limits.changesMax; count++) add()
      add()
      assert.strictEqual(answers.at(-1), "Busy")
    }))

  it.effect("a member that asks for its own removal waits for the answer after its link is closed", () =>
    Effect.gen(function*() {
      const { changes } = yield* make
      const answers: Array<string> = []
      for (const id of ["self", "other"]) {
        changes.add({ _tag: "Leave", id, force: false }, 1000, (refusal) => answers.push(`${id}: ${refusal ?? "done"}`))
      }
      const both = changes.take()
      for (const change of both) change.forwardedTo = "l"
      changes.linkLost("l", "self")
      changes.settle(both[0]!.id, undefined, "l")
      assert.deepStrictEqual(answers, ["other: Unknown", "self: done"])
    }))
})
