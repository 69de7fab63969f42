/** An attempt has steps within it, and is cut off while it waits. Its finalizers have to undo them. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  Child,
  child,
  compensated,
  ends,
  event,
  Flow,
  go,
  inOrder,
  interrupt,
  no,
  note,
  ok,
  type open,
  program,
  step,
  test
} from "./Flows.ts"

const schemas = { success: Schema.Unknown, error: Schema.String }
const activity = (execute: Body, name = "work"): Body => Activity.make({ name, ...schemas, execute })
const attempts = {
  "an activity": activity,
  "a step": (work: Body): Body => Workflows.step("work", work, schemas),
  "an activity within another": (work: Body): Body => activity(activity(work), "outer"),
  "an activity beside a promise": (work: Body): Body => Effect.race(activity(work), Effect.callback(() => {}))
}

const release = Effect.andThen(act("flush", 500), act("unlock", 500))
const locked = (wait: Body): Body =>
  Effect.acquireUseRelease(act("lock"), () => inOrder(wait, act("use")), () => release)
const other = DurableDeferred.await(event("other"))
const long = 1_000_000

const resumesFromPause = Effect.fnUntraced(function*({ reaches, repair }: Effect.Success<typeof open>) {
  assert.match(String((yield* reaches("paused")).error), /"work\/1" was cut off/)
  yield* repair({ action: "resume" })
})

/** Any run that waits has left the memory by then. */
const left = Effect.sleep(100_000)

for (const [what, attempt] of Object.entries(attempts)) {
  for (const [name, wait] of Object.entries({ "an event": go, "a child": child })) {
    for (const [where, millis] of Object.entries({ "in memory": 50, "that has left the memory": 100_000 })) {
      test(`an interrupt of a run ${where} runs the finalizer of ${what} that awaits ${name}`, function*(flows) {
        yield* flows.deploy(program(inOrder(step("pay"), attempt(locked(wait))), other))
        yield* Effect.all([flows.start(), Effect.sleep(millis), flows.repair(interrupt)])
        yield* ends(flows, "interrupted; pay,lock,flush,unlock,undo pay")
      }, long)
    }
  }

  test(`an interrupt runs the compensation within ${what}`, function*(flows) {
    yield* flows.deploy(program(attempt(inOrder(compensated(act("lock")), go))))
    yield* Effect.all([flows.start(), left, flows.repair(interrupt)])
    yield* ends(flows, "interrupted; lock,undo lock")
  }, long)

  test(`an interrupt does not repeat ${what} without a step within it`, function*(flows) {
    yield* flows.deploy(program(attempt(inOrder(note("mail"), go))))
    yield* Effect.all([flows.start(), left, flows.repair(interrupt)])
    yield* ends(flows, "interrupted; mail")
  }, long)

  test(`${what} does no new work if its event comes after the interrupt`, function*(flows) {
    const code = program(attempt(locked(go)))
    const runner = yield* flows.deploy(code)
    yield* Effect.all([flows.start(), left, runner.stop, flows.repair(interrupt), flows.signal(), flows.add(code)])
    yield* ends(flows, "interrupted; lock,flush,unlock")
  }, long)

  test(`a run ends after the finalizer of ${what} that has lost a race`, function*(flows) {
    yield* flows.deploy(program(ok(Effect.race(attempt(locked(go)), act("win", 30)))))
    yield* ends(flows, "ok; lock,win,flush,unlock")
    assert.isEmpty(flows.logged("was cut off"))
  })

  test(`a failure beside ${what} runs its finalizer`, function*(flows) {
    yield* flows.deploy(program(atOnce(attempt(locked(go)), inOrder(compensated(act("pay", 30)), no))))
    yield* ends(flows, "failed: no; lock,pay,flush,unlock,undo pay")
  })
}

test("an interrupt does not repeat a step that has failed after its wait", function*(flows) {
  const work = inOrder(act("lock"), go, note("charge"), Effect.die("down"))
  yield* flows.deploy(program(Workflows.step("work", work, { ...schemas, retry: { delay: "1 hour" } })))
  yield* Effect.all([flows.suspend(), flows.signal(), Effect.sleep(5000), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; lock,charge")
})

test("a finalizer that waits for an event pauses an interrupted run", function*(flows) {
  const work = inOrder(act("lock"), Workflow.addFinalizer(() => Effect.asVoid(other)), go)
  yield* Effect.all([flows.deploy(program(activity(work))), flows.suspend(), flows.repair(interrupt)])
  yield* resumesFromPause(flows)
  yield* ends(flows, "interrupted; lock")
})

test("an interrupt pauses a run whose activity has an uninterruptible wait", function*(flows) {
  yield* flows.deploy(program(activity(Effect.uninterruptible(inOrder(act("lock"), go)))))
  yield* Effect.all([flows.suspend(), flows.repair(interrupt), resumesFromPause(flows)])
  yield* ends(flows, "interrupted; lock")
})

test("interruptUnsafe does not wait for a finalizer that hangs", function*(flows) {
  yield* flows.deploy(program(activity(Effect.ensuring(inOrder(act("lock"), go), Effect.never))))
  const id = yield* flows.start()
  yield* Effect.all([flows.reaches("suspended"), flows.repair(interrupt), Effect.sleep(5000)])
  yield* flows.run(Effect.flatMap(WorkflowEngine.WorkflowEngine, (engine) => engine.interruptUnsafe(Flow, id)))
  yield* ends(flows, "interrupted; lock")
})

const unlock = act("unlock")
const holding = (wait: Body, finalizer: Body): Body =>
  Effect.acquireUseRelease(act("lock"), () => wait, () => Effect.orDie(finalizer))

test("the time for a finalizer counts from the interrupt", function*(flows) {
  const short = DurableClock.sleep({ name: "short", duration: 50_000 })
  yield* flows.deploy(program(activity(holding(short, Effect.delay(unlock, 5000)))))
  yield* Effect.all([flows.start(), Effect.sleep(30_000), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; lock,unlock")
  assert.isEmpty(flows.logged("was cut off"))
})

test("a timeout pauses a run whose activity hangs", function*(flows) {
  const work = activity(inOrder(act("lock"), Effect.uninterruptible(Effect.never)))
  yield* flows.deploy(program(inOrder(step("pay"), Effect.mapError(Effect.timeout(work, 1000), () => "late"))))
  yield* Effect.andThen(flows.start(), resumesFromPause(flows))
  yield* ends(flows, "failed: late; pay,lock,undo pay")
})

test("an interrupt spares the child of a finalizer, and pauses if that takes long", function*(flows) {
  yield* flows.deploy(program(inOrder(step("pay"), activity(holding(go, child))), Effect.delay(act("refund"), 40_000)))
  yield* Effect.all([flows.suspend(), flows.repair(interrupt), resumesFromPause(flows), flows.outcome()])
  assert.deepStrictEqual(flows.seen, ["pay", "lock", "undo pay"])
  yield* flows.run(Child.execute({ id: "one" }))
  yield* ends(flows, "interrupted; pay,lock,undo pay,refund")
})

test("an activity within another runs its finalizer if it loses after a replay", function*(flows) {
  yield* flows.deploy(program(ok(Effect.race(activity(activity(holding(go, unlock)), "outer"), other))))
  yield* Effect.all([flows.suspend(), flows.signal("other")])
  yield* ends(flows, "ok; lock,unlock")
})

test("a loser that has not come to its lock again is logged", function*(flows) {
  yield* flows.deploy(program(ok(Effect.race(activity(Effect.delay(holding(go, unlock), 500)), other))))
  yield* Effect.all([flows.suspend(), flows.signal("other")])
  yield* ends(flows, "ok; lock")
  assert.lengthOf(flows.logged("those are skipped"), 1)
})

test("a step with an undo still ends if its event has come before the interrupt", function*(flows) {
  const work = inOrder(act("reserve"), go, act("confirm"))
  const code = program(inOrder(Workflows.step("work", work, { ...schemas, undo: () => note("undo") }), other))
  const runner = yield* flows.deploy(code)
  yield* Effect.all([flows.suspend(), runner.stop, flows.signal(), flows.repair(interrupt), flows.add(code)])
  yield* ends(flows, "interrupted; reserve,confirm,undo")
})

test("an interrupted activity does not go on behind a child that has ended meanwhile", function*(flows) {
  const code = program(activity(inOrder(act("lock"), child, note("charge"))), Workflows.sleep("nap", 150_000))
  const runner = yield* flows.deploy(code)
  yield* Effect.all([flows.start(), left, runner.stop, left, flows.repair(interrupt), flows.add(code)])
  yield* ends(flows, "interrupted; lock")
}, long)

test("a crash during a finalizer does not revive its activity", function*(flows) {
  const code = program(activity(holding(inOrder(go, act("use")), inOrder(unlock, act("audit", 2000)))))
  const runner = yield* flows.deploy(code)
  yield* Effect.all([flows.suspend(), flows.repair(interrupt), Effect.sleep(500), flows.signal()])
  yield* Effect.all([runner.setCut(true), Effect.forkChild(runner.stop), flows.add(code)])
  assert.strictEqual(yield* flows.outcome(), "interrupted")
  assert.deepStrictEqual([...new Set(flows.seen)], ["lock", "unlock", "audit"])
}, long)

test("an interrupt does not wait for the turn of a step in its limit", function*(flows) {
  const limited = (work: Body): Body =>
    Workflows.step("work", work, { ...schemas, limit: { key: "bank", concurrent: 1 } })
  yield* flows.deploy(program(({ id }) => limited(id === "one" ? holding(go, unlock) : Effect.sleep(50_000))))
  yield* Effect.all([flows.suspend(), flows.start("two"), Effect.sleep(1000), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; lock")
  assert.lengthOf(flows.logged("those are skipped"), 1)
}, long)

test("a finalizer that outlasts its time is not logged if the run goes on until its end", function*(flows) {
  const loser = activity(holding(go, Effect.delay(unlock, 15_000)))
  yield* flows.deploy(program(ok(Effect.race(loser, act("win", 30)), Effect.delay(act("next"), 20_000))))
  yield* ends(flows, "ok; lock,win,unlock,next")
  assert.isEmpty(flows.logged("was cut off"))
})

test("a replay of an undoing keeps its order after a finalizer within an activity", function*(flows) {
  const undo = (steps: Body): Body => Workflow.withCompensation(Effect.void, () => Effect.orDie(Effect.asVoid(steps)))
  const nap = DurableClock.sleep({ name: "nap", duration: 200_000 })
  yield* flows.deploy(program(atOnce(
    inOrder(act("pay"), Effect.sleep(2000), undo(act("refund"))),
    inOrder(act("book", 3000), undo(inOrder(nap, act("cancel"))), activity(holding(go, unlock)))
  )))
  yield* Effect.all([flows.start(), left, flows.repair(interrupt), left, left])
  yield* ends(flows, "interrupted; pay,book,lock,unlock,cancel,refund")
}, long)

const shipping = activity(inOrder(compensated(act("pay")), act("pack"), go, act("ship")))
const restart = { action: "restart", from: "pack" } as const

test("a restart cannot keep a step that a finalizer within an activity has undone", function*(flows) {
  yield* Effect.all([flows.deploy(program(shipping)), flows.suspend(), flows.repair(interrupt), flows.outcome()])
  assert.match(String(yield* Effect.flip(flows.repair(restart))), /undone/)
  yield* ends(flows, "interrupted; pay,pack,undo pay")
})

test("a restart is dropped if such a finalizer has begun after the operator's request", function*(flows) {
  yield* flows.deploy(program(activity(holding(inOrder(act("pack"), go), inOrder(unlock, act("audit", 3000))))))
  const operator = yield* flows.process(undefined, { sharding: { shardsPerGroup: 2 } }, { around: Effect.delay(500) })
  // The interrupt comes between any two requests of the operator.
  for (const millis of [100, 600, 1100, 1600, 2100]) {
    const id = String(millis)
    const request = Effect.ignore(operator.run(Workflows.repair(Flow, id, restart)))
    yield* flows.suspend(id)
    yield* Effect.all([request, Effect.delay(flows.repair(interrupt, id), millis), Effect.sleep(10_000)], {
      concurrency: 3
    })
    assert.notMatch(flows.seen.splice(0).join(), /unlock.*pack/)
  }
  assert.isNotEmpty(flows.logged("is not restarted"))
}, long)
