/** A promise or an added step holds up a branch in a replay. The result of another branch must not end it before its recorded steps. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect } from "effect"
import { act, atOnce, type Body, ends, go, inOrder, ok, program, refusal, step, test } from "./Flows.ts"

const promise = Effect.map(Clock.Clock, (clock) => clock.sleep(Duration.millis(30)))

const bodies: Record<string, (late: Body) => Body> = {
  "a race": (late) => Effect.race(late, act("bus", 500)),
  "a failure that the body catches": (late) => Effect.ignore(atOnce(late, inOrder(act("bus"), refusal(500))))
}

for (const [name, around] of Object.entries(bodies)) {
  test(`${name} may end a step behind a promise`, function*(flows) {
    yield* flows.deploy(program(ok(around(inOrder(yield* promise, step("taxi", 1000))), go)))
    yield* Effect.all([flows.suspend(), flows.signal()])
    yield* ends(flows, "ok; bus,taxi,undo taxi")
    assert.isEmpty(flows.logged("is blocked"))
  })
}

for (const [when, millis] of [["before", 100], ["after", 1000]] as const) {
  test(`a step can be added before one that has ended ${when} the failure beside it`, function*(flows) {
    const order = (first: Body) => ok(Effect.ignore(atOnce(inOrder(first, step("pay", millis)), refusal(500))), go)
    yield* Effect.all([flows.deploy(program(order(Effect.void))), flows.suspend()])
    yield* Effect.all([flows.deploy(program(order(act("screen")))), flows.signal()])
    yield* ends(flows, `ok; pay,screen${when === "after" ? ",undo pay" : ""}`)
  })
}

test("the trial after a failure waits for a loser behind a promise", function*(flows) {
  const race = Effect.race(act("bus", 500), inOrder(yield* promise, step("taxi", 550)))
  yield* flows.deploy(program(inOrder(race, atOnce(act("mail", 1000), refusal(200)))))
  yield* ends(flows, "failed: no; bus,taxi,mail,undo taxi")
})
