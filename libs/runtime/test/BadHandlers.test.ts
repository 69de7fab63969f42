/** A handler that dies, hangs or is written wrongly harms only its own message. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Schedule, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { MessageRepairs } from "../src/admin.ts"
import { Actor, type Actors } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import { failureOf, test } from "./Virtual.ts"

const Items = Schema.mutable(Schema.Array(Schema.String))
const item = { payload: { item: Schema.String }, success: Items }
const List = Actor.make("List", { state: Items, initial: [], calls: [Rpc.make("Good", item), Rpc.make("Bad", item)] })
const one = { entityType: "List", entityId: "one" }

/** Both handlers change the state in place. */
const open = Effect.fnUntraced(
  function*(bad: Effect.Effect<unknown, never, Actors.Actors>, options?: Actor.LayerOptions) {
    const cluster = yield* Observed.make
    const runner = yield* cluster.process(List.toLayer((self) => {
      const Good = ({ item }: { item: string }) => (self.state.push(item), Effect.as(self.set(self.state), self.state))
      return { Good, Bad: (payload) => Effect.tap(Good(payload), bad) }
    }, options))
    yield* cluster.owners
    const { run } = yield* cluster.process()
    return { ...cluster, run, good: (item: string, id = "one") => runner.run(List.call(id).Good({ item })) }
  }
)

test("a change in place reaches no other actor, and does not outlive a failed handler", () =>
  Effect.gen(function*() {
    const { good, run } = yield* open(Effect.die("a bug"))
    yield* good("a")
    yield* failureOf(run(List.call("one").Bad({ item: "b" })))
    assert.deepStrictEqual([yield* good("c"), yield* good("d", "other")], [["a", "c"], ["d"]])
  }))

test("a message outlasts an outage by default. No message and no call passes it", () =>
  Effect.gen(function*() {
    let isDown = true
    const { good, logged, run, stuck } = yield* open(
      Effect.suspend(() => isDown ? Effect.die(new Error("no bank")) : Effect.void)
    )
    yield* run(
      Effect.all([List.send("one").Bad({ item: "a" }), List.send("one").Good({ item: "b" }), Effect.sleep(20_000)])
    )
    assert.deepInclude((yield* stuck("slow", 1))[0], { status: "retrying", reason: "no bank" })
    const waiting = yield* Effect.forkChild(good("c"))
    yield* Effect.sleep(1000)
    isDown = false
    assert.deepStrictEqual(yield* Fiber.join(waiting), ["a", "b", "c"])
    assert.lengthOf(logged("has died"), 1)
  }))

test("a schedule decides the attempts, and an operator retries all messages in their order", () =>
  Effect.gen(function*() {
    let runs = 0
    const { drained, failed, run, store } = yield* open(
      Effect.suspend(() => ++runs <= 9 ? Effect.die("a bug") : Effect.void),
      { retry: Schedule.recurs(2), deadLetters: true }
    )
    for (const item of "abc") yield* run(List.send("one").Bad({ item }))
    yield* failed(3)
    assert.strictEqual(runs, 9)
    assert.strictEqual(yield* MessageRepairs.retryAll(store, { entityType: "Other" }), 0)
    assert.strictEqual(yield* MessageRepairs.retryAll(store, { entityType: "List" }), 3)
    yield* drained
    assert.deepStrictEqual(yield* run(List.state("one")), ["a", "b", "c"])
  }))

for (const way of ["call", "send"] as const) {
  test(`a ${way} that hangs is logged, listed and cancelled, and a call that has timed out behind it never starts`, () =>
    Effect.gen(function*() {
      const { good, logged, process, run, store, stuck } = yield* open(Effect.never)
      const hanging = yield* Effect.forkChild(failureOf(run(List[way]("one").Bad({ item: "a" }))))
      const [slow] = yield* stuck("slow", 1)
      assert.lengthOf(logged("has run for 1"), 1)
      const late = yield* failureOf((yield* process()).run(List.call("one").Good({ item: "late" }, { timeout: 200 })))
      assert.match(late, /has not ended|has not started/)
      yield* MessageRepairs.cancel(store, one, slow!.message)
      assert.include(yield* Fiber.join(hanging), way === "call" ? "an operator has cancelled" : "succeeded")
      assert.deepStrictEqual(yield* good("b"), ["b"])
    }))
}

const mistakes = {
  "has not ended within its timeout": Effect.never,
  "has interrupted itself": Effect.interrupt,
  "calls its own actor": Effect.orDie(List.call("one").Good({ item: "own" }))
}

for (const [text, bad] of Object.entries(mistakes)) {
  test(`a handler that ${text} has a defect that says so`, () =>
    Effect.gen(function*() {
      const { failed, good, run } = yield* open(bad, { timeout: "500 millis", attempts: 1, deadLetters: true })
      assert.include(yield* failureOf(run(List.call("one").Bad({ item: "a" }))), text)
      yield* run(List.send("one").Bad({ item: "b" }))
      assert.include(JSON.stringify(yield* failed(1)), text)
      assert.deepStrictEqual(yield* good("c"), ["c"])
    }))
}

test("a handler that returns no Effect has a defect that says so", () =>
  Effect.gen(function*() {
    const wrong = List.toLayer(() => ({
      Good: () => [] as never,
      Bad: () => Promise.reject(new Error("late")) as never
    }))
    const { run } = yield* (yield* Observed.make).process(wrong)
    assert.include(yield* failureOf(run(List.call("one").Bad({ item: "" }))), "has returned a promise")
    assert.include(yield* failureOf(run(List.call("one").Good({ item: "" }))), "has returned no Effect")
  }))

test("what a failed handler has left running does not change the state of the next one", () =>
  Effect.gen(function*() {
    const { run } = yield* (yield* Observed.make).process(List.toLayer((self) => {
      const later = (change: Effect.Effect<unknown>) => Effect.forkDetach(Effect.delay(change, 600))
      return {
        Good: () => Effect.map(Effect.sleep(400), () => self.state),
        Bad: ({ item }) =>
          item === "hangs"
            ? Effect.andThen(later(Effect.sync(() => self.state.push(item))), Effect.never)
            : Effect.andThen(later(self.set([item])), Effect.delay(Effect.die("a bug"), 400))
      }
    }, { timeout: "500 millis" }))
    for (const item of ["hangs", "dies"]) {
      yield* failureOf(run(List.call("one").Bad({ item })))
      assert.isEmpty(yield* run(List.call("one").Good({ item })), item)
    }
  }))

test("a retry that is no schedule is refused", () =>
  Effect.map(
    failureOf(open(Effect.void, { retry: { times: 3 } as never })),
    (text) => assert.include(text, "is no Schedule")
  ))
