/** What the queue promises beyond its contract: leases, fences, and costs that do not grow. */
import { Client, ClientError } from "@dkv/client"
import { world } from "@dkv/fixtures/Members"
import { assert, it } from "@effect/vitest"
import { Array as Arr, Clock, Deferred, Effect, Fiber, Layer, Option, Schedule, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { DurableQueue, Workflow } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import * as Runners from "../Runners.ts"
import * as Processes from "./Processes.ts"
import { inVirtualTime } from "../Virtual.ts"

const setUp = Effect.map(Processes.make, ({ process, ...others }) => ({
  ...others,
  worker: Effect.fnUntraced(function*({ delayMillis = 0, maxAttempts = 10 } = {}) {
    const started = yield* process(DkvPersistedQueue.layer({ prefix: "jobs", leaseTtl: "2 seconds" }), delayMillis)
    const queue = yield* started.run(
      PersistedQueue.make({ name: "q", schema: Schema.Json, maxAttempts, retrySchedule: Schedule.spaced(0) })
    )
    const next = queue.take((value, { attempts }) => Effect.succeed([value, attempts]))
    /** Takes an element, and returns a function that ends its handler. */
    const hold = Effect.gen(function*() {
      const [begun, end] = [yield* Deferred.make<void>(), yield* Deferred.make<void, string>()]
      const handler = Effect.andThen(Deferred.succeed(begun, undefined), Deferred.await(end))
      const fiber = yield* Effect.forkScoped(queue.take(() => handler))
      yield* Deferred.await(begun)
      return (how: Effect.Effect<void, string>) => Effect.andThen(Deferred.complete(end, how), Fiber.await(fiber))
    })
    return { ...started, queue, next, hold }
  })
}))

const test = <E>(
  name: string,
  body: (given: Effect.Success<typeof setUp>) => Parameters<typeof inVirtualTime<void, E>>[0]
) => it.effect(name, () => inVirtualTime(Effect.flatMap(setUp, body)))

const isIdle = <A, E>(take: Effect.Effect<A, E>) => Effect.map(Effect.timeoutOption(take, 1000), Option.isNone)

test(
  "a waiting take reads nothing, and is woken by an offer of another process or by its time",
  Effect.fnUntraced(function*({ worker }) {
    const [a, b] = [yield* worker(), yield* worker()]
    const waiting = yield* Effect.forkChild(Effect.replicateEffect(Effect.andThen(a.next, Clock.currentTimeMillis), 2))
    yield* Effect.sleep(500)
    const [before, start] = [{ ...a.counts }, yield* Clock.currentTimeMillis]
    yield* b.queue.offer("late", { delay: 6000 })
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(a.counts, before)
    yield* b.queue.offer("now")
    const [first, second] = yield* Fiber.join(waiting)
    assert.closeTo(first! - start, 5100, 100)
    assert.closeTo(second! - start, 6100, 100)
  })
)

test(
  "a worker keeps its element while it lives, loses it when it is cut off, and its late outcome changes nothing",
  Effect.fnUntraced(function*({ keys, worker }) {
    const [a, b] = [yield* worker(), yield* worker()]
    yield* a.queue.offer("job", { id: "job" })
    const endFirst = yield* a.hold
    const second = yield* Effect.forkChild(b.hold)
    yield* Effect.sleep(5000)
    assert.isUndefined(second.pollUnsafe())
    yield* a.setCut(true)
    const endSecond = yield* Effect.timeout(Fiber.join(second), 3000)
    yield* Effect.andThen(a.setCut(false), endFirst(Effect.void))
    assert.isEmpty(yield* keys("jobs/completed/"))
    yield* endSecond(Effect.fail("no"))
    assert.deepStrictEqual(yield* a.next, ["job", 3])
    assert.lengthOf(yield* keys("jobs/completed/"), 1)
  })
)

test(
  "a worker that starts later finds the element of a dead one, and fails it if that was its last attempt",
  Effect.fnUntraced(function*({ client, keys, worker }) {
    const dead = yield* worker({ maxAttempts: 1 })
    yield* dead.queue.offer("poison", { id: "job" })
    const end = yield* dead.hold
    yield* Effect.andThen(dead.setCut(true), Effect.sleep(3000))
    const later = yield* worker({ maxAttempts: 1 })
    assert.isTrue(yield* isIdle(later.next))
    const stored = Option.getOrThrow(yield* client.getString("jobs/queue/q/element/job"))
    assert.match(stored, /"value":"poison","end":\{"state":"failed".*lost its lease/)
    assert.lengthOf(yield* keys("jobs/queue/q/worker/"), 2)
    yield* Effect.andThen(dead.setCut(false), end(Effect.void))
  })
)

test(
  "a claim and an outcome whose answers are lost take effect once",
  Effect.fnUntraced(function*({ keys, worker }) {
    const a = yield* worker()
    yield* a.queue.offer("job")
    assert.isTrue(yield* isIdle(Effect.andThen(a.next, a.next)))
    yield* a.queue.offer("second")
    a.faults.losesFirstAnswer = true
    assert.deepStrictEqual(yield* a.next, ["second", 1])
    assert.isTrue(yield* isIdle(a.next))
    assert.isEmpty((yield* keys("jobs/")).filter((key) => !key.includes("/worker/")))
  })
)

test(
  "a take that is interrupted during its claim loses no element and no attempt",
  Effect.fnUntraced(function*({ worker }) {
    const a = yield* worker({ delayMillis: 50 })
    yield* a.queue.offer("job")
    for (let millis = 25; millis <= 400; millis += 25) {
      yield* Effect.timeoutOption(a.queue.take(() => Effect.never), millis)
    }
    assert.deepStrictEqual(yield* a.next, ["job", 1])
  })
)

test(
  "a take reads two keys of a long queue, and begins after those that are gone",
  Effect.fnUntraced(function*({ worker }) {
    const a = yield* worker()
    yield* Effect.forEach(Arr.range(1, 1000), (n) => a.queue.offer(n), { concurrency: 250 })
    assert.deepStrictEqual(yield* Effect.replicateEffect(a.next, 10), Arr.range(1, 10).map((n) => [n, 1]))
    assert.strictEqual(a.counts.keysRead, 20)
    assert.match(a.counts.lastStart, /waiting\/\d+\/0+9$/)
  })
)

test(
  "many processes take each element once and lose few of their claims, on a long queue and on an empty one",
  Effect.fnUntraced(function*({ worker }) {
    const producer = yield* worker()
    const workers = yield* Effect.replicateEffect(worker({ delayMillis: 25 }), 8)
    const taken: Array<unknown> = []
    const writes = () => workers.reduce((sum, { counts }) => sum + counts.writes, 0)
    yield* Effect.forEach(Arr.range(1, 100), (n) => producer.queue.offer(n), { concurrency: 100 })
    for (const { queue } of workers) {
      yield* Effect.forkScoped(Effect.forever(queue.take((n) => Effect.sync(() => taken.push(n)))))
    }
    yield* Runners.until(Effect.sync(() => taken.length), (count) => count === 100)
    const busy = writes()
    for (const n of Arr.range(101, 120)) yield* Effect.andThen(producer.queue.offer(n), Effect.sleep(150))
    yield* Effect.sleep(500)
    assert.sameMembers(taken, Arr.range(1, 120))
    // A claim and an outcome are two writes. If all tried each element, it would be nine.
    assert.isBelow(busy / 100, 3.5)
    assert.isBelow((writes() - busy) / 20, 5)
  })
)

test(
  "a full store and a large element give clear errors, and lose nothing",
  Effect.fnUntraced(function*({ client, worker }) {
    const a = yield* worker()
    const large = yield* Effect.flip(a.queue.offer("x".repeat(Limits.recordBytesMax)))
    assert.match(large.message, /could not offer to the queue q: the value has \d+ bytes, and the limit is/)
    yield* Effect.all([a.queue.offer("first", { id: "first" }), a.queue.offer("second")])
    const end = yield* a.hold
    yield* client.raiseAlarm({ kind: "NoSpace" })
    const ending = yield* Effect.forkChild(end(Effect.void))
    assert.match((yield* Effect.flip(a.next)).message, /could not take from the queue q: .*(space|full)/i)
    yield* Effect.andThen(client.disarmAlarm({ kind: "NoSpace" }), Fiber.join(ending))
    assert.deepStrictEqual(yield* a.next, ["second", 1])
    assert.isTrue(yield* isIdle(a.next))
  })
)

const refusal = (reason: ClientError["reason"]) => Effect.fail(new ClientError({ reason, message: `it is ${reason}` }))

test(
  "a worker without further takes keeps trying to store an outcome",
  Effect.fnUntraced(function*({ worker }) {
    const a = yield* worker()
    yield* a.queue.offer("once")
    const end = yield* a.hold
    a.faults.refuse = refusal("Unavailable")
    yield* end(Effect.void)
    yield* Effect.sleep(2 * Limits.queueIdleMillis)
    a.faults.refuse = Effect.void
    yield* Effect.sleep(1000)
    assert.isTrue(yield* isIdle((yield* worker()).next))
  })
)

test(
  "a take fails if the repeat of a claim with an unknown outcome is refused",
  Effect.fnUntraced(function*({ worker }) {
    const [a, b] = [yield* worker(), yield* worker()]
    assert.isTrue(yield* isIdle(a.next))
    let attempts = 0
    a.faults.refuse = Effect.suspend(() => refusal(attempts++ === 0 ? "Unknown" : "Invalid"))
    yield* b.queue.offer("job")
    assert.match((yield* Effect.flip(Effect.timeout(a.next, 5000))).message, /it is Invalid/)
  })
)

test(
  "keys that were changed by hand do not stop a queue",
  Effect.fnUntraced(function*({ client, keys, worker }) {
    const a = yield* worker()
    for (const id of ["deleted", "overwritten", "sound"]) yield* a.queue.offer(id, { id })
    yield* client.delete("jobs/queue/q/element/deleted")
    yield* client.put("jobs/queue/q/element/overwritten", "text")
    for (const name of ["0-a", "0-b", "0-c", "1/2/3/4"]) {
      yield* client.put(`jobs/queue/q/waiting/0000000000000000${name}`, "")
    }
    assert.deepStrictEqual(yield* a.next, ["sound", 1])
    assert.isTrue(yield* isIdle(a.next))
    assert.isEmpty(yield* keys("jobs/queue/q/waiting/"))
  })
)

it.live("a workflow hands work to a DurableQueue", () => {
  const Double = DurableQueue.make({
    name: "Double",
    payload: { n: Schema.Int },
    success: Schema.Int,
    idempotencyKey: ({ n }) => String(n)
  })
  const Sum = Workflow.make("Sum", {
    payload: { n: Schema.Int },
    success: Schema.Int,
    idempotencyKey: ({ n }) => String(n)
  })
  const layer = Layer.merge(
    Sum.toLayer(({ n }) => DurableQueue.process(Double, { n })),
    DurableQueue.worker(Double, ({ n }) => Effect.succeed(2 * n))
  ).pipe(Layer.provideMerge(DkvPersistedQueue.layer({ prefix: "jobs/" })))
  return Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const { run } = yield* process(Layer.provide(layer, Layer.succeed(Client.Client, client)))
    assert.strictEqual(yield* run(Sum.execute({ n: 21 })), 42)
  }).pipe(Effect.scoped, Effect.provide(world))
})
