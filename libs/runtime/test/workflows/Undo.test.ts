/** Every step or child that has succeeded is undone, and nothing new begins. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  Child,
  child,
  compensated,
  ends,
  Flow,
  go,
  inOrder,
  no,
  note,
  program,
  refusal,
  step,
  test,
  childAgain
} from "./Flows.ts"

/** Each takes 2 s, and has the effect "pay". */
const payments: Record<string, Body> = {
  step: step("pay", 2000),
  activity: compensated(act("pay", 2000)),
  child: compensated(child)
}

for (const [kind, pay] of Object.entries(payments)) {
  const next = atOnce(step("next"), act("next"), Child.execute({ id: "next" }))

  test(`the ${kind} that ends during an interrupt is undone`, function*({ deploy, outcome, repair, seen, start }) {
    yield* Effect.all([
      deploy(program(inOrder(pay, next), act("pay", 2000))),
      start(),
      Effect.sleep(1500),
      repair({ action: "interrupt" })
    ])
    assert.deepStrictEqual(
      [yield* outcome(), yield* Effect.as(Effect.sleep(3000), seen)],
      ["interrupted", ["pay", "undo pay"]]
    )
  })

  test(`the ${kind} that ends after another branch has failed is undone`, function*({ deploy, outcome, seen }) {
    yield* deploy(program(atOnce(inOrder(pay, next), refusal(1000)), act("pay", 2000)))
    assert.deepStrictEqual([yield* outcome(), seen], ["failed: no", ["pay", "undo pay"]])
  })

  test(
    `the ${kind} whose result was lost with its runner is repeated and undone`,
    function*({ add, outcome, repair, seen, start }) {
      const layer = program(inOrder(pay, next), act("pay", 2000))
      const first = yield* add(layer)
      yield* Effect.all([start(), Effect.sleep(1500), first.setCut(true), repair({ action: "interrupt" }), add(layer)])
      assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["pay", "pay", "undo pay"]])
      yield* first.setCut(false)
    }
  )
}

const unprotected: Record<string, Body> = {
  step: Workflows.step("pay", Effect.as(Effect.delay(note("pay"), 2000), "pay"), { success: Schema.String }),
  activity: act("pay", 2000),
  child
}

for (const [kind, pay] of Object.entries(unprotected)) {
  test(`the real result of the ${kind} beside a failure decides on its compensation`, function*(flows) {
    const branch = Effect.flatMap(pay, (result) => result === "pay" ? compensated(Effect.succeed(result)) : Effect.void)
    yield* flows.deploy(program(inOrder(step("a"), atOnce(branch, refusal(1000))), act("pay", 2000)))
    yield* ends(flows, "failed: no; a,pay,undo pay,undo a")
  })
}

test("in plain Effect, a child without a compensation outlasts the failure of its parent", function*(flows) {
  yield* flows.deploy(program(atOnce(child, refusal(1000)), inOrder(act("a", 2000), act("b"))))
  yield* ends(flows, "failed: no; a,b")
})

test(
  "a step whose answer was lost is completed and undone if its run is interrupted",
  function*({ deploy, outcome, reaches, repair, seen, start }) {
    const pay = Workflows.step(
      "pay",
      ({ attempt }) => attempt === 1 ? Effect.die("no answer") : Effect.succeed("receipt"),
      { success: Schema.String, retry: { delay: "1 hour" }, undo: note }
    )
    yield* Effect.all([
      deploy(program(inOrder(pay, go))),
      start(),
      reaches("suspended"),
      repair({ action: "interrupt" })
    ])
    assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["receipt"]])
  }
)

const waits: Record<string, Body> = { sleep: DurableClock.sleep({ name: "nap", duration: 3000 }), event: go, child }

for (const [kind, wait] of Object.entries(waits)) {
  test(`a compensation waits for its ${kind} across a deploy`, function*({ deploy, outcome, seen, signal, start }) {
    const slow = Workflow.withCompensation(Effect.void, () => Effect.asVoid(Effect.orDie(wait)))
    const layer = program(inOrder(step("a"), slow, step("b"), Effect.fail("no")), Workflows.sleep("nap", 3000))
    yield* Effect.all([deploy(layer), start(), Effect.sleep(1500)])
    assert.deepStrictEqual(seen, ["a", "b", "undo b"])
    yield* Effect.andThen(deploy(layer), signal())
    assert.deepStrictEqual([yield* outcome(), seen], ["failed: no", ["a", "b", "undo b", "undo a"]])
  })
}

test("an undo is tried until it succeeds, and a declined step has none", function*({ deploy, outcome, seen }) {
  const pay = Workflows.step("pay", Effect.void, {
    undo: (_, { attempt }) => attempt < 6 ? Effect.fail("down") : note("refund")
  })
  const declined = Workflows.step("pay", Effect.fail("no"), { error: Schema.String, undo: () => note("wrong") })
  yield* deploy(program(inOrder(pay, declined)))
  assert.deepStrictEqual([yield* outcome(), seen], ["failed: no", ["refund"]])
})

test("an interrupt undoes a waiting child before its parent", function*({ deploy, outcome, repair, seen, suspend }) {
  yield* Effect.all([
    deploy(program(inOrder(step("a"), child), inOrder(step("b"), go))),
    suspend(),
    repair({ action: "interrupt" })
  ])
  assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["a", "b", "undo b", "undo a"]])
})

const slow = Effect.forkChild(act("slow", 5000))
const plainWork = Effect.promise(() => Promise.resolve())

for (
  const [name, body] of Object.entries({
    "asks again for an earlier result": inOrder(child, slow, Workflows.sleep("nap", 100), childAgain, no),
    "has begun a step after its last result": inOrder(child, slow, Effect.repeat(plainWork, { times: 50 }), no)
  })
) {
  test(`a run that fails beside a step is not blocked if it ${name}`, function*({ deploy, outcome }) {
    yield* deploy(program(body))
    assert.strictEqual(yield* Effect.timeout(outcome(), 30_000), "failed: no")
  })
}

test("a run that is undoing keeps its failure on code that no longer fails", function*(flows) {
  const { deploy, outcome, signal, suspend } = flows
  const paid = Workflow.withCompensation(act("pay"), () => Effect.asVoid(go))
  yield* Effect.all([
    deploy(program(inOrder(paid, no))),
    suspend(),
    deploy(program(inOrder(paid, act("ship")))),
    signal()
  ])
  assert.strictEqual(yield* outcome(), "failed: no")
})

test("an interrupt undoes a round that was undoing the loser of its race", function*(flows) {
  const { deploy, outcome, repair, seen, suspend } = flows
  const undo = Effect.suspend(() => seen.includes("mended") ? note("undo loser") : Effect.die("it is down"))
  const loser = Workflows.step("loser", Effect.sleep(100), { undo: () => undo })
  const body = inOrder(Effect.raceFirst(loser, step("winner")), Workflows.continueWith(Flow, { id: "one" }))
  yield* Effect.all([deploy(program(body)), suspend(), repair({ action: "interrupt" }), note("mended")])
  assert.strictEqual(yield* Effect.timeout(outcome(), 30_000), "interrupted")
  assert.sameMembers(seen, ["winner", "mended", "undo winner", "undo loser"])
})
