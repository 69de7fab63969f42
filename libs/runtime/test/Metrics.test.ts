import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch, Metric, Option, Schema, Tracer } from "effect"
import { Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor } from "../src/index.ts"
import * as Limits from "@dkv/shards/base/Limits"
import { MemoryBudget } from "../src/internal.ts"
import { Changes } from "@dkv/shards/storage/Changes"
import * as Runners from "./Runners.ts"
import { inVirtualTime } from "./Virtual.ts"

const Counter = Actor.make("Counter", { state: Schema.Int, initial: 0, calls: [Rpc.make("Add")] })

const counters = (gate: Latch.Latch) =>
  Counter.toLayer((self) => ({ Add: () => Effect.andThen(gate.await, self.set(self.state + 1)) }))

const valueOf = (name: string, result?: string) =>
  Effect.map(Metric.snapshot, (all) => {
    const { state } = all.find(({ attributes, id }) => id === `dkv_actors_${name}` && attributes?.result === result)!
    return "value" in state ? state.value : "count" in state ? state.count : undefined
  })

it.effect("a runner shows its backlog, its commits by result, and the leases that it has lost", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { client, owners, process } = yield* Runners.make
      const gate = Latch.makeUnsafe(false)
      const { actors: { commits }, run } = yield* process(counters(gate))
      yield* owners
      for (let sent = 0; sent < 3; sent++) yield* run(Counter.send("a").Add())
      yield* Runners.until(valueOf("mailboxes_behind"), (behind) => behind === 1)
      assert.strictEqual(yield* valueOf("messages"), 2)
      yield* gate.open
      yield* Runners.until(run(Counter.state("a")), (state) => state === 3)
      yield* Runners.until(valueOf("messages"), (messages) => messages === 0)

      yield* commits.attempt(({ expected }) => expected.set("missing", 1))
      yield* Effect.flip(commits.attempt(({ writes }) => writes.set("large", new Uint8Array(Limits.commitBytesMax))))
      yield* Effect.flip(commits.commit(new Changes(), "other:1"))
      const elsewhere = { entityType: "Counter", entityId: "a", shardId: { group: "other", id: 1 } }
      const abandoned = Effect.provideService(commits.attempt(() => {}), Entity.CurrentAddress, elsewhere as never)
      yield* Fiber.await(yield* Effect.forkChild(abandoned))
      assert.deepStrictEqual(
        yield* Effect.forEach(["committed", "conflict", "fenced", "failed"], (each) => valueOf("commits_total", each)),
        [6, 1, 2, 1]
      )
      assert.strictEqual(yield* valueOf("commit_duration_seconds"), 8)

      for (const lost of [0, 1]) {
        yield* owners
        assert.strictEqual(yield* valueOf("leases_lost_total"), lost)
        yield* client.revokeLease(Option.getOrThrow(yield* client.get("actors/lock/default:1")).lease)
      }
      yield* owners
      assert.strictEqual(yield* valueOf("leases_lost_total"), 2)
    }).pipe(
      Effect.provideService(MemoryBudget, { ...MemoryBudget.defaultValue(), mailboxMax: 2, refillMin: 1 }),
      Effect.provideService(Metric.MetricRegistry, new Map())
    )
  ))

it.effect("a call and a message have a span at the caller and one at the runner, in one trace", () => {
  const spans: Array<Tracer.Span> = []
  const tracer = Tracer.make({ span: (options) => spans[spans.push(new Tracer.NativeSpan(options)) - 1]! })
  return inVirtualTime(
    Effect.gen(function*() {
      const { process } = yield* Runners.make
      yield* process(counters(Latch.makeUnsafe(true)))
      const { run } = yield* process()
      yield* Effect.withSpan(run(Effect.andThen(Counter.call("a").Add(), Counter.send("a").Add())), "request")
      yield* Runners.until(run(Counter.state("a")), (state) => state === 2)
      const { traceId } = spans.find(({ name }) => name === "request")!
      const own = spans.filter((span) => span.traceId === traceId && span.name.startsWith("Counter/"))
      assert.deepStrictEqual(
        own.map(({ attributes, kind, name }) => [kind, name, attributes.get("effect.cluster.entity.id")]),
        ["Counter/call", "Counter/send"].flatMap((name) => [["client", name, undefined], ["server", name, "a"]])
      )
      assert.deepStrictEqual(own.flatMap(({ attributes }) => attributes.get("dkv.actor.call") ?? []), ["Add", "Add"])
    }).pipe(Effect.withTracer(tracer))
  )
})
