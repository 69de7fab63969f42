/** A lock or a promise can lie between a step and its compensation. dkv then adds that compensation, or logs the step. */
import { assert } from "@effect/vitest"
import { Clock, Deferred, Duration, Effect, Fiber, Layer, Queue, Schema, Semaphore, Stream } from "effect"
import { Rpc } from "effect/rpc"
import { DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { Actor, Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  child,
  compensated,
  ends,
  event,
  go,
  inOrder,
  interrupt,
  Jobs,
  no,
  ok,
  note,
  type open,
  program,
  refusal,
  replay,
  step,
  test,
  worker
} from "./Flows.ts"

type Flows = Effect.Success<typeof open>

const Bank = Actor.make("Bank", { state: Schema.Int, initial: 0, calls: [Rpc.make("Pay")] })
const call = Effect.as(Effect.orDie(Bank.call("one").Pay()), "pay")
const deploy = (flows: Flows, body: Parameters<typeof program>[0]) =>
  flows.deploy(
    Layer.mergeAll(program(body), worker, Bank.toLayer(() => ({ Pay: () => Effect.delay(note("pay"), 1000) })))
  )

const promise = Effect.map(Clock.Clock, (clock) => clock.sleep(Duration.seconds(2)))

/** Other code keeps the lock for the first seconds. */
const gaps = {
  "a promise": promise,
  "a promise with a timeout": Effect.map(promise, (wait) => Effect.timeoutOption(wait, "1 hour")),
  "a lock": Effect.flatMap(
    Semaphore.make(0),
    (lock) => Effect.as(Effect.forkScoped(Effect.delay(lock.resize(1), 7000)), lock.withPermit(Effect.void))
  )
}

const pay = (gap: Body, millis = 0) => compensated(Effect.tap(act("pay", millis), gap))

const bodies: Record<string, (gap: Body) => Body> = {
  "works beside a failure": (gap) => atOnce(refusal(1000), pay(gap, 12_000)),
  "ends soon after a failure": (gap) => inOrder(Workflows.uuid, atOnce(refusal(1000), pay(gap, 1500))),
  "has a timeout within its compensation": (gap) =>
    atOnce(refusal(1000), compensated(Effect.orDie(Effect.timeout(Effect.tap(act("pay", 1500), gap), "1 day")))),
  "has ended after its timeout": (gap) => inOrder(Effect.timeoutOption(compensated(Effect.tap(call, gap)), 100), no),
  "loses a race against a failure": (gap) =>
    inOrder(Effect.raceFirst(pay(gap, 1500), refusal(1000)), Effect.uninterruptible(act("ship"))),
  "is overtaken in a replay": (gap) => inOrder(Effect.ignore(atOnce(refusal(9000), pay(gap))), replay, no)
}

for (const [name, make] of Object.entries(gaps)) {
  for (const [what, bodyOf] of Object.entries(bodies)) {
    test(`a step that ${what} is compensated behind ${name}`, function*(flows) {
      yield* deploy(flows, bodyOf(yield* make))
      yield* ends(flows, "failed: no; pay,undo pay")
      assert.isEmpty(flows.logged("without a compensation"))
    })
  }

  test(`an interrupt waits for ${name} before a compensation`, function*(flows) {
    yield* deploy(flows, atOnce(pay(yield* make), go))
    yield* flows.start()
    yield* Effect.delay(flows.repair(interrupt), 1000)
    yield* ends(flows, "interrupted; pay,undo pay")
  })
}

test("a branch that the program interrupts adds no compensation beside that of its fallback", function*(flows) {
  const orElse = () => compensated(Effect.succeed("fallback"))
  yield* deploy(flows, inOrder(Effect.timeoutOrElse(pay(yield* promise), { duration: 500, orElse }), no))
  yield* ends(flows, "failed: no; pay,undo fallback")
})

test("a replay keeps the order of the compensations, whichever promise ends first", function*(flows) {
  const clock = yield* Clock.Clock
  const branch = (name: string, millis: number, gapSeconds: number) =>
    Workflow.withCompensation(
      Effect.tap(act(name, millis), clock.sleep(Duration.seconds(gapSeconds))),
      () => Effect.orDie(Effect.asVoid(inOrder(Workflows.step("refund", note(`undo ${name}`)), go)))
    )
  yield* deploy(flows, inOrder(atOnce(branch("taxi", 0, 3), branch("hotel", 2500, 1)), no))
  yield* flows.suspend()
  yield* flows.signal()
  yield* ends(flows, "failed: no; taxi,hotel,undo hotel,undo taxi")
})

test("a branch that fails after its promise costs no other one its compensation", function*(flows) {
  const failing = inOrder(act("check", 1000), yield* promise, no)
  yield* deploy(flows, atOnce(inOrder(compensated(act("taxi")), no), failing, compensated(act("hotel", 1500))))
  yield* ends(flows, "failed: no; taxi,check,hotel,undo taxi,undo hotel")
})

test("nor does one whose promise has ended before the first failure", function*(flows) {
  const failing = inOrder(atOnce(step("hotel", 4000), pay(yield* promise)), no)
  yield* deploy(flows, atOnce(inOrder(compensated(act("taxi", 3000)), no), failing))
  yield* ends(flows, "failed: no; pay,taxi,hotel,undo taxi,undo pay,undo hotel")
})

test("nor does one whose promise fails after the result of another branch", function*(flows) {
  const gap = yield* promise
  yield* deploy(flows, atOnce(inOrder(act("check"), gap, no), step("mail", 1000), pay(gap, 5000)))
  yield* ends(flows, "failed: no; check,mail,pay,undo pay,undo mail")
})

test("nor does one that holds a lock during its promise", function*(flows) {
  const gap = Semaphore.makeUnsafe(1).withPermit(yield* promise)
  yield* deploy(flows, atOnce(inOrder(act("check"), gap), refusal(1000), pay(gap, 5000)))
  yield* ends(flows, "failed: no; check,pay,undo pay")
})

test("the loser of a race holds up no failure with its promise", function*(flows) {
  yield* deploy(flows, inOrder(Effect.race(Effect.tap(act("watch", 1e6), yield* promise), pay(Effect.void)), no))
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a run passes a promise before it leaves the memory", function*(flows) {
  yield* deploy(flows, atOnce(pay(yield* promise), inOrder(go, no)))
  yield* flows.suspend()
  yield* flows.signal()
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a failure that passes a promise still decides its race", function*(flows) {
  const gap = yield* promise
  yield* deploy(
    flows,
    Effect.flatMap(Effect.forkChild(refusal(1000)), (fiber) =>
      inOrder(
        Effect.raceFirst(compensated(act("pay", 5000)), Effect.tapError(Fiber.join(fiber), () => gap)),
        Effect.uninterruptible(act("ship"))
      ))
  )
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a replay during the undoing waits for a compensation behind a promise", function*(flows) {
  const undo = () => Effect.orDie(Effect.asVoid(inOrder(go, act("undo pay"))))
  yield* deploy(flows, atOnce(Workflow.withCompensation(Effect.tap(act("pay"), yield* promise), undo), refusal(5000)))
  yield* flows.suspend()
  yield* flows.signal()
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("new code may remove a compensation behind a promise", function*(flows) {
  const gap = yield* promise
  yield* deploy(flows, ok(atOnce(pay(gap), act("book", 5000)), go))
  yield* flows.suspend()
  yield* deploy(flows, inOrder(atOnce(Effect.tap(act("pay"), gap), act("book")), go, no))
  yield* flows.signal()
  yield* ends(flows, "failed: no; pay,book")
  assert.isEmpty(flows.logged("without a compensation"))
})

test("a compensation around a race stays that of its winner", function*(flows) {
  yield* deploy(
    flows,
    inOrder(compensated(Effect.race(Effect.tap(act("taxi"), yield* promise), act("bus", 500))), step("mail"), no)
  )
  yield* ends(flows, "failed: no; taxi,bus,mail,undo mail,undo bus")
})

test("a branch that waits for another one delays no failure", function*(flows) {
  const waiting = Effect.flatMap(Deferred.make(), Deferred.await)
  yield* deploy(flows, atOnce(inOrder(act("a"), waiting), inOrder(act("b", 1e6), waiting), refusal(1000)))
  assert.strictEqual(yield* Effect.timeout(flows.outcome(), 5000), "failed: no")
})

test("nor does one that waits for a shared lock of another one", function*(flows) {
  const lock = Semaphore.makeUnsafe(1)
  const first = inOrder(lock.withPermit(act("a")), act("b", 100), lock.withPermit(act("c")))
  yield* deploy(flows, atOnce(first, lock.withPermit(go), refusal(1000)))
  assert.strictEqual(yield* Effect.timeout(flows.outcome(), 5000), "failed: no")
})

const atQueue = Effect.flatMap(Queue.unbounded(), Queue.take)

const reported: Record<string, Body> = {
  "a step before a promise that never ends": Effect.timeoutOption(pay(Effect.callback(() => {})), 500),
  "a step before a Deferred": Effect.timeoutOption(pay(Effect.flatMap(Deferred.make(), Deferred.await)), 500),
  "a step before a queue": Effect.timeoutOption(pay(atQueue), 500),
  "a step before a queue, beside a failure": atOnce(refusal(100), pay(atQueue, 500)),
  "a late call with a finalizer": Effect.timeoutOption(compensated(Effect.ensuring(call, act("close"))), 100),
  "a late call within a durable race": DurableDeferred.raceAll({
    name: "race",
    success: Schema.String,
    error: Schema.String,
    effects: [compensated(call), act("other", 100)]
  }),
  "a child that loses a race": Effect.race(compensated(child), act("other", 500)),
  "a job that loses a race": Effect.race(compensated(DurableQueue.process(Jobs, { id: "one" })), act("other", 500))
}

for (const [name, body] of Object.entries(reported)) {
  test(`the log names ${name}`, function*(flows) {
    yield* deploy(flows, inOrder(body, replay, no))
    assert.strictEqual(yield* flows.outcome(), "failed: no")
    assert.lengthOf(flows.logged("undone without a compensation"), 1)
  })
}

const second = (gap: Body, millis = 0) =>
  compensated(Effect.as(Effect.tap(compensated(act("pay", millis)), gap), "audit"))

for (
  const [name, branch, line] of [
    ["a queue", pay(atQueue), "without a compensation"],
    [
      "a queue behind a step with a timeout",
      compensated(Effect.tap(Effect.orDie(Effect.timeout(act("pay"), "1 hour")), atQueue)),
      "without a compensation"
    ],
    ["a promise before a second compensation", second(Effect.callback(() => {})), "If a further one follows"]
  ] as const
) {
  test(`an interrupt at ${name} ends the run at once, and names the step`, function*(flows) {
    yield* deploy(flows, atOnce(branch, go))
    yield* Effect.all([flows.start(), Effect.sleep(1000), flows.repair(interrupt)])
    assert.strictEqual(yield* Effect.timeout(flows.outcome(), 5000), "interrupted")
    assert.lengthOf(flows.logged(line), 1)
  })
}

test("a failure names a step whose branch it cuts off before a second compensation", function*(flows) {
  yield* deploy(flows, atOnce(refusal(100), second(yield* promise, 500)))
  yield* ends(flows, "failed: no; pay,undo pay")
  assert.lengthOf(flows.logged("If a further one follows"), 1)
})

test("the log does not name the steps of a concurrent stream", function*(flows) {
  const work = Stream.mapEffect(Stream.range(1, 4), (at) => act(`work ${at}`, 100 * at), { concurrency: 2 })
  yield* deploy(flows, inOrder(Stream.runDrain(work), no))
  assert.strictEqual(yield* flows.outcome(), "failed: no")
  assert.isEmpty(flows.logged("without a compensation"))
})

test("the log does not name a child that has no compensation", function*(flows) {
  yield* deploy(flows, inOrder(Effect.race(child, act("other", 500)), replay, no))
  assert.strictEqual(yield* flows.outcome(), "failed: no")
  assert.isEmpty(flows.logged("without a compensation"))
})

test("the log names a compensation within a durable race, and none beside one", function*(flows) {
  const race = (name: string, effect: ReturnType<typeof pay>) =>
    DurableDeferred.raceAll({ name, success: Schema.String, error: Schema.String, effects: [effect] })
  yield* deploy(
    flows,
    ok(atOnce(race("one", act("slow", 500)), compensated(act("book"))), race("two", pay(Effect.void)))
  )
  yield* ends(flows, "ok; book,slow,pay")
  assert.lengthOf(flows.logged("within DurableDeferred.raceAll"), 1)
})

test("a replay that a short promise holds up gets no made-up result", function*(flows) {
  const clock = yield* Clock.Clock
  const audit = clock.sleep(Duration.millis(5))
  const approval = Effect.flatMap(DurableDeferred.await(event("approval")), note)
  yield* deploy(flows, ok(atOnce(approval, inOrder(audit, step("pay"), go, step("ship", 5000)))))
  yield* flows.suspend()
  yield* Effect.all([flows.signal(), Effect.sleep(10_000), flows.signal("approval")])
  yield* ends(flows, "ok; pay,ship,approval")
})

test("the log names a run that waits for something that is no step", function*(flows) {
  yield* Effect.all([flows.deploy(program(inOrder(step("pay"), Effect.never))), flows.start(), Effect.sleep(50_000)])
  assert.isEmpty(flows.logged("something that is no step"))
  yield* Effect.sleep(20_000)
  assert.lengthOf(flows.logged("something that is no step"), 1)
}, 200_000)
