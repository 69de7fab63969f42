/** More work than a runner has places, time or space for. */
import { assert } from "@effect/vitest"
import { Array as Arr, Effect, Fiber, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Actor, Actors } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Observed from "./Observed.ts"
import * as Runners from "./Runners.ts"
import { failureOf, millisOf, test } from "./Virtual.ts"

const Worker = Actor.make("Worker", {
  state: Schema.Int,
  initial: 0,
  calls: [
    Rpc.make("Work", {
      payload: { millis: Schema.optional(Schema.Int), text: Schema.optional(Schema.String) },
      success: Schema.Int
    })
  ]
})

const workers = (begun: Array<string> = [], options?: Actor.LayerOptions) =>
  Worker.toLayer((self) => ({
    Work: Effect.fnUntraced(function*({ millis }) {
      begun.push(self.id)
      if (millis !== undefined) yield* Effect.sleep(millis)
      yield* self.set(self.state + 1)
      return self.state
    })
  }), options)

const each = <A, E, R>(count: number, run: (id: string) => Effect.Effect<A, E, R>) =>
  Effect.forEach(Arr.makeBy(count, String), run, { concurrency: "unbounded" })

for (const runAhead of [false, true]) {
  test(`many actors share a commit, and the calls of one actor do so with runAhead: ${runAhead}`, () =>
    Effect.gen(function*() {
      const { client, process } = yield* Runners.make
      const { run } = yield* process(workers([], { runAhead }))
      const revision = Effect.map(client.page({ limit: 1 }), (page) => page.revision)
      yield* run(Worker.call("first").Work({}))
      const before = yield* revision
      yield* run(each(40, (id) => Worker.call(id).Work({})))
      assert.isBelow((yield* revision) - before, 5)
      assert.deepStrictEqual(yield* run(each(40, () => Worker.call("hot").Work({}))), Arr.range(1, 40))
      assert.strictEqual((yield* revision) - before < 10, runAhead)
    }))
}

test("idle actors leave when room is needed", () =>
  Effect.gen(function*() {
    const { drained, process } = yield* Observed.make
    const { actors, run } = yield* process(workers(), { sharding: { maxResidentEntities: 5 } })
    const work = Effect.all([
      each(30, (id) => Worker.send(id).Work({})),
      drained,
      each(30, (id) => Worker.call(id).Work({}))
    ])
    assert.isBelow(yield* millisOf(run(work)), 3000)
    assert.isAtMost(yield* Effect.delay(actors.sharding.activeEntityCount, 10), 5)
  }))

test("a long inbox gives its place to another actor", () =>
  Effect.gen(function*() {
    const { drained, process } = yield* Observed.make
    const begun: Array<string> = []
    const { run } = yield* process(workers(begun, { runAhead: true }), { sharding: { maxResidentEntities: 1 } })
    yield* run(Worker.send("long").Work({ millis: 5000 }))
    yield* run(
      Effect.all([
        Actors.ready,
        each(2 * Limits.shiftMax, () => Worker.send("long").Work({})),
        Worker.send("short").Work({}),
        drained
      ])
    )
    assert.deepStrictEqual([begun.length, begun.at(-1)], [2 * Limits.shiftMax + 2, "long"])
  }))

test("a commit that a full store refuses waits, and its handler runs once", () =>
  Effect.gen(function*() {
    const { client, drained, owners, process } = yield* Observed.make
    const begun: Array<string> = []
    const { run } = yield* process(workers(begun))
    yield* Effect.all([owners, run(Worker.send("one").Work({ millis: 500 }))])
    yield* Effect.all([
      client.raiseAlarm({ kind: "NoSpace" }),
      Effect.sleep(5000),
      client.disarmAlarm({ kind: "NoSpace" }),
      drained
    ])
    assert.deepStrictEqual([begun, yield* run(Worker.state("one"))], [["one"], 1])
  }))

test("a backlog that has grown until it was refused drains", () =>
  Effect.gen(function*() {
    const { client, drained, process } = yield* Observed.make
    yield* client.clusterSettings({ spaceBytesMax: 1_000_000 })
    yield* Runners.until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
    const { run } = yield* process()
    let sent = 0
    const send = Effect.map(Worker.send("one").Work({ text: "x".repeat(5000) }), () => sent++)
    assert.include(yield* failureOf(run(Effect.replicateEffect(send, 200))), "the store is full")
    yield* Effect.all([process(workers()), drained])
    assert.isAbove(sent, 30)
    assert.strictEqual(yield* run(Worker.state("one")), sent)
  }))

const Mailer = Actor.make("Mailer", { state: Schema.Null, initial: null, calls: [Rpc.make("Mail")] })
const mailers = Mailer.toLayer(() => ({ Mail: () => Worker.send("one").Work({ text: "x".repeat(10_000) }) }))

test("a call whose handler sends is refused before the store is full, and has no effect", () =>
  Effect.gen(function*() {
    const { client, drained, process } = yield* Observed.make
    yield* client.clusterSettings({ spaceBytesMax: 1_000_000 })
    yield* Runners.until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
    const { run } = yield* process(mailers)
    let sent = 0
    const call = Effect.map(Mailer.call("one").Mail(), () => sent++)
    assert.include(yield* failureOf(run(Effect.replicateEffect(call, 200))), "was refused: the store is full, but")
    yield* run(Effect.provide(drained, workers()))
    assert.isAbove(sent, 30)
    assert.strictEqual(yield* run(Worker.state("one")), sent)
  }))

test("a backlog whose handlers send more messages than the store holds drains", () =>
  Effect.gen(function*() {
    const { client, drained, process } = yield* Observed.make
    yield* client.clusterSettings({ spaceBytesMax: 1_000_000 })
    yield* Runners.until(client.status, ({ spaceBytes }) => spaceBytes !== undefined)
    const { run } = yield* process(mailers)
    yield* run(Effect.all([each(150, () => Mailer.send("one").Mail()), Effect.sleep(3000)]))
    yield* Effect.forkChild(Effect.forever(Effect.delay(Effect.result(client.compact()), 1000)))
    yield* Effect.sleep(10_000)
    yield* run(Effect.provide(drained, workers()))
    assert.strictEqual(yield* run(Worker.state("one")), 150)
  }))

test("a join under steady handlers of half a second is quick, and repeats none", () =>
  Effect.gen(function*() {
    const { process } = yield* Observed.make
    const begun: Array<string> = []
    const { run } = yield* process(workers(begun))
    const calls = (id: string) =>
      Effect.delay(Effect.replicateEffect(Worker.call(id).Work({ millis: 500 }), 8), 17 * Number(id))
    assert.isBelow(
      yield* millisOf(
        Effect.all([run(each(60, calls)), Effect.delay(process(workers(begun)), 1500)], { concurrency: 2 })
      ),
      8000
    )
    assert.lengthOf(begun, 480)
  }))

for (const event of ["join", "stop"]) {
  test(`long handlers end at a ${event}, and the other actors of their shards go on meanwhile`, () =>
    Effect.gen(function*() {
      const { drained, owners, process } = yield* Observed.make
      const begun: Array<string> = []
      const [first, { run }] = [yield* process(workers(begun)), yield* process()]
      yield* run(Effect.all([Actors.ready, each(30, (id) => Worker.send(`long${id}`).Work({ millis: 8000 }))]))
      yield* process(workers(begun))
      const stopping = yield* Effect.forkChild(event === "stop" ? first.stop : Effect.void)
      assert.isBelow(yield* Effect.delay(millisOf(run(each(30, (id) => Worker.call(id).Work({})))), 3000), 500)
      yield* Effect.all([
        drained,
        Fiber.join(stopping),
        Runners.until(owners, ({ size }) => size === (event === "stop" ? 1 : 2))
      ])
      assert.lengthOf(begun, 60)
    }))
}

test("a runner is ready when it has its shards, and loses them if it cannot be reached", () =>
  Effect.gen(function*() {
    const { client, logged, owners, process } = yield* Observed.make
    const sound = yield* process(workers())
    yield* owners
    yield* (yield* process(workers(), { listenAddress: "localhost:3999" })).run(Actors.ready)
    assert.strictEqual(new Set((yield* client.page({ prefix: "actors/lock/" })).kvs.map(({ lease }) => lease)).size, 2)
    yield* sound.run(each(30, (id) => Worker.call(id).Work({})))
    assert.deepStrictEqual([...yield* owners], [sound.address])
    assert.lengthOf(logged("cannot connect to this one"), 1)
  }))

test("a stop lets a handler finish that calls a slow actor of its shard twice", () =>
  Effect.gen(function*() {
    const { process } = yield* Observed.make
    const Boss = Actor.make("Boss", { state: Schema.Int, initial: 0, calls: [Rpc.make("Order")] })
    const bosses = Boss.toLayer((self) => ({
      Order: () => Effect.andThen(Effect.replicateEffect(Worker.call(self.id).Work({ millis: 2000 }), 2), self.set(1))
    }))
    const [runner, { run }] = [yield* process(Layer.merge(bosses, workers())), yield* process()]
    yield* run(Effect.all([Actors.ready, Boss.send("one").Order(), Effect.sleep(1500)]))
    assert.isBelow(yield* millisOf(runner.stop), 5000)
    assert.deepStrictEqual(yield* run(Effect.all([Boss.state("one"), Worker.state("one")])), [1, 2])
  }))
