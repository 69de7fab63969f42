/** An Effect body is stopped where it would otherwise give a wrong result, and nowhere else. */
import { assert } from "@effect/vitest"
import { Effect, Schedule, Schema } from "effect"
import { Activity, DurableClock } from "effect/workflow"
import { Workflows } from "../../src/index.ts"
import { act, atOnce, type Body, ends, Flow, inOrder, note, ok, program, refusal, replay, step, test } from "./Flows.ts"

const nap = DurableClock.sleep({ name: "nap", duration: 100 })
const within = (body: Body) => Activity.make({ name: "outer", execute: Effect.orDie(Effect.asVoid(body)) })

const pausing: Array<[string, Body, RegExp, Array<string>]> = [
  ["a new activity with a used name", inOrder(act("charge"), act("charge")), /repeats the name of the activity/, [
    "charge"
  ]],
  ["the same within an activity", within(inOrder(act("charge"), act("charge"))), /repeats the name/, ["charge"]],
  ["a sleep that is over", inOrder(nap, act("poll"), nap), /repeats the name of the sleep/, ["poll"]],
  ["a caught refusal", Effect.exit(Workflows.step("mail", note("mail"), { timeout: 30 })), /has no unit/, []],
  [
    "a caught result that does not fit its schema",
    Effect.exit(
      Workflows.step("count", Effect.as(note("count"), 0.5), { success: Schema.Int, retry: { then: "fail" } })
    ),
    /needs a result that is not stored/,
    ["count"]
  ],
  [
    "a caught failure beside a step with an undo",
    Effect.ignore(atOnce(step("charge", 1000), refusal(100))),
    /without the step "charge".*Effect.result/,
    ["charge"]
  ],
  [
    "a caught timeout beside such a step",
    Effect.ignore(
      atOnce(step("charge", 1000), Effect.mapError(Effect.timeout(Workflows.sleep("mail", 5000), 100), String))
    ),
    /without the step "charge"/,
    ["charge"]
  ],
  [
    "such a step in a fiber that is not joined",
    inOrder(Effect.forkChild(step("charge", 1000)), Workflows.sleep("ship", 100)),
    /without the step "charge".*join/,
    ["charge"]
  ]
]

for (const [title, body, reason, expected] of pausing) {
  test(`${title} pauses the run`, function*({ deploy, reaches, seen, start }) {
    yield* deploy(program(body))
    yield* start()
    assert.match(String((yield* reaches("paused")).error), reason)
    assert.deepStrictEqual(seen, expected)
  })
}

const once = act("once")
const retried = Effect.ignore(Activity.retry(refusal(0), { schedule: Schedule.recurs(1) }))

const completing: Array<[string, Body, string]> = [
  ["the same activity gets its first result", inOrder(once, replay, once), "once"],
  [
    "Activity.retry makes its activities anew",
    Effect.ignore(Activity.retry(Effect.suspend(() => refusal(0)), { times: 2 })),
    ""
  ],
  ["a schedule of retries may be replayed", inOrder(retried, replay), ""],
  ["two branches share a sleep", atOnce(nap, nap), ""],
  ["a step that has timed out is undone", Effect.ignore(Effect.timeout(step("bus", 1000), 100)), "bus,undo bus"],
  [
    "so is one that has lost a race to a failure",
    Effect.ignore(Effect.raceFirst(step("bus", 1000), refusal(100))),
    "bus,undo bus"
  ]
]

for (const [title, body, effects] of completing) {
  test(title, function*(flows) {
    yield* flows.deploy(program(ok(body)))
    yield* ends(flows, `ok; ${effects}`)
  })
}

test("Activity.idempotencyKey differs between rounds and reruns, and stays in a replay", function*(flows) {
  const { deploy, outcome, run, seen } = flows
  const key = Effect.flatMap(Activity.idempotencyKey("charge"), note)
  const charge = (name: string) => Activity.make({ name, execute: key })
  yield* deploy(
    program(({ id, round = 0 }) =>
      inOrder(
        charge("first"),
        replay,
        charge("second"),
        round < 2 ? Workflows.continueWith(Flow, { id, round: round + 1 }) : Effect.void
      )
    ),
    { workflowCacheBytes: 0 }
  )
  yield* outcome()
  yield* run(Workflows.start(Flow, { id: "one" }, { ifExists: "rerun" }))
  yield* outcome()
  assert.deepStrictEqual(seen, [...new Set(seen)].flatMap((key) => [key, key]))
  assert.lengthOf(seen, 12)
})
