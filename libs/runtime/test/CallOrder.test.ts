/** A call takes effect once, and after the messages that were due when it arrived. */
import { assert } from "@effect/vitest"
import { Deferred, Effect, Fiber, Layer, Schedule, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { MessageRepairs } from "../src/admin.ts"
import { Actor } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import { failureOf, millisOf, test } from "./Virtual.ts"

const Items = Schema.Array(Schema.String)
const List = Actor.make("List", {
  state: Items,
  initial: [],
  calls: [Rpc.make("Add", { payload: { item: Schema.String }, success: Items })]
})
const add = (item: string) => List.call("one").Add({ item })

const Flow = Workflow.make("Flow", { payload: { id: Schema.String }, success: Items, idempotencyKey: ({ id }) => id })

/** The message "bad" is sent, and fails until it is mended. */
const open = Effect.fnUntraced(function*(options: Actor.LayerOptions = { retry: Schedule.spaced(3000) }) {
  const cluster = yield* Observed.make
  const bad = { isBroken: true }
  const layer = Layer.merge(
    List.toLayer((self) => ({
      Add: ({ item }) =>
        item === "bad" && bad.isBroken
          ? Effect.die(new Error("the password is hunter2"))
          : Effect.map(self.set([...self.state, item]), () => self.state)
    }), options),
    Flow.toLayer(() => Effect.orDie(List.call("one").Add({ item: "run" }, { timeout: 5000 })))
  )
  const runner = yield* cluster.process(layer)
  const sender = yield* cluster.process()
  const other = yield* cluster.process()
  yield* sender.run(List.send("one").Add({ item: "bad" }))
  yield* cluster.stuck(options.attempts === undefined ? "slow" : "blocked", 1)
  const mend = Effect.sync(() => bad.isBroken = false)
  return { ...cluster, layer, mend, other, runner, sender }
})

test("a call waits behind a retried message, and behind those that were sent meanwhile", () =>
  Effect.gen(function*() {
    const { mend, other, sender } = yield* open()
    yield* Effect.andThen(sender.run(List.send("one").Add({ item: "next" })), Effect.sleep(100))
    const [items] = yield* Effect.all([other.run(add("call")), Effect.delay(mend, 5000)], { concurrency: 2 })
    assert.deepStrictEqual(items, ["bad", "next", "call"])
  }))

test("a call waits at a new owner that has not read the inbox yet", () =>
  Effect.gen(function*() {
    const { layer, mend, other, process, runner } = yield* open()
    yield* runner.stop
    const call = yield* Effect.forkChild(other.run(add("call")))
    yield* process(layer, {}, { pageDelay: Effect.sleep(500) })
    yield* Effect.delay(mend, 10_000)
    assert.deepStrictEqual(yield* Fiber.join(call), ["bad", "call"])
  }))

test("a message that is not yet due holds no call up", () =>
  Effect.gen(function*() {
    const { other, sender } = yield* open()
    yield* sender.run(List.send("two").Add({ item: "bad" }, { delay: "1 hour" }))
    for (const { run } of [sender, other]) yield* run(List.call("two").Add({ item: "call" }))
    assert.deepStrictEqual(yield* other.run(List.state("two")), ["call", "call"])
  }))

test("a paused inbox refuses the calls of each process at once, without effect and without the error's text", () =>
  Effect.gen(function*() {
    const { mend, other, sender, store } = yield* open({ attempts: 1 })
    yield* sender.run(List.send("one").Add({ item: "next" }))
    for (const { run } of [sender, other]) {
      const refused = Effect.map(failureOf(run(add("refused"))), (text) => {
        assert.match(text, /was refused: its inbox is paused.*no effect/)
        assert.notInclude(text, "hunter2")
      })
      assert.isBelow(yield* millisOf(refused), 500)
    }
    assert.deepStrictEqual(yield* other.run(List.state("one")), [])
    yield* Effect.andThen(mend, MessageRepairs.retryAll(store, {}))
    assert.deepStrictEqual(yield* other.run(add("call")), ["bad", "next", "call"])
  }))

test("a call that waits is refused when the inbox pauses", () =>
  Effect.gen(function*() {
    const { other } = yield* open({ retry: Schedule.max([Schedule.spaced(3000), Schedule.recurs(2)]) })
    assert.include(yield* failureOf(other.run(add("refused"))), "its inbox is paused")
  }))

test("the call of a run outlasts a paused inbox, although it has a timeout", () =>
  Effect.gen(function*() {
    const { mend, other, store } = yield* open({ attempts: 1 })
    const result = yield* Effect.forkChild(other.run(Flow.execute({ id: "a" })))
    yield* Effect.all([Effect.sleep(20_000), mend, MessageRepairs.retryAll(store, {})])
    assert.deepStrictEqual(yield* Fiber.join(result), ["bad", "run"])
  }))

test("a call without a key that moves to another runner does not repeat the calls of its handler", () =>
  Effect.gen(function*() {
    const { process } = yield* Observed.make
    const Cart = Actor.make("Cart", { state: Schema.Null, initial: null, calls: [Rpc.make("Pay")] })
    const program = (next: Effect.Effect<unknown>) =>
      Layer.merge(
        List.toLayer((self) => ({ Add: ({ item }) => Effect.as(self.set([...self.state, item]), []) })),
        Cart.toLayer(() => ({ Pay: () => Effect.asVoid(Effect.andThen(add("debit"), next)) }))
      )
    const debited = yield* Deferred.make<void>()
    const hanging = Effect.andThen(Deferred.succeed(debited, undefined), Effect.never)
    const first = yield* process(program(hanging), { sharding: { entityTerminationTimeout: 100 } })
    const { run } = yield* process()
    const paid = yield* Effect.forkChild(run(Cart.call("ann").Pay()))
    yield* Effect.all([Deferred.await(debited), first.stop, process(program(Effect.void)), Fiber.join(paid)])
    assert.deepStrictEqual(yield* run(List.state("one")), ["debit"])
    yield* run(Cart.call("ann").Pay())
    assert.deepStrictEqual(yield* run(List.state("one")), ["debit", "debit"])
  }))
