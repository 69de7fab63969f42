/** The compensations of calls to one actor, in a body that has only Effect's own operations besides. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor } from "../../src/index.ts"
import { act, atOnce, type Body, compensated, ends, go, inOrder, interrupt, note, program, test } from "./Flows.ts"

const Shelf = Actor.make("Shelf", {
  state: Schema.Int,
  initial: 0,
  calls: [Rpc.make("Take", { payload: { item: Schema.String } }), Rpc.make("PutBack")]
})

const withShelf = (body: Body) => {
  let defects = 1
  return Layer.merge(
    program(body),
    Shelf.toLayer(() => ({
      Take: ({ item }) => Effect.delay(note(item), 1000),
      PutBack: () => Effect.suspend(() => defects-- > 0 ? Effect.die(new Error("ECONNRESET")) : note("put back"))
    }))
  )
}

const take = (item: string) => compensated(Effect.as(Effect.orDie(Shelf.call("one").Take({ item })), item))

test("a compensation repeats a call whose handler dies", function*(flows) {
  const putBack = Effect.orDie(Shelf.call("one").PutBack())
  yield* flows.deploy(withShelf(inOrder(Workflow.withCompensation(Effect.void, () => putBack), go)))
  yield* Effect.all([flows.suspend(), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; put back")
})

for (const [when, millis] of [["before", 1500], ["after", 500]] as const) {
  test(
    `a call that never began takes no record behind an added step, if that has ended ${when} its branch`,
    function*(flows) {
      const order = (first: Body) => {
        const branches = [inOrder(first, take("tea")), inOrder(take("cup"), take("saucer"))]
        const wait = Workflow.withCompensation(Effect.void, () => Effect.asVoid(go))
        return withShelf(inOrder(wait, atOnce(...when === "before" ? branches : branches.reverse())))
      }
      yield* Effect.all([
        flows.deploy(order(Effect.void)),
        flows.start(),
        Effect.sleep(millis),
        flows.repair(interrupt)
      ])
      yield* Effect.all([Effect.sleep(5000), flows.deploy(order(act("screen"))), flows.signal()])
      yield* Effect.sleep(5000)
      assert.sameMembers(flows.seen, ["tea", "cup", "undo tea", "undo cup", "screen"])
      assert.strictEqual(yield* flows.outcome(), "interrupted")
    }
  )
}
