/** Calls to one actor, which share a name, and their compensations. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { Workflow } from "effect/workflow"
import { Actor, type Actors } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  compensated,
  ends,
  go,
  inOrder,
  interrupt,
  no,
  note,
  ok,
  program,
  refusal,
  step,
  test
} from "./Flows.ts"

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

for (const [name, beside] of [["nothing", Effect.void], ["an added step", Effect.asVoid(act("screen"))]] as const) {
  test(
    `a race keeps its winner if a deploy moves a call behind it, with another payload, beside ${name}`,
    function*(flows) {
      const race = Effect.race(act("taxi", 100), act("bus", 500))
      const ride = (winner: Body) => Effect.flatMap(winner, (name) => ok(go, act(`ride ${name}`)))
      const first = Effect.zipWith(race, take("tea"), (winner) => winner, { concurrent: true })
      const next = Effect.zipWith(Effect.tap(race, take("cup")), beside, (winner) => winner, { concurrent: true })
      yield* Effect.all([flows.deploy(withShelf(ride(first))), flows.suspend()])
      yield* Effect.all([flows.deploy(withShelf(ride(next))), flows.signal(), flows.outcome()])
      assert.deepStrictEqual(flows.seen.filter((each) => each !== "screen"), ["taxi", "tea", "ride taxi"])
    }
  )
}
