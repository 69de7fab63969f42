/** Effect's operators in a body: held failures, late results, races, schedules, and finalizers within activities. */
import { Workflows } from "@dkv/hosting"
import { Effect, Schedule, Schema } from "effect"
import { DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { Diary } from "../Actors.ts"
import { deferred, type EffectBody, type InBody, Parcel } from "../Parcel.ts"
import { go, type Scenarios, startAndWait } from "../Scenario.ts"

const awaited = (name: string): InBody<string> => DurableDeferred.await(deferred(name))

const raceAll = (name: string, ...effects: [InBody<string>, ...Array<InBody<string>>]): InBody<string> =>
  DurableDeferred.raceAll({ name, success: Schema.String, error: Schema.String, effects })

/** An activity that holds a lock while it waits. */
const hold: EffectBody = ({ activity, compensated, stall }) =>
  Effect.andThen(
    compensated("reserve"),
    activity(
      "hold",
      Effect.acquireUseRelease(
        activity("lock"),
        () => awaited("go"),
        () => Effect.ignore(Effect.andThen(activity("log"), activity("unlock", stall)))
      )
    )
  )

const parcels: Scenarios = {
  "Effect: a held failure": {
    effect: ({ activity, compensated, stall }) =>
      Effect.andThen(
        Effect.all([compensated("pay", stall), activity("ship", Effect.fail("no carrier"))], { concurrency: 2 }),
        activity("mail")
      ),
    stored: ["running", "pay, ship"],
    work: "pay again, undo pay",
    outcome: "failed: no carrier"
  },
  "Effect: branches that each fail after a compensation": {
    effect: ({ compensated }) => {
      const book = (name: string, millis: number): InBody<never> =>
        Effect.andThen(compensated(name, Effect.sleep(millis), awaited("go")), Effect.fail(`no ${name}`))
      return Effect.as(Effect.all([book("taxi", 1), book("hotel", 300)], { concurrency: 2 }), "booked")
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "taxi, hotel, undo taxi"],
    work: "undo taxi again, undo hotel",
    outcome: "failed: no taxi"
  },
  "Effect: a call that succeeds late": {
    effect: ({ activity, id }) => {
      const diary = Diary.effect.call(id)
      const refund = Effect.andThen(awaited("go"), diary.note("refunded"))
      const pay = Workflow.withCompensation(Effect.orDie(diary.noteLate("paid")), () => Effect.ignore(refund))
      return Effect.all([pay, activity("ship", Effect.fail("no carrier"))], { concurrency: 2 }).pipe(
        Effect.tapError(() => activity("mail", Effect.sleep(1000))),
        Effect.as("shipped")
      )
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "ship, mail"],
    work: "",
    outcome: "failed: no carrier"
  },
  "Effect: an interrupt of an activity that holds a lock": {
    effect: hold,
    script: { 2: startAndWait, 3: [{ action: "interrupt" }] },
    stored: ["suspended", "reserve, hold, lock"],
    work: "hold again, log, unlock, undo reserve",
    outcome: "failed: interrupted"
  },
  "Effect: half the finalizer of an activity": {
    effect: hold,
    script: { 2: [...startAndWait, { action: "interrupt" }] },
    stored: ["running", "reserve, hold, lock, hold again, log, unlock"],
    work: "hold again, unlock again, undo reserve",
    outcome: "failed: interrupted"
  },
  "Effect: a sleep within an activity": {
    effect: ({ activity }) => activity("cool", DurableClock.sleep({ name: "pause", duration: "1 hour" })),
    stored: ["suspended", "cool"],
    work: "cool again",
    outcome: `completed: "cool@3"`
  },
  "Effect: races in a loop": {
    effect: Effect.fnUntraced(function*({ step }) {
      const first = yield* raceAll("first", step("poll"), awaited("never"))
      const second = yield* raceAll("second", Effect.andThen(awaited("go"), step("poll")), awaited("never"))
      return `${first} ${second}`
    }),
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "poll"],
    work: "poll",
    outcome: `completed: "poll@2 poll@3"`
  },
  "Effect: an event that has lost a race stays for the next round": {
    effect: Effect.fnUntraced(function*({ id, round, wait }) {
      if (round === 2) return yield* wait("sent")
      yield* raceAll("news", wait("paid"), wait("sent"))
      yield* wait("go")
      return yield* Workflows.continueWith(Parcel, { id, round: 2 })
    }),
    script: { 2: [{ emit: "paid", value: "first" }, { emit: "sent", value: "kept" }, "start"], 3: [go] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "kept"`
  },
  "Effect: a schedule that reads the time and random numbers": {
    effect: ({ deploy, step }) =>
      Effect.repeat(step("poll"), {
        schedule: Schedule.jittered(Schedule.cron("0 1 * * *", "UTC")),
        until: (result) => result === `poll@3` && deploy === 3
      }).pipe(Effect.orDie),
    stored: ["suspended", "poll"],
    work: "poll",
    outcome: `completed: "poll@3"`
  },
  "Effect: a timer with readings that has lost": {
    effect: Effect.fnUntraced(function*({ step, wait }) {
      const poll = Effect.as(
        Effect.repeat(step("poll"), Schedule.upTo(Schedule.spaced("20 minutes"), { duration: "30 minutes" })),
        "gave up"
      )
      return `${yield* Effect.race(poll, wait("approved"))} ${yield* wait("go")}`
    }),
    script: { 2: [...startAndWait, { emit: "approved", value: "approved" }], 3: [go] },
    stored: ["suspended", "poll"],
    work: "",
    outcome: `completed: "approved yes"`
  },
  "Effect: a compensation behind a promise": {
    effect: ({ activity, deploy }) => {
      const audited = Effect.tap(
        activity("pay"),
        // Deploy 3 has removed the promise, as the changelog asks.
        deploy === 3 ? Effect.void : Effect.promise(() => new Promise((done) => setTimeout(done, 1)))
      )
      const pay = Workflow.withCompensation(audited, () => Effect.ignore(activity("refund")))
      return Effect.as(Effect.all([pay, Effect.flatMap(awaited("go"), Effect.fail)], { concurrency: 2 }), "paid")
    },
    script: { 2: startAndWait, 3: [go] },
    stored: ["suspended", "pay"],
    work: "refund",
    outcome: "failed: yes"
  }
}

export const effectOperators: Scenarios = Object.fromEntries(
  Object.entries(parcels).map(([id, scenario]) => [id, { workflow: "Parcel", ...scenario }])
)
