/** A message whose attempts are used up holds its inbox until an operator retries or discards it. */
import { Transaction } from "@dkv/client"
import * as Limits from "@dkv/shards/base/Limits"
import { stepsOf } from "@dkv/shards/storage/Changes"
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { MessageRepairs, PausedMessages, Purging } from "../src/admin.ts"
import { Actor } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import { test } from "./Virtual.ts"

const Items = Schema.Array(Schema.String)
const List = Actor.make("List", {
  state: Items,
  initial: [],
  calls: [Rpc.make("Add", { payload: { item: Schema.String }, error: Schema.String })]
})

/** The messages "bad" and "next" are sent, and the first has paused the inbox. */
const open = Effect.fnUntraced(function*(options?: Actor.LayerOptions) {
  const cluster = yield* Observed.make
  const bad = { isBroken: true, attempts: 0 }
  const layer = List.toLayer((self) => ({
    Add: ({ item }) =>
      item === "bad" && ++bad.attempts > 0 && bad.isBroken
        ? Effect.die(new Error("no bank"))
        : self.set([...self.state, item])
  }), { attempts: 2, ...options })
  const runner = yield* cluster.process(layer)
  const { run } = yield* cluster.process()
  for (const item of ["bad", "next"]) yield* run(List.send("one").Add({ item }))
  const [paused] = yield* cluster.stuck("blocked", 1)
  return { ...cluster, bad, layer, runner, paused: paused!, items: run(List.state("one")) }
})

for (const runAhead of [false, true]) {
  test(`no message overtakes a paused one, which keeps its place at a retry (runAhead: ${runAhead})`, () =>
    Effect.gen(function*() {
      const { bad, drained, items, logged, paused, store } = yield* open({ runAhead })
      assert.deepInclude(paused, { status: "paused", reason: "no bank" })
      assert.match(paused.remedy!, /actors retry -?\d+.*actors discard -?\d+.*deadLetters/)
      assert.lengthOf(logged(paused.remedy!), 1)
      bad.isBroken = false
      yield* Effect.sleep(10_000)
      assert.deepStrictEqual([yield* items, bad.attempts], [[], 2])
      yield* MessageRepairs.retry(store, paused.message)
      yield* drained
      assert.deepStrictEqual(yield* items, ["bad", "next"])
    }))
}

test("a pause outlasts its runner, and a retry has all attempts again", () =>
  Effect.gen(function*() {
    const { bad, layer, paused, process, runner, store, stuck } = yield* open()
    yield* Effect.andThen(runner.stop, stuck("blocked", 0))
    yield* process(layer)
    assert.deepStrictEqual([yield* stuck("blocked", 1), bad.attempts], [[paused], 2])
    assert.strictEqual(yield* MessageRepairs.retryAll(store, { entityType: "List" }), 1)
    yield* Effect.sleep(5000)
    assert.deepStrictEqual([(yield* stuck("blocked", 1))[0]!.status, bad.attempts], ["paused", 4])
  }))

test("a retry finds a paused inbox that no runner has listed", () =>
  Effect.gen(function*() {
    const { bad, drained, items, layer, paused, process, runner, store, stuck } = yield* open()
    yield* Effect.andThen(runner.stop, stuck("blocked", 0))
    assert.strictEqual((yield* PausedMessages.find(store, paused.message))?.record.paused?.reason, "no bank")
    assert.strictEqual(yield* MessageRepairs.retryAll(store, { entityType: "Other" }), 0)
    assert.strictEqual(yield* MessageRepairs.retryAll(store, {}), 1)
    bad.isBroken = false
    yield* Effect.andThen(process(layer), drained)
    assert.deepStrictEqual(yield* items, ["bad", "next"])
  }))

test("a discarded message leaves no key, and its inbox goes on", () =>
  Effect.gen(function*() {
    const { drained, items, keys, paused, store } = yield* open()
    yield* Purging.message(store, paused.message)
    yield* drained
    assert.deepStrictEqual(yield* items, ["next"])
    assert.isEmpty([...yield* keys("finished/"), ...yield* keys("request/"), ...yield* keys("reply/")])
  }))

test("a paused message that is cancelled can be retried later", () =>
  Effect.gen(function*() {
    const { bad, drained, items, paused, store } = yield* open()
    yield* MessageRepairs.cancel(store, { entityType: "List", entityId: "one" }, paused.message)
    yield* drained
    bad.isBroken = false
    yield* Effect.andThen(MessageRepairs.retry(store, paused.message), drained)
    assert.deepStrictEqual(yield* items, ["next", "bad"])
  }))

test("at the limit of failed messages, only an inbox whose message fails waits, until there is room", () =>
  Effect.gen(function*() {
    const { client, drained, keys, process, store: { layout }, stuck } = yield* Observed.make
    const listed = Arr.range(2, Limits.failedMessagesMax).map((id) => layout.finished("failed", 0, String(id)))
    for (const some of Arr.chunksOf(listed, 1000)) {
      yield* client.transact({ then: stepsOf(some.map((key) => Transaction.put(key, "{}"))) })
    }
    const { run } = yield* process(List.toLayer((self) => ({
      Add: ({ item }) => item === "bad" ? Effect.fail("closed") : self.set([...self.state, item])
    })))
    yield* Effect.andThen(run(List.send("last place").Add({ item: "bad" })), drained)
    for (const item of ["bad", "next"]) yield* run(List.send("one").Add({ item }))
    yield* run(List.send("sound").Add({ item: "runs" }))
    assert.match((yield* stuck("blocked", 1))[0]!.reason, /at its limit of 10000.*purge-failed/)
    assert.deepStrictEqual(yield* run(Effect.forEach(["one", "sound"], List.state)), [[], ["runs"]])
    yield* Effect.andThen(client.delete(listed[0]!), drained)
    assert.deepStrictEqual(yield* run(List.state("one")), ["next"])
    assert.lengthOf(yield* keys("finished/failed/"), Limits.failedMessagesMax)
  }))
