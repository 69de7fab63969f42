/** A new runner beside the keys of older processes. The simulator and `tools/installation` run the real code of 0.4.0. */
import { Client, type ClientError, Transaction } from "@dkv/client"
import { assert, it } from "@effect/vitest"
import { Array as Arr, ConfigProvider, Effect, Fiber, Layer, Option, Schema } from "effect"
import { Runner, RunnerAddress } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Shards } from "../src/admin.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { Actor, Actors, Workflows } from "../src/index.ts"
import { knownLayout, layout5Since } from "@dkv/shards/storage/SharedSettings"
import * as Decision from "../src/takeover/Decision.ts"
import * as Observed from "./Observed.ts"
import { type Faulty, until } from "./Runners.ts"
import { failureOf, millisOf, test } from "./Virtual.ts"
import * as Flows from "./workflows/Flows.ts"

const Door = Actor.make("Door", { state: Schema.Int, initial: 0, calls: [Rpc.make("Open")] })
const doors = Door.toLayer((self) => ({ Open: () => self.set(self.state + 1) }))

type Service = Client.Client["Service"]

const setLayout = (client: Service, layout: number, shardsPerGroup = 12) =>
  client.put("actors/settings", JSON.stringify({ layout, shardsPerGroup, secret: "secret" }))

const layoutIn = (client: Service) =>
  Effect.map(client.getString("actors/settings"), (text): number => JSON.parse(Option.getOrThrow(text)).layout)

const entry = JSON.stringify({
  isHealthy: true,
  runner: Runner.Runner.encodeSync(
    Runner.make({ address: RunnerAddress.make("old", 1), groups: ["default"], weight: 1 })
  )
})

/** Data of 0.4.0. */
const open = Effect.gen(function*() {
  const cluster = yield* Observed.make
  const { client } = cluster
  yield* Effect.all([setLayout(client, 5), client.put("actors/runs-are-listed", "0")])
  /** A process with a lease, and these keys on it. */
  const older = Effect.fnUntraced(function*(keys: Readonly<Record<string, string>>, ttlMillis = 3_600_000) {
    const { id: lease } = yield* client.grantLease(ttlMillis)
    for (const [key, value] of Object.entries(keys)) yield* client.put(`actors/${key}`, value, { lease })
    return lease
  })
  return { ...cluster, older, layout: layoutIn(client) }
})

for (const [key, value] of [["runner/old:1", entry], ["lock/default:1", "old:1"]] as const) {
  test(`beside ${key}, a new runner is ready and takes no shard, and then it takes over at once`, () =>
    Effect.gen(function*() {
      const { client, keys, layout, logged, older, owners, process, store } = yield* open
      const lease = yield* older({ "machine/leased/7": "5", [key]: value })
      const [runner, caller] = [yield* process(doors), yield* process()]
      yield* Effect.sleep(10_000)
      assert.deepStrictEqual([runner.actors.isReady(), caller.actors.isReady(), yield* layout], [true, true, 5])
      assert.deepStrictEqual([...yield* keys("runner/"), ...yield* keys("lock/")], [key.split("/")[1]])
      assert.deepInclude((yield* Shards.runners(store)).at(-1), { address: runner.address, isWaiting: true })
      assert.lengthOf(logged("only calls until"), 1)

      const unready = yield* Effect.forkChild(
        Effect.repeat(Effect.delay(Effect.sync(runner.actors.isReady), 1), { while: Boolean })
      )
      yield* client.revokeLease(lease)
      assert.isBelow(yield* millisOf(caller.run(Door.call("one").Open())), 2000)
      assert.deepStrictEqual([[...yield* owners], yield* layout], [[runner.address], knownLayout])
      assert.isEmpty(yield* Effect.delay(keys("waiting/"), 100))
      assert.isUndefined(unready.pollUnsafe())
    }))
}

test("a runner takes no shard while an older one with its address is listed", () =>
  Effect.gen(function*() {
    const { keys, older, owners, process } = yield* open
    yield* older({ "machine/leased/7": "5", "runner/old:1": entry }, 5000)
    yield* process(doors, { address: "old:1" })
    assert.isEmpty(yield* Effect.delay(keys("lock/"), 3000))
    assert.deepStrictEqual([...yield* owners], ["old:1"])
  }))

test("a caller changes no older data, and keeps its lease through a takeover", () =>
  Effect.gen(function*() {
    const { keys, layout, logged, process } = yield* open
    const { actors: { session }, run } = yield* process()
    yield* Effect.andThen(run(Door.send("one").Open()), Effect.sleep(5000))
    const { lease, machine } = yield* session.tenure
    assert.deepStrictEqual([yield* layout, yield* keys("machine/")], [5, [`${machine}`, `leased/${machine}`]])
    yield* Effect.all([process(doors), run(Door.call("one").Open()), Effect.sleep(5000)])
    assert.deepStrictEqual([yield* run(Door.state("one")), session.certainLease(), logged("lease")], [2, lease, []])
  }))

test("a takeover ends the lease of an older process, and leaves no number for it", () =>
  Effect.gen(function*() {
    const { client, older, process } = yield* open
    const lease = yield* older({ "machine/leased/7": "5" })
    const runner = yield* process(doors)
    yield* runner.stop
    assert.isTrue(Option.isNone(yield* client.lease(lease)))
    const { kvs } = yield* client.page({ prefix: "actors/machine/" })
    assert.sameMembers(kvs.map(({ key }) => Number(Client.text(key).slice(15))), Arr.range(0, Limits.machinesMax - 1))
    assert.deepStrictEqual(yield* client.getString("actors/machine/7"), Option.some("retired"))
  }))

/** Runs `meddle` before the nth transaction of a process. */
const before = (nth: number, meddle: Effect.Effect<unknown, ClientError>): Faulty => {
  let count = 0
  return { around: (commit) => Effect.suspend(() => ++count === nth ? Effect.andThen(meddle, commit) : commit) }
}

// The first two transactions read the settings and take a number. The takeover has five.
for (const nth of [3, 7]) {
  for (const [key, value] of [["runner/old:1", entry], ["lock/default:1", "old:1"]] as const) {
    test(`an older runner that writes ${key} before transaction ${nth} keeps its lease`, () =>
      Effect.gen(function*() {
        const { client, layout, older, owners, process } = yield* open
        const lease = yield* older({ "machine/leased/7": "5" })
        yield* process(doors, {}, before(nth, client.put(`actors/${key}`, value, { lease })))
        yield* Effect.sleep(5000)
        assert.deepStrictEqual([yield* layout, Option.isSome(yield* client.lease(lease))], [5, true])
        yield* Effect.andThen(client.revokeLease(lease), owners)
      }))
  }

  test(`an older process that takes a number before transaction ${nth} loses its lease too`, () =>
    Effect.gen(function*() {
      const { client, layout, process } = yield* open
      const { id: lease } = yield* client.grantLease("1 hour")
      const claim = Effect.forEach([1022, 1023], (number) =>
        client.transact({
          if: [Transaction.isMissing(`actors/machine/leased/${number}`)],
          then: { put: Transaction.put(`actors/machine/leased/${number}`, "5", { lease }) }
        }))
      yield* process(doors, {}, before(nth, claim))
      assert.deepStrictEqual([yield* layout, Option.isSome(yield* client.lease(lease))], [knownLayout, false])
    }))

  test(`another runner completes a takeover whose runner has ended before transaction ${nth}`, () =>
    Effect.gen(function*() {
      const { layout, process } = yield* open
      yield* Effect.timeoutOption(process(doors, {}, before(nth, Effect.never)), 1000)
      assert.strictEqual(yield* layout, 5)
      yield* (yield* process(doors)).run(Door.call("one").Open())
    }))
}

test("an evicted runner holds up the singletons for its lease, but not the takeover", () =>
  Effect.gen(function*() {
    const { client, keys, layout, older, process } = yield* open
    const lease = yield* older({ "machine/leased/7": "5" }, 20_000)
    yield* client.put(`actors/evicted/${lease}`, "other:1", { lease })
    yield* process(doors)
    assert.deepStrictEqual([yield* layout, yield* Effect.delay(keys("evicted/"), 19_000)], [knownLayout, [`${lease}`]])
    yield* until(keys("evicted/"), Arr.isArrayEmpty)
  }))

test("a takeover keeps the revision at which layout 5 has begun", () =>
  Effect.gen(function*() {
    const { client, layout, process } = yield* open
    const since = Effect.map(client.get("actors/settings"), layout5Since)
    const before = yield* since
    yield* process(doors)
    assert.deepStrictEqual([yield* layout, yield* since], [knownLayout, before])
  }))

test("a restore of older data is taken over again", () =>
  Effect.gen(function*() {
    const { client, keys, layout, older, owners, process } = yield* open
    const { actors: { session } } = yield* process(doors)
    yield* Effect.all([owners, setLayout(client, 5), older({ "runner/old:1": entry }, 20_000)])
    yield* client.revokeLease((yield* session.tenure).lease)
    assert.isEmpty(yield* Effect.delay(keys("lock/"), 15_000))
    yield* owners
    assert.strictEqual(yield* layout, knownLayout)
  }))

test("after the takeover of a newer layout, a runner gets no lease and no shard, and none starts", () =>
  Effect.gen(function*() {
    const { client, keys, logged, owners, process } = yield* open
    const { actors: { isReady, session } } = yield* process(doors)
    yield* Effect.all([owners, setLayout(client, knownLayout + 1)])
    yield* Effect.andThen(client.revokeLease((yield* session.tenure).lease), Effect.sleep(10_000))
    assert.deepStrictEqual([yield* keys("runner/"), yield* keys("lock/"), yield* keys("machine/l")], [[], [], []])
    assert.isFalse(isReady())
    assert.isNotEmpty(logged("newer dkv: upgrade this program"))
    assert.include(yield* failureOf(process()), "newer dkv: upgrade this program")
  }))

it("the next layout ends the processes of this one, and waits only for the runs of those that live", () => {
  const [old, own] = [{ number: 1, lease: 10, layout: knownLayout }, { number: 2, lease: 20, layout: knownLayout + 1 }]
  const decide = (runLease: number, evicted: ReadonlyArray<number>) =>
    Decision.decide(knownLayout + 1, {
      layout: knownLayout,
      hasRunner: false,
      processes: [old, own],
      closures: new Map(Arr.range(3, Limits.machinesMax).map((number) => [number, "closed"])),
      evicted: new Set(evicted),
      runLocks: [{ lease: runLease }]
    })
  const takeOver = (
    lease: number
  ) => ({ _tag: "TakeOver", toClose: [0, 2], toEnd: [old], toBreak: [{ lease }] } as const)
  assert.deepStrictEqual(decide(10, []), { _tag: "Wait", run: { lease: 10 } })
  assert.deepStrictEqual(decide(10, [10]), takeOver(10))
  assert.deepStrictEqual(decide(30, []), takeOver(30))
})

for (const value of ["", "2", "3", "4"]) {
  test(`no process starts beside one of layout ${value || 1}, but it waits for a lease that is left over`, () =>
    Effect.gen(function*() {
      const { client, layout, older, process } = yield* open
      yield* setLayout(client, 1)
      const lease = yield* older({ "machine/7": value }, 3000)
      const renewing = yield* Effect.forkChild(Effect.forever(Effect.delay(client.renewLease(lease), 1000)))
      for (const actors of [doors, undefined]) {
        assert.include(yield* failureOf(process(actors)), "stop all its runners and callers first")
      }
      assert.strictEqual(yield* layout, 1)
      yield* Effect.andThen(Fiber.interrupt(renewing), process(doors))
      assert.strictEqual(yield* layout, knownLayout)
    }))
}

test("with DKV_KEEP_LEVEL, a runner refuses older data before any change", () =>
  Effect.gen(function*() {
    const { client } = yield* open
    const revision = Effect.map(client.getMany(["any"]), ({ revision }) => revision)
    const start = <E>(layer: Layer.Layer<Actors.Services, E, Client.Client>) =>
      Effect.scoped(Layer.build(layer)).pipe(
        Effect.provideService(Client.Client, client),
        Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromUnknown({ DKV_KEEP_LEVEL: "true" }))
      )
    const [first, sharding] = [yield* revision, { shardsPerGroup: 12 }]
    assert.match(
      yield* failureOf(start(Actors.layer({ address: "localhost:1", sharding }))),
      /DKV_KEEP_LEVEL is set.*way back is a backup/
    )
    assert.strictEqual(yield* revision, first)
    yield* start(Actors.layerCaller({ sharding }))
  }))

for (const nth of [3, 4, 5, 6, 7]) {
  Flows.test(`the list of runs is rebuilt, also if a runner ends before its transaction ${nth}`, function*(flows) {
    const { add, client, keys, outcome, run, suspend } = flows
    const code = Flows.program(({ id }) => id === "waits" ? Flows.go : Flows.ok())
    const { stop } = yield* add(code)
    yield* Effect.all([suspend("waits"), outcome("done"), stop])
    const listed = yield* keys("run/")
    yield* client.deleteRange({ prefix: "actors/run/" })
    yield* client.put(`actors/run/${listed[0]!.replace("completed", "running")}`, "")
    yield* Effect.all([client.delete("actors/runs-are-listed"), setLayout(client, 1, 2)])

    yield* Effect.timeoutOption(add(code, {}, before(nth, Effect.never)), 1000)
    yield* add(code)
    assert.deepStrictEqual(yield* keys("run/"), listed)
    assert.lengthOf((yield* run(Workflows.list({}))).items, 2)
  })
}

test("the shards of a runner with only actors move when its stop begins", () =>
  Effect.gen(function*() {
    const { owners, process } = yield* Observed.make
    const slowToClose = Layer.effectDiscard(Effect.addFinalizer(() => Effect.sleep(20_000)))
    const first = yield* process(Layer.provide(doors, slowToClose))
    yield* owners
    const { run } = yield* process(doors)
    yield* Effect.andThen(Effect.forkChild(first.stop), Effect.sleep(100))
    const calls = Effect.forEach(Arr.range(1, 20), (id) => Door.call(String(id)).Open(), { concurrency: "unbounded" })
    assert.isBelow(yield* millisOf(run(calls)), 5000)
  }))
