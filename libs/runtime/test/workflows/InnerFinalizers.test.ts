/** An attempt has steps within it, and is cut off while it waits. Its finalizers have to undo them. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Activity, DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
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

test("a finalizer that waits for an event does not hold up an interrupt, and is logged", function*(flows) {
  const work = inOrder(act("lock"), Workflow.addFinalizer(() => Effect.asVoid(other)), go)
  yield* Effect.all([flows.deploy(program(activity(work))), flows.suspend(), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; lock")
  assert.lengthOf(flows.logged("was cut off"), 1)
})

test("an interrupt ends an activity whose wait is uninterruptible", function*(flows) {
  yield* flows.deploy(program(activity(Effect.uninterruptible(inOrder(act("lock"), go)))))
  yield* Effect.all([flows.suspend(), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; lock")
})

test("interruptUnsafe does not wait for a finalizer that hangs", function*(flows) {
  yield* flows.deploy(program(activity(Effect.ensuring(inOrder(act("lock"), go), Effect.never))))
  const id = yield* flows.start()
  yield* Effect.all([flows.reaches("suspended"), flows.repair(interrupt), Effect.sleep(5000)])
  yield* flows.run(Effect.flatMap(WorkflowEngine.WorkflowEngine, (engine) => engine.interruptUnsafe(Flow, id)))
  yield* ends(flows, "interrupted; lock")
})
