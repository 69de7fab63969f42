/** What the status of the leader says about its backup. */
import { Findings } from "@dkv/protocol"
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { type Bucket, BucketError } from "../../src/archive/Bucket.ts"
import * as Limits from "../../src/archive/Limits.ts"
import { newWorld, type Site, test } from "./Site.ts"

type Member = Effect.Success<ReturnType<Site["start"]>>

const statusOf = ({ ready }: Member) => Effect.flatMap(ready, ({ client }) => client.status)

const lagOf = (member: Member) => Effect.map(statusOf(member), (status) => status.continuousBackup?.lagMillis ?? 0)

const noAnswer = Effect.fail(new BucketError({ message: "no answer" }))

for (const [how, answer] of [["fails", noAnswer], ["hangs", Effect.never]] as const) {
  test(`the lag goes on after a restart beside a bucket that ${how}`, function*({ bucket, start }) {
    const first = yield* start("a")
    yield* Effect.all([first.put("one"), Effect.sleep(100_000), Effect.sync(() => first.line.isCut = true)])
    yield* Effect.all([first.put("two"), Effect.sleep(60_000), first.crash])
    const second = yield* start("a", { disk: first.disk, bucket: { ...bucket, list: () => answer } })
    yield* Effect.andThen(second.ready, Effect.sleep(8000))
    assert.closeTo(yield* lagOf(second), 70_000, 5000)
  })
}

test("the lag goes on at the next leader", function*({ end, start }) {
  const world = yield* newWorld
  const names = ["a", "b", "c"]
  const all = yield* Effect.forEach(names, (name) => start(name, { names }, world))
  yield* Effect.andThen(all[0]!.put("one"), Effect.sleep(200_000))
  const { member: name } = (yield* end).head
  for (const { line } of all) line.isCut = true
  yield* Effect.all([all[0]!.put("two"), Effect.sleep(60_000), all.find((one) => one.name === name)!.crash])
  yield* Effect.sleep(10_000)
  const lag = Math.max(...yield* Effect.forEach(all.filter((one) => one.name !== name), lagOf))
  assert.isAtLeast(lag, 70_000)
  assert.isAtMost(lag, 72_000 + Limits.heartbeatMillis)
})

test("a start after a long stop shows no lag beside a sound bucket", function*({ bucket, start }) {
  const first = yield* start("a")
  yield* Effect.all([first.put("one"), Effect.sleep(2000), first.stop, Effect.sleep(600_000)])
  const list: Bucket["list"] = (range) => Effect.delay(bucket.list(range), 300)
  const second = yield* start("a", { disk: first.disk, bucket: { ...bucket, list } })
  assert.isBelow(Math.max(...yield* Effect.replicateEffect(Effect.delay(lagOf(second), 100), 100)), 3000)
})

test("a base that fails is a finding until one succeeds", function*({ bucket, start }) {
  const first = yield* start("a")
  yield* Effect.andThen(first.put("one"), first.stop)
  let isFailing = true
  const create: Bucket["create"] = (name, bytes) =>
    isFailing && name.startsWith("base/") ? noAnswer : bucket.create(name, bytes)
  // Another version takes a base.
  const member = yield* start("a", { disk: first.disk, version: "9.9.9", bucket: { ...bucket, create } })
  const kinds = Effect.map(statusOf(member), (status) => Findings.ofContinuousBackup(status).map(({ kind }) => kind))
  assert.deepStrictEqual(yield* Effect.delay(kinds, 100_000), ["BackupBaseFailing"])
  isFailing = false
  assert.isEmpty(yield* Effect.delay(kinds, Limits.baseRetryMillis + 5000))
})
