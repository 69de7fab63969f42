/** Schedules on several runners: in deploys, outages, holds, a full store and a restore. */
import { ClientError } from "@dkv/client"
import * as Limits from "@dkv/shards/base/Limits"
import * as Records from "@dkv/shards/storage/Records"
import { assert } from "@effect/vitest"
import { Clock, Deferred, Effect, Layer, Metric, Schema, Stream } from "effect"
import { Workflow } from "effect/workflow"
import { Actors, Schedules, Workflows } from "../../src/index.ts"
import * as App from "../../src/promise/App.ts"
import * as StoredSchedules from "../../src/schedules/StoredSchedules.ts"
import * as Backups from "../Backups.ts"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

const Bill = Workflow.make("Bill", {
  payload: { key: Schema.String, due: Schema.String, release: Schema.String },
  idempotencyKey: ({ key }) => key
})

const open = Effect.gen(function*() {
  const cluster = yield* Runners.make
  const seen: Array<{ readonly second: number; readonly release: string; readonly stepKey: string }> = []
  const body = Bill.toLayer(({ due, release }) =>
    Workflows.step(
      "bill",
      ({ key }) => Effect.sync(() => void seen.push({ second: Date.parse(due) / 1000, release, stepKey: key }))
    )
  )
  /** Without a release, the program has no schedule. */
  const code = (release?: string, settings: Schedules.Settings = {}) =>
    release === undefined ? body : Layer.merge(
      body,
      Schedules.layer("bills", { workflow: Bill, every: "1 second", payload: { release }, ...settings })
    )
  const runner = (...given: Parameters<typeof code>) => cluster.process(App.layerOf({ layer: code(...given) }))
  const caller = yield* cluster.process()
  /** The releases of the runs that are due in the next seconds. */
  const releases = Effect.gen(function*() {
    yield* Effect.sleep(2000)
    const from = (yield* Clock.currentTimeMillis) / 1000
    yield* Effect.sleep(5000)
    return [...new Set(seen.filter(({ second }) => second > from).map(({ release }) => release))]
  })
  /** Each second from the first run until now has had one run, in their order. */
  const isWhole = Effect.gen(function*() {
    const now = (yield* Clock.currentTimeMillis) / 1000
    yield* Runners.until(Effect.void, () => seen.some(({ second }) => second >= now))
    const seconds = [...new Map(seen.map(({ second, stepKey }) => [stepKey, second])).values()]
    assert.deepStrictEqual(seconds, seconds.map((_, at) => seconds[0]! + at))
  })
  return { ...cluster, run: caller.run, seen, code, runner, releases, isWhole }
})

test(
  "a change comes when the last old runner has gone, an old one that restarts does not win, and a rollback does",
  () =>
    Effect.gen(function*() {
      const { isWhole, releases, runner } = yield* open
      const old = yield* runner("old")
      const next = yield* runner("new")
      assert.deepStrictEqual(yield* releases, ["old"])
      yield* old.stop
      assert.deepStrictEqual(yield* releases, ["new"])
      yield* runner("old")
      assert.deepStrictEqual(yield* releases, ["new"])
      yield* next.stop
      assert.deepStrictEqual(yield* releases, ["old"])
      yield* isWhole
    }),
  120_000
)

test("the same holds for a removal, also if the old runner is only cut off", () =>
  Effect.gen(function*() {
    const { releases, run, runner } = yield* open
    const old = yield* runner("old")
    const next = yield* runner()
    assert.deepStrictEqual(yield* releases, ["old"])
    yield* Effect.andThen(old.setCut(true), Effect.sleep(2 * Limits.leaseMillis))
    assert.isEmpty(yield* releases)
    assert.include(yield* failureOf(run(Schedules.show("bills"))), "a deploy has removed it")
    yield* old.setCut(false)
    assert.isEmpty(yield* releases)
    yield* next.stop
    assert.deepStrictEqual(yield* releases, ["old"])
  }), 120_000)

test(
  "an outage of all runners loses no time, also with a change, a caller and a layer that is late",
  () =>
    Effect.gen(function*() {
      const { code, isWhole, process, runner } = yield* open
      const first = yield* runner("old")
      yield* Effect.andThen(Effect.sleep(3000), first.stop)
      yield* process(undefined)
      yield* Effect.sleep(20_000)
      yield* process(Layer.provide(code("new"), Layer.effectDiscard(Effect.sleep(10_000))))
      yield* isWhole
    }),
  120_000
)

test(
  "a schedule that a program with Effect lacks starts nothing, and is removed when no layer can be late any more",
  () =>
    Effect.gen(function*() {
      const { code, process, run, seen } = yield* open
      const first = yield* process(code("old"))
      yield* Effect.andThen(Effect.sleep(3500), first.stop)
      yield* Effect.sleep(5000)
      const count = seen.length
      yield* Effect.andThen(process(code()), Effect.sleep(Limits.registerMillis - 5000))
      assert.lengthOf((yield* run(Schedules.list())).items, 1)
      yield* Effect.sleep(10_000)
      assert.isEmpty((yield* run(Schedules.list())).items)
      assert.lengthOf(seen, count)
    }),
  400_000
)

test("a script without the schedule drops no time from before, during or after it", () =>
  Effect.gen(function*() {
    const { isWhole, runner } = yield* open
    for (const release of ["old", undefined]) {
      const { stop } = yield* runner(release)
      yield* Effect.all([Effect.sleep(3000), stop, Effect.sleep(5000)])
    }
    yield* Effect.andThen(runner("old"), isWhole)
  }), 120_000)

test("a rolling deploy that adds a workflow with its schedule reports no lateness", () =>
  Effect.gen(function*() {
    const { code, process, seen } = yield* open
    const titles: Array<string> = []
    const onTrouble = ({ title }: { readonly title: string }): void => void titles.push(title)
    const old = yield* process(App.layerOf({ layer: Layer.empty, onTrouble }))
    yield* process(App.layerOf({ layer: code("new"), onTrouble }))
    yield* Effect.sleep(60_000)
    assert.isBelow(seen.length, 30)
    yield* Effect.andThen(old.stop, Runners.until(Effect.void, () => seen.length > 90))
    assert.isEmpty(titles.filter((title) => title.startsWith("the schedule")))
  }), 240_000)

test("a schedule that a wrong clock has silenced is reported once, and counted", () =>
  Effect.gen(function*() {
    const { client, code, process } = yield* open
    const errors: Array<string> = []
    const layer = code("old", { every: "1 day" })
    const { actors: { store } } = yield* process(
      App.layerOf({ layer, onTrouble: ({ error }) => void errors.push(error) })
    )
    yield* Effect.sleep(5000)
    // This is what a clock leaves that was some days ahead.
    const { progress, shardId } = (yield* StoredSchedules.read(store, "bills"))!
    const cursor = progress.cursor + 3 * 86_400_000
    yield* client.put(store.layout.schedule("bills"), Records.encode({ shardId, progress: { ...progress, cursor } }))
    yield* Effect.sleep(70_000)
    assert.lengthOf(errors, 1)
    assert.include(errors[0], "Correct the clock")
    assert.deepInclude((yield* Metric.snapshot).find(({ id }) => id === "dkv_schedules_late")?.state, { value: 1 })
  }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())), 240_000)

test("a runner of another shard group removes nothing", () =>
  Effect.gen(function*() {
    const { code, process } = yield* open
    const sharding = (group: string) => ({
      sharding: { availableShardGroups: ["default", "video"], assignedShardGroups: [group] }
    })
    const video = yield* process(App.layerOf({ layer: Layer.empty }), sharding("video"))
    yield* (yield* process(App.layerOf({ layer: code("old") }), sharding("default"))).stop
    yield* Effect.sleep(5000)
    assert.lengthOf((yield* video.run(Schedules.list())).items, 1)
  }))

for (const overlap of ["wait", "skip", "allow"] as const) {
  test(`a hold loses no time with overlap ${overlap}`, () =>
    Effect.gen(function*() {
      const { run, runner, seen } = yield* open
      yield* Effect.andThen(runner("old", { overlap, every: "2 seconds" }), Effect.sleep(5000))
      yield* run(Effect.all([Workflows.hold(Bill), Effect.sleep(9000), Workflows.release(Bill), Effect.sleep(5000)]))
      yield* run(Effect.all([Workflows.holdAll(), Effect.sleep(9000), Workflows.releaseAll(), Effect.sleep(5000)]))
      const seconds = seen.map(({ second }) => second).toSorted((one, other) => one - other)
      assert.isAtLeast(seconds.length, 15)
      assert.deepStrictEqual(seconds, seconds.map((_, at) => seconds[0]! + 2 * at))
    }))
}

test("a full store loses no time, and takes a pause", () =>
  Effect.gen(function*() {
    const { client, isWhole, run, runner, seen } = yield* open
    yield* Effect.andThen(runner("old"), Effect.sleep(3000))
    yield* client.put("filler", new Uint8Array(2 ** 20))
    yield* Effect.andThen(client.clusterSettings({ spaceBytesMax: 2 ** 20 }), Effect.sleep(5000))
    const count = seen.length
    yield* Effect.sleep(10_500)
    assert.lengthOf(seen, count)
    yield* run(Effect.andThen(Schedules.pause("bills"), Schedules.resume("bills")))
    yield* client.clusterSettings({ spaceBytesMax: 0 })
    yield* isWhole
  }), 120_000)

test("a time that runs again after a restore has the same step keys", () =>
  Effect.gen(function*() {
    const { client, members: [member], runner, seen } = yield* open
    yield* Effect.andThen(runner("old"), Effect.sleep(3500))
    const bytes = Buffer.concat(yield* Stream.runCollect(client.backup))
    seen.length = 0
    yield* Effect.andThen(Effect.sleep(4000), member!.stop)
    const lost = seen.splice(0)
    yield* Effect.andThen(Backups.restore(bytes), Effect.sleep(30_000))
    assert.isAtLeast(lost.length, 3)
    assert.includeDeepMembers(seen, lost)
  }), 120_000)

// These are all transactions of more than one run, from the move of its timer to its end.
for (let count = 1; count <= 14; count++) {
  test(`a runner that ends at its commit number ${count} leaves no gap and no repeat`, () =>
    Effect.gen(function*() {
      const { code, isWhole, process, runner } = yield* open
      const ended = yield* Deferred.make<void>()
      let left = Infinity
      const first = yield* process(
        code("old"),
        {},
        {
          around: (commit) =>
            Effect.suspend(() => {
              if (--left > 0) return commit
              const last = left === 0 ? Effect.andThen(commit, Deferred.succeed(ended, undefined)) : Effect.void
              return Effect.andThen(last, Effect.fail(new ClientError({ reason: "Unknown", message: "it has ended" })))
            })
        }
      )
      yield* Effect.sleep(3000)
      left = count
      yield* Effect.andThen(Deferred.await(ended), first.setCut(true))
      yield* Effect.all([runner("old"), Effect.sleep(10_000), isWhole])
    }), 120_000)
}

test("a program without schedules stores nothing for them", () =>
  Effect.gen(function*() {
    const { keys, runner } = yield* open
    yield* Effect.andThen(runner(), Effect.sleep(3000))
    assert.isEmpty(yield* keys("declared/"))
  }))

test("the check before a deploy takes the timers of schedules for no problem, and changes none", () =>
  Effect.gen(function*() {
    const { code, run, runner } = yield* open
    yield* Effect.andThen(runner("old"), Effect.sleep(2500))
    for (const program of [code("new"), App.layerOf({ layer: code() })]) {
      assert.isEmpty(yield* run(Actors.checkStored(program)))
    }
    assert.lengthOf((yield* run(Schedules.list())).items, 1)
  }))
