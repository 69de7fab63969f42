/** What cannot be stored or read gives an error that names the cause, and nothing else is lost. */
import { MemoryNetwork } from "@dkv/transport"
import { assert } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { Actor } from "../../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

/** An actor, an entity and a workflow that take a value of this schema, and return a string of that length. */
const define = <S extends Schema.Codec<any, any>>(size: S) => ({
  Counter: Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add", { payload: { size } })] }),
  Plain: Entity.make("Plain", [
    Rpc.make("Make", { payload: { size }, success: Schema.String }).annotate(ClusterSchema.Persisted, true)
  ])
})

const { Counter, Plain } = define(Schema.Int)

const flowOptions = { success: Schema.String, idempotencyKey: (payload: object) => JSON.stringify(payload) }
const Flow = Workflow.make("Flow", { ...flowOptions, payload: { size: Schema.Int } })

/** Each handler waits at the gate. */
const program = (gate = Latch.makeUnsafe(true), seen: Array<string> = []) => {
  const pass = (name: string) => Effect.andThen(Effect.sync(() => seen.push(name)), gate.await)
  return Layer.mergeAll(
    Counter.toLayer((self) => ({ Add: ({ size }) => Effect.andThen(pass("actor"), self.set(self.state + size)) })),
    Plain.toLayer({ Make: ({ payload }) => Effect.as(pass("entity"), "x".repeat(payload.size)) }),
    Flow.toLayer(Effect.fnUntraced(function*({ size }) {
      const execute = Effect.as(pass("activity"), "x".repeat(size))
      const text = yield* Activity.make({ name: "make", success: Schema.String, execute })
      yield* DurableClock.sleep({ name: "pause", duration: 100, inMemoryThreshold: 0 })
      return text + text
    }))
  )
}

const make = (size: number, id = "one") => Effect.flatMap(Plain.client, (client) => client(id).Make({ size }))
const atOnce = { concurrency: "unbounded" } as const

type Cluster = Effect.Success<typeof Runners.make>

/** The limit holds from when the leader has counted the keys. */
const fill = ({ client }: Cluster) =>
  Effect.andThen(
    client.clusterSettings({ spaceBytesMax: 1 }),
    Runners.until(Effect.isFailure(client.put("key", "")), Boolean)
  )

const outages = [{
  name: "with a full store",
  members: ["a"],
  cause: /the store is full/,
  begin: fill,
  end: ({ client }: Cluster) => client.clusterSettings({ spaceBytesMax: 0 })
}, {
  name: "without a majority",
  members: ["a", "b", "c"],
  cause: /no majority|no leader|the member has not confirmed/i,
  begin: () =>
    MemoryNetwork.MemoryNetwork.use(({ partition }) =>
      Effect.andThen(partition(["a:2380"], ["b:2380", "c:2380"]), partition(["b:2380"], ["c:2380"]))
    ),
  end: () => MemoryNetwork.MemoryNetwork.use(({ heal }) => heal)
}]

for (const { begin, cause, end, members, name } of outages) {
  test(
    `${name}, new work fails with the cause, and stored work ends afterwards`,
    Effect.fnUntraced(function*() {
      const cluster = yield* Runners.make
      const [gate, seen] = [Latch.makeUnsafe(false), [] as Array<string>]
      yield* cluster.process(program(gate, seen))
      const [{ run }, other] = [yield* cluster.process(), yield* cluster.process()]
      for (const delay of [0, 0, 5000]) yield* run(Counter.send("old").Add({ size: 1 }, { delay }))
      const waiting = yield* Effect.forkChild(run(Effect.all([make(1), Flow.execute({ size: 1 })], atOnce)))
      yield* Runners.until(Effect.sync(() => new Set(seen).size), (size) => size === 3)
      yield* begin(cluster)
      yield* Effect.delay(gate.open, 1000)
      const call = Counter.call("called").Add({ size: 1 }, { idempotencyKey: "key", timeout: 6000 })
      const failures = yield* other.run(Effect.all({
        call: failureOf(call),
        send: failureOf(Counter.send("sent").Add({ size: 1 })),
        entity: failureOf(make(2, "two")),
        workflow: failureOf(Flow.execute({ size: 2 }))
      }, atOnce))
      for (const [kind, text] of Object.entries(failures)) assert.match(text, cause, kind)
      yield* end(cluster)
      assert.deepStrictEqual(yield* Fiber.join(waiting), ["x", "xx"])
      yield* other.run(call)
      yield* Runners.until(cluster.keys("shard/"), (all) => all.length === 0)
      assert.deepStrictEqual(yield* run(Effect.forEach(["old", "called"], Counter.state)), [3, 1])
      assert.isEmpty(yield* cluster.keys("finished/failed/"))
    }, Effect.provideService(Runners.Setup, { members }))
  )
}

test(
  "a runner stops while its reply waits for room in the store, and the next one answers",
  Effect.fnUntraced(function*() {
    const cluster = yield* Runners.make
    const [gate, seen] = [Latch.makeUnsafe(false), [] as Array<string>]
    const first = yield* cluster.process(program(gate, seen), { sharding: { entityTerminationTimeout: 500 } })
    const { run } = yield* cluster.process()
    const waiting = yield* Effect.forkChild(run(Effect.all([make(1), Flow.execute({ size: 1 })], atOnce)))
    yield* Runners.until(Effect.sync(() => seen.length), (length) => length === 2)
    yield* fill(cluster)
    yield* gate.open
    yield* Effect.delay(first.stop, 100)
    yield* cluster.client.clusterSettings({ spaceBytesMax: 0 })
    yield* cluster.process(program())
    assert.deepStrictEqual(yield* Fiber.join(waiting), ["x", "xx"])
  })
)

test(
  "below level 4, a process does not start on a full store, and names the cause",
  Effect.fnUntraced(function*() {
    const cluster = yield* Runners.make
    yield* fill(cluster)
    assert.match(
      yield* failureOf(cluster.process(program(), {}, { level: 3 })),
      /actors cannot start on this cluster: the store is full/
    )
  })
)

test(
  "a reply of an entity, an activity or a workflow that is too large is a defect with its size, and is not repeated",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    const seen: Array<string> = []
    yield* process(program(undefined, seen))
    const { run } = yield* process()
    const size = Limits.valueBytesMax
    const all = [
      failureOf(make(Limits.recordBytesMax)),
      failureOf(Flow.execute({ size })),
      failureOf(Flow.execute({ size: size / 2 }))
    ]
    for (const text of yield* run(Effect.all(all))) {
      assert.match(text, /the (reply|result of .*) has \d+ bytes, and the limit is/)
    }
    assert.deepStrictEqual(seen, ["entity", "activity", "activity"])
    assert.strictEqual(yield* run(make(1)), "x")
  })
)

test(
  "a payload that does not decode fails with the name of its field, and stays in the store while the next one runs",
  Effect.fnUntraced(function*() {
    const { client, keys, process } = yield* Runners.make
    yield* process(program())
    const { run } = yield* process()
    const newer = define(Schema.String)
    const payload = { size: "large" }
    const failures = yield* run(Effect.all({
      call: failureOf(newer.Counter.call("one").Add(payload, { timeout: 2000 })),
      entity: failureOf(Effect.flatMap(newer.Plain.client, (client) => client("one").Make(payload)))
    }))
    for (const [kind, text] of Object.entries(failures)) assert.match(text, /Expected number.*size/s, kind)
    yield* run(newer.Counter.send("other").Add(payload))
    yield* run(Counter.call("one").Add({ size: 1 }))
    assert.deepStrictEqual([yield* run(Counter.state("one")), yield* run(make(1))], [1, "x"])
    assert.lengthOf(yield* keys("finished/failed/"), 1)
    const { kvs } = yield* client.page({ from: "actors/request/", to: "actors/state/" })
    assert.lengthOf(kvs.filter(({ value }) => new TextDecoder().decode(value).includes("large")), 2)
  })
)
