/** Who may continue the history in a bucket. */
import { type Disk, makeDisk } from "@dkv/fixtures/Disks"
import { listOf } from "@dkv/fixtures/Members"
import { assert } from "@effect/vitest"
import { Clock, Effect } from "effect"
import * as Archive from "../../src/archive/Archive.ts"
import { type Bucket, BucketError } from "../../src/archive/Bucket.ts"
import * as MemoryBucket from "../../src/archive/buckets/MemoryBucket.ts"
import * as Limits from "../../src/archive/Limits.ts"
import * as Records from "../../src/archive/Records.ts"
import { newWorld, type Site, test } from "./Site.ts"

const uploaded = Effect.sleep(1100)
const silence = Effect.sleep(Limits.silenceMillis + 2 * Limits.lookMillis)

const used = Effect.fnUntraced(function*({ start }: Site, ...keys: Array<string>) {
  const member = yield* start("a")
  for (const key of keys) yield* Effect.andThen(member.put(key), uploaded)
  return member
})

/** It takes no new base. */
const withoutBases = (bucket: Bucket): Bucket => ({
  ...bucket,
  create: (name, bytes) => name.startsWith("base/") ? Effect.never : bucket.create(name, bytes)
})

test("a process that has lost its disk restores itself, again and again, without a new base", function*(site) {
  let member = yield* used(site, "0")
  let { revision } = yield* member.put("0")
  for (const key of ["1", "2", "3"]) {
    yield* Effect.andThen(uploaded, member.crash)
    member = yield* site.start("a", { bucket: withoutBases(site.bucket) })
    const written = yield* member.put(key)
    assert.isAbove(written.revision, revision + 1000)
    revision = written.revision
  }
  assert.deepStrictEqual(yield* member.keys, ["0", "1", "2", "3"])
  yield* uploaded
  assert.deepStrictEqual(yield* site.keysAt(), ["0", "1", "2", "3"])
})

test("an empty directory waits while the last writer runs", function*(site) {
  const production = yield* used(site, "one")
  const laptop = yield* site.start("laptop")
  yield* Effect.sleep(10 * Limits.silenceMillis)
  assert.isFalse(yield* laptop.isUp)
  yield* Effect.andThen(production.put("two"), uploaded)
  assert.deepStrictEqual(yield* site.keysAt(), ["one", "two"])
})

test("an empty directory takes over at once after a clean stop, and then counts as running", function*(site) {
  yield* (yield* used(site, "one")).stop
  const create: Bucket["create"] = (name, bytes) =>
    site.objects.size > count && name !== "README" ? Effect.never : site.bucket.create(name, bytes)
  const count = site.objects.size
  const next = yield* site.start("b", { bucket: { ...site.bucket, create } })
  assert.deepStrictEqual(yield* Effect.timeout(next.keys, 5000), ["one"])
  assert.isFalse(yield* Effect.delay((yield* site.start("c")).isUp, 30_000))
})

test("a leader that stops in order does not say that its cluster has stopped", function*(site) {
  const world = yield* newWorld
  const names = ["a", "b"]
  const both = yield* Effect.forEach(names, (name) => site.start(name, { names }, world))
  yield* Effect.all([both[0]!.put("one"), Effect.sleep(3000), ...both.map(({ stop }) => stop)])
  assert.isUndefined((yield* site.end).head.hasStopped)
})

test("of two empty directories, one takes over", function*(site) {
  yield* (yield* used(site, "one")).crash
  const slow: Bucket = { ...site.bucket, get: (name) => Effect.delay(site.bucket.get(name), 500) }
  const both = yield* Effect.forEach(["b", "c"], (name) => site.start(name, { bucket: slow }))
  yield* Effect.sleep(4 * Limits.silenceMillis)
  assert.sameMembers(yield* Effect.forEach(both, ({ isUp }) => isUp), [true, false])
})

test("a restore begins again if the last writer returns during it", function*(site) {
  const old = yield* used(site, "one")
  old.line.isCut = true
  yield* Effect.andThen(old.put("two"), silence)
  const get: Bucket["get"] = (name) =>
    name.startsWith("base/") ? Effect.delay(site.bucket.get(name), 20_000) : site.bucket.get(name)
  const next = yield* site.start("b", { bucket: { ...site.bucket, get } })
  yield* Effect.all([Effect.sleep(1000), Effect.sync(() => old.line.isCut = false), Effect.sleep(30_000), old.crash])
  assert.deepStrictEqual(yield* next.keys, ["one", "two"])
})

test("a restore that a crash has ended begins again", function*(site) {
  yield* Effect.andThen((yield* used(site, "one")).crash, silence)
  const create: Bucket["create"] = (name, bytes) => name === "README" ? site.bucket.create(name, bytes) : Effect.never
  const first = yield* site.start("a", { bucket: { ...site.bucket, create } })
  yield* Effect.delay(first.crash, 5000)
  assert.deepStrictEqual(yield* (yield* site.start("a", { disk: first.disk })).keys, ["one"])
})

test("with an unreachable bucket, an empty directory waits, and a used one serves", function*(site) {
  const first = yield* used(site, "one")
  yield* first.stop
  const bucket: Bucket = { ...site.bucket, list: () => Effect.fail(new BucketError({ message: "no answer" })) }
  const empty = yield* site.start("b", { bucket })
  assert.deepStrictEqual(yield* (yield* site.start("a", { disk: first.disk, bucket })).keys, ["one"])
  yield* Effect.sleep(2 * Limits.silenceMillis)
  assert.isFalse(yield* empty.isUp)
})

test("an empty directory does not start beside a damaged backup", function*(site) {
  yield* (yield* used(site, "one", "two")).crash
  const name = Records.nameOf((yield* site.end).number - 1)
  site.objects.delete(name)
  assert.include(yield* (yield* site.start("a")).whyStopped, `${name} of memory:backup is missing`)
})

test("a process whose history another has continued stops, and does not start again", function*(site) {
  const old = yield* used(site, "one")
  old.line.isCut = true
  yield* Effect.all([old.put("only old"), (yield* site.start("b")).put("only new")])
  old.line.isCut = false
  assert.include(yield* old.whyStopped, "has continued the history")
  yield* old.stop
  const again = yield* site.start("a", { disk: old.disk })
  assert.include(yield* again.whyStopped, "has continued the history")
  assert.isFalse(yield* again.isUp)
  assert.deepStrictEqual(yield* site.keysAt(), ["one", "only new"])
  assert.deepStrictEqual(yield* (yield* site.start("a", { disk: old.disk, bucket: MemoryBucket.make() })).keys, [
    "one",
    "only old"
  ])
})

test("another store does not start with a used bucket", function*(site) {
  yield* Effect.andThen((yield* used(site, "one")).crash, silence)
  const other = yield* site.start("a", { bucket: MemoryBucket.make() })
  yield* Effect.andThen(other.put("other"), other.stop)
  assert.include(yield* (yield* site.start("a", { disk: other.disk })).whyStopped, "Give this store a URL of its own")
  assert.deepStrictEqual(yield* site.keysAt(), ["one"])
})

const denied = Effect.fail(new BucketError({ message: "access is denied", isLasting: true }))

const useless: Readonly<Record<string, (bucket: Bucket) => Partial<Bucket>>> = {
  "ignores conditional writes": (bucket) => ({
    create: (name, bytes) => Effect.andThen(bucket.remove(name), bucket.create(name, bytes))
  }),
  "access is denied": () => ({ get: () => denied })
}

for (const [cause, change] of Object.entries(useless)) {
  test(`a new store refuses a bucket that can never work: ${cause}`, function*(site) {
    const bucket = { ...site.bucket, ...change(site.bucket) }
    assert.include(yield* (yield* site.start("a", { bucket })).whyStopped, cause)
    const world = yield* newWorld
    const names = ["a", "b"]
    const both = yield* Effect.forEach(names, (name) => site.start(name, { names, bucket }, world))
    assert.include(yield* Effect.raceAll(both.map(({ whyStopped }) => whyStopped)), cause)
  })

  test(`a store with data serves beside such a bucket, and reports it: ${cause}`, function*(site) {
    const first = yield* used(site, "one")
    yield* first.stop
    const member = yield* site.start("a", { disk: first.disk, bucket: { ...site.bucket, ...change(site.bucket) } })
    yield* Effect.andThen(Effect.sleep(20_000), member.put("two"))
    const { client } = yield* member.ready
    assert.include((yield* client.status).continuousBackup?.failure, cause)
  })
}

test("a new backup needs a key in hex or Base64", function*(site) {
  const texts = ["$(cat /run/secrets/key)", "${KEY}", "op://dkv/Key", "/run/secrets/key", "change-me", "YOUR_KEY"]
  for (const key of texts) assert.include(yield* (yield* site.start("a", { key })).whyStopped, "hex or Base64")
  const other = yield* site.start("a", { bucket: MemoryBucket.make() })
  yield* Effect.andThen(other.put("other"), other.stop)
  assert.include(yield* (yield* site.start("a", { disk: other.disk, key: "${KEY}" })).whyStopped, "hex or Base64")
  assert.strictEqual(site.objects.size, 0)
  for (const key of ["00ff", "/a+B/c0=", "aB-_0"]) assert.isUndefined(Archive.make(site.bucket, { key }).keyFault)
})

test("a backup that has another kind of key opens, and goes on", function*(site) {
  const key = "${KEY}"
  const archive = { ...Archive.make(site.bucket, { key }), keyFault: undefined }
  const first = yield* (yield* newWorld).start("a", listOf(["a"]), { listensFirst: false, parts: { archive } })
  yield* Effect.all([(yield* first.ready).client.put("one", ""), uploaded, first.stop])
  yield* Effect.andThen((yield* site.start("a", { key })).put("two"), uploaded)
  assert.deepStrictEqual(yield* site.keysAt({}, { key }), ["one", "two"])
})

test("a restore to a time takes the bucket over, and both branches can still be restored", function*(site) {
  const old = yield* used(site, "one")
  const before = yield* Effect.delay(Clock.currentTimeMillis, 500)
  const wrong = yield* Effect.delay(old.put("wrong"), 1000)
  yield* Effect.andThen(uploaded, old.crash)
  const next = yield* site.start("a", {
    disk: (yield* site.restore({ at: before })).disk,
    bucket: withoutBases(site.bucket)
  })
  const right = yield* Effect.tap(next.put("right"), uploaded)
  assert.deepStrictEqual(yield* site.keysAt(), ["one", "right"])
  assert.deepStrictEqual(yield* site.keysAt({ revision: right.revision }), ["one", "right"])
  assert.deepStrictEqual(yield* site.keysAt({ revision: wrong.revision }), ["one", "wrong"])
  assert.deepStrictEqual(yield* site.keysAt({ at: before + 20_000 }), ["one", "wrong"])
})

test("a copy for a look writes nothing, and does not take over a backup that has gone on", function*(site) {
  const production = yield* used(site, "one")
  const names = [...site.objects.keys()]
  const { disk } = yield* site.restore()
  assert.deepStrictEqual([...site.objects.keys()], names)
  const copy = yield* site.start("a", { disk })
  yield* Effect.all([production.put("two"), silence])
  assert.isFalse(yield* copy.isUp)
  yield* production.crash
  assert.include(yield* copy.whyStopped, "those writes would be lost")
})

test("replicas found no cluster beside a used bucket, and join the one that is restored", function*(site) {
  const names = ["a", "b", "c"]
  const startAll = Effect.fnUntraced(function*(first: Disk = makeDisk()) {
    const world = yield* newWorld
    const start = (name: string, disk = makeDisk()) => site.start(name, { names, disk }, world)
    return { start, all: yield* Effect.forEach(names, (name) => start(name, name === "a" ? first : undefined)) }
  })
  const old = yield* startAll()
  yield* Effect.all([old.all[0]!.put("one"), Effect.sleep(3000), old.all[2]!.crash])
  const returned = yield* old.start("c")
  assert.deepStrictEqual(yield* returned.keys, ["one"])
  yield* Effect.forEach([...old.all, returned], ({ crash }) => crash)
  const empty = yield* startAll()
  yield* Effect.sleep(2 * Limits.silenceMillis)
  assert.deepStrictEqual(yield* Effect.forEach(empty.all, ({ isUp }) => isUp), [false, false, false])
  yield* Effect.forEach(empty.all, ({ crash }) => crash)
  const { all } = yield* startAll((yield* site.restore({}, { names })).disk)
  yield* Effect.andThen(all[2]!.put("two"), Effect.sleep(3000))
  assert.deepStrictEqual(yield* site.keysAt(), ["one", "two"])
})
