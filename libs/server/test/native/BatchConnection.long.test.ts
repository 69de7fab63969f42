import type { Kv } from "@dkv/kv"
import { BatchReply, BatchRequest, Bytes, Frame, Limits as WireLimits } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Limits as RaftLimits } from "@dkv/raft"
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect, Queue } from "effect"
import type { NonEmptyReadonlyArray } from "effect/Array"
import type { Socket } from "effect/socket"
import { TestClock } from "effect/testing"
import * as Caller from "../../src/auth/Caller.ts"
import { connectionShare } from "../../src/backend/memory/AnswerQueue.ts"
import * as Demand from "../../src/backend/memory/Demand.ts"
import { transactionOf } from "../../src/backend/keys/Keys.ts"
import { BatchConnection } from "../../src/native/BatchConnection.ts"
import { Account, MemoryBudget } from "../../src/backend/memory/MemoryBudget.ts"
import * as Limits from "../../src/Limits.ts"
import { backendOver, occupy } from "../Backends.ts"

const mebi = 1024 * 1024

type Chunks = NonEmptyReadonlyArray<Uint8Array>

/** The bytes that the client reads at once. */
const scansMax = Demand.heavyBytesMax / Limits.answerBytesMax
const largeGroupsMax = 4
/** The result of a large scan with little room. */
const cut = Effect.succeed<ReadonlyArray<Kv.RangeResult>>([{ _tag: "Range", revision: 1, kvs: [], more: true }])

const gulp = 1024 * 1024

/** A connection whose client is the test. After each read, the client waits for `taken`. */
const connect = Effect.fnUntraced(function*(kv: Partial<Kv.Kv["Service"]>, options: {
  readonly intake?: MemoryBudget
  readonly taken?: Effect.Effect<void>
} = {}) {
  const intake = options.intake ?? new MemoryBudget()
  const input = yield* Queue.unbounded<Chunks>()
  const replies = new Map<number, ReadonlyArray<Operation.Result>>()
  const decoder = new Frame.Decoder(WireLimits.replyBytesMax)
  const notices: Array<string> = []
  const take = (bytes: Uint8Array) =>
    Effect.suspend(() => {
      decoder.push(bytes, (frame) => {
        const reply = BatchReply.decode(frame)
        if ("code" in reply) notices.push(reply.code)
        else replies.set(reply.id, reply.results)
      })
      return options.taken ?? Effect.void
    })
  const writeAll = (chunks: ReadonlyArray<Uint8Array | string>) => {
    const bytes = Buffer.concat(chunks as ReadonlyArray<Uint8Array>)
    const gulps = Array.from(
      { length: Math.ceil(bytes.length / gulp) },
      (_, each) => bytes.subarray(each * gulp, (each + 1) * gulp)
    )
    return Effect.forEach(gulps, take, { discard: true })
  }
  const writer: Socket.Writer = { write: (chunk) => writeAll([chunk as Uint8Array]), writeAll }
  const connection = new BatchConnection(
    (yield* backendOver(kv)).as(Caller.program).batches,
    intake,
    yield* Effect.context<never>(),
    yield* Effect.scope
  )
  yield* Effect.forkScoped(connection.run(Queue.take(input), writer), { startImmediately: true })
  const send = (...chunks: Array<Uint8Array>) => Queue.offerUnsafe(input, [Buffer.concat(chunks)])
  return { connection, intake, notices, replies, send, writer }
})

const until = (done: () => boolean): Effect.Effect<void> =>
  Effect.suspend(() => done() ? Effect.void : Effect.andThen(Effect.yieldNow, until(done)))

const settled = Effect.repeat(Effect.yieldNow, { times: 200 })

const batch = (
  id: number,
  operations: ReadonlyArray<Operation.Operation>,
  consistency: Operation.Consistency = "linearizable"
): Uint8Array => BatchRequest.encode({ id, consistency, timeoutMillis: 1000, operations })

const put = (bytes: number): Operation.Operation => ({
  _tag: "Put",
  key: Bytes.utf8("k"),
  value: new Uint8Array(bytes)
})
const get: Operation.Operation = { _tag: "Range", key: Bytes.utf8("k"), end: Bytes.empty, limit: 0, reverse: false }
const scan: Operation.Operation = { ...get, end: Bytes.utf8("z") }

/** Answers of 4 MiB each, at most four in one call, like the real service. */
const bounded = (calls: Array<number>): Partial<Kv.Kv["Service"]> => ({
  read: (ops) =>
    Effect.sync(() => {
      calls.push(ops.length)
      return ops.map(({ key }, place): Kv.RangeResult =>
        place >= 4
          ? { _tag: "Invalid", reason: "AnswerTooLarge", message: "too large" }
          : {
            _tag: "Range",
            revision: 2,
            more: false,
            kvs: [{
              key,
              value: new Uint8Array(4 * mebi - 100).fill(7),
              createRevision: 2,
              modRevision: 2,
              version: 1,
              lease: 0
            }]
          }
      )
    })
})

/**
 * Answers of `valueBytes` each, as many as there is room for. Records the number of operations and the room of each
 * call.
 */
const sized = (valueBytes: number, calls: Array<readonly [count: number, room: number | undefined]>) => ({
  read: (ops, { answerBytesMax }) =>
    Effect.sync(() => {
      calls.push([ops.length, answerBytesMax])
      let left = answerBytesMax ?? Infinity
      return ops.map(({ key }): Kv.RangeResult => {
        left -= valueBytes
        return left < 0 ? { _tag: "Invalid", reason: "AnswerTooLarge", message: "too large" } : {
          _tag: "Range",
          revision: 2,
          more: false,
          kvs: [{ key, value: new Uint8Array(valueBytes), createRevision: 2, modRevision: 2, version: 1, lease: 0 }]
        }
      })
    })
} satisfies Partial<Kv.Kv["Service"]>)

const stamped = (id: number, session: number, sequence: number, lowestUnanswered: number): Uint8Array =>
  BatchRequest.encode({
    id,
    consistency: "linearizable",
    timeoutMillis: 1000,
    stamp: { session: { index: session, term: 1 }, lowestUnanswered, runs: [{ sequence, count: 1 }] },
    operations: [put(1)]
  })

describe("a batch connection", () => {
  it.effect("is not stalled while its client reads a long reply slowly, and is when the client stops reading", () =>
    Effect.gen(function*() {
      const taken = yield* Queue.unbounded<void>()
      const { connection, replies, send } = yield* connect(bounded([]), { taken: Queue.take(taken) })
      send(batch(1, [scan]))
      yield* settled
      while (!replies.has(1)) {
        for (let look = 0; look < Limits.stallChecksMax; look++) assert.isFalse(connection.isStalled())
        Queue.offerUnsafe(taken, undefined)
        yield* settled
      }
      for (let look = 0; look < Limits.stallChecksMax; look++) assert.isFalse(connection.isStalled())
      assert.isTrue(connection.isStalled())
    }).pipe(Effect.scoped))

  it.effect("is not stalled with a partial frame while the member does not read it for lack of memory", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const [first, other] = [new Account(), new Account()]
      const { connection, send } = yield* connect({}, { intake })
      const whole = batch(1, [put(mebi)])
      send(whole.subarray(0, mebi / 2))
      yield* settled
      intake.hold(first, Limits.inflightFloorBytes)
      intake.hold(other, Limits.inflightBytesTotalMax)
      intake.enqueue(first)
      send(whole.subarray(mebi / 2, mebi / 2 + 1))
      yield* settled
      for (let look = 0; look < 20; look++) assert.isFalse(connection.isStalled())
      intake.forget(other)
      for (let look = 1; look < Limits.stallChecksMax; look++) connection.isStalled()
      assert.isTrue(connection.isStalled())
    }).pipe(Effect.scoped))

  it.effect("is stalled when its client stops within a frame, even if others have filled the memory since", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const { connection, send } = yield* connect({}, { intake })
      send(batch(1, [put(mebi)]).subarray(0, mebi / 2))
      yield* settled
      intake.hold(new Account(), Limits.inflightBytesTotalMax)
      for (let look = 1; look < Limits.stallChecksMax; look++) assert.isFalse(connection.isStalled())
      assert.isTrue(connection.isStalled())
    }).pipe(Effect.scoped))

  it.effect("that ends during a reply sends the whole reply, then the reason, and nothing more", () =>
    Effect.gen(function*() {
      const taken = yield* Queue.unbounded<void>()
      const { connection, notices, replies, send, writer } = yield* connect(bounded([]), { taken: Queue.take(taken) })
      send(batch(1, [scan]))
      yield* settled
      assert.isFalse(replies.has(1))
      yield* Effect.forkChild(connection.notify(writer, "Stalled", ""), { startImmediately: true })
      send(batch(2, [get]))
      for (let count = 0; count < 40; count++) Queue.offerUnsafe(taken, undefined)
      yield* settled
      const { kvs } = replies.get(1)![0] as Kv.RangeResult & { readonly _tag: "Range" }
      assert.strictEqual(kvs[0]!.value.length, 4 * mebi - 100)
      assert.isTrue(kvs[0]!.value.every((byte) => byte === 7))
      assert.deepStrictEqual(notices, ["Stalled"])
      assert.isFalse(replies.has(2))
    }).pipe(Effect.scoped))

  it.effect("joins only writes of the same client session into one group", () =>
    Effect.gen(function*() {
      const groups: Array<string> = []
      const { replies, send } = yield* connect({
        write: (ops, { session }) => {
          const runs = session?.runs.map(({ count, sequence }) => `${sequence}+${count}`).join(",")
          groups.push(session === undefined ? "none" : `${session.session.index}/${session.lowestUnanswered}: ${runs}`)
          return Effect.succeed(ops.map(() => ({ _tag: "Put", revision: 2 })))
        }
      })
      send(stamped(1, 5, 1, 1), stamped(2, 5, 4, 2), stamped(3, 6, 1, 1), batch(4, [put(1)]), stamped(5, 5, 5, 3))
      yield* until(() => replies.size === 5)
      assert.deepStrictEqual(groups, ["5/1: 1+1,4+1", "6/1: 1+1", "none", "5/3: 5+1"])
    }))

  it.effect("reduces a longer timeout to the limit", () =>
    Effect.gen(function*() {
      const given: Array<number> = []
      const { replies, send } = yield* connect({
        write: (ops, { timeoutMillis }) => {
          given.push(timeoutMillis)
          return Effect.succeed(ops.map(() => ({ _tag: "Put", revision: 2 })))
        },
        read: (ops, { timeoutMillis }) => {
          given.push(timeoutMillis)
          return Effect.succeed(ops.map(() => ({ _tag: "Range", revision: 2, kvs: [], more: false })))
        }
      })
      const timeoutMillis = WireLimits.timeoutMillisMax
      send(BatchRequest.encode({ id: 1, consistency: "linearizable", timeoutMillis, operations: [put(1), get] }))
      send(BatchRequest.encode({ id: 2, consistency: "stale", timeoutMillis, operations: [scan] }))
      yield* until(() => replies.size === 2)
      assert.deepStrictEqual(given, [1, 2, 3].map(() => Limits.batchTimeoutMillisMax))
    }).pipe(Effect.scoped))

  it.effect("reads with the smallest staleness bound of a group", () =>
    Effect.gen(function*() {
      const asked: Array<Operation.Consistency> = []
      const { replies, send } = yield* connect({
        read: (ops, { consistency }) => {
          asked.push(consistency)
          return Effect.succeed(ops.map(() => ({ _tag: "Range", revision: 2, kvs: [], more: false })))
        }
      })
      send(batch(1, [get], { maxStalenessMillis: 500 }), batch(2, [get]), batch(3, [get], { maxStalenessMillis: 200 }))
      yield* until(() => replies.size === 3)
      assert.deepStrictEqual(asked, ["linearizable", { maxStalenessMillis: 200 }])
    }))

  it.effect("divides batches that arrive together into groups within raft's limits, in order", () =>
    Effect.gen(function*() {
      const groups: Array<ReadonlyArray<number>> = []
      const { replies, send } = yield* connect({
        write: (ops) => {
          groups.push(ops.map((op) => op._tag === "Put" ? op.value.length : 0))
          return Effect.succeed(ops.map(() => ({ _tag: "Put", revision: 2 })))
        }
      })
      const sizes = [mebi, mebi + 1, mebi + 2]
      send(...Array.from({ length: 8 }, (_, each) => batch(each + 1, sizes.map((size) => put(size + each)))))
      yield* until(() => replies.size === 8)
      for (const group of groups) {
        assert.isAtMost(group.reduce((sum, size) => sum + size + 64, 0), RaftLimits.groupBytesMax)
      }
      assert.deepStrictEqual(
        groups.flat(),
        Array.from({ length: 8 }, (_, each) => sizes.map((size) => size + each)).flat()
      )
      assert.strictEqual(groups.length, 4)
    }).pipe(Effect.scoped))

  it.effect("repeats the read of batches that had no room beside others", () =>
    Effect.gen(function*() {
      const calls: Array<number> = []
      const { replies, send } = yield* connect(bounded(calls))
      send(...Array.from({ length: 10 }, (_, each) => batch(each + 1, [scan])))
      yield* until(() => replies.size === 10)
      assert.deepStrictEqual(calls, [10, 6, 2])
      for (const results of replies.values()) assert.strictEqual(results[0]!._tag, "Range")
    }).pipe(Effect.scoped))

  it.effect("returns AnswerTooLarge for a batch that is too large alone", () =>
    Effect.gen(function*() {
      const calls: Array<number> = []
      const { replies, send } = yield* connect(bounded(calls))
      send(batch(1, [scan, scan, scan, scan, scan, scan]), batch(2, [scan]))
      yield* until(() => replies.size === 2)
      assert.deepStrictEqual(calls, [7, 1])
      const tags = replies.get(1)!.map((result) => "reason" in result ? result.reason : result._tag)
      assert.strictEqual(tags[0], "Range")
      assert.strictEqual(tags[5], "AnswerTooLarge")
      assert.strictEqual(replies.get(2)![0]!._tag, "Range")
    }).pipe(Effect.scoped))

  it.effect("stops reading requests while the client does not read its replies", () =>
    Effect.gen(function*() {
      const calls: Array<number> = []
      const gate = yield* Deferred.make<void>()
      const { replies, send } = yield* connect(bounded(calls), { taken: Deferred.await(gate) })
      send(...Array.from({ length: 40 }, (_, each) => batch(each + 1, [scan])))
      yield* settled
      assert.isAtMost(calls.length, 2)
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => replies.size === 40)
    }).pipe(Effect.scoped))

  it.effect("reads keys at once if there is room for their answers, and otherwise in turn", () =>
    Effect.gen(function*() {
      const calls: Array<readonly [number, number | undefined]> = []
      const { replies, send } = yield* connect(sized(mebi, calls))
      send(batch(1, [get, get]), batch(2, [get, get, get]), batch(3, [get]))
      yield* until(() => replies.size === 3)
      assert.deepStrictEqual(calls, [[6, Limits.answerBytesMax], [4, undefined]])
      for (const results of replies.values()) assert.isTrue(results.every(({ _tag }) => _tag === "Range"))
    }).pipe(Effect.scoped))

  it.effect("reserves room for the answers of reads in progress, and releases all of it", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const gate = yield* Deferred.make<void>()
      const { read } = sized(100, [])
      const { replies, send } = yield* connect(
        { read: (...asked) => Effect.andThen(Deferred.await(gate), read(...asked)) },
        { intake }
      )
      const before = intake.answers.allowance(undefined)
      for (let id = 1; id <= 40; id++) {
        send(batch(id, [get]))
        yield* settled
      }
      assert.isBelow(intake.answers.allowance(undefined), before * 0.9)
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => replies.size === 40)
      yield* settled
      assert.strictEqual(intake.answers.allowance(undefined), before)
    }).pipe(Effect.scoped))

  it.effect("delays large answers while other clients do not read theirs, and sends small ones", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const other = new Account()
      intake.hold(other, Limits.inflightBytesTotalMax)
      intake.owe(other, Demand.lightBytesMax)
      const calls: Array<readonly [number, number | undefined]> = []
      const large = yield* connect(sized(mebi, calls), { intake })
      const small = yield* connect(sized(100, []), { intake })
      large.send(batch(1, [get]))
      small.send(batch(1, [get]))
      yield* until(() => small.replies.has(1))
      yield* settled
      assert.deepStrictEqual(calls, [[1, Limits.answerBytesMin]])
      intake.forget(other)
      yield* until(() => large.replies.has(1))
      assert.strictEqual(large.replies.get(1)![0]!._tag, "Range")
    }).pipe(Effect.scoped))

  it.effect("counts unread replies until the client has read them or disconnects", () =>
    Effect.gen(function*() {
      const owed: Array<number> = []
      class Watched extends MemoryBudget {
        override owe(account: Account, bytes: number): void {
          super.owe(account, bytes)
          owed.push(bytes)
        }
      }
      const taken = yield* Queue.unbounded<void>()
      const { connection, replies, send } = yield* connect(sized(mebi, []), {
        intake: new Watched(),
        taken: Queue.take(taken)
      })
      send(batch(1, [get]))
      yield* until(() => owed.at(-1)! > mebi)
      for (let count = 0; count < 3; count++) Queue.offerUnsafe(taken, undefined)
      yield* until(() => replies.has(1) && owed.at(-1) === 0)
      send(batch(2, [get]))
      yield* until(() => owed.at(-1)! > mebi)
      connection.end()
      assert.strictEqual(owed.at(-1), 0)
    }).pipe(Effect.scoped))

  it.effect("limits the scans that run at once over all connections, and not the other reads", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const gate = yield* Deferred.make<void>()
      let running = 0
      let most = 0
      const kv: Partial<Kv.Kv["Service"]> = {
        read: (ops, { answerBytesMax, consistency }) =>
          Effect.suspend(() => {
            const results = ops.map((): Kv.RangeResult => ({ _tag: "Range", revision: 1, kvs: [], more: false }))
            if (ops[0]!.end.length === 0 || consistency === "stale") return Effect.succeed(results)
            if (answerBytesMax !== undefined) return cut
            most = Math.max(most, ++running)
            return Effect.map(Deferred.await(gate), () => {
              running--
              return results
            })
          })
      }
      const peers = yield* Effect.forEach(Array.from({ length: 40 }), () => connect(kv, { intake }))
      for (const { send } of peers) {
        send(batch(1, [scan]))
        send(batch(2, [get]))
        send(batch(3, [scan], "stale"))
      }
      yield* until(() => peers.every(({ replies }) => replies.has(2) && replies.has(3)))
      assert.strictEqual(running, scansMax)
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => peers.every(({ replies }) => replies.has(1)))
      assert.strictEqual(most, scansMax)
    }).pipe(Effect.scoped))

  it.effect("limits the transactions that return keys and run at once, and not the others", () =>
    Effect.gen(function*() {
      const gate = yield* Deferred.make<void>()
      const running: Array<number> = []
      const done = (): Operation.TransactionResult => ({
        _tag: "Transaction",
        revision: 1,
        succeeded: true,
        results: []
      })
      const kv: Partial<Kv.Kv["Service"]> = {
        transact: (transactions) => {
          if (transactions[0]!.success[0]!._tag === "Put") return Effect.succeed(transactions.map(done))
          running.push(transactions.length)
          return Effect.as(Deferred.await(gate), transactions.map(done))
        }
      }
      const { replies, send } = yield* connect(kv)
      const transaction = (step: Operation.Operation): Operation.Operation =>
        ({ _tag: "Transaction", conditions: [], success: [step], failure: [put(1)] }) as Operation.Transaction
      const count = 4 * (largeGroupsMax + 3)
      const ids = Array.from({ length: count }, (_, at) => at + 1)
      send(...ids.map((id) => batch(id, [transaction(get)])), batch(count + 1, [transaction(put(1))]))
      yield* settled
      assert.deepStrictEqual(running, Array.from({ length: largeGroupsMax }, () => 4))
      assert.deepStrictEqual([...replies.keys()], [count + 1])
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => replies.size === count + 1)
      assert.strictEqual(running.reduce((sum, each) => sum + each, 0), count)
      const tooMany = Array.from({ length: Limits.rangeTransactionsMax + 1 }, () => transaction(get))
      send(batch(count + 2, tooMany))
      yield* until(() => replies.has(count + 2))
      assert.deepInclude(replies.get(count + 2)![0], { _tag: "Failed", reason: "AnswerTooLarge" })
    }).pipe(Effect.scoped))

  it.effect("divides a batch whose results may not fit into the answer of a leader, with their numbers in the session", () =>
    Effect.gen(function*() {
      const groups: Array<ReadonlyArray<Operation.Run> | undefined> = []
      const { intake, replies, send } = yield* connect({
        ...sized(1, []),
        transact: (all, { session }) => {
          groups.push(session?.runs)
          const revision = session!.runs[0]!.sequence
          return Effect.succeed(all.map(() => ({ _tag: "Transaction", revision, succeeded: true, results: [] })))
        }
      })
      const reading = transactionOf({ success: [scan as Operation.Range] })
      const stamp = { session: { index: 1, term: 1 }, lowestUnanswered: 1, runs: [{ sequence: 7, count: 2 }] }
      const operations = [reading, get, reading]
      send(BatchRequest.encode({ id: 1, consistency: "stale", timeoutMillis: 1000, stamp, operations }))
      yield* until(() => replies.has(1))
      assert.deepStrictEqual(groups, [[{ sequence: 7, count: 1 }], [{ sequence: 8, count: 1 }]])
      assert.deepStrictEqual(replies.get(1)!.map((result) => "revision" in result && result.revision), [7, 2, 8])
      yield* until(() => intake.bytes === 0)
    }).pipe(Effect.scoped))

  it.effect("starts transactions with small results at once while there is room for all of those", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      yield* occupy(intake, Demand.changes(Infinity))
      const gate = yield* Deferred.make<void>()
      let started = 0
      const { replies, send } = yield* connect(
        {
          transact: (all) => {
            started += all.length
            const done = { _tag: "Transaction", revision: 1, succeeded: true, results: [] } as const
            return Effect.as(Deferred.await(gate), all.map(() => done))
          }
        },
        { intake }
      )
      const bare = transactionOf({
        success: [{ ...scan as Operation.Range, limit: 1, details: { keysOnly: true } }],
        failure: [put(1) as Operation.Step]
      })
      const full = Array.from({ length: 500 }, () => bare)
      const fitting = Math.ceil(Demand.lightBytesMax * connectionShare / (500 * BatchReply.answerBound(bare)))
      send(...Array.from({ length: fitting + 1 }, (_, at) => batch(at + 1, full)))
      yield* settled
      assert.strictEqual(started, fitting * 500)
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => replies.size === fitting + 1)
      send(batch(100, full))
      yield* until(() => replies.has(100))
    }).pipe(Effect.scoped))

  it.effect("reads keys and short ranges while the scans that came with them wait for a turn", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      yield* occupy(intake, Demand.trials.linearizable)
      yield* occupy(intake, Demand.reads.scan.linearizable)
      const { replies, send } = yield* connect(sized(1, []), { intake })
      send(batch(1, [scan]), batch(2, [get]), batch(3, [{ ...scan as Operation.Range, limit: 1 }]))
      yield* settled
      assert.deepStrictEqual([...replies.keys()].sort(), [2, 3])
    }).pipe(Effect.scoped))

  it.effect("fails scans that wait for a turn until their timeout, and runs later ones", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const gate = yield* Deferred.make<void>()
      let calls = 0
      const kv: Partial<Kv.Kv["Service"]> = {
        read: (ops, { answerBytesMax }) => {
          if (answerBytesMax !== undefined) return cut
          calls++
          return Effect.as(
            Deferred.await(gate),
            ops.map((): Kv.RangeResult => ({ _tag: "Range", revision: 1, kvs: [], more: false }))
          )
        }
      }
      const peers = yield* Effect.forEach(Array.from({ length: 40 }), () => connect(kv, { intake }))
      for (const { send } of peers) send(batch(1, [scan]))
      yield* until(() => calls === scansMax)
      yield* TestClock.adjust(1000)
      const late = peers.filter(({ replies }) => replies.has(1))
      assert.strictEqual(late.length, 40 - scansMax)
      for (const { replies } of late) assert.deepInclude(replies.get(1)![0]!, { _tag: "Failed", reason: "Busy" })
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => peers.every(({ replies }) => replies.has(1)))
      for (const { send } of peers) send(batch(2, [scan]))
      yield* until(() => peers.every(({ replies }) => replies.get(2)?.[0]?._tag === "Range"))
      assert.strictEqual(calls, scansMax + 40)
    }).pipe(Effect.scoped))

  it.effect("subtracts the time that a scan has waited for its turn from its timeout", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const gate = yield* Deferred.make<void>()
      const given: Array<number> = []
      const kv: Partial<Kv.Kv["Service"]> = {
        read: (ops, { answerBytesMax, timeoutMillis }) => {
          if (answerBytesMax !== undefined) return cut
          given.push(timeoutMillis)
          return Effect.as(
            Deferred.await(gate),
            ops.map((): Kv.RangeResult => ({ _tag: "Range", revision: 1, kvs: [], more: false }))
          )
        }
      }
      const peers = yield* Effect.forEach(
        Array.from({ length: scansMax + 1 }),
        () => connect(kv, { intake })
      )
      for (const { send } of peers) send(batch(1, [scan]))
      yield* until(() => given.length === scansMax)
      yield* TestClock.adjust(400)
      yield* Deferred.succeed(gate, undefined)
      yield* until(() => peers.every(({ replies }) => replies.has(1)))
      assert.deepStrictEqual(given, [...Array.from({ length: scansMax }, () => 1000), 600])
    }).pipe(Effect.scoped))

  it.effect("counts the memory that it holds, with a partial frame, and releases all of it", () =>
    Effect.gen(function*() {
      const held: Array<number> = []
      class Watched extends MemoryBudget {
        override hold(account: Account, bytes: number): void {
          super.hold(account, bytes)
          held.push(bytes)
        }
      }
      const { connection, replies, send } = yield* connect(
        { write: (ops) => Effect.as(Effect.yieldNow, ops.map(() => ({ _tag: "Put", revision: 2 }))) },
        { intake: new Watched() }
      )
      const whole = batch(1, [put(mebi)])
      send(whole.subarray(0, mebi / 2))
      yield* until(() => held.at(-1)! >= mebi / 2 - 4)
      send(whole.subarray(mebi / 2))
      yield* until(() => replies.has(1))
      yield* settled
      assert.isAtLeast(Math.max(...held), mebi)
      assert.strictEqual(held.at(-1), 0)
      send(whole.subarray(0, mebi / 2))
      yield* until(() => held.at(-1)! >= mebi / 2 - 4)
      connection.end()
      assert.strictEqual(held.at(-1), 0)
    }).pipe(Effect.scoped))

  it.effect("is not read while others fill the memory, and finishes its frame afterwards", () =>
    Effect.gen(function*() {
      const intake = new MemoryBudget()
      const [first, other] = [new Account(), new Account()]
      intake.hold(first, Limits.inflightFloorBytes)
      intake.hold(other, Limits.inflightBytesTotalMax)
      intake.enqueue(first)
      const { replies, send } = yield* connect(
        { write: (ops) => Effect.succeed(ops.map(() => ({ _tag: "Put", revision: 2 }))) },
        { intake }
      )
      const whole = batch(1, [put(mebi)])
      send(whole.subarray(0, mebi / 2))
      yield* settled
      send(whole.subarray(mebi / 2))
      yield* settled
      assert.isFalse(replies.has(1))
      intake.answered(first)
      yield* until(() => replies.has(1))
    }).pipe(Effect.scoped))
})
