/** They run in real time, because the ids of workflows come from an asynchronous digest. */
import { world } from "@dkv/fixtures/Members"
import { Schedules } from "@dkv/hosting"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { DurableClock, Workflow } from "effect/workflow"
import * as Application from "./Application.ts"

const Bill = Workflow.make("Bill", {
  payload: { key: Schema.String, due: Schema.String },
  idempotencyKey: ({ key }) => key
})

const program = Layer.merge(
  Bill.toLayer(() => Effect.void),
  Schedules.layer("yearly", { workflow: Bill, cron: "0 0 1 1 *", timeZone: "Europe/Zurich" })
)

it.live("schedules are listed, paused, triggered and backfilled, also without a runner", () =>
  Effect.gen(function*() {
    const { dkvctl, exitCode, json, runner } = yield* Application.make
    const text = (...args: ReadonlyArray<string>) => Effect.map(dkvctl("schedules", ...args), ({ text }) => text)
    yield* (yield* runner(program)).stop
    assert.match(yield* text("list"), /^yearly\tBill\t0 0 1 1 \* Europe\/Zurich\t\t\t\d{4}-12-31T23:00:00.000Z\t0\n$/)
    assert.strictEqual(yield* text("pause", "yearly"), "OK\n")
    assert.match(yield* text("trigger", "yearly"), /^Bill\tyearly\/.*\/trigger\n$/)
    assert.match(yield* text("show", "yearly"), /\tpaused\t1\n$/)
    assert.strictEqual((yield* json("schedules", "cancel", "yearly")).waiting, 0)
    const backfill = ["backfill", "yearly", "--from", "2020-06-01", "--until", "2023-06-01"]
    assert.strictEqual(yield* text(...backfill), "3 added, 0 skipped\n")
    yield* runner(program)
    yield* Application.until(text("list"), (line) => line.endsWith("\t\t\tpaused\t0\n"))
    assert.strictEqual(yield* text(...backfill), "0 added, 3 skipped\n")
    assert.deepStrictEqual(yield* json("schedules", ...backfill, "--force"), { added: 3, skipped: 0 })
    assert.isNumber((yield* json("schedules", "resume", "yearly")).nextMillis)
    assert.strictEqual(yield* exitCode("schedules", "pause", "daily"), 3)
    assert.strictEqual(yield* exitCode("schedules", "backfill", "yearly"), 2)
    assert.strictEqual(yield* exitCode("schedules", "backfill", "yearly", "--from", "yesterday"), 2)
  }).pipe(Effect.provide(world)), 120_000)

it.live("status --check fails while a schedule is late, and names its run", () =>
  Effect.gen(function*() {
    const { dkvctl, exitCode, runner } = yield* Application.make
    yield* runner(Layer.merge(
      Bill.toLayer(() => DurableClock.sleep({ name: "work", duration: "1 day" })),
      Schedules.layer("often", { workflow: Bill, every: "1 second" })
    ))
    const { text } = yield* Application.until(
      dkvctl("status", "-w", "json"),
      ({ text }) => text.includes("ScheduleLate")
    )
    assert.match(text, /The schedule often is late.*its last run, Bill/s)
    assert.strictEqual(yield* exitCode("status", "--check"), 1)
    yield* dkvctl("schedules", "pause", "often")
    assert.notInclude((yield* dkvctl("status", "-w", "json")).text, "ScheduleLate")
  }).pipe(Effect.provide(world)), 120_000)
