/** Members whose data differs although nothing is damaged. */
import { Configuration } from "@dkv/raft"
import { Control } from "@dkv/transport"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, Option } from "effect"
import { TestClock } from "effect/testing"
import * as ControlMessage from "../../src/control/ControlMessage.ts"
import * as Limits from "../../src/Limits.ts"
import * as StateComparison from "../../src/repair/StateComparison.ts"
import { makeFaultyDisk } from "@dkv/fixtures/Disks"
import { isUp, listOf, makeWorld, type Running, services, stop } from "@dkv/fixtures/Members"
import { passing, until } from "@dkv/fixtures/VirtualTime"

const bytes = (text: string) => new TextEncoder().encode(text)

/** Members with some keys, of which one then gets a wrong value of `k7`. */
const different = Effect.fnUntraced(function*(names: ReadonlyArray<string>, which: "leader" | "follower") {
  const { start } = yield* makeWorld
  const disks = yield* Effect.forEach(names, () => makeFaultyDisk)
  const startAt = (at: number) => start(names[at]!, listOf(names), { disk: disks[at]! })
  const members = yield* Effect.forEach(names, (_, at) => startAt(at))
  for (const member of members) yield* until(isUp(member))
  const { kv } = yield* services(members[0]!)
  const ops = Array.from({ length: 20 }, (_, at) => ({ _tag: "Put", key: bytes(`k${at}`), value: bytes("5") }) as const)
  yield* passing(kv.write(ops, { timeoutMillis: 5000 }))
  yield* TestClock.adjust("2 seconds")
  const at = which === "leader" ? 0 : names.length - 1
  yield* stop(members[at]!)
  // The leader ends a round of comparisons, and rests. So it does not repair the member before the test has begun.
  yield* TestClock.adjust(3 * Limits.comparisonMillis)
  disks[at]!.falsify("k7")
  members[at] = yield* startAt(at)
  yield* until(isUp(members[at]!))
  assert.strictEqual(yield* valueAt(members[at]!), "4")
  if (which === "leader") {
    const { client, dkv } = yield* services(members[at]!)
    const isLeader = Effect.map(dkv.status, ({ role }) => role === "Leader")
    yield* until(Effect.map(dkv.status, ({ leader }) => Option.isSome(leader)))
    // It may find its difference at once, and then leads for only a moment.
    if (!(yield* isLeader)) yield* passing(client.transferLeader(Option.some(names[at]!)))
  }
  return { members, disks, startAt }
})

const valueAt = (member: Running) =>
  Effect.gen(function*() {
    const { kv } = yield* services(member)
    const op = { key: bytes("k7"), end: new Uint8Array(0), limit: 1, reverse: false }
    const [result] = yield* passing(kv.read([op], { consistency: "stale", timeoutMillis: 1000 }))
    return result?._tag === "Range" ? new TextDecoder().decode(result.kvs[0]?.value) : result?.reason
  })

/** A leader compares with members that answer with these hashes, or are `silent`. Each comparison takes `millis`. Returns what it does. */
const comparing = Effect.fnUntraced(function*(
  hashes: Readonly<Record<string, string>>,
  voters: ReadonlyArray<string>,
  millis = 0,
  to = bytes("z")
) {
  const comparisons = { count: 0 }
  const replaced: Array<string> = []
  let differing: ReadonlyArray<string> = []
  const ids = Object.keys(hashes)
  const members = ids.map((id) => ({ id, name: id, peerAddress: id, witness: false }))
  const configuration = { ...Configuration.empty, members, voters }
  const status = Effect.succeed({ configuration, role: "Leader", level: 2 })
  const self = {
    record: () => ({ clusterId: Option.some("c"), memberId: ids[0]! }),
    addresses: { addressOf: () => undefined },
    differing: () => differing,
    setDiffering: (names: ReadonlyArray<string>) => void (differing = names)
  }
  const state = {
    hash: () => Effect.succeedNone,
    next: (from: Uint8Array) => {
      comparisons.count++
      return Effect.delay(Effect.succeedSome({ from, to, revision: 1, hash: hashes[ids[0]!]! }), millis)
    },
    replace: () => Effect.sync(() => void replaced.push(ids[0]!))
  }
  const control = {
    call: (memberId: string, request: Uint8Array) =>
      hashes[memberId] === "silent" ?
        Effect.delay(Effect.fail({ message: "no answer" }), Limits.comparisonTimeoutMillis) :
        Effect.map(
          Effect.orDie(ControlMessage.decodeRequest(request)),
          ({ _tag }) => {
            if (_tag === "Replace") replaced.push(memberId)
            return ControlMessage.encodeAnswer(
              _tag === "Replace" ? ControlMessage.accepted : { _tag: "Compared", memberId, hash: hashes[memberId]! }
            )
          }
        )
  }
  yield* Effect.forkScoped(
    StateComparison.run(self as any, { id: ids[0]!, status } as any, state).pipe(
      Effect.provideService(Control.Control, control as any)
    )
  )
  yield* TestClock.adjust("1 second")
  return { replaced, differing, latest: () => differing, comparisons }
})

describe("the comparison of data", () => {
  it.effect("rests longer when a comparison takes longer", () =>
    Effect.gen(function*() {
      const idle = yield* comparing({ a: "1", b: "1" }, ["a", "b"])
      const busy = yield* comparing({ a: "1", b: "1" }, ["a", "b"], 200)
      yield* TestClock.adjust("100 seconds")
      assert.isAtLeast(idle.comparisons.count, 100)
      assert.isAtMost(busy.comparisons.count, 11)
    }))
})

describe("a member that does not answer", () => {
  it.effect("does not delay the comparison of the others", () =>
    Effect.gen(function*() {
      const { comparisons } = yield* comparing({ a: "1", b: "1", c: "silent" }, ["a", "b", "c"])
      yield* TestClock.adjust("100 seconds")
      assert.isAtLeast(comparisons.count, 10)
    }))

  it.effect("keeps the names of others only as long as it is one of them", () =>
    Effect.gen(function*() {
      const hashes = { a: "1", b: "2", c: "silent" }
      const { latest } = yield* comparing(hashes, ["a", "b", "c"], 0, new Uint8Array(1))
      yield* TestClock.adjust("30 seconds")
      assert.deepStrictEqual(latest(), ["a", "b"])
      hashes.b = "silent"
      yield* TestClock.adjust("2 minutes")
      assert.deepStrictEqual(latest(), ["a", "b"])
      hashes.b = "1"
      yield* TestClock.adjust("2 minutes")
      assert.deepStrictEqual(latest(), [])
    }))

  it.effect("is named if the data of the others differs, and a majority decides when it is back", () =>
    Effect.gen(function*() {
      const logged: Array<string> = []
      const logger = Logger.make(({ message }) => void logged.push(String(message)))
      const hashes = { a: "1", b: "2", c: "silent" }
      const { latest, replaced } = yield* Effect.provide(
        comparing(hashes, ["a", "b", "c"]),
        Logger.layer([logger])
      )
      yield* TestClock.adjust("10 seconds")
      assert.deepStrictEqual(latest(), ["a", "b"])
      assert.match(logged.join(), /start c, so that a majority can decide/)
      hashes.c = "1"
      yield* TestClock.adjust("30 seconds")
      assert.include(replaced, "b")
    }))
})

describe("which data is right", () => {
  it.effect("is decided by a majority of all members with data and of the voters", () =>
    Effect.gen(function*() {
      const voters = ["a", "b", "c"]
      const ask = (...hashes: ReadonlyArray<string>) =>
        comparing(Object.fromEntries(hashes.map((hash, at) => ["abcdefg"[at]!, hash])), voters)
      assert.deepInclude(yield* ask("1", "1", "2"), { replaced: ["c"], differing: [] })
      assert.deepInclude(yield* ask("1", "1", "1", "2", "2"), { replaced: ["d", "e"], differing: [] })
      // The learners got their data from a.
      const all = ["a", "d", "e", "b", "c"]
      assert.deepInclude(yield* ask("1", "2", "2", "1", "1"), { replaced: [], differing: all })
    }))

  it.effect("a leader with wrong data tells the other wrong members first, and then gives up leadership", () =>
    Effect.gen(function*() {
      const voters = ["a", "b", "c", "d", "e"]
      const { replaced } = yield* comparing({ a: "2", b: "1", c: "1", d: "1", e: "3" }, voters)
      assert.deepStrictEqual(replaced, ["e", "a"])
    }))
})

describe("a member with other data than the majority", () => {
  for (const which of ["follower", "leader"] as const) {
    it.effect(`gets a new state, as a ${which}`, () =>
      Effect.gen(function*() {
        const { members } = yield* different(["dkv-0", "dkv-1", "dkv-2"], which)
        const wrong = members[which === "leader" ? 0 : 2]!
        yield* until(Effect.map(Effect.orElseSucceed(valueAt(wrong), () => ""), (value) => value === "5"))
        yield* TestClock.adjust("30 seconds")
        for (const member of members) assert.strictEqual(yield* valueAt(member), "5")
      }))
  }

  it.effect("gets one if its own cannot be read, before a client asks for it", () =>
    Effect.gen(function*() {
      const { start } = yield* makeWorld
      const names = ["dkv-0", "dkv-1", "dkv-2"]
      const disks = yield* Effect.forEach(names, () => makeFaultyDisk)
      const members = yield* Effect.forEach(names, (name, at) => start(name, listOf(names), { disk: disks[at]! }))
      for (const member of members) yield* until(isUp(member))
      const { kv } = yield* services(members[0]!)
      yield* passing(kv.write([{ _tag: "Put", key: bytes("k7"), value: bytes("5") }], { timeoutMillis: 5000 }))
      yield* TestClock.adjust("2 seconds")
      for (const disk of disks.slice(1)) {
        disk.damageState("reads")
        yield* TestClock.adjust("60 seconds")
        assert.isFalse(disk.isDamaged())
      }
    }))

  it.effect("is only named if no majority agrees", () =>
    Effect.gen(function*() {
      const { disks, members, startAt } = yield* different(["dkv-0", "dkv-1"], "follower")
      const differing = Effect.gen(function*() {
        const found = yield* Effect.forEach(
          members,
          (member) => Effect.flatMap(services(member), ({ client }) => passing(Effect.orDie(client.status)))
        )
        return found.flatMap((status) => status.differing ?? [])
      })
      yield* until(Effect.map(differing, (names) => names.length > 0))
      assert.deepStrictEqual([...yield* differing].sort(), ["dkv-0", "dkv-1"])
      yield* TestClock.adjust("60 seconds")
      assert.deepStrictEqual([yield* valueAt(members[0]!), yield* valueAt(members[1]!)], ["5", "4"])
      // what the log advises
      yield* stop(members[1]!)
      disks[1]!.loseState()
      members[1] = yield* startAt(1)
      yield* until(isUp(members[1]!))
      yield* until(Effect.map(Effect.orElseSucceed(valueAt(members[1]!), () => ""), (value) => value === "5"))
      yield* until(Effect.map(differing, (names) => names.length === 0))
    }))
})
