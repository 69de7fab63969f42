/** A run with four large values in a crash, a move, a full store and a restore. */
import { ClientError } from "@dkv/client"
import * as Limits from "@dkv/shards/base/Limits"
import { assert } from "@effect/vitest"
import { Clock, Deferred, Effect, Predicate, Schema, Stream } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import * as Backups from "../Backups.ts"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const Dossier = Workflow.make("Dossier", {
  payload: { id: Schema.String, text: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const Annex = DurableDeferred.make("Annex", { success: Schema.String })

const partsOfValue = 5
const large = (title: string): string => `${title}|`.padEnd(1_100_000, title)
const titleOf = (text: string): string => text === large(text.split("|")[0]!) ? text.split("|")[0]! : "damaged"
const payloadOf = (id: string) => ({ id, text: large(id) })

const begin = (id: string) => Dossier.execute(payloadOf(id), { discard: true })

/** It may be repeated. */
const finish = Effect.fnUntraced(function*(id: string) {
  const token = DurableDeferred.tokenFromExecutionId(Annex, { workflow: Dossier, executionId: yield* begin(id) })
  yield* DurableDeferred.succeed(Annex, { token, value: large("annex") })
  return titleOf(yield* Dossier.execute(payloadOf(id)))
})

/** Each attempt of the step returns another value. */
const open = Effect.fnUntraced(function*(stepMillis = 0) {
  const cluster = yield* Runners.make
  const drafts = { count: 0 }
  const write = Effect.delay(Effect.sync(() => large(`draft ${++drafts.count}`)), stepMillis)
  const code = Dossier.toLayer(Effect.fnUntraced(function*({ text }) {
    const draft = yield* Workflows.step("draft", write, { success: Schema.String })
    return large([text, draft, yield* DurableDeferred.await(Annex)].map(titleOf).join(", "))
  }))
  /** After the pins have ended, each run has its four values, and nothing else is left. */
  const isSwept = Effect.fnUntraced(function*(runs: number) {
    yield* Effect.sleep(Limits.pinMillis + 10_000)
    assert.lengthOf(yield* cluster.keys("large/"), 4 * runs)
    assert.lengthOf(yield* cluster.keys("part/"), 4 * runs * partsOfValue)
  })
  return { ...cluster, code, drafts, isSwept }
})

/** Returns false if the run needs fewer commits. */
const crashAt = Effect.fnUntraced(function*(count: number) {
  const { code, drafts, isSwept, owners, process } = yield* open()
  const ended = yield* Deferred.make<void>()
  let left = Infinity
  const first = yield* process(
    code,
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
  yield* Effect.andThen(owners, Effect.sleep(1000))
  left = count
  const hasCrashed = yield* Effect.raceFirst(
    Effect.as(Deferred.await(ended), true),
    Effect.as(Effect.catchCause(first.run(finish("a")), () => Effect.never), false)
  )
  yield* first.setCut(true)
  const second = yield* process(code)
  assert.strictEqual(yield* second.run(finish("a")), `a, draft ${drafts.count}, annex`)
  assert.isAtMost(drafts.count, 2)
  yield* isSwept(1)
  return hasCrashed
})

const commitsMax = 38

for (let count = 1; count <= commitsMax; count++) {
  test(
    `a runner that ends at its commit number ${count} leaves whole values, and no other part`,
    () =>
      Effect.map(crashAt(count), (hasCrashed) => {
        // So no commit is left out.
        if (count === commitsMax) assert.isFalse(hasCrashed)
      }),
    200_000
  )
}

test("a run that stays behind its shard stores a large result", () =>
  Effect.gen(function*() {
    const { code, drafts, isSwept, keys, process } = yield* open(6000)
    const ids = ["a", "b", "c", "d", "e", "f"]
    const { run } = yield* process(code)
    yield* run(Effect.forEach(ids, begin))
    yield* Effect.andThen(process(code), Effect.sleep(2200))
    assert.isNotEmpty((yield* keys("request/")).filter((key) => key.endsWith("/lock/=")))
    for (const id of ids) assert.match(yield* run(finish(id)), new RegExp(`^${id}, draft \\d, annex$`))
    assert.strictEqual(drafts.count, ids.length)
    yield* isSwept(ids.length)
  }), 200_000)

test("a large result waits in a full store, and its step runs once", () =>
  Effect.gen(function*() {
    const { client, code, drafts, isSwept, keys, process } = yield* open(5000)
    const { run } = yield* process(code)
    yield* run(begin("a"))
    yield* Effect.andThen(client.clusterSettings({ spaceBytesMax: 2 ** 20 }), Effect.sleep(2 * Limits.pinMillis))
    assert.strictEqual(drafts.count, 1)
    assert.lengthOf(yield* keys("part/"), partsOfValue)
    yield* client.clusterSettings({ spaceBytesMax: 0 })
    assert.strictEqual(yield* run(finish("a")), "a, draft 1, annex")
    yield* isSwept(1)
  }), 200_000)

test(
  "a failure beside an activity waits for its large result, however long the upload takes",
  () =>
    Effect.gen(function*() {
      const Order = Workflow.make("Order", { payload: {}, error: Schema.String, idempotencyKey: () => "one" })
      const undone: Array<string> = []
      const slowMillis = Limits.stepMillis + 60_000
      const isHeader = (transaction: object): boolean =>
        "then" in transaction && Predicate.hasProperty(transaction.then, "header")
      const scan = Activity.make({ name: "scan", success: Schema.String, execute: Effect.succeed(large("scan")) })
      const refusal = Activity.make({
        name: "check",
        error: Schema.String,
        execute: Effect.delay(Effect.fail("no"), 5000)
      })
      const compensated = Order.withCompensation(scan, (text) => Effect.sync(() => void undone.push(titleOf(text))))
      const code = Order.toLayer(() => Effect.asVoid(Effect.all([compensated, refusal], { concurrency: 2 })))
      const { run } = yield* (yield* Runners.make).process(
        code,
        {},
        {
          around: (commit, transaction) => isHeader(transaction) ? Effect.delay(commit, slowMillis) : commit
        }
      )
      const startedAt = yield* Clock.currentTimeMillis
      assert.strictEqual(yield* run(Effect.flip(Order.execute({}))), "no")
      assert.isAtLeast((yield* Clock.currentTimeMillis) - startedAt, slowMillis)
      assert.deepStrictEqual(undone, ["scan"])
    }),
  3 * Limits.stepMillis
)

test("a backup has the values of a run that waits, and of one that has finished", () =>
  Effect.gen(function*() {
    const { client, code, members: [member], process } = yield* open()
    const first = yield* process(code)
    yield* first.run(Effect.all([finish("a"), begin("b"), Effect.sleep(3000)]))
    const bytes = Buffer.concat(yield* Stream.runCollect(client.backup))
    yield* Effect.all([first.stop, member!.stop, Backups.restore(bytes)])
    const { run } = yield* process(code)
    assert.deepStrictEqual(yield* run(Effect.forEach(["a", "b"], finish)), ["a, draft 1, annex", "b, draft 2, annex"])
  }), 200_000)
