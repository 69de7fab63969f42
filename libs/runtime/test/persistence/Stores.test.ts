/** What the cache, the rate limiter and the configuration promise beyond their contracts. */
import { assert, describe, it } from "@effect/vitest"
import { Array as Arr, Config, ConfigProvider, Effect, Fiber, Schema } from "effect"
import { Persistable, PersistedCache, Persistence, RateLimiter } from "effect/persistence"
import * as Limits from "@dkv/shards/base/Limits"
import { DkvConfigProvider, DkvPersistence, DkvRateLimiter } from "../../src/persistence.ts"
import * as Processes from "./Processes.ts"
import { inVirtualTime } from "../Virtual.ts"

const test = <E>(
  name: string,
  body: (given: Effect.Success<typeof Processes.make>) => Parameters<typeof inVirtualTime<void, E>>[0]
) => it.effect(name, () => inVirtualTime(Effect.flatMap(Processes.make, body)))

describe("DkvPersistence", () => {
  class Price extends Persistable.Class<{ payload: { readonly item: string } }>()("Price", {
    primaryKey: ({ item }) => item,
    success: Schema.Int
  }) {}

  test(
    "processes share a PersistedCache, and the cluster removes its old entries",
    Effect.fnUntraced(function*({ keys, process }) {
      let lookups = 0
      const { run } = yield* process(DkvPersistence.layer({ prefix: "cache" }))
      const price = PersistedCache.make<Price>(() => Effect.sync(() => ++lookups), {
        storeId: "prices",
        timeToLive: () => 1500
      }).pipe(Effect.flatMap((cache) => cache.get(new Price({ item: "tea" }))), Effect.scoped, run)
      assert.deepStrictEqual([yield* price, yield* price, yield* keys("")], [1, 1, ["cache/prices/tea"]])
      yield* Effect.sleep(4500)
      assert.deepStrictEqual([yield* keys(""), yield* price], [[], 2])
    })
  )

  test(
    "a large value and a value of another program give clear errors",
    Effect.fnUntraced(function*({ client, process }) {
      const { run } = yield* process(DkvPersistence.layerBacking({ prefix: "cache/" }))
      const store = yield* run(Effect.scoped(Persistence.BackingPersistence.use(({ make }) => make("s"))))
      const large = yield* Effect.flip(store.set("k", ["x".repeat(Limits.recordBytesMax)], undefined))
      assert.include(large.message, `the limit is ${Limits.recordBytesMax}`)
      yield* client.put("cache/s/k", "text")
      assert.include((yield* Effect.flip(store.get("k"))).message, "the key cache/s/k has a value of another program")
    })
  )
})

describe("DkvRateLimiter", () => {
  const layer = DkvRateLimiter.layer({ prefix: "limits/" })
  const consume = (limit: number, tokens = 1) =>
    RateLimiter.RateLimiter.use((limiter) => limiter.consume({ key: "api", window: "3 seconds", limit, tokens }))
  const admitted = (limit: number, callers: number) =>
    Effect.map(
      Effect.replicateEffect(Effect.result(consume(limit)), callers, { concurrency: "unbounded" }),
      (results) => results.filter(({ _tag }) => _tag === "Success").length
    )

  test(
    "the callers of a process share one comparison, refusals write nothing, and the key ends",
    Effect.fnUntraced(function*({ keys, process }) {
      const { counts, run } = yield* process(layer)
      assert.deepStrictEqual([yield* run(admitted(300, 500)), yield* run(admitted(300, 500))], [300, 0])
      assert.deepStrictEqual([counts.reads, counts.writes, yield* keys("")], [2, 1, ["limits/window/api"]])
      yield* Effect.sleep(5500)
      assert.isEmpty(yield* keys(""))
    })
  )

  test(
    "processes that compete for a key admit exactly its limit",
    Effect.fnUntraced(function*({ process }) {
      const all = yield* Effect.replicateEffect(process(layer, 25), 8)
      const counts = yield* Effect.forEach(all, ({ run }) => run(admitted(70, 10)), { concurrency: "unbounded" })
      assert.sameMembers(counts, [...Arr.replicate(10, 7), 0])
    })
  )

  test(
    "a caller that is interrupted or wrong does not disturb its batch",
    Effect.fnUntraced(function*({ process }) {
      const { run } = yield* process(layer, 200)
      const [first, wrong, last] = yield* Effect.forEach(
        [1, NaN, 1],
        (tokens) => Effect.forkChild(run(consume(9, tokens)))
      )
      yield* Effect.andThen(Effect.sleep(150), Fiber.interrupt(first!))
      assert.include((yield* Effect.flip(Fiber.join(wrong!))).message, "must be finite numbers")
      assert.strictEqual((yield* Fiber.join(last!)).remaining, 7)
    })
  )

  test(
    "callers fail while the cluster does not answer, and succeed afterwards",
    Effect.fnUntraced(function*({ process }) {
      const { run, setCut } = yield* process(layer)
      yield* setCut(true)
      assert.strictEqual((yield* Effect.flip(run(consume(9)))).reason._tag, "RateLimitStoreError")
      yield* Effect.andThen(setCut(false), Effect.sleep(1000))
      assert.strictEqual((yield* run(consume(9))).remaining, 8)
    })
  )
})

describe("DkvConfigProvider", () => {
  const layer = DkvConfigProvider.layer({ prefix: "config" })

  test(
    "keys are values, records and arrays, and each read sees the newest",
    Effect.fnUntraced(function*({ client, process }) {
      const { run } = yield* process(layer)
      const values = { "db/port": "5432", "db/hosts/0": "a", "db/hosts/1": "b", "db/tags/x": "1", "db2/tags/y": "2" }
      for (const [key, value] of Object.entries(values)) yield* client.put(`config/${key}`, value)
      const db = Schema.Struct({
        port: Schema.Int,
        hosts: Schema.Array(Schema.String),
        tags: Schema.Record(Schema.String, Schema.Int)
      })
      assert.deepStrictEqual(
        yield* run(Config.schema(Schema.Struct({ db }))),
        { db: { port: 5432, hosts: ["a", "b"], tags: { x: 1 } } }
      )
      yield* client.put("config/db/port", "6543")
      assert.strictEqual(yield* run(Config.nested(Config.Int("port"), "db")), 6543)
    })
  )

  test(
    "a missing or empty key has its default, and a cluster that does not answer is a failure",
    Effect.fnUntraced(function*({ client, process }) {
      const { run, setCut } = yield* process(layer)
      const keeping = yield* process(DkvConfigProvider.layer({ prefix: "config/", preserveEmptyStrings: true }))
      const name = Config.withDefault(Config.String("name"), "default")
      assert.strictEqual(yield* run(name), "default")
      yield* client.put("config/name", "")
      assert.deepStrictEqual([yield* run(name), yield* keeping.run(name)], ["default", ""])
      yield* setCut(true)
      assert.include((yield* Effect.flip(run(name))).message, "could not read config/name")
    })
  )

  test(
    "a path with too many keys is refused",
    Effect.fnUntraced(function*({ client, process }) {
      const { run } = yield* process(layer)
      const put = (n: number) => client.put(`config/many/${n}`, "")
      yield* Effect.forEach(Arr.range(0, Limits.configKeysMax), put, { concurrency: 2000, discard: true })
      const error = yield* Effect.flip(run(ConfigProvider.ConfigProvider.use((provider) => provider.load(["many"]))))
      assert.include(error.message, `config/many/ has more than ${Limits.configKeysMax} keys`)
    })
  )
})
