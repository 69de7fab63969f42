/** Bodies with locks. A free one works, and a wait for one that other code holds pauses the run. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Latch, Layer, Schema, Semaphore } from "effect"
import { Rpc } from "effect/rpc"
import { Activity } from "effect/workflow"
import { Actor } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  compensated,
  ends,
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

const locked = (body: Body): Body => Semaphore.makeUnsafe(1).withPermit(body)
const cancel = refusal(1000)
const pay = compensated(act("pay", 2000))
const ship = Effect.uninterruptible(act("ship"))
const order = (around: (body: Body) => Body): Body =>
  Effect.flatMap(Effect.forkChild(cancel), (fiber) => around(inOrder(Effect.raceFirst(pay, Fiber.join(fiber)), ship)))

test("no step follows a failed race in a body that holds a lock", function*(flows) {
  yield* flows.deploy(program(locked(order((body) => body))))
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("no step follows a failed race in a branch that holds a lock", function*(flows) {
  const lock = Semaphore.makeUnsafe(1)
  yield* flows.deploy(program(order((body) => lock.withPermit(body))))
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a step beside a failure is compensated, although other code takes its lock meanwhile", function*(flows) {
  const lock = Semaphore.makeUnsafe(1)
  yield* flows.deploy(program(atOnce(refusal(3000), lock.withPermit(compensated(act("pay", 20_000))))))
  yield* flows.start()
  yield* Effect.delay(lock.withPermit(Effect.sleep(15_000)), 2000)
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a late call is compensated in a body that holds a lock", function*(flows) {
  const Bank = Actor.make("Bank", { state: Schema.Int, initial: 0, calls: [Rpc.make("Pay")] })
  const call = compensated(Effect.as(Effect.orDie(Bank.call("one").Pay()), "pay"))
  yield* flows.deploy(Layer.merge(
    program(locked(inOrder(Effect.timeoutOption(call, 100), go))),
    Bank.toLayer(() => ({ Pay: () => Effect.delay(note("pay"), 1000) }))
  ))
  yield* flows.suspend()
  yield* flows.repair(interrupt)
  yield* ends(flows, "interrupted; pay,undo pay")
})

test("an interrupt ends a body that waits for ever", function*(flows) {
  yield* flows.deploy(program(inOrder(step("pay"), Effect.never)))
  yield* flows.start()
  yield* Effect.delay(flows.repair(interrupt), 2000)
  yield* ends(flows, "interrupted; pay,undo pay")
})

test("an interrupt blocks a run whose replay hangs, and ends it once a replay gets through", function*(flows) {
  let hangs = false
  yield* flows.deploy(program(() => inOrder(hangs ? Effect.never : Effect.void, step("pay"), go)))
  yield* flows.suspend()
  hangs = true
  yield* flows.repair(interrupt)
  yield* Effect.sleep(55_000)
  hangs = false
  yield* flows.reaches("blocked")
  yield* ends(flows, "interrupted; pay,undo pay")
}, 120_000)

test("a detached fiber with a lock does not delay a failure", function*(flows) {
  yield* flows.deploy(program(inOrder(Effect.forkDetach(locked(inOrder(act("mail"), go))), atOnce(cancel, pay))))
  yield* ends(flows, "failed: no; mail,pay,undo pay")
})

test("a lock that other code holds pauses the run, which goes on after a resume", function*(flows) {
  const lock = Semaphore.makeUnsafe(1)
  yield* flows.deploy(program(ok(step("book"), lock.withPermit(step("pay")))))
  yield* Effect.andThen(lock.take(1), flows.start())
  assert.match(String((yield* flows.reaches("paused")).error), /shared lock, after the step "book"/)
  yield* Effect.andThen(lock.release(1), flows.repair({ action: "resume" }))
  yield* ends(flows, "ok; book,pay")
})

test("a latch that a step opens pauses the run before the step behind it", function*(flows) {
  const body = Effect.flatMap(
    Latch.make(),
    (latch) => atOnce(Activity.make({ name: "open", execute: Effect.asVoid(latch.open) }), latch.whenOpen(act("pay")))
  )
  yield* Effect.andThen(flows.deploy(program(body)), flows.start())
  assert.match(String((yield* flows.reaches("paused")).error), /does not come from the run/)
  assert.isEmpty(flows.seen)
})
