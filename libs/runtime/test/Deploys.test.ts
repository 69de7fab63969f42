/** Two releases of one program meet each other's messages and states. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { MessageLists, MessageRepairs } from "../src/admin.ts"
import * as UnknownFields from "@dkv/shards/storage/encoding/UnknownFields"
import { Actor, Actors } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import { failureOf, test } from "./Virtual.ts"

const add = <Item extends Schema.Top>(item: Item) => Rpc.make("Add", { payload: { item } })
const Old = Actor.make("Cart", { state: Schema.String, initial: "", calls: [add(Schema.Literal("a"))] })
const definition = {
  state: Schema.String,
  initial: "",
  version: 2,
  migrate: String,
  calls: [add(Schema.String), Rpc.make("Discount")]
}
const [Cart, Basket] = [Actor.make("Cart", definition), Actor.make("Basket", definition)]
const Bell = Entity.make("Bell", [Rpc.make("Ring").annotate(ClusterSchema.Persisted, true)])

const first = Old.toLayer((self) => ({ Add: ({ item }) => self.set(self.state + item) }))
const live = (actor: typeof Cart) =>
  actor.toLayer((self) => ({
    Add: ({ item }) => self.set(self.state + item),
    Discount: () => self.set(`${self.state}%`)
  }))
const next = Layer.mergeAll(live(Cart), live(Basket), Bell.toLayer({ Ring: () => Effect.void }))

test("what a runner cannot understand is logged once, listed, foreseen, and handled in order after a deploy", () =>
  Effect.gen(function*() {
    const { client, drained, logged, process, stuck } = yield* Observed.make
    const [runner, { run }] = [yield* process(first, { sharding: { maxResidentEntities: 2 } }), yield* process()]
    yield* client.put("actors/state/Cart/state", JSON.stringify({ version: 2, state: "new" }))
    yield* run(
      Effect.all([
        Cart.send("call").Discount(),
        Cart.send("payload").Add({ item: "b" }),
        Basket.send("type").Discount()
      ])
    )
    const ids = ["call", "payload", "state", "sound"]
    for (const id of [...ids, ...ids]) yield* run(Cart.send(id).Add({ item: "a" }))
    yield* Effect.sleep(8000)
    const reasons = [/no actor, entity or workflow Basket/, /no call Discount/, /payload does not fit/, /has version 2/]
    for (const [at, { reason }] of (yield* stuck("blocked", 4)).entries()) assert.match(reason, reasons[at]!)
    assert.lengthOf(logged("is blocked"), 4)
    assert.strictEqual(yield* run(Cart.state("sound")), "aa")
    assert.include(
      yield* failureOf(runner.run(Old.call("call").Add({ item: "a" }, { timeout: 500 }))),
      "the earlier message Discount is blocked"
    )
    assert.sameMembers((yield* run(Actors.checkStored(first))).map(({ id }) => id), [
      "call",
      "payload",
      "state",
      "type"
    ])
    assert.isEmpty(yield* run(Actors.checkStored(next)))
    yield* Effect.all([runner.stop, process(next), drained, stuck("blocked", 0)])
    assert.deepStrictEqual(yield* run(Effect.forEach(ids, Cart.state)), ["%aa", "baa", "newaa", "aa"])
  }))

test("an operator discards a blocked message, and the next one runs", () =>
  Effect.gen(function*() {
    const { drained, failed, process, store, stuck } = yield* Observed.make
    const { run } = yield* process(first)
    yield* run(Effect.all([Cart.send("one").Discount(), Cart.send("one").Add({ item: "a" })]))
    yield* MessageRepairs.cancel(
      store,
      { entityType: "Cart", entityId: "one" },
      (yield* stuck("blocked", 1))[0]!.message
    )
    yield* Effect.all([drained, stuck("blocked", 0)])
    assert.strictEqual(yield* run(Old.state("one")), "a")
    yield* failed(0)
  }))

test(
  "a blocked inbox is reported once, and not while a runner that is up can handle its message",
  () =>
    Effect.gen(function*() {
      const { client, process, store, stuck } = yield* Observed.make
      const troubles: Array<Actors.Trouble> = []
      const hook = Actors.onTrouble((trouble) => Effect.sync(() => troubles.push(trouble)))
      for (const _ of [1, 2]) yield* process(Layer.provide(first, hook))
      const newer = yield* process(Layer.provide(next, hook))
      yield* Effect.sleep(3000)
      for (const id of "abcdef") {
        yield* client.put(`actors/state/Cart/state-${id}`, JSON.stringify({ version: 2, state: "new" }))
        yield* newer.run(Effect.all([
          Cart.send(`call-${id}`).Discount(),
          Cart.send(`payload-${id}`).Add({ item: "b" }),
          Cart.send(`state-${id}`).Add({ item: "a" }),
          Basket.send(`type-${id}`).Discount()
        ]))
      }
      yield* Effect.sleep(20_000)
      const blocked = (yield* MessageLists.stuck("blocked")(store, {}, {})).items
      assert.deepStrictEqual([new Set(blocked.map(({ id }) => id.slice(0, -2))).size, troubles], [4, []])
      // The rollback leaves them blocked.
      yield* Effect.all([newer.stop, Effect.sleep(80_000), stuck("blocked", blocked.length)])
      assert.sameDeepMembers(
        troubles.map(({ error, id, kind, message, status }) => [kind, status, id, message, error]),
        blocked.map(({ id, message, reason }) => ["message", "blocked", id, message, reason])
      )
    }),
  200_000
)

test("the messages of an actor and an entity wait until their layers are built", () =>
  Effect.gen(function*() {
    const { drained, failed, process, stuck } = yield* Observed.make
    const { run } = yield* process(Layer.empty, { sharding: { entityRegistrationTimeout: 100 } })
    const ring = Effect.flatMap(Bell.client, (bell) => bell("one").Ring(undefined, { discard: true }))
    yield* (yield* process()).run(Effect.all([Cart.send("one").Discount(), ring, ring]))
    yield* stuck("blocked", 2)
    yield* run(Effect.provide(Effect.all([drained, stuck("blocked", 0), failed(0)]), next))
    assert.strictEqual(yield* run(Cart.state("one")), "%")
  }))

test("a runner keeps the fields of a state that it does not know", () =>
  Effect.gen(function*() {
    const { client, process } = yield* Observed.make
    const User = Actor.make("User", {
      state: Schema.Struct({ visits: Schema.Int }),
      initial: { visits: 0 },
      calls: [Rpc.make("Visit")]
    })
    const { run } = yield* process(
      User.toLayer((self) => ({ Visit: () => self.set({ visits: self.state.visits + 1 }) }))
    )
    const stored = (visits: number, at?: number) =>
      JSON.stringify({ version: 1, state: { visits, stars: 5 }, fields: { visits: 0 }, at })
    yield* client.put("actors/state/User/ann", stored(1))
    yield* run(Effect.replicateEffect(User.call("ann").Visit(), 2))
    assert.deepStrictEqual(yield* client.getString("actors/state/User/ann"), Option.some(stored(3, 0)))
  }))

test("a state gets a new field of initial that its schema requires", () =>
  Effect.gen(function*() {
    const { client, process } = yield* Observed.make
    const Card = Actor.make("Card", {
      state: Schema.Struct({ spent: Schema.Int, limit: Schema.Int }),
      initial: { spent: 0, limit: 500 },
      calls: [Rpc.make("Left", { success: Schema.Int })]
    })
    const { run } = yield* process(
      Card.toLayer((self) => ({ Left: () => Effect.sync(() => self.state.limit - self.state.spent) }))
    )
    yield* client.put(
      "actors/state/Card/ann",
      JSON.stringify({ version: 1, state: { spent: 7 }, fields: { spent: 0 } })
    )
    assert.strictEqual(yield* run(Card.call("ann").Left()), 493)
  }))

it.each([
  ["stays in a nested object", { a: { n: 1, x: 1 } }, { a: { n: 2 } }, { a: { n: 2, x: 1 } }],
  ["goes with its object", { a: { n: 1, x: 1 } }, {}, {}],
  ["does not pass to another member of a union", { _tag: "A", x: 1 }, { _tag: "B" }, { _tag: "B" }],
  ["moves with its element", [{ n: 1, x: 1 }, { n: 2, x: 2 }], [{ n: 2 }], [{ n: 2, x: 2 }]],
  ["stays beside a new element", [{ n: 1, x: 1 }], [{ n: 0 }, { n: 1 }], [{ n: 0 }, { n: 1, x: 1 }]],
  ["stays in a changed element with an id", [{ id: 1, n: 1, x: 1 }], [{ id: 1, n: 2 }], [{ id: 1, n: 2, x: 1 }]],
  [
    "stays in a changed entry of a map",
    [["a", { n: 1, x: 1 }]],
    [["b", { n: 1 }], ["a", { n: 2 }]],
    [["b", { n: 1 }], ["a", { n: 2, x: 1 }]]
  ],
  [
    "stays if the fields of its element change places",
    [{ a: 1, b: 2, x: 1 }],
    [{ b: 2, a: 1 }],
    [{ a: 1, b: 2, x: 1 }]
  ],
  ["stays when an equal element is added", [{ n: 1, x: 1 }], [{ n: 1 }, { n: 1 }], [{ n: 1, x: 1 }, { n: 1 }]],
  ["does not pass to another id", [{ id: 1, x: 1 }], [{ id: 2 }], [{ id: 2 }]]
])("an unknown field %s", (_, stored, next, expected) => {
  assert.deepStrictEqual(restored(stored, next, assert.fail), expected)
})

it.each([
  ["shares a text", [{ name: "ann", role: "staff", x: 1 }], [{ name: "bob", role: "staff" }]],
  ["shares all texts", [{ user: 1, role: "staff", x: 1 }], [{ user: 2, role: "staff" }]],
  ["has no texts", [{ user: 1, x: 1 }], [{ user: 2 }]],
  ["has an equal one beside it", [{ n: 1, x: 1 }, { n: 1 }], [{ n: 1 }]],
  ["follows a heading", ["staff", { user: 1, x: 1 }, 0], ["staff", { user: 2 }, 0]]
])("an unknown field is reported as lost, and does not move to an element that %s", (_, stored, next) => {
  let warnings = 0
  assert.deepStrictEqual([restored(stored, next, () => warnings++), warnings], [next, 1])
})

test("a handler that would lose an unknown field commits nothing", () =>
  Effect.gen(function*() {
    const state = Schema.Array(Schema.Struct({ name: Schema.String }))
    const Team = Actor.make("Team", { state, initial: [], calls: [Rpc.make("Rename")] })
    const { client, process } = yield* Observed.make
    const { run } = yield* process(Team.toLayer((self) => ({ Rename: () => self.set([{ name: "bob" }]) })))
    yield* client.put("actors/state/Team/a", JSON.stringify({ version: 1, state: [{ name: "ann", isAdmin: true }] }))
    assert.include(yield* failureOf(run(Team.call("a").Rename())), "would lose fields")
    assert.deepStrictEqual(yield* run(Team.state("a")), [{ name: "ann" }])
  }))

const restored = (stored: unknown, next: unknown, onLoss: () => void): unknown => {
  const known: unknown = JSON.parse(JSON.stringify(stored), (name, value) => name === "x" ? undefined : value)
  return UnknownFields.restore(UnknownFields.find(stored, known)!, next, onLoss)
}
