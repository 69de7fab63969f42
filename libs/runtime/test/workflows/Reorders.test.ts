/** A deploy has moved a recorded step behind work that is still open. */
import { Effect } from "effect"
import { Workflows } from "../../src/index.ts"
import { atOnce, child, ends, inOrder, no, ok, program, step, test } from "./Flows.ts"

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
