/** The compensations of a run in which several branches fail. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, Layer, Schema, Semaphore } from "effect"
import { Rpc } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"
import { Actor, Workflows } from "../../src/index.ts"
import {
  act,
  atOnce,
  type Body,
  child,
  compensated,
  ends,
  go,
  inOrder,
  interrupt,
  no,
  note,
  program,
  refusal,
  step,
  test
} from "./Flows.ts"
import * as Limits from "@dkv/shards/base/Limits"

const booked = (name: string, millis: number) => compensated(act(name, millis))
const withTimeout = (name: string, millis: number) => Effect.orDie(Effect.timeout(act(name, millis), "1 hour"))
const watch = (millis: number) => Activity.make({ name: "watch", execute: Effect.sleep(millis) })
const taxiFails = inOrder(booked("taxi", 100), no)
const rooms = atOnce(booked("hotel", 500), booked("hall", 600))

const exactly = <R>(effect: Effect.Effect<string, string, R>, wanted: string) =>
  Effect.filterOrFail(effect, (result) => result === wanted, () => "no")

const pay = Activity.make({
  name: "pay",
  success: Schema.Boolean,
  execute: Effect.as(Effect.delay(note("pay"), 500), false)
}).pipe(Effect.flatMap((isDeclined) => isDeclined ? no : Effect.succeed("pay")))

/** Gives `use` the result of "hotel", for which several branches may wait. */
const shared = (use: (hotel: Effect.Effect<string, string>) => Body): Body =>
  Effect.flatMap(Effect.forkChild(act("hotel", 500)), (fiber) => use(Fiber.join(fiber)))

const cases = {
  "a second branch that fails after two steps": [
    atOnce(taxiFails, inOrder(rooms, no)),
    "taxi,hotel,hall,undo hall,undo hotel,undo taxi"
  ],
  "a branch that ends after two have failed": [
    atOnce(refusal(100), inOrder(booked("hotel", 500), no), booked("hall", 600)),
    "hotel,hall,undo hall,undo hotel"
  ],
  "a failing branch with two compensations for one step": [
    atOnce(taxiFails, inOrder(compensated(Effect.as(booked("hotel", 500), "stay")), no)),
    "taxi,hotel,undo stay,undo hotel,undo taxi"
  ],
  "a step whose result is checked after its compensation": [
    atOnce(taxiFails, exactly(booked("hotel", 500), "hotel")),
    "taxi,hotel,undo hotel,undo taxi"
  ],
  "a step whose result is checked before its compensation": [
    atOnce(taxiFails, compensated(exactly(act("hotel", 500), "hotel"))),
    "taxi,hotel,undo hotel,undo taxi"
  ],
  "the only step, if its branch checks a flag,": [atOnce(refusal(100), compensated(pay)), "pay,undo pay"],
  "the only step, if its branch checks its value,": [
    atOnce(refusal(100), compensated(exactly(act("hotel", 500), "hotel"))),
    "hotel,undo hotel"
  ],
  "a checked step beside one that fails its own check": [
    atOnce(compensated(exactly(act("taxi", 100), "bus")), compensated(exactly(act("hotel", 500), "hotel"))),
    "taxi,hotel,undo hotel"
  ],
  "a checked child that loses a race against a failure": [
    Effect.raceFirst(compensated(exactly(child, "child")), refusal(100)),
    "child,undo child"
  ],
  "a step whose check reads the result of another one": [
    Effect.suspend(() => {
      let found = ""
      return atOnce(
        refusal(100),
        Effect.map(act("hotel", 300), (name) => found = name),
        compensated(Effect.as(exactly(Effect.map(watch(500), () => found), "hotel"), "view"))
      )
    }),
    "hotel,undo view"
  ],
  "a step that loses against a failure, and whose check is caught,": [
    inOrder(
      step("taxi"),
      Effect.raceFirst(refusal(100), Effect.ignore(compensated(exactly(act("hotel", 500), "hotel"))))
    ),
    "taxi,hotel,undo hotel,undo taxi"
  ],
  "a step beside a race that a failure follows": [
    atOnce(inOrder(Effect.race(act("taxi", 100), act("bus", 6000)), no), booked("hotel", 500)),
    "taxi,hotel,bus,undo hotel"
  ],
  "a branch beside one that interrupts itself": [
    atOnce(refusal(100), inOrder(booked("hotel", 500), Effect.interrupt), booked("hall", 600)),
    "hotel,hall,undo hall,undo hotel"
  ],
  "a detached branch with a permit that a compensation needs": [
    Effect.flatMap(Semaphore.make(1), (lock) =>
      atOnce(
        inOrder(Workflow.withCompensation(act("taxi", 100), () => lock.withPermit(note("undo taxi"))), no),
        Effect.flatMap(Effect.forkDetach(lock.withPermit(inOrder(booked("hotel", 500), no))), Fiber.join)
      )),
    "taxi,hotel,undo hotel,undo taxi"
  ],
  "a branch that fails within an uninterruptible part": [
    atOnce(
      taxiFails,
      inOrder(booked("bus", 200), Effect.uninterruptible(atOnce(inOrder(booked("hotel", 50), no), booked("hall", 200))))
    ),
    "taxi,bus,undo bus,undo taxi"
  ],
  "a loser that has come to its end": [
    inOrder(compensated(Effect.as(Effect.race(booked("taxi", 100), rooms), "trip")), no),
    "taxi,hotel,hall,undo hall,undo hotel,undo trip,undo taxi"
  ]
} as const

for (const [name, [body, seen]] of Object.entries(cases)) {
  test(`${name} is undone`, function*(flows) {
    yield* flows.deploy(program(body))
    yield* ends(flows, `failed: no; ${seen}`)
  })
}

test("a branch stops at the same point in a replay during the undoing", function*(flows) {
  const slow = Workflow.withCompensation(act("taxi", 100), () => Workflows.sleep("cancel", 20_000))
  const code = program(atOnce(inOrder(slow, no), inOrder(rooms, no)))
  yield* flows.deploy(code)
  yield* flows.start()
  yield* Effect.sleep(5000)
  yield* flows.deploy(code)
  yield* ends(flows, "failed: no; taxi,hotel,hall,undo hall,undo hotel")
})

const lock = Activity.make({ name: "lock", execute: Effect.delay(note("lock"), 500) })

for (const [name, work] of [["with", act("lock", 500)], ["without", lock]] as const) {
  test(`a step ${name} a value that loses against a failure gets the finalizer of its scope`, function*(flows) {
    const race = Effect.raceFirst(
      refusal(100),
      Effect.andThen(inOrder(work), Effect.addFinalizer(() => withTimeout("unlock", 0)))
    )
    yield* flows.deploy(program(inOrder(step("taxi"), Effect.scoped(Effect.andThen(race, act("ship"))))))
    yield* ends(flows, "failed: no; taxi,lock,unlock,undo taxi")
  })
}

test("an interruptible watcher does not hold up the undoing", function*(flows) {
  const watcher = Workflows.step("watch", Effect.never, { success: Schema.String, interruptible: true })
  yield* flows.deploy(program(Effect.raceFirst(atOnce(refusal(100), booked("hotel", 500)), inOrder(watcher, no))))
  yield* ends(flows, "failed: no; hotel,undo hotel")
})

test("a result that two failing branches share is undone once", function*(flows) {
  const body = Effect.flatMap(
    Effect.cached(booked("hotel", 500)),
    (hotel) => atOnce(taxiFails, inOrder(hotel, no), inOrder(hotel, no))
  )
  yield* flows.deploy(program(body))
  yield* ends(flows, "failed: no; taxi,hotel,undo hotel,undo taxi")
})

const Bank = Actor.make("Bank", { state: Schema.Int, initial: 0, calls: [Rpc.make("Pay")] })
const bank = Bank.toLayer(() => ({ Pay: () => Effect.sleep(900) }))
const paid = (name: string) => compensated(Effect.as(Effect.orDie(Bank.call(name).Pay()), name))
const mail = act("mail", 50)
const tooSlow = (name: string) => Effect.timeoutOption(inOrder(paid(name), act("ship")), 100)

const unseen = {
  "a failure with a mail": [
    Effect.tapError(atOnce(refusal(100), paid("ann"), paid("bob")), () => mail),
    "mail,undo ann,undo bob"
  ],
  "two timeouts": [inOrder(tooSlow("ann"), tooSlow("bob"), mail, no), "mail,undo bob,undo ann"],
  "a loser whose next call would take its number": [
    inOrder(
      Effect.timeoutOption(Effect.replicateEffect(Effect.orDie(Bank.call("ann").Pay()), 2), 100),
      tooSlow("ann"),
      mail,
      no
    ),
    "mail,undo ann"
  ],
  "a race that keeps its winner": [
    inOrder(compensated(Effect.race(act("cash", 100), paid("ann"))), mail, no),
    "cash,mail,undo ann,undo cash"
  ]
} as const

for (const [name, [body, seen]] of Object.entries(unseen)) {
  test(`a call that succeeds after ${name} is compensated`, function*(flows) {
    yield* flows.deploy(Layer.merge(program(body), bank))
    yield* ends(flows, `failed: no; ${seen}`)
  })
}

test("an interrupt compensates a call that had timed out on another runner", function*(flows) {
  const code = Layer.merge(program(inOrder(tooSlow("ann"), go)), bank)
  yield* Effect.all([flows.deploy(code), flows.suspend(), flows.deploy(code), flows.repair(interrupt)])
  yield* ends(flows, "interrupted; undo ann")
})

test("a late result changes no later step, and all is undone", function*(flows) {
  const body = Effect.gen(function*() {
    let isPaid = false
    const pay = Effect.map(Effect.orDie(Bank.call("ann").Pay()), () => String(isPaid = true))
    yield* inOrder(Effect.timeoutOption(compensated(pay), 100), tooSlow("bob"))
    yield* inOrder(booked(isPaid ? "ship" : "invoice", 0), no)
  })
  yield* flows.deploy(Layer.merge(program(body), bank))
  yield* ends(flows, "failed: no; invoice,undo bob,undo true,undo invoice")
})

test("an activity that never ends holds up a failure beside it only for the time of a step", function*(flows) {
  yield* flows.deploy(program(inOrder(step("taxi"), Effect.raceFirst(refusal(100), watch(Infinity)), act("ship"))))
  yield* Effect.andThen(flows.start(), Effect.sleep(Limits.stepMillis))
  yield* ends(flows, "failed: no; taxi,undo taxi")
}, 2 * Limits.stepMillis)

const unreachable = {
  "a timeout": atOnce(refusal(100), compensated(withTimeout("hotel", 500))),
  "a join": shared((hotel) => atOnce(refusal(100), compensated(hotel))),
  "a timeout that has ended it": inOrder(
    compensated(Effect.as(Effect.timeoutOption(act("hotel", 500), 100), "none")),
    no
  ),
  "a branch with its own": atOnce(refusal(100), compensated(Effect.as(atOnce(booked("hotel", 500), go), "trip")))
}
for (const [name, body] of Object.entries(unreachable)) {
  test(`a compensation around ${name} pauses its run before the undoing, until a resume`, function*(flows) {
    yield* Effect.andThen(flows.deploy(program(inOrder(step("taxi"), body))), flows.start())
    assert.match(String((yield* flows.reaches("paused")).error), /"hotel\/1" has succeeded .*withCompensation/)
    assert.deepStrictEqual(flows.seen, ["taxi", "hotel"])
    yield* flows.repair({ action: "resume" })
    assert.deepStrictEqual([yield* flows.outcome(), flows.seen.at(-1)], ["failed: no", "undo taxi"])
  })
}

test("a compensation around a failing branch pauses no run", function*(flows) {
  yield* flows.deploy(program(compensated(Effect.as(atOnce(booked("hotel", 500), refusal(100)), "trip"))))
  yield* ends(flows, "failed: no; hotel,undo hotel")
})
