/** Effect's schedules in a body, whose timers depend on the time and on chance. */
import { Clock, Cron, Effect, Random, Schedule, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { expect, it } from "vitest"
import { Workflows } from "../../src/index.ts"
import { open } from "./Programs.ts"

const hour = 3_600_000
const begin = Date.UTC(2030, 0, 1)

const Flow = Workflow.make("Flow", {
  payload: { id: Schema.String },
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

type Note = Effect.Effect<number, never, Effect.Services<ReturnType<typeof Workflows.sleep>>>
type Code = (note: Note) => Effect.Effect<unknown, unknown, Effect.Services<Note>>

/** `hours` has the times of the step that `code` gets. Each wait leads to a replay. */
const started = async (code: Code) => {
  const hours: Array<number> = []
  const work = Effect.map(Clock.currentTimeMillis, (now) => hours.push((now - begin) / hour))
  const programOf = (code: Code) => ({
    workflows: [{
      effect: Flow,
      layer: Flow.toLayer(() =>
        Effect.asVoid(Effect.orDie(code(Workflows.step("note", work, { success: Schema.Int }))))
      ),
      events: []
    }]
  })
  const app = await open({ ...programOf(code), now: begin, workflowCacheBytes: 0 })
  await app.start(Flow, { id: "a" })
  return { app, hours }
}

it("a step with a cron schedule runs on each day", async () => {
  const { app, hours } = await started((note) =>
    Effect.repeat(note, Schedule.cron(Cron.parseUnsafe("0 9 * * *", "UTC")))
  )
  await app.skip("3 days")
  expect(hours.map(Math.round)).toEqual([0, 9, 33, 57])
})

it("a deploy that adds a line of the log does not change a schedule", async () => {
  let hasLine = false
  const { app, hours } = await started((note) =>
    Effect.repeat(
      Effect.tap(note, () => hasLine ? Effect.log("done") : Effect.void),
      Schedule.cron(Cron.parseUnsafe("0 9 * * *", "UTC"))
    )
  )
  await app.skip("1 day")
  hasLine = true
  await app.skip("2 days")
  expect(hours.map(Math.round)).toEqual([0, 9, 33, 57])
})

it("a pause with jitter does not begin again in a replay", async () => {
  const { app, hours } = await started((note) => Effect.repeat(note, Schedule.jittered(Schedule.spaced("10 hours"))))
  await app.skip("37 hours")
  const pauses = hours.slice(1, 4).map((at, before) => at - hours[before]!)
  expect(pauses.filter((pause) => pause > 7.9 && pause < 12.1)).toHaveLength(3)
  expect(new Set(pauses).size).toBe(3)
})

it.for(["45 seconds", "13 minutes"] as const)(
  "a poll every %s that has lost a race loses it in a replay",
  async (pause) => {
    const winners: Array<string> = []
    const { app } = await started(Effect.fnUntraced(function*(note) {
      const poll = Effect.repeat(note, Schedule.upTo(Schedule.spaced(pause), { duration: "1 hour" }))
      const winner = yield* Effect.race(
        Effect.as(poll, "poll"),
        Effect.as(Workflows.sleep("answer", "4 minutes"), "answer")
      )
      yield* Workflows.sleep("later", "3 hours")
      winners.push(winner)
    }))
    await app.execute(Flow, { id: "a" })
    expect(winners).toEqual(["answer", "answer"])
  }
)

it("two schedules side by side keep their own pauses", async () => {
  const { app, hours } = await started((note) => {
    const pause = (from: number) =>
      Effect.flatMap(Random.nextInt, (int) => Effect.sleep(from * hour + Math.abs(int % 60_000)))
    // A body with nothing but timers in its branches stays in memory.
    const away = Workflows.sleep("away", "20 hours")
    return Effect.all([Effect.andThen(pause(5), note), Effect.andThen(pause(10), note), away], { concurrency: 3 })
  })
  await app.skip("1 day")
  expect(hours.map(Math.round)).toEqual([5, 10])
})

it("a sleep until a date, after a line in the log, ends at that date although it is replayed", async () => {
  const code: Code = (note) =>
    Effect.log("waiting").pipe(
      Effect.andThen(Clock.currentTimeMillis),
      Effect.flatMap((now) => Effect.sleep(begin + 10 * hour - now)),
      Effect.andThen(note)
    )
  const { app, hours } = await started(code)
  await app.skip("6 hours")
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await app.skip("1 day")
  expect(hours.map(Math.round)).toEqual([10])
})

it("a replay has the time of the first pass, however often it reads that", async () => {
  const seen: Array<Array<number>> = []
  const { app } = await started(() =>
    Clock.clockWith((clock) => {
      seen.push(
        Array.from({ length: seen.length + 1 }, () => Math.round((clock.currentTimeMillisUnsafe() - begin) / hour))
      )
      return Effect.sleep(10 * hour)
    })
  )
  await app.skip("1 day")
  expect(seen).toEqual([[0], [0, 0], [0, 0, 0]])
})

it("a step has the real random numbers, and so its UUIDs are those of the system", async () => {
  let isReal = false
  const real = Effect.runSync(Effect.service(Random.Random))
  const look = Effect.map(Effect.service(Random.Random), (random) => void (isReal = random === real))
  await (await started(() => Workflows.step("look", look))).app.execute(Flow, { id: "a" })
  expect(isReal).toBe(true)
})

it("a timer whose length differs in a replay blocks its run", async () => {
  let hours = 0
  const { app } = await started(() => Effect.sleep(++hours * hour))
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is blocked: .*timer of 3600000 ms/)
})
