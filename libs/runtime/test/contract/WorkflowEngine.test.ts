/** The same programs on Effect's cluster engine and on that of dkv. A case names each difference that is intended. */
import { assert, describe } from "@effect/vitest"
import { Effect, Layer, Option, Schema } from "effect"
import { ClusterWorkflowEngine, TestRunner } from "effect/cluster"
import { Digest } from "effect/crypto"
import { PersistedQueue } from "effect/persistence"
import { Activity, DurableClock, DurableDeferred, DurableQueue, Workflow, type WorkflowEngine } from "effect/workflow"
import * as Runners from "../Runners.ts"
import * as Virtual from "../Virtual.ts"
import {
  act,
  atOnce,
  type Body,
  bodyOf,
  Child,
  compensated,
  event,
  Flow,
  go,
  inOrder,
  Jobs,
  note,
  outcomeOf,
  refusal,
  Seen,
  send,
  test,
  worker
} from "../workflows/Flows.ts"

/** The outcome of the run, and then its effects. */
type Story = ReadonlyArray<string>

interface Case {
  readonly body: Body
  readonly child?: Body
  readonly workflow?: typeof Flow
  /** Happens 2 s after the start. */
  readonly later?: (executionId: string) => Effect.Effect<unknown, never, WorkflowEngine.WorkflowEngine>
  readonly story: Story
  readonly onEffect?: Story
}

const sleep = (duration: number) =>
  Effect.as(DurableClock.sleep({ name: "nap", duration, inMemoryThreshold: 0 }), "slept")
const [pay, child] = [compensated(act("pay")), Child.execute({ id: "one" })]
const [signal, interrupt] = [() => send(), (id: string) => Flow.interrupt(id)]
const schemas = { success: Schema.String, error: Schema.String }
const race = (millis: number) =>
  DurableDeferred.raceAll({ ...schemas, error: Schema.Never, name: "race", effects: [go, sleep(millis)] })
const flaky = Activity.make({
  ...schemas,
  name: "flaky",
  execute: Effect.gen(function*() {
    yield* note(`attempt ${yield* Activity.CurrentAttempt}`)
    return (yield* Seen).length < 2 ? yield* Effect.fail("down") : "up"
  })
})

const cases: Record<string, Case> = {
  "activities around a sleep": { body: inOrder(act("a"), sleep(1000), act("b")), story: ["a,slept,b", "a", "b"] },
  "a repeated activity": { body: inOrder(...Array(2).fill(act("a"))), story: ["a,a", "a"] },
  "a retried activity": {
    body: inOrder(Activity.retry(flaky, { times: 3 }), sleep(1000)),
    story: ["up,slept", "attempt 1", "attempt 2"]
  },
  "a stored failure": { body: inOrder(Effect.flip(flaky), sleep(1000)), story: ["down,slept", "attempt 1"] },
  "a wait beside a long activity": { body: atOnce(go, act("a", 4000)), later: signal, story: ["go,a", "a"] },
  "a wait within an activity": {
    body: Activity.make({ ...schemas, name: "outer", execute: Effect.andThen(act("inner"), go) }),
    later: signal,
    story: ["go", "inner"]
  },
  "a race that the event wins": { body: race(20_000), later: signal, story: ["go"] },
  "a race that the sleep wins": {
    body: inOrder(race(500), go),
    later: () => Effect.delay(send(), 10_000),
    story: ["slept,go"]
  },
  "a race of activities": {
    body: Activity.raceAll("race", [act("slow", 40_000), act("fast")]),
    story: ["fast", "fast"]
  },
  "a deferred that the run completes": {
    body: inOrder(DurableDeferred.into(act("a"), event()), go),
    story: ["a,a", "a"]
  },
  "a queue": { body: inOrder(DurableQueue.process(Jobs, { id: "a" }), sleep(1000)), story: ["job a,slept", "job a"] },
  "parallel children": {
    body: atOnce(child, Child.execute({ id: "two" })),
    child: inOrder(sleep(1000), act("a")),
    story: ["slept,a,slept,a", "a", "a"]
  },
  "a failed child": { body: inOrder(pay, child), child: refusal(0), story: ["failed: no", "pay", "undo pay"] },
  "a defect": {
    body: inOrder(pay, compensated(act("b")), Effect.die("bug")),
    story: ["died: bug", "pay", "b", "undo b", "undo pay"]
  },
  "a finalizer": {
    body: Effect.andThen(Workflow.addFinalizer(({ _tag }) => note(_tag)), go),
    later: signal,
    story: ["go", "Success"],
    // Effect keeps the finalizer of each replay.
    onEffect: ["go", "Success", "Success"]
  },
  "an interrupted wait": { body: inOrder(pay, go), later: interrupt, story: ["interrupted", "pay", "undo pay"] },
  "a resume after a failure": {
    workflow: Flow.annotate(Workflow.SuspendOnFailure, true),
    body: flaky,
    later: (id) => Flow.resume(id),
    story: ["up", "attempt 1", "attempt 1"]
  },
  "a child after an interrupt": {
    body: inOrder(act("a", 4000), child),
    later: interrupt,
    story: ["interrupted", "a"],
    onEffect: ["a,child", "a", "child"]
  },
  "a payment beside a failure": {
    body: atOnce(compensated(act("pay", 1000)), refusal(500)),
    onEffect: ["failed: no"],
    story: ["failed: no", "pay", "undo pay"]
  },
  "a plain race in a replay": {
    body: inOrder(Effect.race(act("slow", 1000), act("fast")), go),
    later: signal,
    story: ["fast,go", "fast"]
  }
}

const onEffect = Layer.merge(
  Layer.provideMerge(ClusterWorkflowEngine.layer, Layer.merge(TestRunner.layer, Digest.layerWebCrypto)),
  Layer.provide(PersistedQueue.layer, PersistedQueue.layerStoreMemory)
)

for (const [name, given] of Object.entries(cases)) {
  const { body, child = act("child"), later, story, workflow = Flow } = given
  const program = Layer.mergeAll(workflow.toLayer(bodyOf(body)), Child.toLayer(bodyOf(child)), worker)
  const play = Effect.gen(function*() {
    const id = yield* Flow.execute({ id: "one" }, { discard: true })
    if (later !== undefined) yield* Effect.delay(later(id), 2000)
    const result = Option.getOrThrow(
      yield* Runners.until(Flow.poll(id), Option.exists(({ _tag }) => _tag === "Complete"))
    )
    yield* Effect.sleep(1000)
    return [result._tag === "Complete" ? outcomeOf(result.exit) : "suspended", ...yield* Seen]
  })

  describe(name, () => {
    test("on dkv", function*({ deploy, run }) {
      assert.deepStrictEqual<Story>(yield* Effect.andThen(deploy(program), run(play)), story)
    })

    // These bodies use no actor.
    const layer = Layer.provideMerge(program as Layer.Layer<never, never, Layer.Success<typeof onEffect>>, onEffect)
    Virtual.test("on Effect", () =>
      play.pipe(
        Effect.provide(layer),
        Effect.provideService(Seen, []),
        Effect.map((found) => assert.deepStrictEqual<Story>(found, given.onEffect ?? story))
      ))
  })
}
