/** Replays of races. */
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import {
  atOnce,
  type Body,
  Child,
  child,
  Counter,
  ends,
  event,
  Flow,
  inOrder,
  no,
  note,
  ok,
  program,
  send,
  step,
  test,
  childAgain
} from "./Flows.ts"

const nap = Workflows.sleep("nap", 5000)

const inRace = <E, R>(name: string, winner: Effect.Effect<unknown, E, R>) =>
  DurableDeferred.raceAll({
    name,
    success: Schema.String,
    error: Schema.Never,
    effects: [Effect.map(Effect.orDie(winner), String), Effect.never]
  })

const counting = () => {
  let polls = 0
  return Workflows.step("poll", Effect.sync(() => String(++polls)), { success: Schema.String })
}

test("a replay that skips a race does not give its step to the next one with that name", function*(flows) {
  const poll = counting()
  yield* flows.deploy(program(inOrder(inRace("first", poll), nap, inRace("second", poll), nap, poll)))
  assert.strictEqual(yield* flows.outcome(), "1,,2,,3")
})

test("seed 41002: a step beside a skipped race keeps its number", function*(flows) {
  const poll = counting()
  yield* flows.deploy(program(inOrder(atOnce(inRace("race", inOrder(poll, poll)), poll), nap, poll)))
  assert.strictEqual(yield* flows.outcome(), "1,3,2,,4")
})

test("a race keeps the numbers of an inner race that its last pass has skipped", function*(flows) {
  const poll = counting()
  yield* flows.deploy(program(inOrder(inRace("outer", inOrder(inRace("inner", poll), nap)), nap, poll)))
  assert.strictEqual(yield* flows.outcome(), "1,,,2")
})

test("a renamed step after a skipped race has an idempotency key of its own", function*(flows) {
  const pay = Workflows.step("pay", ({ key }) => Effect.succeed(key), { success: Schema.String, formerly: "charge" })
  yield* flows.deploy(program(inOrder(inRace("race", pay), nap, pay)))
  assert.match(yield* flows.outcome(), /^(\w{32}),,(?!\1)\w{32}$/)
})

test("an event after a skipped race does not take the record of one within it", function*(flows) {
  const Amount = Workflows.event("Amount", { success: Schema.Int, repeats: true })
  const emit = (amount: number) => Effect.orDie(Workflows.emit(Flow, "one", Amount, amount))
  const next = DurableDeferred.await(Amount)
  yield* flows.deploy(
    program(Effect.andThen(inOrder(inRace("race", emit(1)), nap, emit(2), emit(3)), inOrder(next, next)))
  )
  assert.strictEqual(yield* flows.outcome(), "1,2")
})

const book = (winner: string) =>
  Workflow.withCompensation(Effect.void, () => Workflows.step("cancel", note(`cancel ${winner}`)))

for (
  const [name, further] of Object.entries({ "a read": Effect.orDie(Counter.state("one")), "its own event": send() })
) {
  test(`the loser of a race does not win by ${name} after the body has failed`, function*(flows) {
    const race = Effect.race(step("taxi", 100), Effect.as(inOrder(step("bus", 500), further), "bus"))
    yield* flows.deploy(program(inOrder(send(), Effect.flatMap(race, book), no)))
    yield* ends(flows, "failed: no; taxi,bus,cancel taxi,undo bus,undo taxi")
  })
}

test(
  "a race keeps its winner if the body asks for an earlier result again, and then fails beside a step",
  function*(flows) {
    const race = Effect.flatMap(Effect.race(step("taxi", 100), Effect.as(Child.execute({ id: "bus" }), "bus")), book)
    yield* flows.deploy(program(inOrder(child, atOnce(step("hotel", 1900), inOrder(race, childAgain, no)))))
    yield* ends(flows, "failed: no; child,taxi,child,hotel,cancel taxi,undo taxi,undo hotel")
  }
)

/** It fails with the samples of a trial. */
const checked = <E, R>(effect: Effect.Effect<unknown, E, R>, wanted: string) =>
  Effect.flatMap(effect, (result) => String(result) === wanted ? Effect.void : no)

test("steps beside a failure are compensated although their results are checked", function*(flows) {
  const booked = (name: string, millis: number) => Effect.tap(step(name, millis), book)
  const rooms = checked(atOnce(booked("hotel", 500), booked("hall", 600)), "hotel,hall")
  yield* flows.deploy(program(atOnce(inOrder(booked("taxi", 100), no), rooms)))
  assert.strictEqual(yield* flows.outcome(), "failed: no")
  assert.includeMembers(flows.seen, ["cancel taxi", "cancel hotel", "cancel hall"])
})

const buses = (count: number) => Array.from({ length: count }, (_, at) => step(`bus ${at}`, 500 + at))

for (
  const [name, losers] of Object.entries({
    "two steps together": [atOnce(...buses(2))],
    "40 steps together": [atOnce(...buses(40))],
    "steps whose results are checked": [checked(atOnce(...buses(2)), "bus 0,bus 1")],
    "40 single steps": buses(40)
  })
) {
  test(`seed 41313: the winner of a race against ${name} is compensated if the body fails at once`, function*(flows) {
    const taxi = Effect.flatMap(step("taxi", 100), book)
    yield* flows.deploy(program(inOrder(Effect.raceAll([taxi, ...losers]), no)))
    assert.strictEqual(yield* flows.outcome(), "failed: no")
    assert.includeMembers(flows.seen, ["cancel taxi", "undo taxi", "undo bus 0", "undo bus 1"])
  })
}

test("seed 20026: a step that has lost its race before it began does not block a run that fails", function*(flows) {
  const first = Effect.raceAllFirst([inOrder(step("taxi"), childAgain), inOrder(childAgain, step("bus"))])
  yield* flows.deploy(program(inOrder(first, Effect.raceAllFirst([childAgain, step("hotel")]), no)))
  assert.strictEqual(yield* flows.outcome(), "failed: no")
})

test("seed 114172: a short sleep that has lost is not taken for a renamed one", function*(flows) {
  const first = Effect.raceFirst(step("quote"), Workflows.sleep("deadline", 500))
  yield* flows.deploy(program(ok(first, inRace("second", Workflows.sleep("pause", 50)), nap)))
  yield* ends(flows, "ok; quote")
})

test("seed 114067: a single event that loses a raceAll stays for the next round", function*(flows) {
  const effects = [DurableDeferred.await(event("first")), DurableDeferred.await(event("second"))] as const
  const either = DurableDeferred.raceAll({ name: "either", success: Schema.String, error: Schema.Never, effects })
  const round = inOrder(nap, Effect.flatMap(either, (name) => step(name)), nap)
  const next = Workflows.continueWith(Flow, { id: "one", round: 1 })
  yield* flows.deploy(program((payload) => payload.round === 1 ? ok(round) : inOrder(round, next)))
  yield* Effect.all([flows.start(), flows.signal("first"), flows.signal("second")])
  yield* ends(flows, "ok; first,second")
})

test("a branch of a raceAll does no work if the event of its rival is there already", function*(flows) {
  const approved = Effect.andThen(DurableDeferred.await(event("approve")), Child.execute({ id: "one" }))
  const effects = [Effect.orDie(approved), DurableDeferred.await(event("cancel"))] as const
  const code = program(
    DurableDeferred.raceAll({ name: "either", success: Schema.String, error: Schema.Never, effects })
  )
  const runner = yield* flows.deploy(code)
  yield* Effect.all([
    flows.suspend(),
    runner.stop,
    flows.signal("approve"),
    Effect.sleep(3000),
    flows.signal("cancel"),
    flows.add(code)
  ])
  yield* ends(flows, "cancel; ")
})

const on = (name: string) => DurableDeferred.await(event(name))
const either = (name: string, one: string, other: string) =>
  DurableDeferred.raceAll({ name, success: Schema.String, error: Schema.Never, effects: [on(one), on(other)] })
const used = (race: ReturnType<typeof either>) => Effect.flatMap(race, (name) => step(name))

/** The second round shows whether this event has stayed. */
const rounds = (first: Body, name: string) =>
  program(({ round }) =>
    round === 1
      ? ok(Effect.race(Effect.andThen(on(name), note(`${name} again`)), nap))
      : inOrder(first, Workflows.continueWith(Flow, { id: "one", round: 1 }))
  )

test("an event that a skipped raceAll has used does not stay, although it loses a later one", function*(flows) {
  const races = inOrder(used(either("p", "a", "none")), used(either("q", "b", "none")), nap, either("r", "a", "b"))
  yield* flows.deploy(rounds(races, "b"))
  yield* Effect.all([flows.start(), flows.signal("a"), flows.signal("b")])
  yield* ends(flows, "ok; a,b")
})

test("an event that comes between two races, and loses the second, stays for the next round", function*(flows) {
  const races = inOrder(used(either("p", "a", "stop")), step("work", 2000), used(either("q", "b", "stop")))
  yield* flows.deploy(rounds(races, "stop"))
  yield* Effect.all([flows.start(), flows.signal("a"), Effect.sleep(500), flows.signal("b"), Effect.sleep(50)])
  yield* flows.signal("stop")
  yield* ends(flows, "ok; a,work,b,stop again")
})

test("seed 120184: a renamed sleep beside an event that was there already blocks its run", function*(flows) {
  const code = (name: string) =>
    program(ok(send(), atOnce(Workflows.sleep(name, 2000), on("go")), Workflows.sleep("rest", 20_000)))
  yield* Effect.all([flows.deploy(code("old")), flows.start(), Effect.sleep(5000), flows.deploy(code("new"))])
  assert.include((yield* flows.reaches("blocked")).error, "the recorded sleep \"old\"")
})
