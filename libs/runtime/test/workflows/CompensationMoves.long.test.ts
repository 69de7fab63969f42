/** Only the owner of a workflow compensates it, and the next owner ends what it has begun. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer, Option } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import * as Runners from "../Runners.ts"
import { test } from "../Virtual.ts"

const ofWorkflow = { payload: {}, idempotencyKey: () => "one" }
const [Flow, Child] = [Workflow.make("Flow", ofWorkflow), Workflow.make("Child", ofWorkflow)]
const Event = DurableDeferred.make("Event")
const nap = DurableClock.sleep({ name: "nap", duration: "1 hour" })

type Step = Effect.Effect<void, never, Effect.Services<ReturnType<typeof undoneBy>>>

const undoneBy = (undo: typeof nap) => Flow.withCompensation(Effect.void, () => undo)
const act = (name: string, execute: Effect.Effect<void> = Effect.void) => Activity.make({ name, execute })

const behind = (gate: Latch.Latch) => act("gate", gate.await)

interface Parts {
  /** Notes a name with the number of the runner. */
  readonly note: (name: string) => Effect.Effect<void>
  readonly gate: Latch.Latch
}

/** Starts a workflow of these steps on the first of two runners. */
const start = Effect.fnUntraced(function*(steps: (parts: Parts) => ReadonlyArray<Step>) {
  const { process } = yield* Runners.make
  const [gate, notes]: [Latch.Latch, Array<string>] = [yield* Latch.make(), []]
  const options = { sharding: { shardsPerGroup: 1 } }
  const runner = (number: number) => {
    const note = (name: string) => Effect.sync(() => void notes.push(`${name} on ${number}`))
    const pause = DurableClock.sleep({ name: "pause", duration: 4000, inMemoryThreshold: 0 })
    const child = Child.toLayer(() => Effect.andThen(pause, act("work", note("child"))))
    return process(
      Layer.merge(child, Flow.toLayer(() => Effect.all(steps({ gate, note }), { discard: true }))),
      options
    )
  }
  const [first, { run }] = [yield* runner(1), yield* process(undefined, options)]
  const executionId = yield* run(Flow.execute({}, { discard: true }))
  yield* Effect.sleep(2000)
  const token = DurableDeferred.tokenFromExecutionId(Event, { workflow: Flow, executionId })
  return {
    first,
    gate,
    interrupt: Effect.andThen(run(Flow.interrupt(executionId)), Effect.sleep(1000)),
    event: run(DurableDeferred.succeed(Event, { token, value: undefined })),
    move: Effect.all([Effect.forkChild(first.stop), runner(2), Effect.sleep(500), gate.open, Effect.sleep(5000)]),
    cut: Effect.all([first.setCut(true), gate.open, runner(2), Effect.sleep(30_000), first.setCut(false)]),
    ends: Effect.fnUntraced(function*(outcome: "Success" | "Failure", wanted: ReadonlyArray<string>) {
      const result = Option.getOrUndefined(yield* Effect.delay(run(Flow.poll(executionId)), 3000))
      assert.deepStrictEqual([result?._tag === "Complete" && result.exit._tag, notes], [outcome, wanted])
    })
  }
})

test(
  "a workflow that has begun to compensate does not succeed, although its event comes before the replay",
  Effect.fnUntraced(function*() {
    const { ends, event, interrupt, move } = yield* start(({ gate, note }) => [
      undoneBy(act("first", note("first"))),
      undoneBy(act("second", Effect.andThen(gate.await, note("second")))),
      act("gives the event time to arrive"),
      DurableDeferred.await(Event)
    ])
    yield* Effect.all([interrupt, event, move, ends("Failure", ["second on 1", "first on 2"])])
  }, Runners.withDelay(20))
)

test(
  "a workflow that is interrupted in its last step succeeds",
  Effect.fnUntraced(function*() {
    const { ends, gate, interrupt } = yield* start((
      { gate, note }
    ) => [undoneBy(note("undo")), act("last", gate.await)])
    yield* Effect.all([interrupt, gate.open, ends("Success", [])])
  }, Runners.withDelay(20))
)

for (const [how, runner] of [["move", "stops"], ["cut", "is cut off"]] as const) {
  test(
    `compensations keep their order if the runner ${runner} between them`,
    Effect.fnUntraced(function*() {
      const flow = yield* start(({ gate, note }) => [
        undoneBy(note("first")),
        undoneBy(Effect.andThen(behind(gate), act("second", note("second")))),
        nap
      ])
      yield* Effect.all([flow.interrupt, flow[how], flow.ends("Failure", ["second on 2", "first on 2"])])
    }, Runners.withDelay(20))
  )
}

test(
  "a compensation cannot hide that its runner stops",
  Effect.fnUntraced(function*() {
    const { ends, interrupt, move } = yield* start(({ gate, note }) => [
      undoneBy(note("first")),
      undoneBy(Effect.andThen(behind(gate), Effect.ignoreCause(Effect.timeout(act("second", note("second")), 20_000)))),
      nap
    ])
    yield* Effect.all([interrupt, move, ends("Failure", ["second on 2", "first on 2"])])
  }, Runners.withDelay(20))
)

test(
  "a step cannot hide that its runner stops",
  Effect.fnUntraced(function*() {
    const { ends, move } = yield* start(({ gate, note }) => [
      behind(gate),
      Effect.ignoreCause(Effect.timeout(act("step", note("step")), 20_000))
    ])
    yield* Effect.andThen(move, ends("Success", ["step on 2"]))
  }, Runners.withDelay(20))
)

test(
  "the replay of a compensation does not interrupt the child that it has started",
  Effect.fnUntraced(function*() {
    const { ends, interrupt, move } = yield* start(({ gate }) => [
      undoneBy(Effect.andThen(behind(gate), act("last"))),
      undoneBy(Effect.asVoid(Child.execute({}, { discard: true }))),
      nap
    ])
    yield* Effect.all([interrupt, move, ends("Failure", ["child on 2"])])
  }, Runners.withDelay(20))
)

test(
  "a workflow that succeeds while its runner loses the shard is not compensated",
  Effect.fnUntraced(function*() {
    const { cut, ends } = yield* start(({ gate, note }) => [undoneBy(note("undo")), behind(gate)])
    yield* Effect.andThen(cut, ends("Success", []))
  }, Runners.withDelay(20))
)

test(
  "a runner stops without a majority, although a workflow applies its interrupt just then",
  Effect.fnUntraced(function*() {
    const { first, gate, interrupt } = yield* start(({ gate, note }) => [undoneBy(note("undo")), behind(gate), nap])
    yield* Effect.all([interrupt, first.setCut(true), gate.open, Effect.sleep(100)])
    const stopped = yield* Effect.timeoutOption(Fiber.await(yield* Effect.forkChild(first.stop)), 45_000)
    yield* first.setCut(false)
    assert.isTrue(Option.isSome(stopped))
  }, Runners.withDelay(20))
)
