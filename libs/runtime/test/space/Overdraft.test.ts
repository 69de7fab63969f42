/** How runs are ended in a store that other writers have filled. */
import type { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import * as RunRepairs from "../../src/admin/runs/RunRepairs.ts"
import { Actor, Actors, Workflows } from "../../src/index.ts"
import { Layout } from "@dkv/shards/storage/Layout"
import { withRank } from "@dkv/shards/storage/space/Overdraft"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import { until } from "../Runners.ts"
import { failureOf } from "../Virtual.ts"
import { Child, child, Counter, go, interrupt, ok, program, step, test } from "../workflows/Flows.ts"

/** Afterwards, the store refuses the writes of this rank, also after a compaction. */
const fill = Effect.fnUntraced(function*(client: Client.Client["Service"], rank: number) {
  yield* until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
  for (let at = 0; at <= 10 * rank; at++) yield* client.put(`filler/${at}`, new Uint8Array(2 ** 20))
  yield* client.compact()
  yield* client.clusterSettings({ spaceBytesMax: 2 ** 20 })
  assert.include(yield* failureOf(withRank({ client }, rank).client.put("one more", "")), "the store is full")
  // The runners look at the size again.
  yield* Effect.sleep(2000)
})

const kill = { action: "kill" } as const

test("a runner starts, and an operator kills and purges a run, when all other ranks have no room", function*(flows) {
  const { client, deploy, keys, reaches, suspend } = flows
  const operator = { client, layout: new Layout("actors/") }
  yield* Effect.all([deploy(program(go)), suspend(), fill(client, ranks.undo), deploy(program(go))])
  assert.deepStrictEqual(yield* RunRepairs.many(operator, { name: "Flow" }, kill), { runs: 1, refused: 0 })
  yield* reaches("failed")
  yield* RunRepairs.many(operator, { name: "Flow" }, { action: "purge" })
  assert.isEmpty(yield* keys("request/"))
})

test("a kill ends a run whose result a full store has refused", function*(flows) {
  const { client, deploy, reaches, repair, seen, start } = flows
  yield* Effect.all([deploy(program(ok(step("pack", 20_000), step("ship"), go))), start(), fill(client, ranks.undo)])
  yield* Effect.all([Effect.sleep(25_000), repair(kill), reaches("failed")])
  assert.deepStrictEqual(seen, ["pack"])
  // Results could take the space of further kills.
  assert.isUndefined((yield* reaches("failed")).steps[0]?.result)
})

const Bank = Actor.make("Bank", { state: Schema.Int, initial: 0, calls: [Rpc.make("Refund")] })
const bank = Bank.toLayer((self) => ({
  Refund: () => Effect.andThen(self.set(self.state + 1), Effect.orDie(Counter.send("mails").Add()))
}))

test("an interrupt undoes steps, calls and children when backlogs have no room", function*(flows) {
  const { client, deploy, reaches, repair, run, seen, suspend } = flows
  const paid = Workflow.withCompensation(step("pay"), () => Effect.orDie(Bank.call("one").Refund()))
  yield* deploy(Layer.merge(program(ok(paid, child), ok(step("book"), go)), bank))
  yield* Effect.all([suspend(), fill(client, ranks.backlog), repair(interrupt), reaches("failed")])
  yield* run(until(Workflows.show(Child, "one"), ({ status }) => status === "failed"))
  assert.sameMembers(seen, ["pay", "book", "undo book", "undo pay"])
  assert.strictEqual(yield* run(Bank.state("one")), 1)
})

test("an undo can sleep and run a child when backlogs have no room", function*(flows) {
  const { client, deploy, reaches, repair, seen, suspend } = flows
  const undo = Effect.orDie(Effect.andThen(Workflows.sleep("pause", 5000), child))
  yield* deploy(program(ok(Workflow.withCompensation(Effect.void, () => undo), go)))
  yield* Effect.all([suspend(), fill(client, ranks.backlog), repair(interrupt), reaches("failed")])
  assert.deepStrictEqual(seen, ["child"])
})

test("actors whose commits are refused share their attempts, and go on when there is room", function*(flows) {
  const { client, deploy, run } = flows
  let refused = 0
  yield* deploy(program(go), {}, { around: Effect.tapError(() => Effect.sync(() => refused++)) })
  yield* fill(client, ranks.newWork)
  const calls = Array.from({ length: 50 }, (_, at) => Effect.delay(run(Counter.call(String(at)).Add()), 20 * at))
  yield* Effect.all([...calls, Effect.delay(client.clusterSettings({ spaceBytesMax: 0 }), 10_000)], {
    concurrency: "unbounded"
  })
  assert.isBelow(refused, 30)
})

test("an application with routes starts", function*({ client, deploy, keys }) {
  yield* fill(client, ranks.undo)
  yield* deploy(Layer.merge(program(go), Actors.expose([{ actor: Counter, calls: ["Add"] }])))
  assert.lengthOf(yield* keys("exposed/"), 1)
})

test("calls get no overdraft, and do not hold up a kill that shares their commit", function*(flows) {
  const { client, deploy, keys, reaches, repair, run, suspend } = flows
  yield* Effect.all([deploy(program(go)), suspend(), fill(client, ranks.newWork)])
  const call = (at: number) =>
    Effect.delay(failureOf(run(Counter.call(String(at)).Add(undefined, { timeout: 5000 }))), at)
  const [failures] = yield* Effect.all([
    Effect.all(Array.from({ length: 100 }, (_, at) => call(at)), { concurrency: "unbounded" }),
    Effect.timeout(Effect.andThen(repair(kill), reaches("failed")), 4000)
  ], { concurrency: 2 })
  assert.include(failures[0], "the store is full")
  assert.isEmpty(yield* keys("state/"))
})

test("below level 4, a full store refuses a kill at once, and names the limit", function*(flows) {
  const { client, deploy, suspend } = flows
  const older = { ...client, status: Effect.map(client.status, (status) => ({ ...status, level: 3 })) }
  yield* Effect.all([deploy(program(go)), suspend(), fill(client, ranks.newWork)])
  const killed = RunRepairs.many({ client: older, layout: new Layout("actors/") }, { name: "Flow" }, kill)
  assert.match(yield* failureOf(killed), /the store is full.*--space-limit/)
})
