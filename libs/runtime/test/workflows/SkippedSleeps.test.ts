/** A sleep that a replay skips is no renamed one. */
import { Clock, Effect } from "effect"
import { Activity, DurableClock } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import { atOnce, type Body, ends, go, inOrder, ok, program, step, test } from "./Flows.ts"

const cool = Workflows.sleep("cool", 6000)
const guarded = Effect.when(cool, Workflows.since("cool"))
const settle = DurableClock.sleep({ name: "settle", duration: 2000, inMemoryThreshold: 0 })
const exported = Activity.make({ name: "export", execute: Effect.andThen(settle, Effect.sleep(500)) })

const deploys = {
  beside: [atOnce(exported, go), atOnce(exported, go, guarded)],
  before: [inOrder(exported, go), inOrder(guarded, exported, go)]
} as const

for (const [place, [before, after]] of Object.entries(deploys)) {
  test(`a deploy may add a guarded sleep ${place} an activity that has slept`, function*(flows) {
    yield* Effect.all([flows.deploy(program(ok(before, step("ship")))), flows.start(), Effect.sleep(15_000)])
    yield* Effect.all([flows.deploy(program(ok(after, step("ship")))), flows.signal()])
    yield* ends(flows, "ok; ship")
  })
}

const until = (date: number): Body =>
  Effect.flatMap(Clock.currentTimeMillis, (now) => now < date ? Workflows.sleep("opening", date - now) : Effect.void)

test("a run may restart from the sleep after a date that has passed", function*(flows) {
  const opening = until((yield* Clock.currentTimeMillis) + 2000)
  yield* flows.deploy(program(ok(atOnce(step("mail", 4000), inOrder(opening, cool)), go)))
  yield* Effect.all([flows.start(), Effect.sleep(20_000), flows.repair({ action: "restart", from: "cool" })])
  yield* Effect.all([Effect.sleep(1000), flows.signal()])
  yield* ends(flows, "ok; mail")
})
