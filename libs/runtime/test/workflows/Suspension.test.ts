/** An attempt waits for a step within it, while another branch is busy with something that is no step. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect, Schema, Semaphore, Stream } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  bodyOf,
  child,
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

const begun = (work: Body): Effect.Effect<string, never, Effect.Services<Body>> =>
  Effect.andThen(note("begin"), Effect.map(Effect.orDie(work), String))
const activity = (work: Body, name = "work"): Body =>
  Activity.make({ name, success: Schema.String, execute: begun(work) })
const attempts = {
  "an activity": activity,
  "a step": (work: Body): Body => Workflows.step("work", begun(work), { success: Schema.String }),
  "an activity within another": (work: Body): Body =>
    Activity.make({ name: "outer", success: Schema.Unknown, error: Schema.String, execute: activity(work) })
}

const nap = Effect.as(DurableClock.sleep({ name: "nap", duration: 200_000 }), "nap")
const promises = Effect.map(
  Clock.Clock,
  (clock) => (millis: number) => Effect.as(clock.sleep(Duration.millis(millis)), "promise")
)
const long = 1_000_000

for (const [what, attempt] of Object.entries(attempts)) {
  for (const [name, wait] of Object.entries({ "an event": go, "a child": child, "a sleep": nap })) {
    test(`a promise within ${what} wins against ${name}`, function*(flows) {
      yield* flows.deploy(program(attempt(Effect.race(wait, (yield* promises)(70_000))), nap))
      assert.strictEqual(yield* flows.outcome(), "promise")
      assert.deepStrictEqual(flows.seen, ["begin"])
    }, long)
  }

  for (const millis of [5000, 100_000]) {
    test(`${what} gets its event after ${millis} ms beside an endless promise`, function*(flows) {
      yield* flows.deploy(program(Effect.race(attempt(go), Effect.callback(() => {}))))
      yield* Effect.all([flows.start(), Effect.sleep(millis), flows.signal()])
      assert.strictEqual(yield* Effect.timeout(flows.outcome(), 2000), "go")
    }, long)
  }

  test(`${what} with a timeout around its wait leaves the memory, and gets its event`, function*(flows) {
    yield* Effect.all([flows.deploy(program(attempt(Effect.orDie(Effect.timeout(go, "1 day"))))), flows.suspend()])
    yield* flows.signal()
    yield* ends(flows, "go; begin,begin")
  })
}

test("an event that comes while an attempt goes on stays for its next wait", function*(flows) {
  const promise = yield* promises
  yield* flows.deploy(program(activity(inOrder(Effect.race(go, promise(5000)), go))))
  yield* Effect.all([flows.start(), Effect.sleep(2000), flows.signal()])
  yield* ends(flows, "promise,go; begin")
})

test("it also stays for the next round", function*(flows) {
  const first = activity(Effect.race(go, (yield* promises)(5000)))
  const next = Workflows.continueWith(Flow, { id: "one", round: 1 })
  yield* flows.deploy(program(({ round }) => round === 1 ? go : inOrder(first, next)))
  yield* Effect.all([flows.start(), Effect.sleep(2000), flows.signal()])
  yield* ends(flows, "go; begin")
})

test("a wait that an attempt has left behind blocks no later one", function*(flows) {
  const body = ok(activity(Effect.race(go, (yield* promises)(2000))), DurableDeferred.await(event("other")))
  yield* Effect.all([flows.deploy(program(body)), flows.suspend(), flows.signal(), Effect.sleep(5000)])
  yield* Effect.all([flows.reaches("suspended"), flows.signal("other")])
  yield* ends(flows, "ok; begin")
  assert.isEmpty(flows.logged("blocked"))
})

test("an activity begins again if its event has come while another one has gone on", function*(flows) {
  const busy = activity(Effect.race(nap, (yield* promises)(5000)), "busy")
  yield* flows.deploy(program(atOnce(activity(go), busy)))
  yield* Effect.all([flows.start(), Effect.sleep(2000), flows.signal()])
  yield* ends(flows, "go,promise; begin,begin,begin")
})

test("a step that goes on keeps its timeout and its retries", function*(flows) {
  const promise = yield* promises
  const work = ({ attempt }: Workflows.Attempt) =>
    begun(inOrder(Effect.race(go, promise(attempt === 1 ? long : 500)), attempt === 2 ? no : Effect.void))
  yield* flows.deploy(program(ok(Workflows.step("work", work, { timeout: 2000, success: Schema.String }))))
  yield* ends(flows, "ok; begin,begin,begin")
})

test("a promise wins within the activity of a compensation", function*(flows) {
  const undo = activity(Effect.tap(Effect.race(go, (yield* promises)(5000)), note("undone")))
  yield* flows.deploy(
    program(inOrder(Workflow.withCompensation(Effect.void, () => Effect.orDie(Effect.asVoid(undo))), no))
  )
  yield* ends(flows, "failed: no; begin,undone")
})

test("an interrupt ends a run whose activity is suspended beside a promise", function*(flows) {
  yield* flows.deploy(program(inOrder(step("pay"), Effect.race(activity(go), Effect.callback(() => {})))))
  yield* Effect.all([flows.start(), Effect.sleep(5000), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; pay,begin,undo pay")
})

test("an interrupt lets an activity end that has gone on", function*(flows) {
  const work = activity(Effect.tap(Effect.race(go, (yield* promises)(5000)), note("end")))
  yield* flows.deploy(program(inOrder(step("pay"), work, step("ship"))))
  yield* Effect.all([flows.start(), Effect.sleep(2000), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; pay,begin,end,undo pay")
})

const locked = activity(Effect.acquireUseRelease(act("lock"), () => inOrder(go, act("use")), () => act("unlock")))

for (
  const [name, body] of Object.entries({
    "alone": locked,
    "beside a promise": Effect.race(locked, Effect.callback(() => {})),
    "in a concurrent stream": Stream.runDrain(Stream.mapEffect(Stream.make(1), () => locked, { concurrency: 2 }))
  })
) {
  test(`an activity that only waits ${name} runs the step of its finalizer at its end`, function*(flows) {
    yield* Effect.all([flows.deploy(program(ok(body))), flows.start(), Effect.sleep(5000), flows.signal()])
    yield* ends(flows, "ok; begin,lock,begin,use,unlock")
  })
}

test("an activity gets its event beside a branch that does nothing", function*(flows) {
  yield* Effect.all([flows.deploy(program(activity(Effect.race(go, Effect.never)))), flows.suspend(), flows.signal()])
  yield* ends(flows, "go; begin,begin")
})

const timed = (wait: Body): Body => Effect.orDie(Effect.timeout(wait, "1 day"))

test("a suspension keeps the sleep of an activity within the attempt", function*(flows) {
  yield* flows.deploy(program(activity(timed(Effect.raceFirst(go, activity(nap, "inner"))))))
  assert.strictEqual(yield* flows.outcome(), "nap")
}, long)

test("a short sleep within an activity is never suspended", function*(flows) {
  const short = Effect.as(DurableClock.sleep({ name: "short", duration: 50_000 }), "short")
  const work = inOrder((yield* promises)(30_000), Effect.race(short, Effect.callback(() => {})))
  yield* flows.deploy(program(activity(work)))
  assert.strictEqual(yield* flows.outcome(), "promise,short")
}, long)

for (const [what, attempt] of Object.entries(attempts)) {
  test(`${what} that is suspended releases its resources, and runs no finalizer of its run`, function*(flows) {
    const resource = Workflow.provideScope(Effect.acquireRelease(note("acquire"), () => note("release")))
    const work = ok(resource, Workflow.addFinalizer(() => note("end")), timed(go))
    yield* Effect.all([flows.deploy(program(attempt(work))), flows.suspend(), flows.signal()])
    yield* ends(flows, "ok; begin,acquire,release,begin,acquire,end,release")
  })
}

test("an interrupt reaches the child of an attempt that has gone on", function*(flows) {
  const work = activity(Effect.tap(Effect.race(child, (yield* promises)(150_000)), note("end")))
  yield* flows.deploy(program(inOrder(work, step("ship")), inOrder(step("book"), nap)))
  yield* Effect.all([flows.start(), Effect.sleep(100_000), flows.repair(interrupt), flows.outcome()])
  assert.deepStrictEqual(flows.seen, ["begin", "book", "undo book", "end"])
}, long)

test("a wait behind a promise within an activity gets its event, beside another wait", function*(flows) {
  const late = Effect.andThen((yield* promises)(15_000), go)
  yield* flows.deploy(program(activity(Effect.race(late, DurableDeferred.await(event("cancel"))))))
  yield* Effect.all([flows.start(), Effect.sleep(20_000), flows.signal()])
  yield* ends(flows, "go; begin,begin")
}, long)

test("an undoing that waits releases a shared lock, although the body has left a promise behind", function*(flows) {
  const lock = yield* Semaphore.make(1)
  const undo = () => Effect.orDie(Effect.asVoid(lock.withPermit(go)))
  const failing = inOrder(
    Effect.forkDetach(Effect.callback(() => {})),
    Workflow.withCompensation(Effect.void, undo),
    no
  )
  yield* flows.deploy(program(({ id }) => id === "one" ? failing : lock.withPermit(act("other"))))
  yield* Effect.all([flows.start(), Effect.sleep(5000)])
  assert.strictEqual(yield* Effect.timeout(flows.outcome("two"), 5000), "other")
})

test("undoings that await promises leave their places to other runs", function*(flows) {
  const undo = () => Effect.orDie(Effect.asVoid(Effect.race(go, Effect.callback(() => {}))))
  const failing = inOrder(Workflow.withCompensation(Effect.void, undo), no)
  yield* flows.deploy(program(({ id }) => id === "two" ? act("other") : failing), {
    sharding: { maxResidentEntities: 2 }
  })
  yield* Effect.andThen(Effect.forEach(["a", "b", "c", "d"], flows.start), Effect.sleep(5000))
  assert.strictEqual(yield* Effect.timeout(flows.outcome("two"), 5000), "other")
})

test("an activity that its failure suspends runs the step of its finalizer only at its end", function*(flows) {
  let attempts = 0
  const resource = Workflow.provideScope(Effect.acquireRelease(act("lock"), () => act("unlock")))
  const execute = ok(resource, Effect.suspend(() => attempts++ === 0 ? no : act("use")))
  const work = Activity.make({ name: "work", success: Schema.String, error: Schema.String, execute })
  yield* flows.deploy(Flow.annotate(Workflow.SuspendOnFailure, true).toLayer(bodyOf(work)))
  yield* Effect.flatMap(Effect.tap(flows.start(), flows.reaches("suspended")), (id) => flows.run(Flow.resume(id)))
  yield* ends(flows, "ok; lock,use,unlock")
})

test("the suspension of one wait may end the fiber of another", function*(flows) {
  const both = activity(timed(atOnce(go, DurableDeferred.await(event("other")))))
  yield* Effect.all([flows.deploy(program(both)), flows.suspend(), flows.signal(), flows.signal("other")])
  assert.strictEqual(yield* flows.outcome(), "go,other")
  assert.isEmpty(flows.logged("blocked"))
})
