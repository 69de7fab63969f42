/** A key that is used again on purpose gets new step keys and random values. `Restore.test.ts` has the runs that get the same. */
import * as Limits from "@dkv/shards/base/Limits"
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer, Option, Random, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { hash } from "node:crypto"
import { Actor, type Actors, Workflows } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Bill = Workflow.make("Bill", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })

const Clerk = Actor.make("Clerk", { state: Schema.Null, initial: null, calls: [Rpc.make("Begin")] })

const bill = { id: "a" }

const open = Effect.fnUntraced(function*(options: Partial<Actors.Options> = {}, faulty: Runners.Faulty = {}) {
  const cluster = yield* Runners.make
  /** The key, a random value of the body and a UUID of each run. */
  const seen: Array<string> = []
  const bills = Bill.toLayer(Effect.fnUntraced(function*() {
    const chance = yield* Random.next
    const uuid = yield* Workflows.uuid
    yield* Workflows.step("charge", ({ key }) => Effect.sync(() => void seen.push(key, String(chance), uuid)))
  }))
  const clerks = Clerk.toLayer(() => ({ Begin: () => Effect.asVoid(Bill.execute(bill, { discard: true })) }))
  const runner = yield* cluster.process(Layer.merge(bills, clerks), options, faulty)
  const status = Effect.orElseSucceed(Effect.map(Workflows.show(Bill, "a"), ({ status }) => status), () => "none")
  const until = (wanted: string) => runner.run(Runners.until(status, (found) => found === wanted))
  const purge = runner.run(Workflows.repair(Bill, "a", { action: "purge" }))
  const assertDistinct = (runs: number): void =>
    assert.deepStrictEqual([seen.length, new Set(seen).size], [3 * runs, 3 * runs])
  return { assertDistinct, cluster, purge, runner, seen, until }
})

const starts = {
  "an execute": Bill.execute(bill),
  "a start": Bill.execute(bill, { discard: true }),
  "a rerun": Workflows.start(Bill, bill, { ifExists: "rerun" }),
  "a handler": Clerk.call("ann").Begin()
}

for (const [name, start] of Object.entries<Effect.Effect<unknown, unknown, Actors.Services>>(starts)) {
  for (const isLate of [false, true]) {
    const process = isLate ? ", also if its process has not seen the new secret" : ""
    for (const cause of ["purge", "retention"]) {
      test(
        `${name} after a ${cause} gets new keys${process}`,
        Effect.fnUntraced(function*() {
          const watching = yield* Latch.make(true)
          const { assertDistinct, cluster, purge, runner, until } = yield* open(
            cause === "purge" ? {} : { retention: { workflows: "3 seconds" } },
            { followDelay: watching.await, followed: "actors/secret/" }
          )
          yield* Effect.andThen(cluster.owners, Effect.sleep(1000))
          if (isLate) yield* watching.close
          for (let runs = 1; runs <= 3; runs++) {
            yield* Effect.andThen(runner.run(start), until("completed"))
            assertDistinct(runs)
            yield* cause === "purge" ? purge : until("none")
          }
          yield* watching.open
        })
      )
    }
  }
}

test(
  "reruns, replacements, restarts and purges of one key in any order get new keys",
  Effect.fnUntraced(function*() {
    const { assertDistinct, purge, runner, seen, until } = yield* open()
    const rerun = runner.run(starts["a rerun"])
    const replace = runner.run(Workflows.start(Bill, bill, { ifExists: "replace" }))
    const restart = runner.run(Workflows.repair(Bill, "a", { action: "restart" }))
    const anew = Effect.andThen(purge, rerun)
    const all = [rerun, rerun, replace, restart, restart, anew, rerun, replace, anew, restart]
    for (const [at, action] of all.entries()) {
      yield* action
      yield* Runners.until(Effect.sync(() => seen.length), (length) => length > 3 * at)
      yield* until("completed")
    }
    assertDistinct(all.length)
  })
)

test(
  "a key gets new keys after more purges than a secret counts",
  Effect.fnUntraced(function*() {
    const { assertDistinct, cluster, runner } = yield* open()
    const ids = Array.from({ length: Limits.countedPurgesMax / 2 + 1 }, (_, at) => String(at))
    for (let round = 0; round < 3; round++) {
      yield* runner.run(Effect.forEach(ids, (id) => Bill.execute({ id }), { concurrency: "unbounded" }))
      yield* runner.run(Workflows.repairAll({ name: "Bill" }, { action: "purge" }))
    }
    assertDistinct(3 * ids.length)
    const { value } = Option.getOrThrow(yield* cluster.client.get("actors/secret/Bill"))
    assert.lengthOf(JSON.parse(Buffer.from(value).toString()).purged, ids.length)
  })
)

test(
  "a purge in a store that takes no puts leads to new keys, and the workflow gets a secret again",
  Effect.fnUntraced(function*() {
    const { assertDistinct, cluster, purge, runner, until } = yield* open()
    yield* Effect.andThen(runner.run(starts["a start"]), until("completed"))
    const { createRevision } = Option.getOrThrow(yield* cluster.client.get("actors/secret/Bill"))
    yield* Effect.delay(cluster.client.raiseAlarm({ kind: "NoSpace" }), 20_000)
    yield* purge
    assert.isEmpty(yield* cluster.keys("secret/"))
    yield* cluster.client.disarmAlarm({ kind: "NoSpace" })
    yield* Effect.andThen(Effect.delay(runner.run(starts["a start"]), 5000), until("completed"))
    assertDistinct(2)
    assert.isAbove(Option.getOrThrow(yield* cluster.client.get("actors/secret/Bill")).createRevision, createRevision)
  })
)

test(
  "retention begins a new secret only once for all runs that have ended by then",
  Effect.fnUntraced(function*() {
    const { cluster, runner } = yield* open({ retention: { workflows: "20 seconds" } })
    for (const id of ["a", "b", "c"]) yield* Effect.andThen(runner.run(Bill.execute({ id })), Effect.sleep(3000))
    yield* Runners.until(cluster.keys("request/"), (keys) => keys.length === 0)
    assert.strictEqual(Option.getOrThrow(yield* cluster.client.get("actors/secret/Bill")).version, 2)
  })
)

test(
  "short runs that share a list get new keys after their retention",
  Effect.fnUntraced(function*() {
    const cluster = yield* Runners.make
    const keys = new Set<string>()
    const bills = Bill.toLayer(() => Workflows.step("charge", ({ key }) => Effect.sync(() => void keys.add(key))))
    const { run } = yield* cluster.process(bills, { retention: { workflows: "3 seconds" } })
    yield* Effect.andThen(cluster.owners, Effect.sleep(2000))
    const ids = Array.from({ length: 20 }, (_, at) => String(at))
    for (let round = 1; round <= 3; round++) {
      yield* run(Effect.forEach(ids, (id) => Bill.execute({ id }), { concurrency: "unbounded" }))
      if (round > 1) assert.isNotEmpty(yield* cluster.keys("completed/"))
      assert.strictEqual(keys.size, round * ids.length)
      yield* Runners.until(cluster.keys("request/"), (left) => left.length === 0)
    }
  })
)

test(
  "a restart from a step keeps the random values before it, also in a later generation",
  Effect.fnUntraced(function*() {
    const { runner, seen, until } = yield* open()
    yield* runner.run(Bill.execute(bill))
    for (const from of ["charge", undefined, "charge"]) {
      const { length } = seen
      yield* runner.run(Workflows.repair(Bill, "a", { action: "restart", from }))
      yield* Runners.until(Effect.sync(() => seen.length), (now) => now > length)
      yield* until("completed")
    }
    const firstSeenAt = (offset: number) => [0, 3, 6, 9].map((at) => seen.indexOf(seen[at + offset]!) - offset)
    assert.deepStrictEqual([0, 1, 2].map(firstSeenAt), [[0, 3, 6, 9], [0, 0, 6, 6], [0, 0, 6, 6]])
  })
)

test(
  "a run without a seed has the keys that 0.3.0 gives it",
  Effect.fnUntraced(function*() {
    const cluster = yield* Runners.make
    const id = yield* (yield* cluster.process()).run(Bill.execute(bill, { discard: true }))
    const { value } = Option.getOrThrow(yield* cluster.client.get(`actors/request/Workflow%2FBill/${id}/run/=`))
    const { requestId } = JSON.parse(Buffer.from(value).toString()).envelope
    const keys: Array<string> = []
    const bills = Bill.toLayer(() => Workflows.step("charge", ({ key }) => Effect.sync(() => void keys.push(key))))
    yield* (yield* cluster.process(bills)).run(Bill.execute(bill))
    assert.deepStrictEqual(keys, [hash("sha256", `${id}/${requestId}/0/step/charge`).slice(0, 32)])
  })
)
