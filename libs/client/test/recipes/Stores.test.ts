/** Stores on top of the client: values with a schema, and Effect's own `KeyValueStore`. */
import { Client, Limits, SchemaStore } from "@dkv/client"
import type { ClientError } from "@dkv/client"
import { DkvKeyValueStore } from "@dkv/client/persistence"
import { inVirtualTime } from "@dkv/fixtures/Members"
import { assert, describe, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema, Stream } from "effect"
import { KeyValueStore } from "effect/persistence"
import { setUp } from "../Parts.ts"

const Service = Schema.Struct({ host: Schema.String, port: Schema.Int, since: Schema.Date })
const api = { host: "10.0.0.7", port: 8080, since: new Date(0) }

const open = Effect.gen(function*() {
  const { client, kvs } = yield* setUp(["a"])
  const provide = <A, E>(effect: Effect.Effect<A, E, Client.Client>) =>
    Effect.provideService(effect, Client.Client, client)
  return { client, kv: kvs[0]!, provide }
})

describe("SchemaStore", () => {
  it.effect("stores values as JSON under its prefix, and returns them with their types", () =>
    Effect.gen(function*() {
      const { client, provide } = yield* open
      const services = yield* provide(SchemaStore.make(Service, { prefix: "service/" }))
      const revision = yield* services.put("api", api)
      yield* client.put("other", "no JSON")
      assert.deepStrictEqual(
        yield* client.getString("service/api"),
        Option.some("{\"host\":\"10.0.0.7\",\"port\":8080,\"since\":\"1970-01-01T00:00:00.000Z\"}")
      )
      const entry = { key: "api", value: api, createRevision: revision, modRevision: revision, version: 1 }
      assert.deepStrictEqual(yield* services.get("api"), Option.some(entry))
      assert.deepStrictEqual(yield* services.get("other"), Option.none())
      assert.deepStrictEqual(yield* Stream.runCollect(services.stream()), [entry])
      assert.isFalse(yield* services.compareAndSwap("api", 0, api))
      assert.isTrue(yield* services.compareAndSwap("api", revision, { ...api, port: 1 }))
      assert.isTrue(yield* services.delete("api"))
      assert.isFalse(yield* services.delete("api"))
    }).pipe(inVirtualTime))

  it.effect("has the key in the error if its value does not match the schema", () =>
    Effect.gen(function*() {
      const { client, provide } = yield* open
      const services = yield* provide(SchemaStore.make(Service, { prefix: "service/" }))
      yield* client.put("service/old", "{\"host\":1}")
      const failure = (effect: Effect.Effect<unknown, ClientError | SchemaStore.SchemaStoreError>) =>
        effect.pipe(Effect.as("fits"), Effect.catchTag("SchemaStoreError", ({ key }) => Effect.succeed(key)))
      assert.strictEqual(yield* failure(services.get("old")), "service/old")
      assert.strictEqual(yield* failure(Stream.runDrain(services.stream())), "service/old")
      assert.strictEqual(yield* failure(services.put("new", { ...api, port: 1.5 })), "service/new")
    }).pipe(inVirtualTime))

  it.effect("loses no change when many callers modify one key at the same time", () =>
    Effect.gen(function*() {
      const { client, provide } = yield* open
      const counters = yield* provide(SchemaStore.makeString(Schema.NumberFromString, { prefix: "count/" }))
      const add = counters.modify("hits", (count) => Option.getOrElse(count, () => 0) + 1)
      const counts = yield* Effect.all(Array.from({ length: 20 }, () => add), { concurrency: "unbounded" })
      assert.deepStrictEqual(counts.toSorted((a, b) => a - b), Array.from({ length: 20 }, (_, count) => count + 1))
      assert.deepStrictEqual(yield* client.getString("count/hits"), Option.some("20"))
    }).pipe(inVirtualTime))

  it.effect("fails with Busy and writes nothing if other writers are always faster", () =>
    Effect.gen(function*() {
      const { client, kv, provide } = yield* open
      const values = yield* provide(SchemaStore.makeString(Schema.String, { prefix: "" }))
      let attempts = 0
      const error = yield* Effect.flip(values.modify("k", () => {
        attempts++
        kv.put("k", "theirs")
        return "mine"
      }))
      assert.deepStrictEqual(
        [error._tag === "ClientError" && error.reason, attempts],
        ["Busy", Limits.updateAttemptsMax]
      )
      assert.deepStrictEqual(yield* client.getString("k"), Option.some("theirs"))
    }).pipe(inVirtualTime))
})

describe("KeyValueStore", () => {
  const store = Effect.gen(function*() {
    const { client, kv } = yield* open
    const layer = Layer.provide(DkvKeyValueStore.layer({ prefix: "app/" }), Layer.succeed(Client.Client, client))
    return { client, kv, store: yield* Effect.provide(KeyValueStore.KeyValueStore, layer) }
  })

  it.effect("does every operation, within its prefix", () =>
    Effect.gen(function*() {
      const { client, store: kvs } = yield* store
      yield* client.put("apart", "of another")
      assert.isTrue(yield* kvs.isEmpty)
      yield* kvs.set("a/1", "one")
      yield* kvs.set("a/2", Uint8Array.of(0, 255))
      yield* kvs.set("b", "bee")
      assert.strictEqual(yield* kvs.get("a/1"), "one")
      assert.strictEqual(yield* kvs.get("a/3"), undefined)
      assert.deepStrictEqual(Array.from((yield* kvs.getUint8Array("a/2"))!), [0, 255])
      assert.deepStrictEqual(yield* kvs.keys, ["a/1", "a/2", "b"])
      assert.strictEqual(yield* kvs.size, 3)
      assert.isTrue(yield* kvs.has("b"))
      assert.strictEqual(yield* kvs.modify("b", (value) => `${value}!`), "bee!")
      assert.strictEqual(yield* kvs.modify("c", (value) => `${value}!`), undefined)
      assert.isFalse(yield* kvs.has("c"))
      yield* kvs.clearPrefix("a/")
      assert.deepStrictEqual(yield* kvs.keys, ["b"])
      yield* kvs.remove("b")
      yield* kvs.set("d", "")
      yield* kvs.clear
      assert.isTrue(yield* kvs.isEmpty)
      assert.deepStrictEqual(yield* client.getString("apart"), Option.some("of another"))
    }).pipe(inVirtualTime))

  it.effect("modifies a value in one step, also if it is too long for a failed comparison to return", () =>
    Effect.gen(function*() {
      const { store: kvs } = yield* store
      yield* kvs.set("list", "x".repeat(2000))
      const append = Array.from({ length: 10 }, (_, number) => kvs.modify("list", (value) => `${value}${number}`))
      yield* Effect.all(append, { concurrency: "unbounded" })
      const added = (yield* kvs.get("list"))!.slice(2000)
      assert.strictEqual([...added].toSorted().join(""), "0123456789")
    }).pipe(inVirtualTime))

  it.effect("fails with the method and the key", () =>
    Effect.gen(function*() {
      const { kv, store: kvs } = yield* store
      kv.writeFaults = ["TooLarge"]
      const error = yield* Effect.flip(kvs.set("k", "v"))
      assert.deepStrictEqual(
        [error._tag, error.method, error.key, error.message],
        ["KeyValueStoreError", "set", "k", "fault TooLarge"]
      )
    }).pipe(inVirtualTime))
})
