import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Account, MemoryBudget } from "../../src/backend/memory/MemoryBudget.ts"
import * as Limits from "../../src/Limits.ts"

const some = Limits.inflightFloorBytes
const all = Limits.inflightBytesTotalMax

/** Reads like a connection. Each read adds `some`. */
const reader = (intake: MemoryBudget, account: Account, reads: Array<Account>) => {
  const untilRoom: Effect.Effect<void> = Effect.suspend(() => {
    if (intake.mayRead(account)) return Effect.void
    intake.enqueue(account)
    return Effect.andThen(account.room.wait, untilRoom)
  })
  return Effect.forever(Effect.andThen(
    untilRoom,
    Effect.andThen(
      Effect.sync(() => {
        reads.push(account)
        intake.hold(account, account.held + some)
      }),
      Effect.yieldNow
    )
  ))
}

/** A full budget, and two readers that hold something. */
const crowded = Effect.gen(function*() {
  const intake = new MemoryBudget()
  const [a, b, other] = [new Account(), new Account(), new Account()]
  const reads: Array<Account> = []
  intake.hold(a, some)
  intake.hold(b, some)
  intake.hold(other, all)
  return { intake, a, b, other, reads }
})

describe("the memory of all batch connections", () => {
  it("allows all connections to read while there is room", () => {
    const intake = new MemoryBudget()
    const account = new Account()
    intake.hold(account, all - 1)
    assert.isTrue(intake.mayRead(account))
  })

  it("allows only connections that hold almost nothing to read when it is full", () => {
    const intake = new MemoryBudget()
    const [greedy, modest] = [new Account(), new Account()]
    intake.hold(greedy, all)
    intake.hold(modest, some - 1)
    assert.isFalse(intake.mayRead(greedy))
    assert.isTrue(intake.mayRead(modest))
  })

  it.effect("allows one other connection at a time when it is full, so that partial frames do not wait for each other", () =>
    Effect.gen(function*() {
      const { a, b, intake, reads } = yield* crowded
      yield* Effect.forkChild(reader(intake, a, reads), { startImmediately: true })
      yield* Effect.forkChild(reader(intake, b, reads), { startImmediately: true })
      while (reads.length < 10) yield* Effect.yieldNow
      assert.isTrue(reads.every((each) => each === a))
      intake.answered(a)
      const before = reads.length
      while (reads.length < before + 10) yield* Effect.yieldNow
      assert.isTrue(reads.slice(before).every((each) => each === b))
    }))

  it.effect("gives the turn to the next connection when the current one ends", () =>
    Effect.gen(function*() {
      const { a, b, intake, reads } = yield* crowded
      const first = yield* Effect.forkChild(reader(intake, a, reads), { startImmediately: true })
      yield* Effect.forkChild(reader(intake, b, reads), { startImmediately: true })
      yield* Fiber.interrupt(first)
      intake.forget(a)
      while (!reads.includes(b)) yield* Effect.yieldNow
    }))

  it.effect("allows all waiting connections to read when there is room again", () =>
    Effect.gen(function*() {
      const { a, b, intake, other } = yield* crowded
      const favoured = new Account()
      intake.hold(favoured, some)
      intake.enqueue(favoured)
      let served = 0
      for (const account of [a, b]) {
        intake.enqueue(account)
        yield* Effect.forkChild(Effect.andThen(account.room.wait, Effect.sync(() => served++)), {
          startImmediately: true
        })
      }
      assert.strictEqual(served, 0)
      intake.forget(other)
      assert.strictEqual(served, 2)
    }))

  it("does not overflow the stack with the largest number of waiting connections", () => {
    const intake = new MemoryBudget()
    const other = new Account()
    intake.hold(other, all)
    const accounts = Array.from({ length: Limits.connectionsMax }, () => new Account())
    for (const account of accounts) {
      intake.hold(account, some)
      intake.enqueue(account)
      // each connection that reads makes room for the next one
      Effect.runFork(Effect.andThen(account.room.wait, Effect.sync(() => intake.hold(account, 0))))
    }
    intake.forget(other)
    for (const account of accounts) assert.strictEqual(account.held, 0)
  })
})
