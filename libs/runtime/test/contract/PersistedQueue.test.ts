/** The contract of Effect's `PersistedQueueStore`. SQLite has a clock of its own, so its tests run in real time, all at once. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Clock, Deferred, Duration, Effect, Fiber, Layer, Schedule, Schema } from "effect"
import type { Scope } from "effect"
import { PersistedQueue } from "effect/persistence"
import { DkvPersistedQueue } from "../../src/persistence.ts"
import { member, sqlite, virtually } from "./Backends.ts"

type Services = PersistedQueue.PersistedQueueFactory | PersistedQueue.PersistedQueueStore
type Test = (name: string, body: () => Effect.Effect<void, unknown, Services | Scope.Scope>) => void

const onDkv = Layer.provide(DkvPersistedQueue.layer({ prefix: "jobs/" }), member)
const onSqlite = PersistedQueue.layer.pipe(
  Layer.provideMerge(PersistedQueue.layerStoreSql({ pollInterval: 100 })),
  Layer.provide(sqlite)
)

const open = (options: { readonly name?: string; readonly maxAttempts?: number; readonly retryMillis?: number } = {}) =>
  PersistedQueue.make({
    name: "q",
    schema: Schema.Int,
    retrySchedule: Schedule.spaced(options.retryMillis ?? 0),
    ...options
  })

type Queue = PersistedQueue.PersistedQueue<number>

const next = (queue: Queue) => queue.take(Effect.succeed)
const failNext = (queue: Queue) => Effect.flip(queue.take((value, { attempts }) => Effect.fail([value, attempts])))

/** The elements that are due. It offers a last one, and takes all before that. */
const drain = Effect.fnUntraced(function*(queue: Queue) {
  // SQLite orders a repeated element by milliseconds, and a new one by whole seconds.
  yield* queue.offer(-1, { delay: 1 })
  const values: Array<number> = []
  for (let value; (value = yield* next(queue)) !== -1;) values.push(value)
  return values
})

const cleanup = (timeToLive: Duration.Duration, failedTimeToLive?: Duration.Duration) =>
  PersistedQueue.PersistedQueueStore.use((store) => store.cleanup({ timeToLive, failedTimeToLive }))

const contract = (test: Test): void => {
  test(
    "elements are taken in the order of their offers, with their ids",
    Effect.fnUntraced(function*() {
      const queue = yield* open()
      const ids = yield* Effect.forEach(Arr.range(0, 11), (n) => queue.offer(n, n % 2 ? { id: `%/${20 - n}` } : {}))
      const taken = yield* Effect.replicateEffect(queue.take((value, more) => Effect.succeed({ value, ...more })), 12)
      assert.deepStrictEqual(taken, ids.map((id, value) => ({ value, id, attempts: 1 })))
    })
  )

  test(
    "a waiting take gets a later offer to its own queue",
    Effect.fnUntraced(function*() {
      const [queue, other] = [yield* open(), yield* open({ name: "q/waiting" })]
      const waiting = yield* Effect.forkChild(next(queue))
      yield* Effect.sleep(200)
      yield* other.offer(1, { id: "same" })
      yield* queue.offer(2, { id: "same" })
      assert.deepStrictEqual([yield* Fiber.join(waiting), yield* next(other)], [2, 1])
    })
  )

  test(
    "each element goes to one of many workers",
    Effect.fnUntraced(function*() {
      const queue = yield* open()
      const taken = yield* Effect.forkChild(Effect.replicateEffect(next(queue), 60, { concurrency: 10 }))
      yield* Effect.forEach(Arr.range(1, 60), (n) => queue.offer(n), { concurrency: 5 })
      assert.sameMembers(yield* Fiber.join(taken), Arr.range(1, 60))
      assert.isEmpty(yield* drain(queue))
    })
  )

  test(
    "a delayed element does not come early, and holds no other back",
    Effect.fnUntraced(function*() {
      const queue = yield* open()
      const start = yield* Clock.currentTimeMillis
      yield* queue.offer(1, { delay: "1 week" })
      yield* queue.offer(2, { delay: 900 })
      yield* queue.offer(3)
      assert.sameMembers([yield* next(queue), yield* next(queue)], [2, 3])
      assert.isAtLeast((yield* Clock.currentTimeMillis) - start, 900)
    })
  )

  test(
    "a failed attempt is repeated after its delay",
    Effect.fnUntraced(function*() {
      const queue = yield* open({ retryMillis: 900 })
      yield* queue.offer(1)
      const start = yield* Clock.currentTimeMillis
      assert.deepStrictEqual([yield* failNext(queue), yield* failNext(queue)], [[1, 1], [1, 2]])
      assert.isAtLeast((yield* Clock.currentTimeMillis) - start, 900)
    })
  )

  test(
    "an element fails for good after its last attempt, and a defect counts as one",
    Effect.fnUntraced(function*() {
      const queue = yield* open({ maxAttempts: 2 })
      yield* queue.offer(1)
      yield* Effect.exit(queue.take(() => Effect.die("broken")))
      assert.deepStrictEqual(yield* failNext(queue), [1, 2])
      assert.isEmpty(yield* drain(queue))
    })
  )

  test(
    "an interrupt returns the element, and does not count",
    Effect.fnUntraced(function*() {
      const queue = yield* open({ maxAttempts: 1 })
      const begun = yield* Deferred.make<void>()
      yield* Effect.timeoutOption(next(queue), 50)
      yield* queue.offer(1)
      const worker = yield* Effect.forkChild(
        queue.take(() => Effect.andThen(Deferred.succeed(begun, undefined), Effect.never))
      )
      yield* Deferred.await(begun)
      yield* Fiber.interrupt(worker)
      assert.deepStrictEqual(yield* failNext(queue), [1, 1])
    })
  )

  test(
    "an element that does not decode fails at once, and frees its id",
    Effect.fnUntraced(function*() {
      const queue = yield* open()
      yield* (yield* PersistedQueue.make({ name: "q", schema: Schema.String })).offer("text", { id: "a" })
      yield* queue.offer(1)
      assert.strictEqual(yield* next(queue), 1)
      yield* queue.offer(2, { id: "a", deduplicate: "untilExecuted" })
      assert.deepStrictEqual(yield* drain(queue), [2])
    })
  )

  test(
    "an id is in use while its element waits, runs and has ended",
    Effect.fnUntraced(function*() {
      const queue = yield* open()
      const id = "x".repeat(9000)
      yield* queue.offer(1, { id })
      yield* queue.offer(2, { id })
      const taken = yield* queue.take((value, more) => Effect.as(queue.offer(3, { id }), [value, more.id]))
      yield* queue.offer(4, { id })
      assert.deepStrictEqual(taken, [1, id])
      assert.isEmpty(yield* drain(queue))
    })
  )

  test(
    "untilExecuted frees an id at its end, for one offer behind the others",
    Effect.fnUntraced(function*() {
      const queue = yield* open({ maxAttempts: 1 })
      const offer = (value: number) => queue.offer(value, { id: "a", deduplicate: "untilExecuted" })
      yield* offer(1)
      yield* offer(2)
      assert.strictEqual(yield* queue.take((value) => Effect.as(offer(3), value)), 1)
      yield* offer(4)
      assert.deepStrictEqual(yield* failNext(queue), [4, 1])
      yield* queue.offer(5)
      yield* Effect.replicateEffect(offer(6), 5, { concurrency: 5 })
      yield* cleanup(Duration.zero, Duration.zero)
      assert.deepStrictEqual(yield* drain(queue), [5, 6])
    })
  )

  test(
    "cleanup frees old ids, and those of failed elements only if it is asked to",
    Effect.fnUntraced(function*() {
      const queue = yield* open({ maxAttempts: 1 })
      const offerAll = (base: number) =>
        Effect.forEach(
          ["completed", "failed", "waiting"],
          (id, at) => queue.offer(base + at, { id, delay: base === 0 && id === "waiting" ? "1 week" : 0 })
        )
      yield* offerAll(0)
      yield* Effect.andThen(next(queue), failNext(queue))
      yield* Effect.andThen(cleanup(Duration.hours(1), Duration.hours(1)), offerAll(10))
      yield* Effect.andThen(cleanup(Duration.zero), offerAll(20))
      yield* Effect.andThen(cleanup(Duration.hours(1), Duration.zero), offerAll(30))
      assert.deepStrictEqual(yield* drain(queue), [20, 31])
    })
  )
}

describe("PersistedQueueStore on dkv", () =>
  contract((name, body) => it.effect(name, () => virtually(Effect.provide(body(), onDkv)))))

describe(
  "PersistedQueueStore on SQLite",
  { concurrent: true },
  () => contract((name, body) => it.live(name, () => Effect.provide(Effect.scoped(body()), onSqlite)))
)
