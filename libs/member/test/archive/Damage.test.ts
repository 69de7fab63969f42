/** A bucket loses objects, or fails for bases. The writer mends the backup, and a restore gets what is left. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import * as Archive from "../../src/archive/Archive.ts"
import * as Bases from "../../src/archive/Bases.ts"
import { type Bucket, BucketError } from "../../src/archive/Bucket.ts"
import * as MemoryBucket from "../../src/archive/buckets/MemoryBucket.ts"
import * as Limits from "../../src/archive/Limits.ts"
import * as Records from "../../src/archive/Records.ts"
import { type Site, test, textOf } from "./Site.ts"

const uploaded = Effect.sleep(2100)

/** Another version takes a new base. */
const version = "9.9.9"

const all = ["one", "three", "two"]

const twoBases = Effect.fnUntraced(function*({ end, start }: Site) {
  const first = yield* start("a")
  const [{ revision }] = yield* Effect.all([first.put("one"), uploaded, first.stop])
  const member = yield* start("a", { disk: first.disk, version })
  yield* Effect.all([member.ready, uploaded, uploaded, member.put("two"), uploaded, member.put("three"), uploaded])
  return { revision, member, end: yield* end }
})

const cut = ({ objects }: Site, name: string) => objects.set(name, { ...objects.get(name)!, bytes: new Uint8Array(3) })

const harms: Readonly<Record<string, (site: Site, end: Records.End) => unknown>> = {
  "a lost record": ({ objects }, { number }) => objects.delete(Records.nameOf(number - 1)),
  "a lost list of bases": ({ objects }, { head }) => objects.delete(Records.nameOf(head.catalogue)),
  "a cut newest record": (site, { number }) => cut(site, Records.nameOf(number)),
  "the loss of all bases": ({ objects }, { bases }) => bases.map(({ folder }) => objects.delete(`${folder}000000`))
}

for (const [name, harm] of Object.entries(harms)) {
  test(`a member that starts mends ${name}`, function*(site) {
    const { end, member } = yield* twoBases(site)
    yield* member.crash
    harm(site, end)
    assert.match(textOf(yield* Effect.exit(site.restore())), /^the object /)
    yield* Effect.andThen(site.start("a", { disk: member.disk, version }), Effect.sleep(2 * Limits.silenceMillis))
    assert.deepStrictEqual(yield* site.keysAt(), all)
  })
}

test("a running member mends a lost record", function*(site) {
  harms["a lost record"]!(site, (yield* twoBases(site)).end)
  yield* Effect.sleep(Limits.auditMillis + 5000)
  assert.deepStrictEqual(yield* site.keysAt(), all)
})

test("a running member mends an emptied bucket within its next look", function*(site) {
  const { member } = yield* twoBases(site)
  site.objects.clear()
  yield* Effect.andThen(member.put("two"), Effect.sleep(Limits.checkMillis + 5000))
  assert.deepStrictEqual(yield* site.keysAt(), all)
})

test("a restore to a revision before a lost list of bases works", function*(site) {
  const { end, member, revision } = yield* twoBases(site)
  yield* member.crash
  harms["a lost list of bases"]!(site, end)
  assert.deepStrictEqual(yield* site.keysAt({ revision }), ["one"])
})

test("a failed restore names the revision that it can reach, and that one takes the bucket over", function*(site) {
  const { end, member } = yield* twoBases(site)
  yield* member.crash
  harms["a cut newest record"]!(site, end)
  const revision = Number(/--to-revision (\d+)$/.exec(textOf(yield* Effect.exit(site.restore())))![1])
  const next = yield* site.start("a", { disk: (yield* site.restore({ revision })).disk })
  yield* Effect.all([next.ready, next.put("four"), uploaded])
  assert.deepStrictEqual(yield* site.keysAt(), ["four", "one", "two"])
})

test("a base can be restored without the record after it", function*(site) {
  const { end, member } = yield* twoBases(site)
  yield* member.crash
  cut(site, Records.nameOf(end.bases[0]!.from))
  const next = yield* site.start("a", { disk: (yield* site.restore({ revision: end.bases[0]!.revision })).disk })
  yield* Effect.all([next.ready, next.put("four"), uploaded])
  assert.deepStrictEqual(yield* site.keysAt(), ["four", "one"])
})

test("an older base stands in for a damaged one", function*(site) {
  const { end, member } = yield* twoBases(site)
  yield* member.crash
  cut(site, `${end.bases.at(-1)!.folder}000000`)
  assert.deepStrictEqual(yield* site.keysAt(), all)
})

test("an older base does not stand in if its records end before the last write", function*(site) {
  yield* (yield* twoBases(site)).member.crash
  const next = yield* site.start("a", { version })
  yield* Effect.all([next.ready, next.put("four"), uploaded, next.crash])
  for (const { folder } of (yield* site.end).bases.slice(1)) cut(site, `${folder}000000`)
  assert.match(textOf(yield* Effect.exit(site.restore())), /^the object base.* is cut/)
})

test("bases that fail do not pile up", function*({ bucket, objects, start }) {
  const first = yield* start("a")
  yield* Effect.all([first.put("one"), uploaded, first.stop])
  const create: Bucket["create"] = (name, bytes) =>
    Effect.tap(
      bucket.create(name, bytes),
      name.startsWith("base/") ? Effect.fail(new BucketError({ message: "no answer" })) : Effect.void
    )
  yield* Effect.andThen(start("a", { disk: first.disk, version, bucket: { ...bucket, create } }), Effect.sleep(600_000))
  assert.lengthOf([...objects.keys()].filter((name) => name.startsWith("base/")), 2)
})

test("an empty directory waits during a long first base", function*({ bucket, keysAt, start }) {
  const before = yield* start("a", { bucket: MemoryBucket.make() })
  yield* Effect.all([before.put("one"), before.stop])
  const create: Bucket["create"] = (name, bytes) =>
    Effect.delay(bucket.create(name, bytes), name.startsWith("base/") ? 120_000 : 0)
  yield* Effect.andThen(start("a", { disk: before.disk, bucket: { ...bucket, create } }), Effect.sleep(10_000))
  const laptop = yield* start("laptop")
  yield* Effect.sleep(200_000)
  assert.deepStrictEqual([yield* laptop.isUp, yield* keysAt()], [false, ["one"]])
})

test("a clock that jumps ahead removes no base, and delays none", function*(site) {
  const { end } = yield* twoBases(site)
  const ahead = { ...end.bases.at(-1)!, at: end.head.at + 365 * Limits.baseMillisMax }
  assert.lengthOf(yield* Bases.kept(Archive.make(site.bucket), [...end.bases, ahead], ahead.at), 3)
  assert.isTrue(Bases.isDue({ ...end, bases: [ahead] }, { ...ahead, at: end.head.at }))
})
