/** The compensations of a run in which several branches fail. */
import { Effect, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import { act, atOnce, compensated, ends, inOrder, no, note, program, refusal, test } from "./Flows.ts"

const booked = (name: string, millis: number) => compensated(act(name, millis))
const taxiFails = inOrder(booked("taxi", 100), no)
const rooms = atOnce(booked("hotel", 500), booked("hall", 600))

/** No sample of a trial passes this. */
const exactly = <R>(effect: Effect.Effect<string, string, R>, wanted: string) =>
  Effect.filterOrFail(effect, (result) => result === wanted, () => "no")

const pay = Activity.make({
  name: "pay",
  success: Schema.Boolean,
  execute: Effect.as(Effect.delay(note("pay"), 500), false)
}).pipe(Effect.flatMap((isDeclined) => isDeclined ? no : Effect.succeed("pay")))

const cases = {
  "a second branch that fails after two steps": [
    atOnce(taxiFails, inOrder(rooms, no)),
    "taxi,hotel,hall,undo taxi,undo hall,undo hotel"
  ],
  "a branch that ends after two have failed": [
    atOnce(refusal(100), inOrder(booked("hotel", 500), no), booked("hall", 600)),
    "hotel,hall,undo hall,undo hotel"
  ],
  "a failing branch with two compensations for one step": [
    atOnce(taxiFails, inOrder(compensated(Effect.as(booked("hotel", 500), "stay")), no)),
    "taxi,hotel,undo taxi,undo stay,undo hotel"
  ],
  "a step whose result is checked after its compensation": [
    atOnce(taxiFails, exactly(booked("hotel", 500), "hotel")),
    "taxi,hotel,undo taxi,undo hotel"
  ],
  "a step whose result is checked before its compensation": [
    atOnce(taxiFails, compensated(exactly(act("hotel", 500), "hotel"))),
    "taxi,hotel,undo taxi,undo hotel"
  ],
  "the only step, if its branch refuses the first sample,": [atOnce(refusal(100), compensated(pay)), "pay,undo pay"],
  "a loser that has come to its end": [
    inOrder(compensated(Effect.as(Effect.race(booked("taxi", 100), rooms), "trip")), no),
    "taxi,hotel,hall,undo trip,undo taxi,undo hall,undo hotel"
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

test("a body without compensations does not wait for a branch that can only fail", function*(flows) {
  yield* flows.deploy(program(Effect.raceFirst(refusal(100), inOrder(act("watch", 60_000), no))))
  yield* ends(flows, "failed: no; ")
})
