/** Deploys that move steps or remove guards, and their rollbacks. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import { act, atOnce, child, ends, go, inOrder, no, ok, program, replay, step, test } from "./Flows.ts"

const refuses = inOrder(Workflows.sleep("think", 10_000), no)
const order = atOnce(child, inOrder(step("pack"), step("mail")))

test("a rollback frees a run whose child has failed before a moved step", function*(flows) {
  const before = program(ok(step("pay"), order), refuses)
  yield* Effect.all([flows.deploy(before), flows.suspend()])
  yield* flows.deploy(program(ok(order, step("pay")), refuses))
  yield* Effect.sleep(10_000)
  yield* flows.reaches("blocked")
  yield* flows.deploy(before)
  yield* ends(flows, "failed: no; pay,pack,mail,undo mail,undo pack,undo pay")
})

const [a, b, c, p, added] = [step("a"), step("b"), step("c"), step("p"), step("new")]

const changes = {
  "adds a step": [inOrder(a, b), inOrder(added, a, b), "a,b"],
  "adds one to a branch": [atOnce(p, inOrder(a, b, c)), atOnce(inOrder(added, p), inOrder(a, b, c)), "p,a,b,c"],
  "moves a step": [inOrder(a, b), inOrder(b, a), "a,b"],
  "runs branches in turn": [atOnce(inOrder(a, b), p), inOrder(a, b, p), "a,p,b"]
} as const

for (const [name, [before, after, seen]] of Object.entries(changes)) {
  test(`a deploy that ${name} blocks a run until its rollback`, function*(flows) {
    yield* Effect.all([flows.deploy(program(ok(Workflows.since("guard"), before, go))), flows.suspend()])
    yield* Effect.all([flows.deploy(program(ok(after, go))), flows.signal(), flows.reaches("blocked")])
    yield* flows.deploy(program(ok(before, go)))
    yield* ends(flows, `ok; ${seen}`)
  })
}

const besides = { nothing: Effect.void, "an open wait": go, "a step that ends later": step("mail", 6000) }

for (const [name, beside] of Object.entries(besides)) {
  test(`a rollback blocks a run between a guarded step and one of the same name, beside ${name}`, function*(flows) {
    const rest = inOrder(act("pack", 5000), step("debit"))
    yield* flows.deploy(program(ok(atOnce(inOrder(Workflows.since("fee"), step("debit", 10), rest), beside))))
    yield* Effect.all([flows.start(), Effect.sleep(2000), flows.deploy(program(ok(atOnce(rest, beside))))])
    yield* flows.signal()
    assert.include((yield* flows.reaches("blocked")).error, `the recorded step "debit"`)
  })
}

test("code that has removed a guard ends its run without a warning", function*(flows) {
  const debit = ok(step("debit"), go)
  yield* Effect.all([flows.deploy(program(ok(Workflows.since("fee"), debit))), flows.suspend()])
  yield* Effect.all([flows.deploy(program(debit)), flows.signal()])
  yield* ends(flows, "ok; debit")
  assert.isEmpty(flows.logged("fee"))
})

test("a replay of the same code logs no guard, also not one within a race that it skips", function*(flows) {
  const effects = [Effect.andThen(Workflows.since("inner"), act("quote"))] as const
  const race = DurableDeferred.raceAll({ name: "race", success: Schema.String, error: Schema.Never, effects })
  yield* flows.deploy(program(ok(Workflows.since("outer"), race, step("pay"), replay, step("ship"))))
  yield* ends(flows, "ok; quote,pay,ship")
  assert.isEmpty(flows.logged("since("))
})

test("a replay of an undoing logs no guard that is within a compensation", function*(flows) {
  const undo = () => Effect.orDie(Effect.asVoid(inOrder(Workflows.since("inner"), Workflows.sleep("rest", 100_000))))
  yield* flows.deploy(program(inOrder(Workflow.withCompensation(Effect.void, undo), act("pay"), no)))
  assert.strictEqual(yield* flows.outcome(), "failed: no")
  assert.isEmpty(flows.logged("since("))
}, 200_000)
