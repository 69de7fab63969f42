/** A finalizer with a step begins when the body gets the held cause of its failure. Then the undoing has a replay. */
import { Effect } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  ends,
  event,
  go,
  inOrder,
  interrupt,
  note,
  ok,
  program,
  refusal,
  step,
  test
} from "./Flows.ts"

/** Its compensation waits for an event, so the run leaves the memory. */
const book = Workflow.withCompensation(
  act("book"),
  () => Effect.asVoid(Effect.andThen(DurableDeferred.await(event("confirmed")), act("undo book")))
)
const unlock = Workflows.step("unlock", note("unlock"))

const branches: Record<string, Body> = {
  "around a wait": Effect.ensuring(go, unlock),
  "around a step": Effect.ensuring(step("ship"), unlock),
  "of the body": Effect.addFinalizer(() => unlock)
}

for (const [name, branch] of Object.entries(branches)) {
  for (const interrupts of [false, true]) {
    test(`a finalizer ${name} runs once${interrupts ? ", also if the undoing is interrupted" : ""}`, function*(flows) {
      yield* flows.deploy(program(ok(book, atOnce(inOrder(step("pay", 1000), branch), refusal(100)))))
      yield* flows.suspend()
      if (interrupts) yield* Effect.andThen(flows.repair(interrupt), Effect.sleep(5000))
      yield* flows.signal("confirmed")
      yield* ends(flows, "failed: no; book,pay,unlock,undo pay,undo book")
    }, 200_000)
  }
}
