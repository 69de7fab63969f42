/** Runs that fail or stop while other work is open. */
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { DurableClock, DurableDeferred } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  Child,
  compensated,
  Counter,
  Flow,
  go,
  inOrder,
  note,
  program,
  step,
  test,
  ends,
  ok,
  open,
  Seen,
  child,
  interrupt,
  no
} from "./Flows.ts"
import { inVirtualTime } from "../Virtual.ts"

const slowPay = Effect.andThen(note("pay"), Effect.as(Effect.sleep(2000), "pay"))
for (const [kind, pay] of Object.entries<Effect.Effect<string, string, Effect.Services<typeof go>>>({
  child,
  step: Workflows.step("pay", slowPay, { success: Schema.String })
})) {
  test(`a compensated ${kind} is undone if the body fails beside it`, function*(flows) {
    yield* flows.deploy(
      program(atOnce(compensated(pay), inOrder(Workflows.step("stock", Effect.sleep(500)), no)), act("pay", 2000))
    )
    yield* ends(flows, "failed: no; pay,undo pay")
  })
  test(`a compensated ${kind} is undone if its timeout fails the run`, function*(flows) {
    yield* flows.deploy(
      program(Effect.timeoutOrElse(compensated(pay), { duration: 1000, orElse: () => no }), act("pay", 2000))
    )
    yield* ends(flows, "failed: no; pay,undo pay")
  })
}

test("a compensated call is undone if the body fails beside it", function*(flows) {
  const pay = compensated(Effect.as(Effect.orDie(Counter.call("a").Add()), "pay"))
  yield* flows.deploy(
    Layer.merge(
      Flow.toLayer(() => ok(atOnce(pay, inOrder(act("stock", 500), no)))),
      Counter.toLayer(() => ({ Add: () => Effect.delay(note("pay"), 2000) }))
    )
  )
  yield* ends(flows, "failed: no; stock,pay,undo pay")
})

test("a restart does not take the result of a child that was undone", function*(flows) {
  const ship = Workflows.step("ship", Effect.suspend(() => flows.seen.includes("undo pay") ? note("ship") : no), {
    error: Schema.String
  })
  yield* Effect.all([flows.deploy(program(ok(compensated(child), ship), act("pay"))), flows.outcome()])
  assert.include((yield* Effect.flip(flows.repair({ action: "restart" }))).message, "purge that first")
  yield* Effect.andThen(
    flows.run(Workflows.repair(Child, "one", { action: "purge" })),
    flows.repair({ action: "restart" })
  )
  yield* ends(flows, "ok; pay,undo pay,pay,ship")
})

test("a step that has timed out is undone in a run that succeeds", function*(flows) {
  const card = Workflows.step("card", ({ attempt }) => attempt < 4 ? no : note("card"), {
    retry: { delay: 2000 },
    undo: () => note("undo card")
  })
  yield* flows.deploy(program(ok(Effect.timeoutOrElse(card, { duration: 1000, orElse: () => step("invoice") }))))
  yield* ends(flows, "ok; invoice,card,undo card")
})

test("a step that fails after its attempts is undone or reported", function*({ deploy, logged, outcome, seen }) {
  yield* deploy(
    program(
      Workflows.step("pay", ({ attempt }) => attempt < 3 ? Effect.never : Effect.void, {
        timeout: "500 millis",
        retry: { attempts: 2, then: "fail" },
        undo: () => note("undo")
      })
    )
  )
  yield* outcome()
  assert.isNotEmpty([...seen, ...logged("is not undone")])
})

test("a run that has failed after a raceAll is undone across a handover", function*(flows) {
  const race = DurableDeferred.raceAll({
    name: "race",
    success: Schema.String,
    error: Schema.Never,
    effects: [go, Effect.as(DurableClock.sleep({ name: "nap", duration: "1 day" }), "late")]
  })
  const layer = program(
    inOrder(
      step("pay"),
      Workflows.step("hold", Effect.void, { undo: () => Effect.sleep(2000) }),
      race,
      no
    )
  )
  yield* Effect.all([flows.deploy(layer), flows.suspend(), flows.signal(), Effect.sleep(1000), flows.deploy(layer)])
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("an interrupt does not drop a step in a finalizer", function*(flows) {
  const refund = Workflows.step("refund", ({ attempt }) => attempt < 2 ? no : note("refund"), {
    retry: { delay: 3000 }
  })
  yield* Effect.all([
    flows.deploy(program(Effect.onError(ok(act("pay"), no), () => refund))),
    flows.start(),
    Effect.sleep(2000),
    flows.repair(interrupt)
  ])
  yield* Effect.andThen(flows.outcome(), Effect.sleep(5000))
  assert.deepStrictEqual(flows.seen, ["pay", "refund"])
})

test("a release runs if the interrupt comes during the use", function*(flows) {
  yield* Effect.all([
    flows.deploy(
      program(ok(Effect.acquireUseRelease(act("lock"), () => act("use", 3000), () => Effect.asVoid(act("unlock"))), go))
    ),
    flows.start(),
    Effect.sleep(2000),
    flows.repair(interrupt)
  ])
  yield* ends(flows, "interrupted; lock,use,unlock")
})

test("a restart keeps a step that has run beside the repeated one", function*(flows) {
  yield* Effect.all([
    flows.deploy(program(ok(atOnce(act("look", 100), step("pay", 500)), go, no))),
    flows.suspend(),
    flows.repair({ action: "restart", from: "look" }),
    Effect.sleep(3000),
    flows.signal()
  ])
  yield* ends(flows, "failed: no; look,pay,look,undo pay")
})

test("an interrupt waits for uninterruptible steps", function*(flows) {
  yield* Effect.all([
    flows.deploy(program(ok(Effect.uninterruptible(ok(act("debit", 3000), act("credit"))), go))),
    flows.start(),
    Effect.sleep(2000),
    flows.repair(interrupt)
  ])
  yield* ends(flows, "interrupted; debit,credit")
})

test(
  "a result that is too large pauses its run or its step, and undoes nothing",
  function*({ deploy, reaches, seen, start }) {
    const large = Effect.succeed("x".repeat(17_000_000))
    yield* deploy(
      program(({ id }) =>
        id === "run"
          ? inOrder(step("pay"), large)
          : Workflows.step("a", large, { success: Schema.String, retry: { attempts: 1 } })
      )
    )
    assert.include((yield* Effect.andThen(start("run"), reaches("paused", "run"))).error, "the limit is")
    assert.deepStrictEqual(seen, ["pay"])
    assert.include((yield* Effect.andThen(start(), reaches("paused"))).error, "the limit is")
  }
)

it.effect("a call that its actor answers minutes after an interrupt is undone", () =>
  inVirtualTime(
    Effect.gen(function*() {
      const { deploy, outcome, repair, seen, start } = yield* open
      const pay = compensated(Effect.as(Effect.orDie(Counter.call("a").Add()), "pay"))
      yield* deploy(
        Layer.merge(
          Flow.toLayer(() => ok(pay, go)),
          Counter.toLayer(() => ({ Add: () => Effect.delay(note("pay"), 200_000) }))
        )
      )
      yield* Effect.andThen(start(), Effect.delay(repair(interrupt), 2000))
      assert.deepStrictEqual([yield* outcome(), seen], ["interrupted", ["pay", "undo pay"]])
    }).pipe(Effect.provideService(Seen, []))
  ))
