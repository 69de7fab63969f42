import type { Client } from "@dkv/client"
import { assert } from "@effect/vitest"
import { Effect, Logger, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Actor, Commit } from "../src/index.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

/** The first runs read a key and change it, so that their commits fail. Returns the number of the run. */
const conflicts = (client: Client.Client["Service"], count: number) => {
  let runs = 0
  return Effect.gen(function*() {
    yield* Commit.get("stock")
    if (++runs <= count) yield* Effect.orDie(client.put("stock", "changed"))
    return runs
  })
}

const List = Actor.make("List", {
  state: Schema.Array(Schema.String),
  initial: [],
  calls: [Rpc.make("Add", { payload: { item: Schema.String }, success: Schema.Array(Schema.String) })]
})

test("a sent message runs again after each conflict, and no later one overtakes it", () =>
  Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const conflicting = conflicts(client, 3)
    const lines: Array<string> = []
    const logger = Logger.make(({ logLevel, message }) => lines.push(`${logLevel} ${message}`))
    const { run } = yield* process(List.toLayer((self) => ({
      Add: Effect.fnUntraced(function*({ item }) {
        if (item === "first") yield* conflicting
        yield* self.set([...self.state, item])
        return self.state
      })
    }), { attempts: 1, deadLetters: true })).pipe(Effect.provideService(Logger.CurrentLoggers, new Set([logger])))
    for (const item of ["first", "second"]) yield* run(List.send("one").Add({ item }))
    assert.deepStrictEqual(yield* run(List.call("one").Add({ item: "third" })), ["first", "second", "third"])
    assert.match(lines.filter((line) => !line.startsWith("Info")).join("\n"), /^Warn a message runs again.*$/)
  }))

const Shop = Entity.make("Shop", [Rpc.make("Sell", { success: Schema.Int })])
  .annotateRpcs(ClusterSchema.Persisted, true)
  .annotateRpcs(ClusterSchema.WithTransaction, true)

for (const disableFatalDefects of [false, true]) {
  test(`the message of an entity runs again after a conflict, with disableFatalDefects ${disableFatalDefects}`, () =>
    Effect.gen(function*() {
      const { client, process } = yield* Runners.make
      const conflicting = conflicts(client, 1)
      const { run } = yield* process(Shop.toLayer({ Sell: () => conflicting }, { disableFatalDefects }))
      assert.strictEqual(yield* run(Effect.flatMap(Shop.client, (shop) => shop("one").Sell())), 2)
    }))
}

test("conflicts after a crash do not count as deaths of the runner", () =>
  Effect.gen(function*() {
    const { client, process } = yield* Runners.make
    const { run } = yield* process()
    yield* run(List.send("one").Add({ item: "first" }))
    for (let shard = 1; shard <= 12; shard++) yield* client.put(`actors/in-use/default:${shard}`, "")
    const [{ key }] = (yield* client.page({ prefix: "actors/shard/" })).kvs as [Client.KeyValue]
    yield* client.put(`actors/suspect/${Buffer.from(key).toString().slice(-16)}`, "3")
    const conflicting = conflicts(client, 1)
    const lists = List.toLayer((self) => ({
      Add: ({ item }) => Effect.map(Effect.andThen(conflicting, self.set([...self.state, item])), () => self.state)
    }))
    yield* process(lists, {}, { deleteDelay: Effect.sleep(500) })
    assert.deepStrictEqual(yield* run(List.call("one").Add({ item: "second" })), ["first", "second"])
  }))
