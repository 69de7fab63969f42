/** What a `Store` promises beyond the cases of libkv, on three members under virtual time. */
import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Option, Stream } from "effect"
import { keysOf, outcomeOf, reading, three, valueOf, virtual } from "@dkv/fixtures/Stores"

const upTo = (count: number): Array<number> => Array.from({ length: count }, (_, at) => at)
const atOnce = { concurrency: "unbounded" } as const

/** The virtual milliseconds that an effect takes. */
const millisOf = Effect.fnUntraced(function*<A, E, R>(effect: Effect.Effect<A, E, R>) {
  const begun = yield* Clock.currentTimeMillis
  yield* effect
  return (yield* Clock.currentTimeMillis) - begun
})

describe("the keys of a Store", () => {
  it.effect("have a growing index, on which one of many atomic calls succeeds", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      const stores = upTo(12).map((at) => members[at % 3]!.store)
      const race = Effect.fnUntraced(function*(calls: ReadonlyArray<Effect.Effect<string>>, lost: string) {
        assert.deepStrictEqual((yield* Effect.all(calls, atOnce)).sort(), [...upTo(11).map(() => lost), "Success"])
      })
      yield* race(stores.map((store) => outcomeOf(store.atomicPut("k", ""))), "KeyExists")
      const first = yield* remote.get("k")
      yield* race(stores.map((store) => outcomeOf(store.atomicPut("k", "", first))), "KeyModified")
      const second = yield* remote.get("k")
      yield* race(stores.map((store) => outcomeOf(store.atomicDelete("k", second))), "KeyNotFound")
      assert.strictEqual(yield* outcomeOf(remote.atomicDelete("k", { lastIndex: 0 })), "KeyNotFound")
      assert.strictEqual(yield* outcomeOf(remote.atomicPut("k", "", { lastIndex: 0 })), "KeyModified")
      yield* remote.put("k", "")
      assert.isAbove(second.lastIndex, first.lastIndex)
      assert.isAbove((yield* remote.get("k")).lastIndex, second.lastIndex)
    }).pipe(virtual))

  it.effect("take null for a previous pair and for options", () =>
    Effect.gen(function*() {
      const { remote } = yield* three()
      yield* remote.atomicPut("d/k", "", null, null)
      yield* remote.put("d/k", "", null)
      assert.lengthOf(yield* remote.list("d", null), 1)
      assert.strictEqual(yield* outcomeOf(remote.atomicDelete("d/k", null)), "PreviousNotSpecified")
      yield* (yield* remote.newLock("lock", null)).lock()
    }).pipe(virtual))

  it.effect("are paths, which are listed in order and deleted by whole segments", () =>
    Effect.gen(function*() {
      const { remote: store } = yield* three()
      for (const key of ["/a/z", "a/b/c", "/ab", "a", "a/b/", "a.b"]) yield* store.put(key, "")
      assert.deepStrictEqual([yield* store.exists("ab"), yield* store.exists("/a")], [true, true])
      assert.strictEqual(keysOf(yield* store.list("/a")), "/a/b /a/b/c /a/z")
      assert.strictEqual(keysOf(yield* store.list("a/", { recursive: false })), "a/b a/z")
      yield* store.deleteTree("/a/")
      assert.strictEqual(keysOf(yield* store.list("/")), "/a.b /ab")
      assert.strictEqual(yield* outcomeOf(store.deleteTree("a")), "KeyNotFound")
      yield* store.deleteTree("/")
      assert.strictEqual(yield* outcomeOf(store.list("/")), "KeyNotFound")
      assert.strictEqual(yield* outcomeOf(store.put("/", "")), "Invalid")
      assert.strictEqual(yield* outcomeOf(Stream.runHead(store.watch("/"))), "Invalid")
    }).pipe(virtual))

  it.effect("end within a second after their time on all members, also under a new leader", () =>
    Effect.gen(function*() {
      const { kill, leader, members, remote, restart } = yield* three()
      const old = yield* leader
      const expires = Effect.fnUntraced(function*(ttl: number, at: number) {
        yield* Effect.sleep(at * 130)
        const key = `${ttl}/${at}`
        yield* remote.atomicPut(key, "", undefined, { ttl })
        const gone = members.filter((_, at) => ttl < 5000 || at !== old)
          .map(({ store }) => millisOf(Stream.runHead(Stream.filter(store.watch(key), Option.isNone))))
        for (const millis of yield* Effect.all(gone, atOnce)) assert.closeTo(millis, ttl + 500, 500)
      })
      yield* remote.put("kept", "", { ttl: "1 second" })
      yield* remote.put("kept", "")
      yield* Effect.forEach(upTo(8).map(() => 1000), expires, atOnce)
      yield* Effect.all(
        [expires(10_000, 0), Effect.delay(Effect.andThen(kill(old), restart(old)), "3 seconds")],
        atOnce
      )
      for (const { store } of members) assert.strictEqual(keysOf(yield* store.list("")), "kept")
    }).pipe(virtual))

  it.effect("do not get their full time again when all members restart", () =>
    Effect.gen(function*() {
      const { kill, leader, remote, restart } = yield* three()
      yield* remote.put("k", "", { ttl: "20 seconds" })
      yield* Effect.sleep("12 seconds")
      yield* Effect.forEach(upTo(3), kill, atOnce)
      yield* Effect.forEach(upTo(3), restart, atOnce)
      yield* leader
      assert.isTrue(yield* remote.exists("k"))
      yield* Effect.sleep("11500 millis")
      assert.isFalse(yield* remote.exists("k"))
    }).pipe(virtual))

  it.effect("are written without delay during ten minutes of puts and expiry", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three(undefined, { heartbeatInterval: 1000, electionTimeout: 10_000 })
      for (const at of upTo(600)) {
        const { store } = members[at % 3]!
        // Each minute has a burst, whose keys expire during the following puts.
        const timed = upTo(at % 60 === 0 ? 1000 : 1)
          .map((each) => store.put(`timed/${at % 5}/${each}`, "", { ttl: 1000 * (1 + each % 6) }))
        const puts = [...timed, store.put("plain", `${at}`)]
        assert.isBelow(yield* millisOf(Effect.all(puts, atOnce)), 500)
        yield* Effect.sleep(1010)
      }
      yield* Effect.sleep("7 seconds")
      assert.deepStrictEqual((yield* remote.list("")).map(valueOf), ["599"])
    }).pipe(virtual))
})

describe("the watches of a Store", () => {
  it.effect("deliver the present state and then each change once, also under a new leader", () =>
    Effect.gen(function*() {
      const { kill, leader, members, remote } = yield* three()
      const old = yield* leader
      const stores = [remote, ...members.filter((_, at) => at !== old).map(({ store }) => store)]
      const watches = yield* Effect.forEach(
        stores.flatMap((store) => [
          Stream.map(store.watch("dir/k"), Option.toArray),
          store.watchTree("dir")
        ]),
        reading
      )
      for (const { next } of watches) assert.isEmpty(yield* next)
      for (const at of upTo(20)) {
        if (at === 10) yield* kill(old)
        yield* remote.put("dir/k", `${at}`)
        yield* remote.put("directory", "")
      }
      yield* remote.deleteTree("dir")
      for (const { next } of watches) {
        for (const at of upTo(20)) assert.deepStrictEqual((yield* next).map(valueOf), [`${at}`])
        assert.isEmpty(yield* next)
      }
    }).pipe(virtual))

  it.effect("stop at once, also after close, and writes do not wait for 1000 that never read", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      const writes = millisOf(Effect.forEach(upTo(30), () => remote.put("k", new Uint8Array(1000))))
      const alone = yield* writes
      const { store } = members[0]!
      let stuck = 0
      const stall = Stream.runForEach(Stream.drop(store.watch("k"), 1), () => {
        stuck++
        return Effect.never
      })
      const slow = yield* Effect.forEach(upTo(1000), () => Effect.forkChild(stall))
      const open = yield* Effect.forkChild(Stream.runDrain(store.watch("k")))
      yield* Effect.sleep("1 second")
      yield* remote.put("k", "")
      yield* Effect.sleep("1 second")
      assert.strictEqual(stuck, 1000)
      assert.isAtMost(yield* writes, alone)
      assert.isBelow(yield* millisOf(Fiber.interrupt(slow[0]!)), 10)
      yield* store.close
      yield* Fiber.join(open)
      yield* Fiber.interruptAll([open, ...slow])
      yield* store.close
      assert.strictEqual(yield* outcomeOf(store.get("k")), "NotReachable")
    }).pipe(virtual))
})

describe("the locks of a Store", () => {
  it.effect("have one holder at a time, in order of arrival, for longer than their time to live", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      const seen: Array<string> = []
      const look = Effect.map(remote.get("lock"), (pair) => seen.push(valueOf(pair)))
      yield* Effect.forEach(
        upTo(4),
        Effect.fnUntraced(function*(at) {
          yield* Effect.sleep(at * 200)
          const locker = yield* members[at % 3]!.store.newLock("lock", { value: `${at}`, ttl: "2 seconds" })
          yield* locker.withLock(Effect.andThen(look, Effect.delay(look, "3 seconds")))
        }),
        atOnce
      )
      assert.strictEqual(seen.join(""), "00112233")
      assert.strictEqual(yield* outcomeOf(remote.list("")), "KeyNotFound")
    }).pipe(virtual))

  for (const event of ["its member is cut off", "its store closes", "its key is deleted"] as const) {
    it.effect(`interrupt a holder before the next one begins, when ${event}`, () =>
      Effect.gen(function*() {
        const { isolate, members } = yield* three()
        const [one, other] = [members[0]!.store, members[1]!.store]
        let isWorking = false
        const work = Effect.acquireUseRelease(
          Effect.sync(() => isWorking = true),
          () => Effect.never,
          () => Effect.delay(Effect.sync(() => isWorking = false), event === "its member is cut off" ? 0 : 5000)
        )
        const holder = yield* Effect.forkChild((yield* one.newLock("lock", { ttl: "3 seconds" })).withLock(work))
        yield* Effect.sleep("1 second")
        const next = yield* other.newLock("lock")
        assert.strictEqual(yield* outcomeOf(next.lock(Effect.sleep("1 second"))), "CannotLock")
        const overlaps = yield* Effect.forkChild(next.withLock(Effect.sync(() => isWorking)))
        yield* Effect.sleep("1 second")
        assert.isTrue(isWorking)
        yield* {
          "its member is cut off": isolate(0),
          "its store closes": one.close,
          "its key is deleted": other.delete("lock")
        }[event]
        assert.isFalse(yield* Fiber.join(overlaps))
        assert.strictEqual(yield* outcomeOf(Fiber.join(holder)), "CannotLock")
      }).pipe(virtual))
  }

  it.effect("do not wait for other leased keys with names like hex numbers", () =>
    Effect.gen(function*() {
      const { remote } = yield* three()
      yield* remote.put("jobs/db", "", { ttl: "1 hour" })
      for (const key of ["jobs/42", "jobs"]) yield* (yield* remote.newLock(key)).lock(Effect.sleep(1000))
    }).pipe(virtual))

  it.effect("fence a holder whose key is deleted, and pass on after the time to live, which is 20 s for 0", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      const { isHeld, lost } = yield* (yield* remote.newLock("lock", { ttl: 0 })).lock()
      const guarded = () => members[0]!.client.transact({ if: [isHeld], then: {} })
      assert.isTrue((yield* guarded()).succeeded)
      yield* remote.delete("lock")
      yield* lost
      assert.isFalse((yield* guarded()).succeeded)
      assert.isAbove(yield* millisOf((yield* remote.newLock("lock")).lock(Effect.sleep(22_000))), 18_000)
    }).pipe(virtual))

  it.effect("are released when the holder itself closes the store", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      yield* outcomeOf((yield* remote.newLock("lock")).withLock(Effect.uninterruptible(remote.close)))
      yield* (yield* members[0]!.store.newLock("lock")).lock(Effect.sleep(1000))
    }).pipe(virtual))

  it.effect("keep the place of a waiter whose renewUntil completes", () =>
    Effect.gen(function*() {
      const { remote } = yield* three()
      const holder = yield* remote.newLock("lock")
      yield* holder.lock()
      const waiter = yield* remote.newLock("lock", { ttl: 2000, renewUntil: Effect.void })
      yield* Effect.forkChild(Effect.delay((yield* remote.newLock("lock")).lock(), 500))
      yield* Effect.forkChild(Effect.delay(holder.unlock, 5000))
      const { lost } = yield* waiter.lock(Effect.sleep(6000))
      assert.isAtMost(yield* millisOf(lost), 2000)
    }).pipe(virtual))

  it.effect("refuse a second lock, an unlock without a lock, and a waiter whose store closes", () =>
    Effect.gen(function*() {
      const { members, remote } = yield* three()
      const locker = yield* members[0]!.store.newLock("lock")
      assert.strictEqual(yield* outcomeOf(locker.unlock), "CannotLock")
      yield* locker.lock()
      assert.strictEqual(yield* outcomeOf(locker.lock()), "CannotLock")
      const waiter = yield* remote.newLock("lock")
      yield* Effect.forkChild(Effect.delay(remote.close, "1 second"))
      assert.strictEqual(yield* outcomeOf(waiter.lock()), "NotReachable")
      assert.strictEqual(yield* outcomeOf(waiter.lock()), "NotReachable")
      yield* locker.unlock
      assert.strictEqual(yield* outcomeOf(members[0]!.store.list("")), "KeyNotFound")
    }).pipe(virtual))
})

describe("a Store without a quorum", () => {
  it.effect("fails each call within its timeout", () =>
    Effect.gen(function*() {
      const { isolate, members, remote } = yield* three()
      yield* Effect.forEach(upTo(3), isolate)
      yield* Effect.sleep("5 seconds")
      const calls = [remote, members[0]!.store].flatMap((store) => [
        store.put("k", ""),
        store.get("k"),
        store.delete("k"),
        store.exists("k"),
        store.list("k"),
        store.deleteTree("k"),
        store.atomicPut("k", ""),
        store.atomicDelete("k", { lastIndex: 1 }),
        Stream.runDrain(store.watch("k")),
        Stream.runDrain(store.watchTree("k")),
        Effect.flatMap(store.newLock("k"), (locker) => locker.lock())
      ])
      const outcomes = yield* Effect.timeout(Effect.forEach(calls, outcomeOf<unknown, never>, atOnce), 5100)
      assert.deepStrictEqual(outcomes, calls.map(() => "NotReachable"))
    }).pipe(virtual))

  it.effect("serves no old value on a deposed leader, and reports its write as unknown", () =>
    Effect.gen(function*() {
      const { isolate, leader, members } = yield* three()
      for (const [at, writer] of members.entries()) {
        yield* writer.store.put("k", `${at}`)
        for (const { store } of members) assert.strictEqual(valueOf(yield* store.get("k")), `${at}`)
      }
      const old = yield* leader
      const { store } = members[old]!
      yield* isolate(old)
      const early = yield* Effect.forkChild(
        Effect.all([outcomeOf(store.get("k")), outcomeOf(store.put("k", ""))], atOnce)
      )
      yield* Effect.delay(members[(old + 1) % 3]!.store.put("k", "new"), "3 seconds")
      assert.strictEqual(yield* outcomeOf(store.get("k")), "NotReachable")
      assert.deepStrictEqual(yield* Fiber.join(early), ["NotReachable", "Unknown"])
    }).pipe(virtual))
})
