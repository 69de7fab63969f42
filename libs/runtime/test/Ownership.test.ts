/** Who owns a shard, and how much it takes on. Numbers are issues of github.com/Effect-TS/effect, reported for its SQL storage. */
import { Transaction } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Array as Arr, Cron, Deferred, Effect, Fiber, Option, Schema } from "effect"
import { ClusterCron, ClusterSchema, Entity, Snowflake } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor, Commit } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Runners from "./Runners.ts"
import { failureOf, millisOf, test } from "./Virtual.ts"

const Job = Entity.make("Job", [
  Rpc.make("Ping"),
  Rpc.make("Run").annotate(ClusterSchema.Persisted, true).annotate(ClusterSchema.WithTransaction, true)
])

const jobs = (run: Effect.Effect<void, never, Effect.Services<ReturnType<typeof Commit.put>>> = Effect.void) =>
  Job.toLayer({ Ping: () => Effect.void, Run: () => run })

const job = Effect.map(Job.client, (make) => make("one"))

for (const fault of ["hang", "break"]) {
  test(
    `#6508: a runner whose connections to the store ${fault} ends its handlers, and only the next owner commits`,
    Effect.fnUntraced(function*() {
      const { client, process } = yield* Runners.make
      const [begun, ended] = [yield* Deferred.make<void>(), yield* Deferred.make<void>()]
      const first = yield* process(
        jobs(
          Commit.put("by", "first").pipe(
            Effect.andThen(Deferred.succeed(begun, undefined)),
            Effect.andThen(Effect.sleep("2 minutes")),
            Effect.ensuring(Deferred.succeed(ended, undefined))
          )
        ),
        { sharding: { entityTerminationTimeout: 0 } }
      )
      yield* (yield* first.run(job)).Run(undefined, { discard: true })
      yield* Deferred.await(begun)
      yield* fault === "hang" ? first.deafen : first.setCut(true)
      yield* process(jobs(Commit.put("by", "second")))
      assert.isBelow(yield* millisOf(Deferred.await(ended)), Limits.leaseMillis + Limits.doubtMillis + 1500)
      assert.deepStrictEqual(yield* Runners.until(client.getString("by"), Option.isSome), Option.some("second"))
    })
  )
}

test(
  "#6155: a runner on its own takes all 300 shards, and starts its cron job",
  Effect.fnUntraced(function*() {
    const { keys, process } = yield* Runners.make
    const ticked = yield* Deferred.make<void>()
    const execute = Effect.asVoid(Deferred.succeed(ticked, undefined))
    const cron = ClusterCron.make({ name: "tick", cron: Cron.parseUnsafe("* * * * * *"), execute })
    yield* process(cron, { sharding: { shardsPerGroup: 300 } })
    assert.isBelow(yield* millisOf(Deferred.await(ticked)), 2500)
    assert.lengthOf(yield* keys("lock/"), 300)
  })
)

test(
  "runners share the shards although each commit of a lock takes longer than Effect waits for it",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    const slow = Runners.withDelay(Limits.lockCheckMillis + 50)
    const { run } = yield* slow(process(jobs()))
    assert.strictEqual((yield* owners).size, 1)
    yield* slow(process(jobs()))
    yield* Runners.until(owners, ({ size }) => size === 2)
    const make = yield* run(Job.client)
    yield* Effect.forEach(Arr.range(1, 24), (id) => make(`${id}`).Ping(), { concurrency: "unbounded" })
  })
)

test(
  "a runner whose lease has ended unnoticed takes its shards again within seconds",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    yield* process(jobs())
    const one = yield* (yield* process()).run(job)
    yield* one.Run()
    yield* client.revokeLease((yield* client.page({ prefix: "actors/runner/" })).kvs[0]!.lease)
    assert.isBelow(yield* millisOf(one.Run()), 3000)
  })
)

test(
  "the shards of a runner that stops move before its lease would end",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    const [first] = [yield* process(jobs()), yield* process(jobs())]
    yield* Runners.until(owners, ({ size }) => size === 2)
    const moved = Runners.until(owners, (all) => !all.has(first.address))
    assert.isBelow(yield* millisOf(Effect.andThen(first.stop, moved)), Limits.leaseMillis / 2)
  })
)

test(
  "a runner whose port refuses connections keeps its shards, and gets its persisted messages",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    yield* process(jobs(), { listenAddress: "localhost:3999" })
    const one = yield* (yield* process()).run(job)
    yield* one.Run()
    const locks = Effect.map(client.page({ prefix: "actors/lock/" }), ({ kvs }) => kvs)
    const before = yield* locks
    assert.isTrue(Option.isNone(yield* Effect.timeoutOption(one.Ping(), 2 * Limits.leaseMillis)))
    assert.deepStrictEqual(yield* locks, before)
    yield* one.Run()
  })
)

test(
  "the message ids of each process, a caller too, have a machine id of their own, up to the limit",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    const { id: lease } = yield* client.grantLease("1 hour")
    for (const some of Arr.chunksOf(Arr.range(3, Limits.machinesMax - 1), Limits.batchMax)) {
      yield* client.transact({
        then: Object.fromEntries(
          some.map((id) => [`id ${id}`, Transaction.put(`actors/machine/leased/${id}`, "5", { lease })])
        )
      })
    }
    const all = yield* Effect.all([process(jobs()), process(), process()], { concurrency: "unbounded" })
    const ids = yield* Effect.forEach(all, ({ actors }) => actors.sharding.getSnowflake)
    assert.sameMembers<number>(ids.map((id) => Snowflake.machineId(id) & (Limits.machinesMax - 1)), [0, 1, 2])
    assert.include(yield* failureOf(process()), "1024 processes use the prefix actors/")
  })
)

test(
  "#6502, #6798: two applications in one store each hold all their shards",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    for (const prefix of ["shop", "shop2"]) {
      const { run } = yield* process(jobs(Commit.put(`ran/${prefix}`, "")), { prefix })
      yield* (yield* run(job)).Run()
    }
    for (const prefix of ["shop", "shop2"]) {
      assert.lengthOf((yield* client.page({ prefix: `${prefix}/lock/` })).kvs, 12)
      assert.isTrue(Option.isSome(yield* client.get(`ran/${prefix}`)))
    }
  })
)

test(
  "#7206: a backlog for many entities starts only as many at a time as may be in memory",
  Effect.fnUntraced(function*() {
    const { keys, process } = yield* Runners.make
    const make = yield* (yield* process()).run(Job.client)
    const send = (id: number) => make(`${id}`).Run(undefined, { discard: true })
    yield* Effect.forEach(Arr.range(1, 40), send, { concurrency: "unbounded" })
    const counts = { now: 0, most: 0, runs: 0 }
    const resident = Effect.acquireRelease(
      Effect.sync(() => counts.most = Math.max(counts.most, ++counts.now)),
      () => Effect.sync(() => counts.now--)
    )
    const handlers = Job.of({ Ping: () => Effect.void, Run: () => Effect.sync(() => void counts.runs++) })
    yield* process(Job.toLayer(Effect.as(resident, handlers), { maxIdleTime: 0 }), {
      sharding: { maxResidentEntities: 20 }
    })
    yield* Runners.until(keys("shard/"), (all) => all.length === 0)
    assert.deepStrictEqual([counts.most, counts.runs], [20, 40])
  })
)

test(
  "a call of an actor does not wait for a silent runner whose shards have moved",
  Effect.fnUntraced(function*() {
    const { owners, process } = yield* Runners.make
    const Named = Actor.make("Named", {
      state: Schema.Null,
      initial: null,
      calls: [Rpc.make("Name", { success: Schema.String })]
    })
    const silent = yield* process(Named.toLayer(() => ({ Name: () => Effect.never })), {
      sharding: { entityTerminationTimeout: 0 }
    })
    yield* owners
    const call = yield* Effect.forkChild((yield* process()).run(Named.call("one").Name()))
    yield* Effect.delay(silent.setCut(true), 500)
    yield* process(Named.toLayer(() => ({ Name: () => Effect.succeed("second") })))
    assert.isBelow(yield* millisOf(Fiber.join(call)), Limits.leaseMillis + 1500)
    assert.strictEqual(yield* Fiber.join(call), "second")
  })
)

test(
  "a process whose renewals take longer than their first timeout keeps its lease",
  Effect.fnUntraced(function*() {
    const { client, process } = yield* Runners.make
    yield* process()
    const before = yield* client.leases()
    yield* Effect.sleep(Limits.doubtMillis + 2 * Limits.leaseMillis)
    assert.deepStrictEqual(yield* client.leases(), before)
  }, Runners.withDelay(500 + 100))
)
