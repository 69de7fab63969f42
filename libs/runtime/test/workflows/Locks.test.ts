/** A trial has the same answer however long it waits for a lock that runs share. */
import { assert } from "@effect/vitest"
import { Clock, Duration, Effect, Fiber, Latch, Layer, Schema, Semaphore } from "effect"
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
  no,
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

test("a step can be added to a body that holds a lock", function*(flows) {
  yield* flows.deploy(program(locked(ok(step("charge"), go))))
  yield* flows.suspend()
  yield* flows.deploy(program(locked(ok(step("screen"), step("charge"), go))))
  yield* flows.signal()
  yield* ends(flows, "ok; charge,screen")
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

/** A body whose replays wait from the moment at which its trial of suspects begins. */
const hanging = () => {
  const gate = Latch.makeUnsafe(true)
  let isFirst = true
  const close = Effect.suspend(() => isFirst ? (isFirst = false, gate.close) : Effect.void)
  const paid = Effect.tap(pay, (name) => name === "pay" ? close : Effect.void)
  return { gate, code: program(inOrder(gate.await, Effect.raceFirst(paid, cancel), ship)) }
}

test("a trial of suspects that hangs blocks its run, and decides nothing", function*(flows) {
  const { code, gate } = hanging()
  yield* flows.deploy(code)
  yield* flows.start()
  yield* Effect.delay(flows.reaches("blocked"), 65_000)
  yield* gate.open
  yield* ends(flows, "failed: no; pay,undo pay")
}, 120_000)

test("a trial that runs alone holds up no handover", function*(flows) {
  yield* flows.deploy(hanging().code)
  yield* flows.start()
  yield* Effect.sleep(5000)
  yield* Effect.timeout(flows.deploy(program(inOrder(Effect.raceFirst(pay, cancel), ship))), 5000)
  yield* ends(flows, "failed: no; pay,undo pay")
})

test("a body that cannot be replayed still fails, with an error in the log", function*(flows) {
  const body = Effect.flatMap(
    Latch.make(),
    (latch) =>
      atOnce(
        Activity.make({ name: "open", execute: Effect.asVoid(latch.open) }),
        latch.whenOpen(act("watch", 1e6)),
        cancel
      )
  )
  yield* flows.deploy(program(body))
  yield* flows.start()
  yield* Effect.sleep(60_000)
  yield* ends(flows, "failed: no; ")
  assert.lengthOf(flows.logged("may get no compensation"), 1)
}, 120_000)

test("a body whose steps have names by chance fails without delay", function*(flows) {
  let count = 0
  yield* flows.deploy(program(() => atOnce(act(`watch ${count++}`, 1e6), cancel)))
  yield* ends(flows, "failed: no; ")
})

test("an interrupt cuts off a body that hangs, with a warning", function*(flows) {
  yield* flows.deploy(program(inOrder(step("pay"), Effect.never)))
  yield* flows.start()
  yield* Effect.delay(flows.repair(interrupt), 2000)
  yield* ends(flows, "interrupted; pay,undo pay")
  assert.lengthOf(flows.logged("It is cut off there"), 1)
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

test("a race keeps its winner, however long that waits after its step", function*(flows) {
  const wait = (yield* Clock.Clock).sleep(Duration.seconds(2))
  yield* flows.deploy(program(inOrder(compensated(Effect.race(Effect.tap(act("taxi"), wait), act("bus", 20_000))), no)))
  yield* ends(flows, "failed: no; taxi,undo taxi")
})

test("a replay that skips a cached step does not delay a failure", function*(flows) {
  const token = yield* Effect.cached(act("token"))
  yield* flows.deploy(program(inOrder(token, atOnce(cancel, act("watch", 9000)))))
  yield* ends(flows, "failed: no; token")
})

test("a detached fiber with a lock does not delay a failure", function*(flows) {
  yield* flows.deploy(program(inOrder(Effect.forkDetach(locked(inOrder(act("mail"), go))), atOnce(cancel, pay))))
  yield* ends(flows, "failed: no; mail,pay,undo pay")
})

test("added sleeps do not make a trial seem to hang", function*(flows) {
  const pause = Effect.sleep(8000)
  yield* flows.deploy(program(ok(step("charge"), go)))
  yield* flows.suspend()
  yield* flows.deploy(program(ok(pause, step("screen"), pause, step("charge"), go)))
  yield* flows.signal()
  yield* Effect.sleep(150_000)
  yield* ends(flows, "ok; charge,screen")
}, 200_000)

test("a trial needs only one permit for steps that have had two", function*(flows) {
  const lock = Semaphore.makeUnsafe(2)
  const pair = atOnce(lock.withPermit(act("a", 100)), lock.withPermit(act("b", 200)))
  yield* flows.deploy(program(inOrder(pair, atOnce(compensated(act("pay", 6000)), refusal(5000)))))
  yield* Effect.all([flows.start(), Effect.sleep(3000), lock.take(1)])
  yield* ends(flows, "failed: no; a,b,pay,undo pay")
})
