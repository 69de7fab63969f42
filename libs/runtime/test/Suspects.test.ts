/** The search for the messages and the runs that end their process. */
import { assert } from "@effect/vitest"
import { Array as Arr, Deferred, Effect, Layer, Schema, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { PausedMessages } from "../src/admin.ts"
import { Actor, type Actors, Workflows } from "../src/index.ts"
import * as Observed from "./Observed.ts"
import * as Runners from "./Runners.ts"
import { test } from "./Virtual.ts"

const Mailer = Actor.make("Mailer", {
  state: Schema.Boolean,
  initial: false,
  calls: [Rpc.make("Mail"), Rpc.make("Note")]
})
const flowOf = (name: string) => Workflow.make(name, { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
const Deadly = flowOf("Deadly")
const Slow = flowOf("Slow")

/** Starts runners one after the other until `isOver`. Returns how many have crashed. A crash cuts a runner off for good. */
const crashesUntil = Effect.fnUntraced(function*<E>(
  { process }: Effect.Success<typeof Observed.make>,
  program: (crash: Effect.Effect<never>) => Layer.Layer<never, never, Actors.Services>,
  isOver: Effect.Effect<boolean, E>
) {
  for (let crashes = 0; crashes < 20; crashes++) {
    const crashed = yield* Deferred.make<boolean>()
    const { setCut } = yield* process(program(Effect.andThen(Deferred.succeed(crashed, false), Effect.never)))
    if (yield* Effect.raceFirst(Deferred.await(crashed), Runners.until(Effect.delay(isOver, 500), Boolean))) {
      return crashes
    }
    yield* Effect.acquireRelease(setCut(true), () => setCut(false))
  }
  return Infinity
})

test(
  "after three convictions, the other suspects of that handler pause, and those of another handler run",
  () =>
    Effect.gen(function*() {
      const cluster = yield* Observed.make
      const { run } = yield* cluster.process()
      for (const id of Arr.range(1, 100)) yield* run(Mailer.send(`m${id}`).Mail())
      yield* run(Mailer.send("sound").Note())
      const paused = Stream.runCount(PausedMessages.all(cluster.store, {}))
      const crashes = yield* crashesUntil(
        cluster,
        (crash) =>
          Mailer.toLayer((self) => ({
            Mail: () => Effect.delay(crash, 200),
            Note: () => Effect.delay(self.set(true), 1000)
          })),
        Effect.zipWith(paused, run(Mailer.state("sound")), (count, isNoted) => count === 100 && isNoted)
      )
      assert.isAtMost(crashes, 15)
    }),
  300_000
)

test(
  "runs that end their process after some seconds pause, and one that works for long beside them does not",
  () =>
    Effect.gen(function*() {
      const cluster = yield* Observed.make
      const { run } = yield* cluster.process()
      yield* run(Slow.execute({ id: "slow" }, { discard: true }))
      yield* run(Deadly.execute({ id: "bad" }, { discard: true }))
      const show = (flow: typeof Slow, id: string) => run(Workflows.show(flow, id))
      const crashes = yield* crashesUntil(
        cluster,
        (crash) =>
          Layer.merge(
            Deadly.toLayer(() => Workflows.step("work", Effect.delay(crash, 4000))),
            Slow.toLayer(() => Workflows.step("work", Effect.sleep(40_000)))
          ),
        Effect.map(show(Slow, "slow"), ({ status }) => status !== "running")
      )
      assert.deepStrictEqual([crashes, (yield* show(Slow, "slow")).status], [6, "completed"])
      assert.include((yield* show(Deadly, "bad")).error, "seems to end the process")
    }),
  300_000
)

test(
  "after three convictions, the other suspects of that workflow pause, and a resume runs them",
  () =>
    Effect.gen(function*() {
      const cluster = yield* Observed.make
      const { run } = yield* cluster.process()
      for (const id of Arr.range(1, 40)) yield* run(Deadly.execute({ id: `r${id}` }, { discard: true }))
      const allAre = (status: "completed" | "paused") =>
        Effect.map(run(Workflows.list({ status })), ({ items }) => items.length === 40)
      let isMended = false
      const crashes = yield* crashesUntil(
        cluster,
        (crash) =>
          Deadly.toLayer(() =>
            Workflows.step("work", Effect.suspend(() => isMended ? Effect.void : Effect.delay(crash, 200)))
          ),
        allAre("paused")
      )
      assert.isAtMost(crashes, 15)
      isMended = true
      yield* run(Workflows.repairAll({ status: "paused" }, { action: "resume" }))
      yield* Runners.until(allAre("completed"), Boolean)
    }),
  300_000
)
