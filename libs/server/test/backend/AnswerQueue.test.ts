import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { AnswerQueue, connectionShare, waitingMax } from "../../src/backend/memory/AnswerQueue.ts"
import * as Demand from "../../src/backend/memory/Demand.ts"

const { scan, short } = Demand.reads
const all = Demand.heavyBytesMax

const open = Effect.gen(function*() {
  const queue = new AnswerQueue()
  yield* Effect.forkChild(queue.run, { startImmediately: true })
  const started: Array<string> = []
  const ask = (name: string, of: Demand.Class, bytes: number, connection?: Demand.Connection) =>
    Effect.forkChild(
      queue.admit({ class: of, bytes, connection }, 1000, () => (started.push(name), Effect.never)),
      { startImmediately: true }
    )
  return { ask, queue, started }
})

describe("work without room for its answer", () => {
  it.effect("waits in order, while lighter work and the first of another class pass it", () =>
    Effect.gen(function*() {
      const { ask, queue, started } = yield* open
      const scans = yield* Effect.forEach(["a", "b", "c", "d"], (name) => ask(name, scan.linearizable, all))
      const others = yield* Effect.forEach(
        [short.stale, short.stale, scan.stale, scan.stale],
        (of, at) => ask(`${at}`, of, 1)
      )
      assert.strictEqual(started.join(""), "a012")
      for (const at of [1, 0]) yield* Fiber.interrupt(scans[at]!)
      assert.strictEqual(started.join(""), "a012c")
      yield* Fiber.interruptAll([...scans, ...others])
      assert.deepInclude(queue, { reserved: 0, waiting: 0 })
    }))

  it.effect("waits for its own slow client, and delays no other", () =>
    Effect.gen(function*() {
      const { ask, started } = yield* open
      const slow = { unsentBytes: all / 2 }
      yield* ask("slow", scan.stale, 1, slow)
      yield* ask("other", scan.stale, 1, { unsentBytes: 0 })
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(started, ["other"])
      slow.unsentBytes = 0
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(started, ["other", "slow"])
    }))

  it.effect("is not passed by newer work of its class when room becomes free", () =>
    Effect.gen(function*() {
      const { ask, started } = yield* open
      const connection = { unsentBytes: all }
      yield* ask("older", scan.stale, 1, connection)
      connection.unsentBytes = 0
      yield* ask("newer", scan.stale, 1, connection)
      yield* TestClock.adjust(100)
      assert.deepStrictEqual(started, ["older", "newer"])
    }))

  it.effect("waits while running work has the share of its connection", () =>
    Effect.gen(function*() {
      const { ask, started } = yield* open
      const connection = { unsentBytes: 0 }
      yield* ask("first", scan.stale, all * connectionShare, connection)
      yield* ask("second", scan.stale, 1, connection)
      yield* ask("other", scan.stale, 1, { unsentBytes: 0 })
      assert.deepStrictEqual(started, ["first", "other"])
    }))

  it.effect("waits if it is a large event, and small events pass it", () =>
    Effect.gen(function*() {
      const { queue } = yield* open
      const connection = { unsentBytes: 0, serverUnsentBytes: Demand.mediumBytesMax }
      const large = yield* Effect.forkChild(queue.room(Demand.events(1_000_000), connection))
      yield* TestClock.adjust(100)
      yield* queue.room(Demand.events(100), connection)
      assert.isUndefined(large.pollUnsafe())
      connection.serverUnsentBytes = 0
      yield* TestClock.adjust(100)
      yield* Fiber.join(large)
    }))

  it.effect("is refused at its deadline, and at once if the queue is full", () =>
    Effect.gen(function*() {
      const { ask, queue } = yield* open
      const next = ask("", scan.stale, 1, { unsentBytes: 0, serverUnsentBytes: all })
      const [first] = yield* Effect.replicateEffect(next, waitingMax)
      assert.strictEqual((yield* Effect.flip(Fiber.join(yield* next))).reason, "Busy")
      assert.strictEqual(queue.waiting, waitingMax)
      yield* TestClock.adjust(1000)
      assert.strictEqual((yield* Effect.flip(Fiber.join(first!))).reason, "Busy")
    }))
})
