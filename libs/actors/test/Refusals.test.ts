/** What cannot be stored or read gives an error that names the cause, and nothing else is lost. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { Actor, Limits } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { failureOf, test } from "./Virtual.ts"

/** An actor, an entity and a workflow that take a value of this schema, and return a text of that length. */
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

type Cluster = Effect.Success<typeof Runners.make>

/** The limit holds from when the leader has counted the keys. */
const fill = ({ client }: Cluster) =>
  Effect.andThen(
    client.clusterSettings({ spaceBytesMax: 1 }),
    Runners.until(Effect.isFailure(client.put("key", "")), Boolean)
  )

test(
  "a process does not start on a full store, and names the cause",
  Effect.fnUntraced(function*() {
    const cluster = yield* Runners.make
    yield* fill(cluster)
    assert.match(yield* failureOf(cluster.process(program())), /actors cannot start on this cluster: the store is full/)
  })
)

test(
  "a reply of an entity, an activity or a workflow that is too large is a defect with its size, and is not repeated",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    const seen: Array<string> = []
    yield* process(program(undefined, seen))
    const { run } = yield* process()
    const size = Limits.recordBytesMax
    const all = [failureOf(make(size)), failureOf(Flow.execute({ size })), failureOf(Flow.execute({ size: size / 2 }))]
    for (const text of yield* run(Effect.all(all))) assert.match(text, /the reply has \d+ bytes, and the limit is/)
    assert.deepStrictEqual(seen, ["entity", "activity", "activity"])
    assert.strictEqual(yield* run(make(1)), "x")
  })
)

test(
  "a payload that does not decode is a defect that names its field, and stays in the store while the next one runs",
  Effect.fnUntraced(function*() {
    const { client, keys, process } = yield* Runners.make
    yield* process(program())
    const { run } = yield* process()
    const newer = define(Schema.String)
    const NewerFlow = Workflow.make("Flow", { ...flowOptions, payload: { size: Schema.String } })
    const payload = { size: "large" }
    const failures = yield* run(Effect.all({
      call: failureOf(newer.Counter.call("one").Add(payload)),
      entity: failureOf(Effect.flatMap(newer.Plain.client, (client) => client("one").Make(payload))),
      workflow: failureOf(NewerFlow.execute(payload))
    }))
    for (const [kind, text] of Object.entries(failures)) assert.match(text, /Expected number.*size/s, kind)
    yield* run(newer.Counter.send("one").Add(payload))
    yield* run(Counter.call("one").Add({ size: 1 }))
    assert.deepStrictEqual([yield* run(Counter.state("one")), yield* run(make(1))], [1, "x"])
    assert.lengthOf(yield* keys("finished/failed/"), 2)
    const { kvs } = yield* client.page({ prefix: "actors/request/" })
    assert.lengthOf(kvs.filter(({ value }) => new TextDecoder().decode(value).includes("large")), 3)
  })
)
