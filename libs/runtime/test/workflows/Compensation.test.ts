/** The compensation of a workflow runs, however the workflow and its interrupt meet. */
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer, Option, type Scope } from "effect"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const options = { payload: {}, idempotencyKey: () => "one" }
const [Flow, Child] = [Workflow.make("Flow", options), Workflow.make("Child", options)]
const nap = DurableClock.sleep({ name: "nap", duration: "1 hour" })

type Step = Effect.Effect<void, never, Effect.Services<typeof nap>>
type Body = Effect.Effect<void, never, Effect.Services<Step> | Scope.Scope>

/** Starts a workflow that has a compensation, and then waits in this step. */
const start = Effect.fnUntraced(function*(step: Body, around: (undo: Step) => Step = (undo) => undo) {
  const { process } = yield* Runners.make
  let undone = 0
  const undo = around(Activity.make({ name: "undo", execute: Effect.sync(() => void undone++) }))
  const { run } = yield* process(Layer.mergeAll(
    Child.toLayer(() => nap),
    Flow.toLayer(() => Effect.andThen(Flow.withCompensation(Effect.void, () => undo), step))
  ))
  const id = yield* run(Flow.execute({}, { discard: true }))
  yield* Effect.sleep(2000)
  const endsUndone = Effect.gen(function*() {
    yield* Effect.sleep(2000)
    const result = Option.getOrUndefined(yield* run(Flow.poll(id)))
    assert.strictEqual(undone, 1)
    return result?._tag === "Complete" ? result.exit : assert.fail("the workflow has not ended")
  })
  return { endsUndone, interrupt: run(Flow.interrupt(id)), run }
})

test(
  "a workflow whose activity fails after an interrupt runs its compensation",
  Effect.fnUntraced(function*() {
    const fail = yield* Latch.make()
    const execute = Effect.andThen(fail.await, Effect.die("it has failed"))
    const { endsUndone, interrupt } = yield* start(Activity.make({ name: "fail", execute }))
    yield* Effect.all([interrupt, Effect.sleep(500), fail.open, endsUndone])
  }, Runners.withDelay(20))
)

test(
  "a workflow that is interrupted together with its child runs its compensation",
  Effect.fnUntraced(function*() {
    const { endsUndone, interrupt, run } = yield* start(Child.execute({}))
    yield* run(Effect.flatMap(Child.executionId({}), (id) => Child.interrupt(id)))
    yield* Effect.andThen(interrupt, endsUndone)
  }, Runners.withDelay(20))
)

test(
  "an interrupted workflow runs a compensation that has an activity within an activity",
  Effect.fnUntraced(function*() {
    const { endsUndone, interrupt } = yield* start(nap, (execute) => Activity.make({ name: "outer", execute }))
    yield* Effect.andThen(interrupt, endsUndone)
  }, Runners.withDelay(20))
)

test(
  "an interrupted workflow starts no further activity of its body",
  Effect.fnUntraced(function*() {
    const go = yield* Latch.make()
    const first = Activity.make({ name: "first", execute: go.await })
    let hasActed = false
    const act = Activity.make({ name: "act", execute: Effect.sync(() => void (hasActed = true)) })
    const { endsUndone, interrupt } = yield* start(Effect.andThen(first, act))
    yield* Effect.all([interrupt, Effect.sleep(500), go.open, endsUndone])
    assert.isFalse(hasActed)
  }, Runners.withDelay(20))
)

/** `quick` wins a race while `slow` works, and then the body fails. Returns what was undone. */
const undoneAfterRace = Effect.fnUntraced(function*(withUndo: ReadonlyArray<"quick" | "slow">) {
  const { process } = yield* Runners.make
  const undone: Array<string> = []
  const branch = (name: "quick" | "slow", millis: number) => {
    const work = Activity.make({ name, execute: Effect.sleep(millis) })
    const undo = Activity.make({ name: `undo ${name}`, execute: Effect.sync(() => void undone.push(name)) })
    return withUndo.includes(name) ? Workflow.withCompensation(work, () => undo) : work
  }
  const race = Effect.raceFirst(branch("quick", 10), branch("slow", 500))
  const { run } = yield* process(Flow.toLayer(() => Effect.andThen(race, Effect.die("it has failed"))))
  yield* Effect.exit(run(Flow.execute({})))
  return undone
})

test(
  "both branches of a race are undone if the body fails while the loser works",
  Effect.fnUntraced(function*() {
    assert.deepStrictEqual(yield* undoneAfterRace(["quick", "slow"]), ["slow", "quick"])
  })
)

test(
  "the loser of a race ends and is undone if the body fails at once, and only the loser has a compensation",
  Effect.fnUntraced(function*() {
    assert.deepStrictEqual(yield* undoneAfterRace(["slow"]), ["slow"])
  })
)

test(
  "a second failure does not cut off a step whose result leads to a compensation",
  Effect.fnUntraced(function*() {
    const { process } = yield* Runners.make
    let undone = 0
    const fails = (millis: number) =>
      Activity.make({ name: `${millis}`, execute: Effect.delay(Effect.die("no"), millis) })
    const undo = Activity.make({ name: "undo", execute: Effect.sync(() => void undone++) })
    const pay = Flow.withCompensation(Activity.make({ name: "pay", execute: Effect.sleep(500) }), () => undo)
    const all = Effect.all([fails(10), fails(100), pay], { concurrency: "unbounded", discard: true })
    const { run } = yield* process(Flow.toLayer(() => all))
    yield* Effect.exit(run(Flow.execute({})))
    assert.strictEqual(undone, 1)
  })
)
