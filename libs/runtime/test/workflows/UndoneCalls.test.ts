/** Calls to one actor, which share a name, and their compensations. */
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor, type Actors } from "../../src/index.ts"
import { type Body, ends, go, inOrder, interrupt, no, note, program, refusal, step, test } from "./Flows.ts"

const Shelf = Actor.make("Shelf", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("PutBack")]
})

const withShelf = (body: Body) => {
  let defects = 1
  return Layer.merge(
    program(body),
    Shelf.toLayer(() => ({
      PutBack: () => Effect.suspend(() => defects-- > 0 ? Effect.die(new Error("ECONNRESET")) : note("put back"))
    }))
  )
}

const putBack = Effect.orDie(Shelf.call("one").PutBack())

test("a defect of a call repeats no plain compensation before it", function*(flows) {
  const undone = (undo: Effect.Effect<void, never, Actors.Services>) =>
    Workflow.withCompensation(Effect.void, () => undo)
  yield* flows.deploy(withShelf(inOrder(undone(putBack), undone(note("refund")), go)))
  yield* Effect.all([flows.suspend(), flows.repair(interrupt)])
  yield* ends(flows, "died: Error: ECONNRESET; refund")
})

test("a caught defect of a call blocks no run, although a later refusal ends its compensation", function*(flows) {
  const both = Effect.asVoid(Effect.all([Effect.exit(putBack), Effect.orDie(refusal(500))], { concurrency: 2 }))
  yield* flows.deploy(withShelf(inOrder(step("pay"), Workflow.withCompensation(Effect.void, () => both), no)))
  yield* ends(flows, "died: no; pay,undo pay")
})
