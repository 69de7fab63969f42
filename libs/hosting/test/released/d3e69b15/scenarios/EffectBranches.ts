/**
 * Runs with Effect in which one branch has failed or lost beside others. Their entries say which results the body gets, and how far
 * each branch goes. Each is stored before its undoing, or within it.
 */
import { Effect } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import { Diary } from "../../ae2da538/Actors.ts"
import { deferred, type EffectBody, type EffectTools, type InBody } from "../../ae2da538/Parcel.ts"
import { go, startAndWait } from "../../ae2da538/Scenario.ts"
import { ofParcel, type Scenarios } from "../Scenario.ts"

const slowly = Effect.sleep(500)

const awaited = (name: string): InBody<string> => DurableDeferred.await(deferred(name))

const ship = ({ activity }: EffectTools): InBody<string> => activity("ship", Effect.fail("no carrier"))

/** `ship` fails while the others work, so `mail` never begins. */
const besideFailure = (tools: EffectTools, ...others: ReadonlyArray<InBody<unknown>>): InBody<string> =>
  Effect.all([...others, ship(tools)], { concurrency: "unbounded" }).pipe(Effect.andThen(tools.activity("mail")))

/** `ship` fails while `pay` works, and nothing follows the race. */
const failingRace = (tools: EffectTools, pay: InBody<string>): InBody<string> =>
  tools.compensated("reserve").pipe(
    Effect.andThen(Effect.raceFirst(pay, ship(tools))),
    Effect.andThen(Effect.uninterruptible(tools.activity("mail")))
  )

/** A call loses against its timeout, and succeeds later. Its refund waits for `refund`, and the run for `go`. */
const lateCall: EffectBody = Effect.fnUntraced(function*({ activity, compensated, id }) {
  const diary = Diary.effect.call(id)
  const refund = Effect.andThen(awaited("refund"), diary.note("refunded"))
  yield* compensated("reserve")
  const pay = Workflow.withCompensation(Effect.orDie(diary.noteLate("paid")), () => Effect.ignore(refund))
  yield* Effect.timeoutOption(pay, 100)
  yield* activity("mail", slowly)
  return yield* Effect.flatMap(awaited("go"), Effect.fail)
})

const refund = { emit: "refund", value: "yes" }

export const effectBranches: Scenarios = ofParcel({
  "Effect: an open compensation after a held failure": {
    effect: (tools) =>
      Effect.andThen(tools.compensated("reserve"), besideFailure(tools, tools.compensated("pay", slowly, tools.stall))),
    stored: ["running", "reserve, pay, ship, undo pay"],
    work: "undo pay again, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: an open step with an undo beside a failure": {
    effect: (tools) =>
      Effect.andThen(
        tools.compensated("reserve"),
        besideFailure(tools, tools.step("pay", { undo: true }, tools.stall))
      ),
    stored: ["running", "reserve, pay, ship"],
    work: "pay again (attempt 2), undo pay@3, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: an open undo of a step that has ended after a failure": {
    effect: (tools) =>
      Effect.andThen(
        tools.compensated("reserve"),
        besideFailure(tools, tools.step("pay", { undo: true }, slowly, tools.stall))
      ),
    stored: ["running", "reserve, pay, ship, undo pay@2"],
    work: "undo pay@2 again (attempt 2), undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: one branch has ended beside a held failure, and one is open": {
    effect: (tools) => besideFailure(tools, tools.compensated("taxi", slowly), tools.compensated("hotel", tools.stall)),
    stored: ["running", "taxi, hotel, ship"],
    work: "hotel again, undo hotel, undo taxi",
    outcome: "failed: no carrier"
  },
  "Effect: half undone branches that stop after their compensations": {
    effect: (tools) => {
      const { activity, compensated, stall } = tools
      const book = (name: string, millis: number, undoRest?: InBody<void>): InBody<string> =>
        Effect.andThen(compensated(name, Effect.sleep(millis), undoRest), activity(`confirm ${name}`))
      return besideFailure(tools, book("taxi", 300), book("hotel", 600, stall), book("flight", 900))
    },
    stored: ["running", "taxi, hotel, flight, ship, undo flight, undo hotel"],
    work: "undo hotel again, undo taxi",
    outcome: "failed: no carrier"
  },
  "Effect: half of two compensations of one late result": {
    effect: (tools) => {
      const { activity, compensated, stall } = tools
      const pay = Workflow.withCompensation(compensated("pay", slowly, stall), () => Effect.ignore(activity("apology")))
      return Effect.andThen(compensated("reserve"), besideFailure(tools, pay))
    },
    stored: ["running", "reserve, pay, ship, apology, undo pay"],
    work: "undo pay again, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: half undone, with an aborted activity beside the failure": {
    effect: (tools) =>
      Effect.all([
        tools.compensated("reserve"),
        tools.compensated("pay", Effect.void, tools.stall),
        besideFailure(tools, tools.activity("quote", Effect.never))
      ]).pipe(Effect.as("shipped")),
    stored: ["running", "reserve, pay, quote, ship, undo pay"],
    work: "undo pay again, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: a half undone loop with a concurrency of two": {
    effect: ({ compensated, stall }) => {
      const pay = (item: string): InBody<string> =>
        compensated(
          `pay ${item}`,
          item === "b" ? slowly : item === "c" ? Effect.fail("declined") : Effect.void,
          item === "b" ? stall : Effect.void
        )
      return Effect.as(Effect.forEach(["a", "b", "c", "d"], pay, { concurrency: 2 }), "paid")
    },
    stored: ["running", "pay a, pay b, pay c, undo pay b"],
    work: "undo pay b again, undo pay a",
    outcome: "failed: declined"
  },
  "Effect: an open activity in a race that has failed": {
    effect: (tools) => failingRace(tools, tools.compensated("pay", tools.stall)),
    stored: ["running", "reserve, pay, ship"],
    work: "pay again, undo pay, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: an open compensation after a race that has failed": {
    effect: (tools) => failingRace(tools, tools.compensated("pay", slowly, tools.stall)),
    stored: ["running", "reserve, pay, ship, undo pay"],
    work: "undo pay again, undo reserve",
    outcome: "failed: no carrier"
  },
  "Effect: a call after its timeout, in a run that fails later": {
    effect: lateCall,
    script: { 2: startAndWait, 3: [go, refund] },
    stored: ["suspended", "reserve, mail"],
    work: "undo reserve",
    outcome: "failed: yes"
  },
  "Effect: a call after its timeout, half undone": {
    effect: lateCall,
    script: { 2: [...startAndWait, go], 3: [refund] },
    stored: ["suspended", "reserve, mail"],
    work: "undo reserve",
    outcome: "failed: yes"
  },
  "Effect: an open undo of the loser of a race, in a run that succeeds": {
    effect: ({ stall, step }) => Effect.race(step("bus", { undo: true }, slowly, stall), step("taxi", { undo: true })),
    stored: ["running", "bus, taxi, undo bus@2"],
    work: "undo bus@2 again (attempt 2)",
    outcome: `completed: "taxi@2"`
  },
  "Effect: an interrupt beside open branches": {
    effect: ({ activity, compensated, stall, step }) =>
      compensated("reserve").pipe(
        Effect.andThen(Effect.all([step("pay", { undo: true }, stall), awaited("never")], { concurrency: 2 })),
        Effect.andThen(activity("mail"))
      ),
    script: { 2: ["start", { untilWork: "pay" }, { action: "interrupt" }] },
    stored: ["running", "reserve, pay"],
    work: "pay again (attempt 2), undo pay@3, undo reserve",
    outcome: "failed: interrupted"
  },
  "Effect: an interrupt beside an open activity with a compensation": {
    effect: ({ activity, compensated, stall }) =>
      Effect.andThen(Effect.all([compensated("reserve"), compensated("pay", stall)]), activity("mail")),
    script: { 2: ["start", { untilWork: "pay" }, { action: "interrupt" }] },
    stored: ["running", "reserve, pay"],
    work: "pay again, undo pay, undo reserve",
    outcome: "failed: interrupted"
  },
  "Effect: a failure that the body has caught, beside a step with an undo": {
    effect: Effect.fnUntraced(function*(tools) {
      const { stall, step, wait } = tools
      const error = yield* Effect.flip(besideFailure(tools, step("pay", { undo: true }, slowly)))
      return `${error} ${yield* step("apology", {}, Effect.andThen(slowly, stall))} ${yield* wait("go")}`
    }),
    script: { 2: ["start"], 3: [go, { until: "paused" }, { action: "resume" }] },
    // Today's code pauses such a run at its end. A resume completes it, and undoes nothing.
    stored: ["running", "pay, ship, apology"],
    work: "apology again (attempt 2)",
    outcome: `completed: "no carrier apology@3 yes"`
  }
})
