/** What the members upload, and what a restore gets from that. */
import { Client, Lease } from "@dkv/client"
import { makeDisk } from "@dkv/fixtures/Disks"
import { assert } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Bases from "../../src/archive/Bases.ts"
import { type Bucket, BucketError } from "../../src/archive/Bucket.ts"
import * as MemoryBucket from "../../src/archive/buckets/MemoryBucket.ts"
import * as Limits from "../../src/archive/Limits.ts"
import * as Records from "../../src/archive/Records.ts"
import { newWorld, type Site, test, textOf, until } from "./Site.ts"

const uploaded = Effect.sleep(1100)
const key = "k".repeat(32)

/** Puts the keys two seconds apart. Returns a time and the revision after each. */
const write = Effect.fnUntraced(function*(member: Effect.Success<ReturnType<Site["start"]>>, ...keys: Array<string>) {
  const points: Array<{ at: number; revision: number }> = []
  for (const one of keys) {
    const { revision } = yield* member.put(one)
    points.push({ revision, at: yield* Effect.delay(Clock.currentTimeMillis, 1500) })
    yield* Effect.sleep(500)
  }
  return points
})

test("a write is in the bucket after a second", function*({ keysAt, start }) {
  const member = yield* start("a")
  yield* Effect.all([member.put("one"), uploaded, member.put("two"), uploaded, member.crash])
  assert.deepStrictEqual(yield* keysAt(), ["one", "two"])
})

test("a member that stops in order uploads its last writes", function*({ keysAt, start }) {
  const member = yield* start("a")
  yield* Effect.all([member.ready, uploaded, member.put("last"), member.stop])
  assert.deepStrictEqual(yield* keysAt(), ["last"])
})

test("a member that stops right after its start uploads its writes", function*({ keysAt, start }) {
  const member = yield* start("a")
  yield* Effect.andThen(member.put("only"), member.stop)
  assert.deepStrictEqual(yield* keysAt(), ["only"])
})

test("an idle store with leases uploads only heartbeats", function*({ end, start }) {
  const { client } = yield* (yield* start("a")).ready
  const lease = yield* Lease.make({ ttl: "3 seconds" }).pipe(Effect.provideService(Client.Client, client))
  yield* Effect.all([
    client.put("held", "", { lease: lease.id }),
    client.put("brief", "", { ttl: "1 hour" }),
    Effect.sleep(5000)
  ])
  const before = (yield* end).number
  yield* Effect.sleep(10 * Limits.heartbeatMillis)
  assert.closeTo((yield* end).number - before, 10, 1)
})

test("a restore to a time or a revision has the writes up to there", function*({ keysAt, restore, start }) {
  const member = yield* start("a")
  const [first, second] = yield* write(member, "one", "two", "three")
  const together = yield* Effect.forEach(["x", "y", "z"], (one) => member.put(one))
  yield* uploaded
  assert.deepStrictEqual(yield* keysAt({ at: first!.at }), ["one"])
  assert.deepStrictEqual(yield* keysAt({ revision: second!.revision }), ["one", "two"])
  assert.deepStrictEqual(yield* keysAt({ revision: together[1]!.revision }), ["one", "three", "two", "x", "y"])
  assert.closeTo((yield* restore({ at: second!.at })).at, second!.at - 1000, 600)
  assert.include(textOf(yield* Effect.exit(restore({ at: first!.at - 60_000 }))), "does not reach back so far")
  assert.include(textOf(yield* Effect.exit(restore({ at: second!.at + 60_000 }))), "before that time")
  assert.include(textOf(yield* Effect.exit(restore({ revision: 1000 }))), "does not have revision 1000")
})

test(
  "writes during an outage of the bucket are uploaded later, with their own times",
  function*({ end, keysAt, start }) {
    const member = yield* start("a", { disk: makeDisk(), logRetainEntries: 1 })
    yield* Effect.andThen(write(member, "one"), Effect.sync(() => member.line.isCut = true))
    const [second] = yield* write(member, "two", "three")
    yield* Effect.andThen(Effect.sleep(120_000), Effect.sync(() => member.line.isCut = false))
    yield* Effect.sleep(Limits.retryMillisMax + 1000)
    assert.deepStrictEqual(yield* keysAt(), ["one", "three", "two"])
    assert.deepStrictEqual(yield* keysAt({ at: second!.at }), ["one", "two"])
    assert.lengthOf((yield* end).bases, 1)
  }
)

test("a log that has lost entries for the bucket gets a new base", function*({ end, keysAt, start }) {
  const first = yield* start("a", { disk: makeDisk() })
  const [before] = yield* write(first, "one")
  yield* first.crash
  const apart = yield* start("a", { disk: first.disk, logRetainEntries: 1, bucket: MemoryBucket.make() })
  yield* Effect.all([write(apart, "two", "three"), Effect.sleep(60_000), apart.stop])
  yield* write(yield* start("a", { disk: first.disk }), "four")
  assert.lengthOf((yield* end).bases, 1)
  yield* Effect.sleep(Limits.silenceMillis)
  assert.lengthOf((yield* end).bases, 2)
  assert.deepStrictEqual(yield* keysAt(), ["four", "one", "three", "two"])
  assert.deepStrictEqual(yield* keysAt({ at: before!.at + 30_000 }), ["one"])
})

test("a command that a client repeats after a base takes effect once in a restore", function*({ copy, start }) {
  const first = yield* start("a")
  const { kv, node } = yield* first.ready
  const session = { session: yield* node.openSession(), lowestUnanswered: 1, runs: [{ sequence: 1, count: 1 }] }
  const put = [{ _tag: "Put", key: Buffer.from("count"), value: Buffer.from("1") }] as const
  yield* Effect.andThen(kv.write(put, { timeoutMillis: 5000, session }), first.stop)
  // Another version takes a base.
  const second = yield* start("a", { disk: first.disk, version: "9.9.9" })
  yield* Effect.delay((yield* second.ready).kv.write(put, { timeoutMillis: 5000, session }), 3000)
  yield* Effect.all([second.put("next"), uploaded])
  const { client } = yield* (yield* copy()).ready
  assert.deepStrictEqual((yield* client.page({ prefix: "" })).kvs.map(({ version }) => version), [1, 1])
})

test("the next leader goes on without a new base", function*({ end, keysAt, start }) {
  const world = yield* newWorld
  const names = ["a", "b", "c"]
  const all = yield* Effect.forEach(
    names,
    (name) => start(name, { names, disk: makeDisk(), logRetainEntries: 1 }, world)
  )
  yield* write(all[0]!, "one")
  const { member: name } = (yield* end).head
  const leader = all.find((one) => one.name === name)!
  leader.line.isCut = true
  yield* Effect.all([write(leader, "two", "three"), Effect.sleep(70_000), leader.crash])
  yield* write(all.find((one) => one !== leader)!, "four")
  assert.deepStrictEqual(yield* keysAt(), ["four", "one", "three", "two"])
  assert.lengthOf((yield* end).bases, 1)
})

test("an append that has no answer is not lost, and not applied twice", function*({ bucket, keysAt, start }) {
  let count = 0
  const create: Bucket["create"] = (name, bytes) =>
    Effect.tap(
      bucket.create(name, bytes),
      () =>
        ++count % 2 === 0 && name !== "README" ? Effect.fail(new BucketError({ message: "no answer" })) : Effect.void
    )
  const member = yield* start("a", { bucket: { ...bucket, create } })
  yield* Effect.andThen(write(member, "1", "2", "3", "4", "5"), Effect.sleep(5000))
  assert.deepStrictEqual(yield* keysAt(), ["1", "2", "3", "4", "5"])
})

test("a bucket that hangs slows no write", function*({ bucket, start }) {
  const member = yield* start("a", {
    bucket: { ...bucket, create: (name, bytes) => name === "README" ? bucket.create(name, bytes) : Effect.never }
  })
  yield* Effect.andThen(member.ready, Effect.sleep(5000))
  assert.isTrue(yield* Effect.as(Effect.timeout(member.put("one"), 50), true))
})

test(
  "the bucket keeps the newest base before its window, and nothing older",
  function*({ end, keysAt, objects, restore, start }) {
    let disk: Effect.Success<ReturnType<Site["start"]>>["disk"] | undefined
    const points = []
    for (const version of ["1", "2", "3", "4"]) {
      const member = yield* start("a", { ...disk && { disk }, version, windowMillis: 90_000 })
      points.push(...yield* write(member, version))
      yield* Effect.andThen(Effect.sleep(60_000), member.stop)
      disk = member.disk
    }
    const { bases } = yield* end
    assert.deepStrictEqual(bases.map(({ version }) => version), ["2", "3", "4"])
    assert.deepStrictEqual(yield* keysAt({ at: points[1]!.at + 10_000 }), ["1", "2"])
    assert.include(textOf(yield* Effect.exit(restore({ at: points[0]!.at }))), "does not reach back so far")
    assert.lengthOf([...objects.keys()].filter((name) => name.startsWith("base/")), 3)
    assert.deepStrictEqual([bases[0]!.from - 1, bases[0]!.from].map((number) => objects.has(Records.nameOf(number))), [
      false,
      true
    ])
  }
)

test("a base is due after a day, or when its records weigh as much as it does", function*({ end, start }) {
  yield* write(yield* start("a"), "one")
  const found = yield* end
  const isDue = (millis: number, weight: number) =>
    Bases.isDue({ ...found, head: { ...found.head, weight } }, { ...found.bases[0]!, at: found.bases[0]!.at + millis })
  const { baseMillisMax, baseMillisMin, baseWeightMin } = Limits
  assert.deepStrictEqual(
    [
      isDue(baseMillisMax, 0),
      isDue(baseMillisMin, baseWeightMin),
      isDue(baseMillisMax - 1, 1),
      isDue(1000, baseWeightMin)
    ],
    [true, true, false, false]
  )
})

test("a bucket that was emptied gets a new base", function*({ keysAt, objects, start }) {
  const member = yield* start("a")
  yield* Effect.andThen(write(member, "one"), Effect.sync(() => objects.clear()))
  yield* until(Effect.sync(() => [...objects.keys()]), (names) => names.some((name) => name.startsWith("base/")))
  yield* uploaded
  assert.deepStrictEqual(yield* keysAt(), ["one"])
})

for (const options of [{}, { key }]) {
  test(
    `a missing, cut, changed or swapped object is named (key: ${"key" in options})`,
    function*({ objects, restore, start }) {
      const member = yield* start("a", options)
      yield* Effect.andThen(write(member, "one", "two", "three"), member.crash)
      const names = [...objects.keys()].filter((name) => name !== "README")
      const newest = names.filter((name) => name.startsWith(Records.folder)).sort()[0]
      for (const [at, name] of names.entries()) {
        const whole = objects.get(name)!
        const changed = whole.bytes.map((byte, index) => index === whole.bytes.length >> 1 ? byte ^ 1 : byte)
        const other = objects.get(names.at(at - 1)!)!.bytes
        for (const bytes of [
          whole.bytes.subarray(0, -1),
          new Uint8Array(),
          changed,
          other,
          ...name === newest ? [] : [undefined]
        ]) {
          if (bytes === undefined) objects.delete(name)
          else objects.set(name, { ...whole, bytes })
          assert.include(textOf(yield* Effect.exit(restore({}, options))), `the object ${name} of`)
        }
        objects.set(name, whole)
      }
    }
  )
}

test("damage after the target does not stop a restore", function*({ end, keysAt, objects, start }) {
  const member = yield* start("a")
  const [first] = yield* write(member, "one", "two", "three", "four")
  yield* member.crash
  objects.set(Records.nameOf((yield* end).number), { bytes: new Uint8Array(), writtenAt: 0 })
  assert.deepStrictEqual(yield* keysAt({ at: first!.at }), ["one"])
})

test(
  "with a key, no object shows the data, and a restore needs that key",
  function*({ keysAt, objects, restore, start }) {
    yield* write(yield* start("a", { key }), "a secret name")
    assert.isFalse([...objects.values()].some(({ bytes }) => Buffer.from(bytes).includes("secret")))
    assert.deepStrictEqual(yield* keysAt({}, { key }), ["a secret name"])
    assert.include(textOf(yield* Effect.exit(restore())), "is encrypted: give its key")
    assert.include(textOf(yield* Effect.exit(restore({}, { key: "x".repeat(32) }))), "has another key")
  }
)

test("with a key, a restore refuses objects that are not encrypted", function*({ restore, start }) {
  yield* write(yield* start("a"), "one")
  assert.include(textOf(yield* Effect.exit(restore({}, { key }))), "is not encrypted")
})
