/** Held runs accept starts and events, and begin no step. */
import { MemoryBudget } from "@dkv/shards/base/MemoryBudget"
import { assert } from "@effect/vitest"
import { Effect, Fiber, Layer, Option, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, Workflow, type WorkflowEngine } from "effect/workflow"
import { Actor, Workflows } from "../../src/index.ts"
import * as Runners from "../Runners.ts"
import { failureOf, test } from "../Virtual.ts"

const payload = { id: Schema.String }
const Order = Workflow.make("Order", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
const Mail = Workflow.make("Mail", { payload, idempotencyKey: ({ id }) => id })
const Paid = DurableDeferred.make("Paid")
const Noted = Workflows.event("Noted", { repeats: true })

const Bell = Actor.make("Bell", { state: Schema.Int, initial: 0, calls: [Rpc.make("Ring")] })

type Body = (
  step: (name: string, millis?: number) => Effect.Effect<void, never, WorkflowEngine.WorkflowInstance>
) => Effect.Effect<string, never, WorkflowEngine.WorkflowInstance | WorkflowEngine.WorkflowEngine>

const open = Effect.fnUntraced(function*(body: Body) {
  const cluster = yield* Runners.make
  const steps: Array<string> = []
  const step = (name: string, millis = 0) =>
    Workflows.step(name, Effect.andThen(Effect.sync(() => steps.push(name)), Effect.sleep(millis)))
  const layer = Layer.mergeAll(
    Order.toLayer(() => body(step)),
    Mail.toLayer(() => step("mail")),
    Bell.toLayer(() => ({ Ring: () => Effect.sync(() => void steps.push("ring")) }))
  )
  const runner = yield* cluster.process(layer)
  yield* cluster.owners
  return { cluster, layer, run: runner.run, runner, steps }
})

const order = { id: "a" }

const outcome = (event: DurableDeferred.DurableDeferred<Schema.Void>, timeout = 10_000) =>
  Effect.map(Workflows.wait(event, { timeout }), (found) => Option.isSome(found) ? "paid" : "cancelled")

test(
  "a step that works ends, and no other begins until the release",
  Effect.fnUntraced(function*() {
    const { run, steps } = yield* open((step) => Effect.as(Effect.andThen(step("a", 3000), step("b")), "done"))
    const first = yield* Effect.forkChild(run(Order.execute(order)))
    yield* Effect.delay(run(Workflows.hold(Order)), 1000)
    const second = yield* Effect.forkChild(Effect.delay(run(Order.execute({ id: "b" })), 100))
    yield* Effect.delay(run(Mail.execute(order)), 20_000)
    assert.deepStrictEqual(steps, ["a", "mail"])
    const shown = yield* run(Workflows.show(Order, "a"))
    assert.deepStrictEqual([shown.isHeld, shown.steps[0]!.status], [true, "completed"])
    const { items } = yield* run(Workflows.list())
    assert.deepStrictEqual(items.map(({ isHeld }) => isHeld), [undefined, true, true])
    assert.deepStrictEqual((yield* run(Workflows.count())).map(({ isHeld }) => isHeld), [undefined, true])
    assert.isEmpty(yield* run(Workflows.release(Order)))
    assert.deepStrictEqual(yield* Fiber.joinAll([first, second]), ["done", "done"])
    assert.deepStrictEqual(steps.toSorted(), ["a", "a", "b", "b", "mail"])
  })
)

const waits: Readonly<Record<string, readonly [Body, typeof Paid]>> = {
  "the timeout of its wait": [() => outcome(Paid), Paid],
  "the timeout of a wait for a repeated event": [() => outcome(Noted), Noted],
  "a sleep in a race": [
    () => Effect.race(Effect.as(Workflows.sleep("limit", 10_000), "cancelled"), outcome(Paid, 3_600_000)),
    Paid
  ],
  "a timeout beside a step that works": [
    (step) => Effect.map(Effect.all([outcome(Paid), step("pack", 15_000)], { concurrency: 2 }), ([first]) => first),
    Paid
  ]
}

for (const [name, [body, event]] of Object.entries(waits)) {
  for (const isAll of [false, true]) {
    test(
      `an event that is sent during a hold ${isAll ? "of all runs " : ""}wins against ${name}`,
      Effect.fnUntraced(function*() {
        const { run } = yield* open(body)
        for (const id of ["a", "b"]) yield* run(Order.execute({ id }, { discard: true }))
        yield* Effect.delay(run(isAll ? Workflows.holdAll() : Workflows.hold(Order)), 5000)
        yield* Effect.delay(run(Workflows.emit(Order, "a", event, undefined)), 20_000)
        yield* Effect.delay(run(isAll ? Workflows.releaseAll() : Workflows.release(Order)), 1000)
        const results = yield* run(Effect.forEach(["a", "b"], (id) => Order.execute({ id })))
        assert.deepStrictEqual(results, ["paid", "cancelled"])
      })
    )
  }
}

test(
  "an event that is sent after the release loses, also if no runner was there",
  Effect.fnUntraced(function*() {
    const { cluster, layer, run, runner } = yield* open(() => outcome(Paid))
    yield* run(Order.execute(order, { discard: true }))
    yield* Effect.delay(run(Workflows.hold(Order)), 5000)
    yield* runner.stop
    const caller = yield* cluster.process()
    yield* Effect.delay(caller.run(Workflows.release(Order)), 10_000)
    yield* Effect.delay(caller.run(Workflows.emit(Order, "a", Paid, undefined)), 1000)
    assert.strictEqual(yield* (yield* cluster.process(layer)).run(Order.execute(order)), "cancelled")
  })
)

test(
  "sleeps that end during a hold keep their order",
  Effect.fnUntraced(function*() {
    const sleep = (name: string, millis: number) => Effect.as(Workflows.sleep(name, millis), name)
    const { run } = yield* open(() =>
      Effect.raceAll([sleep("late", 12_000), sleep("early", 10_000), sleep("last", 14_000)])
    )
    yield* run(Order.execute(order, { discard: true }))
    yield* Effect.delay(run(Workflows.hold(Order)), 5000)
    yield* Effect.delay(run(Workflows.release(Order)), 20_000)
    assert.strictEqual(yield* run(Order.execute(order)), "early")
  })
)

test(
  "a hold of all stops the timers of actors, but not their calls, and leaves the hold of one workflow",
  Effect.fnUntraced(function*() {
    const { run, steps } = yield* open((step) => Effect.as(step("order"), "done"))
    yield* run(
      Effect.all([Bell.send("a").Ring(undefined, { delay: 2000 }), Workflows.holdAll(), Workflows.hold(Order)])
    )
    yield* Effect.sleep(100)
    yield* run(Effect.all([Order.execute(order, { discard: true }), Mail.execute(order, { discard: true })]))
    yield* Effect.delay(run(Bell.call("a").Ring()), 10_000)
    assert.deepStrictEqual(steps, ["ring"])
    assert.include(yield* failureOf(run(Workflows.release(Mail))), "all runs are held")
    assert.deepStrictEqual((yield* run(Workflows.releaseAll())).map(({ name }) => name), ["Order"])
    yield* Effect.sleep(5000)
    assert.deepStrictEqual(steps.toSorted(), ["mail", "ring", "ring"])
  })
)

test(
  "a hold needs the name of a workflow that exists",
  Effect.fnUntraced(function*() {
    const { run } = yield* open(() => Effect.succeed("done"))
    assert.include(yield* failureOf(run(Workflows.hold("Ordre"))), "has no workflow Ordre")
    assert.include(yield* failureOf(run(Workflows.hold(undefined as never))), "use holdAll")
    assert.isEmpty(yield* run(Workflows.holds()))
  })
)

test(
  "a backlog of held runs stays in the store",
  Effect.fnUntraced(function*() {
    const budget = { ...yield* MemoryBudget, waitingBytesMax: 20_000, pageMax: 8 }
    const { run, runner, steps } = yield* Effect.provideService(
      open((step) => Effect.as(step("order"), "done")),
      MemoryBudget,
      budget
    )
    yield* Effect.andThen(run(Workflows.hold(Order)), Effect.sleep(100))
    const ids = Array.from({ length: 500 }, (_, at) => String(at))
    yield* run(Effect.forEach(ids, (id) => Order.execute({ id }, { discard: true }), { concurrency: 10 }))
    yield* Effect.delay(run(Mail.execute(order)), 5000)
    assert.isBelow(runner.actors.inbox.mailboxes.size, 100)
    yield* run(Workflows.release(Order))
    yield* Runners.until(Effect.sync(() => steps.length), (length) => length === 501)
  })
)
