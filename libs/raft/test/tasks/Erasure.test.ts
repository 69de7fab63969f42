import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { Session } from "../../src/index.ts"
import * as Cluster from "../support/Cluster.ts"
import { followersOf, numberOf, type Running } from "../support/Members.ts"
import { bytes } from "../support/Register.ts"

const { passing } = Cluster

const propose = (member: Running, session: Session.SessionId, sequence: number, lowestUnanswered = 0) =>
  passing(member.node.propose([bytes(`${sequence}`)], {
    session: { session, lowestUnanswered, runs: [{ sequence, count: 1 }] }
  }))

const recordBytesOf = ({ register }: Running): number =>
  register.meta.copy().records.reduce((sum, [, value]) => sum + value.length, 0)

it.effect("an erasure removes the answers of sessions, and their commands still take effect once", () =>
  Effect.gen(function*() {
    const cluster = yield* Cluster.make([1])
    const first = yield* cluster.elected
    first.register.answerBytes = 10_000
    const session = yield* passing(first.node.openSession())
    for (let sequence = 1; sequence <= 100; sequence++) yield* propose(first, session, sequence, Math.min(sequence, 5))
    assert.isAbove(recordBytesOf(first), 900_000)
    yield* passing(first.node.erase!)
    assert.isBelow(recordBytesOf(first), 10_000)
    assert.strictEqual((yield* Effect.flip(propose(first, session, 7))).reason, "Unknown")

    yield* first.stop
    yield* cluster.start(numberOf(first), first)
    const second = yield* cluster.elected
    for (const sequence of [1, 5, 100]) yield* Effect.flip(propose(second, session, sequence))
    yield* propose(second, session, 101)
    assert.lengthOf(second.register.commands, 101)
  }))

it.effect("an erasure removes the tail of the log, but waits while a peer needs it", () =>
  Effect.gen(function*() {
    const cluster = yield* Cluster.make([1, 2, 3])
    const leader = yield* cluster.elected
    const [slow] = followersOf(cluster, leader)
    yield* TestClock.adjust(1000)
    slow!.log.disk.closeUnsafe()
    for (const value of ["a", "b", "c"]) yield* passing(cluster.propose(leader, value))
    yield* TestClock.adjust(1000)
    const erasure = yield* Effect.forkChild(leader.node.erase!)
    yield* TestClock.adjust(5000)
    assert.isUndefined(erasure.pollUnsafe())

    slow!.log.disk.openUnsafe()
    yield* passing(Fiber.join(erasure))
    assert.strictEqual(yield* leader.log.service().sizeBytes, 0)
    assert.deepStrictEqual([slow!.register.commands, slow!.register.installs], [["a", "b", "c"], 0])
  }))

it.effect("an erasure fails if its member stops", () =>
  Effect.gen(function*() {
    const cluster = yield* Cluster.make([1], { eraseOther: Effect.never })
    const leader = yield* cluster.elected
    const erasure = yield* Effect.forkChild(Effect.flip(leader.node.erase!))
    yield* TestClock.adjust(5000)
    yield* leader.stop
    assert.strictEqual((yield* Fiber.join(erasure)).reason, "Stopped")
  }))
