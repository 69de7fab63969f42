/** What an operator sees of the waits of a run that works. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import * as Observed from "../Observed.ts"
import { test } from "../Virtual.ts"

const Chat = Workflow.make("Chat", { payload: {}, idempotencyKey: () => "a" })
const Message = Workflows.event("Message", { repeats: true })
const Stop = Workflows.event("Stop", { repeats: true })
const lostWait = Effect.race(Workflows.wait(Message), Workflows.sleep("idle", "10 seconds"))
const slowStep = Workflows.step("answer", Effect.never)
const shortSteps = Effect.forever(Workflows.step("short", Effect.sleep(300)))

const start = Effect.fnUntraced(function*(body: Effect.Effect<unknown, never, Effect.Services<typeof lostWait>>) {
  const { process } = yield* Observed.make
  const { run } = yield* process(Chat.toLayer(() => Effect.asVoid(body)))
  yield* run(Chat.execute({}, { discard: true }))
  return {
    signal: (event: string) => run(Workflows.repair(Chat, "a", { action: "signal", event })),
    waitsAfter: (seconds: number) =>
      Effect.map(
        Effect.delay(run(Workflows.show(Chat, "a")), seconds * 1000),
        ({ waits }) => waits.map(({ name }) => name).sort()
      )
  }
})

test("a slow step is shown with the waits beside it, and without those that have lost a race", () =>
  Effect.gen(function*() {
    const { signal, waitsAfter } = yield* start(
      Effect.all([lostWait, lostWait, Effect.race(slowStep, Effect.forever(Workflows.wait(Stop)))])
    )
    expect(yield* waitsAfter(25)).toEqual(["Stop", "answer"])
    yield* signal("Stop")
    expect(yield* waitsAfter(3)).toEqual(["Stop#2", "answer"])
  }))

test("a short step is shown too", () =>
  Effect.gen(function*() {
    const { waitsAfter } = yield* start(Effect.andThen(lostWait, Effect.race(shortSteps, Workflows.wait(Stop))))
    expect(yield* waitsAfter(15)).toEqual(["Stop", expect.stringMatching(/^short#/)])
  }))
