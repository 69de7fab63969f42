/** A run goes on after a release that it could not use. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import { type Body, event, go, note, program, refusal, step, test, ends, ok, interrupt } from "./Flows.ts"

test("a renamed step that was cut off by a crash keeps its key", function*({ add, outcome, seen, start }) {
  const pay = (name: string) =>
    program(Workflows.step(name, ({ key }) => Effect.andThen(note(key), Effect.sleep(2000)), { formerly: "pay" }))
  const first = yield* add(pay("pay"))
  yield* Effect.all([
    start(),
    Effect.sleep(1500),
    first.setCut(true),
    add(pay("charge")),
    outcome(),
    first.setCut(false)
  ])
  assert.strictEqual(new Set(seen).size, 1)
})

test("a run whose sleep has ended under an added wait goes on after the rollback", function*(flows) {
  const rest = ok(step("pay"), Workflows.sleep("nap", 3000), step("ship"))
  yield* Effect.all([
    flows.deploy(program(rest)),
    flows.suspend(),
    flows.deploy(program(ok(go, rest))),
    Effect.sleep(6000),
    flows.deploy(program(rest))
  ])
  yield* ends(flows, "ok; pay,ship")
})

test("an interrupt under an added wait is carried out after the rollback", function*(flows) {
  const rest = ok(step("pay"), go)
  yield* Effect.all([
    flows.deploy(program(rest)),
    flows.suspend(),
    flows.deploy(program(ok(DurableDeferred.await(event("terms")), rest))),
    flows.repair(interrupt),
    Effect.sleep(4000),
    flows.deploy(program(rest)),
    flows.repair(interrupt)
  ])
  yield* ends(flows, "interrupted; pay,undo pay")
})

test("a run whose added step has failed goes on after the rollback", function*(flows) {
  const rest = ok(step("pay"), go)
  yield* Effect.all([
    flows.deploy(program(rest)),
    flows.suspend(),
    flows.deploy(program(ok(refusal(0), rest))),
    flows.signal(),
    flows.reaches("blocked"),
    flows.deploy(program(rest))
  ])
  yield* ends(flows, "ok; pay")
})

test("a defect after a caught failure blocks the run", function*(flows) {
  const code = (more: Body) => program(ok(step("pay"), Effect.ignore(refusal(0)), more, go))
  yield* Effect.all([
    flows.deploy(code(Effect.void)),
    flows.suspend(),
    flows.deploy(code(Effect.die("typo"))),
    flows.signal(),
    Effect.sleep(3000),
    flows.deploy(code(Effect.void))
  ])
  yield* ends(flows, "ok; pay")
})

test(
  "a step with an undo that was cut off by a crash does not run under another name",
  function*({ add, reaches, seen, start }) {
    const first = yield* add(program(step("pay", 2000)))
    yield* Effect.all([
      start(),
      Effect.sleep(1500),
      first.setCut(true),
      add(program(step("charge"))),
      reaches("blocked"),
      first.setCut(false)
    ])
    assert.deepStrictEqual(seen, ["pay"])
  }
)

test("a release with a defect in a compensation loses no refund", function*(flows) {
  const code = (bad?: string) => {
    const pay = (name: string) =>
      Workflow.withCompensation(
        Workflows.step("pay", Effect.void),
        () => name === bad ? Effect.die("typo") : Workflows.step("refund", note(name))
      )
    return program(ok(pay("a"), pay("b"), pay("c"), Effect.fail("no")))
  }
  yield* Effect.all([flows.deploy(code("b")), flows.start(), flows.reaches("blocked"), flows.deploy(code())])
  yield* ends(flows, "failed: no; c,b,a")
})
