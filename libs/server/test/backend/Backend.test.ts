import type { Accounts, Kv } from "@dkv/kv"
import { Bytes } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { RaftError } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Option, Stream } from "effect"
import { TestClock } from "effect/testing"
import { setImmediate } from "node:timers/promises"
import * as Caller from "../../src/auth/Caller.ts"
import type { Calls } from "../../src/backend/Backend.ts"
import * as Demand from "../../src/backend/memory/Demand.ts"
import { single, transactionOf } from "../../src/backend/keys/Keys.ts"
import { Account } from "../../src/backend/memory/MemoryBudget.ts"
import type { BackendError } from "../../src/BackendError.ts"
import * as Limits from "../../src/Limits.ts"
import { backendOver, occupy } from "../Backends.ts"

const key = Uint8Array.of(1)
const put = { _tag: "Put", key, value: key } as const
const scan = { ...single(key), end: Uint8Array.of(0) }
const whole = { ...scan, limit: 0 }
const empty: Operation.RangeResult = { _tag: "Range", revision: 1, kvs: [], more: false }
const kinds = { put, transaction: transactionOf({ success: [put] }), get: single(key), scan }
const reading = transactionOf({ success: [scan], failure: [put] })

const user = (name: string): Caller.Caller => Caller.of(Caller.proofOf(name), "")

/** The first groups fail with these reasons, or get no answer. `groups` has the user and the size of each. */
const open = Effect.fnUntraced(function*(...fates: Array<RaftError["reason"] | "silent">) {
  const groups: Array<string> = []
  let stopped = 0
  const answer = <A>(result: A) => (all: ReadonlyArray<unknown>, { caller }: Kv.CallerOption) => {
    groups.push(`${caller} ${all.length}`)
    const reason = fates.shift()
    if (reason === undefined) return Effect.succeed(all.map(() => result))
    return reason === "silent"
      ? Effect.onInterrupt(Effect.never, () => Effect.sync(() => stopped++))
      : Effect.fail(new RaftError({ reason, message: "" }))
  }
  const backend = yield* backendOver({
    write: answer({ _tag: "Put", revision: 1 }),
    transact: answer({ _tag: "Transaction", revision: 1, succeeded: true, results: [] }),
    read: answer(empty)
  })
  const shared = { unsentBytes: 0 }
  const start = (operation: Operation.Operation, name = "ann", connection = shared) =>
    backend.as(user(name), { connection }).keys.run(operation).pipe(
      Effect.match({ onFailure: ({ reason }) => reason, onSuccess: () => "done" }),
      Effect.forkChild({ startImmediately: true })
    )
  const run = (operation: Operation.Operation) => Effect.flatMap(start(operation), Fiber.join)
  const sent = Effect.repeat(Effect.sleep(1), { until: () => groups.length > 0 })
  return { backend, groups, run, sent, start, stopped: () => stopped }
})

describe.each(Object.entries({ ...kinds, reading }))("calls of the kind %s", (_, operation) => {
  it.live("that arrive in one turn are one group for each user, without those that were cancelled", () =>
    Effect.gen(function*() {
      const { groups, start } = yield* open()
      const [cancelled, ...others] = yield* Effect.forEach(
        ["ann", "bob", "ann", "ann"],
        (name) => start(operation, name)
      )
      cancelled!.interruptUnsafe()
      assert.deepStrictEqual(yield* Fiber.joinAll(others), ["done", "done", "done"])
      assert.deepStrictEqual(groups, ["ann 2", "bob 1"])
    }))

  it.live("are repeated after they were lost, and never after an unknown outcome", () =>
    Effect.gen(function*() {
      const { groups, run } = yield* open("Lost", "Refused", "NoLeader", "Unknown")
      assert.strictEqual(yield* run(operation), "Unknown")
      assert.lengthOf(groups, 4)
    }))

  it.live("do not wait for a group that gets no answer", () =>
    Effect.gen(function*() {
      const { run, sent, start } = yield* open("silent")
      yield* Effect.replicateEffect(start(operation), Limits.apiBusyWrites)
      yield* sent
      assert.strictEqual(yield* run(operation), "done")
    }))
})

describe("groups", () => {
  it.live("of transactions with small results are large, and pass those with large ones", () =>
    Effect.gen(function*() {
      const { backend: { budget }, groups, start } = yield* open()
      yield* occupy(budget, Demand.changes(Infinity))
      const bare = transactionOf({ success: [put], failure: [{ ...single(key), details: { keysOnly: true } }] })
      assert.notInclude(yield* Fiber.joinAll(yield* Effect.replicateEffect(start(bare), 500)), "Busy")
      assert.deepStrictEqual(groups, ["ann 500"])
    }))

  it.live("of single keys and short ranges do not wait for scans", () =>
    Effect.gen(function*() {
      const { backend: { budget }, groups, run, start } = yield* open()
      yield* occupy(budget, Demand.reads.scan.linearizable)
      yield* occupy(budget, Demand.trials.linearizable)
      yield* start(whole, "bob")
      yield* start({ ...scan, details: { count: true } }, "bob")
      const light = [single(key), { ...single(key), details: { revision: 1 } }, scan]
      assert.deepStrictEqual(yield* Effect.forEach(light, run), ["done", "done", "done"])
      assert.deepStrictEqual(groups, ["ann 1", "ann 1", "ann 1"])
    }))

  it.live("of scans pass those that wait if they return little, and else come again with full room", () =>
    Effect.gen(function*() {
      const { as, budget } = yield* backendOver({
        read: (all, { answerBytesMax }) =>
          Effect.succeed(all.map(({ reverse }) => ({ ...empty, more: reverse && answerBytesMax !== undefined })))
      })
      const others = yield* occupy(budget, Demand.reads.scan.linearizable)
      const { keys } = as(Caller.program)
      const large = yield* Effect.forkChild(keys.run({ ...whole, reverse: true }))
      yield* Effect.repeat(Effect.sleep(1), { until: () => budget.answers.waiting === 1 })
      assert.deepStrictEqual(yield* keys.run(whole), empty)
      yield* Fiber.interrupt(others)
      assert.isFalse((yield* Fiber.join(large)).more)
    }))

  it.effect("of changes get their full time after they have waited long for memory", () =>
    Effect.gen(function*() {
      const { as, budget } = yield* backendOver({
        transact: ([first], { timeoutMillis }) =>
          Effect.succeed([
            first!.answerBytesMax === undefined
              ? { _tag: "Transaction", revision: timeoutMillis, succeeded: true, results: [] }
              : { _tag: "Invalid", reason: "AnswerTooLarge", message: "" }
          ])
      })
      const others = yield* occupy(budget, Demand.changes(Infinity))
      const call = yield* Effect.forkChild(as(Caller.program).keys.run(reading), { startImmediately: true })
      while (budget.answers.waiting === 0) yield* Effect.promise(() => setImmediate())
      yield* TestClock.adjust(10 * Limits.apiTimeoutMillis)
      yield* Fiber.interrupt(others)
      assert.strictEqual((yield* Fiber.join(call)).revision, Limits.apiTimeoutMillis)
    }))

  it.live("of large transactions are small enough for one proposal", () =>
    Effect.gen(function*() {
      const { groups, start } = yield* open()
      const large = transactionOf({ failure: [{ ...put, value: new Uint8Array(Limits.apiGroupBytes * 0.4) }] })
      yield* Fiber.joinAll(yield* Effect.replicateEffect(start(large), 5))
      assert.deepStrictEqual(groups, ["ann 2", "ann 2", "ann 1"])
    }))

  it.live("of ranges are those of one connection, and stop with their last caller", () =>
    Effect.gen(function*() {
      const { groups, start, stopped } = yield* open("silent")
      const slow = yield* Effect.replicateEffect(start(scan), 2)
      assert.strictEqual(yield* Fiber.join(yield* start(scan, "ann", { unsentBytes: 0 })), "done")
      assert.deepStrictEqual(groups, ["ann 2", "ann 1"])
      yield* Fiber.interrupt(slow[0]!)
      assert.strictEqual(stopped(), 0)
      yield* Fiber.interrupt(slow[1]!)
      yield* Effect.repeat(Effect.yieldNow, { until: () => stopped() === 1 })
    }))

  it.live("read again what did not fit into their reply, and fail what fits into none", () =>
    Effect.gen(function*() {
      const tooLarge = { _tag: "Invalid", reason: "AnswerTooLarge", message: "" } as const
      const backend = yield* backendOver({
        read: (all) => Effect.succeed(all.map(({ limit }, at) => at === 0 && limit === 1 ? empty : tooLarge))
      })
      const { keys } = backend.as(Caller.program, { connection: { unsentBytes: 0 } })
      const all = [scan, { ...scan, limit: 2 }, scan].map((range) => Effect.isSuccess(keys.run(range)))
      assert.deepStrictEqual(yield* Effect.all(all, { concurrency: 3 }), [true, false, true])
    }))
})

describe("the budget", () => {
  it.live("refuses calls while batch connections fill it, and gets their memory back", () =>
    Effect.gen(function*() {
      const { backend: { budget }, run, start } = yield* open()
      const large = { ...put, value: new Uint8Array(Limits.inflightFloorBytes) }
      const connection = new Account()
      budget.hold(connection, Limits.inflightBytesTotalMax - 1)
      const calls = yield* Effect.forEach([large, kinds.transaction, kinds.get], (operation) => start(operation))
      assert.isFalse(budget.mayRead(connection))
      assert.deepStrictEqual(yield* Fiber.joinAll(calls), ["done", "Busy", "Busy"])
      yield* Effect.repeat(Effect.yieldNow, { until: () => budget.mayRead(connection) })
      assert.strictEqual(yield* run(large), "done")
    }))
})

const reasonOf = (call: Effect.Effect<unknown, BackendError>): Effect.Effect<string> =>
  Effect.match(call, { onFailure: ({ reason }) => reason, onSuccess: () => "done" })

const ofRoot = ({ maintenance, members, users }: Calls): ReadonlyArray<Effect.Effect<unknown, BackendError>> => [
  members.join({
    name: "b",
    id: Option.none(),
    peerAddress: "b:1",
    clientAddress: "",
    learnerOnly: false,
    witness: false
  }),
  members.reserve({ peerAddress: "b:1", learnerOnly: false }),
  members.leave("a", false),
  members.promote("a", false),
  members.update("a", {}),
  members.transferLeader(Option.none()),
  maintenance.settings({ historyRevisions: 1 }),
  maintenance.compact(Option.some(1)),
  maintenance.skipTo(1),
  maintenance.erase(1),
  maintenance.raiseAlarm({ kind: "NoSpace", member: "0000000000000001" }),
  maintenance.disarm({ kind: "NoSpace", member: "0000000000000001" }),
  maintenance.hash(Option.none()),
  Stream.runDrain(maintenance.backup()),
  users.list(),
  Stream.runDrain(users.listInParts()),
  users.change({ _tag: "AddRole", role: "r" })
]

const ofLogin = ({ leases, maintenance, members, sessions }: Calls): ReturnType<typeof ofRoot> => [
  members.list(true),
  maintenance.status(),
  maintenance.settings({}),
  maintenance.alarms(),
  leases.renew([1]),
  leases.look(1, Bytes.empty),
  leases.list(0),
  sessions.open()
]

const reasonsOf = (calls: ReturnType<typeof ofRoot>): Effect.Effect<ReadonlyArray<string>> =>
  Effect.map(Effect.forEach(calls, reasonOf), (reasons) => [...new Set(reasons)])

describe("rights", () => {
  const accounts: Accounts = {
    present: () => undefined,
    confirm: () => Effect.void,
    denialOf: (caller, needs) =>
      Effect.succeed(caller === "" || (caller === "ann" && needs === "root") ? "no" : undefined),
    change: () => Effect.succeed("UserNotFound")
  }

  it.live("are checked before any work", () =>
    Effect.gen(function*() {
      const backend = yield* backendOver({ accounts })
      const [ann, anonymous] = [backend.as(user("ann")), backend.as(Caller.anonymous)]
      assert.deepStrictEqual(yield* reasonsOf(ofRoot(ann)), ["PermissionDenied"])
      assert.notInclude(yield* reasonsOf(ofLogin(ann)), "PermissionDenied")
      assert.deepStrictEqual(yield* reasonsOf([...ofRoot(anonymous), ...ofLogin(anonymous)]), ["Unauthenticated"])
    }))

  it.live("leave errors their exact reason", () =>
    Effect.gen(function*() {
      const compact = () => Effect.succeed({ _tag: "Invalid", reason: "FutureRevision", message: "" } as const)
      const { maintenance, users } = (yield* backendOver({ accounts, compact })).as(user("root"))
      assert.strictEqual(yield* reasonOf(maintenance.compact(Option.some(9))), "FutureRevision")
      assert.strictEqual(yield* reasonOf(users.change({ _tag: "DeleteUser", user: "bob" })), "UserNotFound")
    }))
})

it.live("a store with only reads and writes refuses all other calls with a reason", () =>
  Effect.gen(function*() {
    const calls = (yield* backendOver({})).as(Caller.program)
    const others = [Effect.scoped(calls.watches.open()), calls.locks.tryTake({ name: key, lease: 1, value: key })]
    assert.deepStrictEqual(yield* reasonsOf([...ofRoot(calls), ...ofLogin(calls), ...others]), ["Witness"])
    assert.strictEqual(yield* reasonOf(calls.leases.grant(5000)), "Unsupported")
  }))
