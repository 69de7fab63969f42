/** The contract of Effect's `RateLimiterStore`. Effect has no SQL version of it. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Duration, Effect, Layer, Random } from "effect"
import { RateLimiter } from "effect/persistence"
import { DkvRateLimiter } from "../../src/persistence.ts"
import { member, virtually, withWallClock, type World } from "./Backends.ts"

type Store = RateLimiter.RateLimiterStore["Service"]

const backends = {
  dkv: Layer.provide(DkvRateLimiter.layerStore({ prefix: "limits/" }), member),
  memory: RateLimiter.layerStoreMemory
} satisfies Record<string, Layer.Layer<RateLimiter.RateLimiterStore, unknown, World>>

const refillRate = Duration.seconds(10)
const fallback = { fallbackLimit: 5, fallbackWindow: Duration.seconds(10) }

describe.each(Object.entries(backends))("RateLimiterStore on %s", (_, layer) => {
  const test = (
    name: string,
    body: (store: Store, advance: (millis: number) => void) => Effect.Effect<void, unknown>
  ) =>
    it.effect(name, () =>
      virtually(
        withWallClock((advance) =>
          Effect.provide(RateLimiter.RateLimiterStore.use((store) => body(store, advance)), layer)
        )
      ))

  test(
    "a window with a limit opens at its first token, and refused tokens do not count",
    Effect.fnUntraced(function*(store, advance) {
      const take = (tokens: number, key = "k") => store.fixedWindow({ key, tokens, refillRate, limit: 3 })
      assert.deepStrictEqual([yield* take(0), yield* take(4)], [[0, 0], [4, 0]])
      advance(5000)
      assert.deepStrictEqual(yield* take(2), [2, 30_000])
      advance(29_999)
      assert.deepStrictEqual([yield* take(2), yield* take(1), yield* take(1, "other")], [[4, 1], [3, 1], [1, 30_000]])
      advance(1)
      assert.deepStrictEqual(yield* take(1), [1, 30_000])
    })
  )

  test(
    "a window without a limit grows with each token",
    Effect.fnUntraced(function*(store, advance) {
      const take = (tokens: number) => store.fixedWindow({ key: "k", tokens, refillRate, limit: undefined })
      assert.deepStrictEqual(yield* take(2), [2, 20_000])
      advance(5000)
      assert.deepStrictEqual(yield* take(0.5), [2.5, 20_000])
    })
  )

  test(
    "a bucket refills in whole steps, keeps fractions, and has a debt only with overflow",
    Effect.fnUntraced(function*(store, advance) {
      const take = (tokens: number, allowOverflow = false) =>
        store.tokenBucket({ key: "k", tokens, limit: 3, refillRate, allowOverflow })
      assert.deepStrictEqual([yield* take(2.5), yield* take(1), yield* take(1)], [[0.5, 0], [-0.5, 0], [-0.5, 0]])
      advance(14_000)
      assert.deepStrictEqual([yield* take(3, true), yield* take(0)], [[-1.5, 4000], [-1.5, 4000]])
      advance(100_000)
      assert.deepStrictEqual(yield* take(1), [2, 0])
    })
  )

  test(
    "each of many callers at once gets a count of its own",
    Effect.fnUntraced(function*(store) {
      const take = store.fixedWindow({ key: "k", tokens: 1, refillRate, limit: 60 })
      const counts = (yield* Effect.replicateEffect(take, 100, { concurrency: 30 })).map(([count]) => count)
      assert.sameMembers(counts, [...Arr.range(1, 60), ...Arr.replicate(61, 40)])
    })
  )

  test(
    "an adaptive limit cools down, learns, and ignores feedback of an old epoch",
    Effect.fnUntraced(function*(store, advance) {
      const consume = Effect.map(
        store.adaptiveConsume({ key: "k", tokens: 1, ...fallback }),
        ({ delay, epoch, phase }) => `${phase} ${epoch} ${Duration.toMillis(delay)}`
      )
      const feedback = (epoch: number, status = 429) =>
        store.adaptiveFeedback({ key: "k", epoch, tokens: 1, status, retryAfter: Duration.seconds(4) })
      yield* feedback(0, 500)
      assert.strictEqual(yield* consume, "inactive 0 0")
      yield* feedback(0)
      advance(1000)
      assert.strictEqual(yield* consume, "cooldown 0 3000")
      advance(3000)
      yield* Effect.replicateEffect(consume, 2)
      yield* feedback(0)
      assert.strictEqual(yield* consume, "learning 1 0")
      yield* feedback(1)
      assert.deepStrictEqual(yield* Effect.replicateEffect(consume, 3), [4000, 4000, 8000].map((n) => `learned 2 ${n}`))
      advance(64_000)
      assert.strictEqual(yield* consume, "inactive 0 0")
    })
  )
})

it.effect("dkv and Effect's store in memory give the same results for random steps", () =>
  virtually(withWallClock(Effect.fnUntraced(function*(advance) {
    const stores = yield* Effect.forEach(
      Object.values(backends),
      (layer) => Effect.flatMap(Layer.build(layer), (built) => Effect.provide(RateLimiter.RateLimiterStore, built))
    )
    const pick = <A>(...all: ReadonlyArray<A>) => Effect.map(Random.shuffle(all), ([first]) => first as A)
    let epoch = 0
    for (let step = 0; step < 600; step++) {
      advance(yield* pick(0, 0, 0, 700, 3000, 20_000))
      const [key, tokens, isCapped] = ["k", yield* pick(0, 0.5, 1, 1, 2, 5), yield* pick(true, false)]
      const retryAfter = yield* pick(Duration.zero, Duration.seconds(5), undefined)
      const run = yield* pick<(store: Store) => Effect.Effect<unknown, unknown>>(
        (store) => store.fixedWindow({ key: `${isCapped}`, tokens, refillRate, limit: isCapped ? 4 : undefined }),
        (store) => store.tokenBucket({ key, tokens, limit: 4, refillRate, allowOverflow: !isCapped }),
        (store) => store.adaptiveFeedback({ key, epoch, tokens, status: 429, retryAfter }),
        ...Arr.replicate((store: Store) =>
          Effect.map(store.adaptiveConsume({ key, tokens, ...fallback }), (result) => {
            epoch = result.epoch
            return { ...result, delay: Duration.toMillis(result.delay) }
          }), 2)
      )
      const [own, expected] = yield* Effect.forEach(stores, run)
      assert.deepStrictEqual(own, expected, `step ${step}`)
    }
  }))))
