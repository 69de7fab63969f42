/** Schedules as a program without Effect has them. */
// @effect-diagnostics asyncFunction:off
import { expect, it, vi } from "@effect/vitest"
import { z } from "zod"
import { actor, event, schedule, type Scheduled, workflow } from "../../src/promise.ts"
import { simulate } from "../../src/simulation.ts"
import { serveTest } from "../../src/testing.ts"

vi.setConfig({ testTimeout: 120_000 })

const now = "2030-01-04T12:00Z"
const key = (payload: Scheduled): string => payload.key

const billing = (sleep?: string) => {
  const days: Array<string> = []
  const Billing = workflow("Billing", {
    key,
    retention: "3 days",
    async run(run, { due }) {
      await run.step("bill", () => void days.push(due.slice(5, 10)))
      if (sleep !== undefined) await run.sleep("work", sleep)
    }
  })
  const Nightly = schedule("nightly", { workflow: Billing, cron: "30 0 * * *", timeZone: "Europe/Zurich" })
  return { days, Billing, Nightly, program: { workflows: [Billing], schedules: [Nightly] } }
}

it("each run has its local due time, and the name and that time as its key", async () => {
  const { Billing, days, Nightly, program } = billing()
  await using app = await serveTest({ ...program, now })
  await app.skip("2 days")
  expect(days).toEqual(["01-05", "01-06"])
  expect(await app.workflows.show(Billing, "nightly/2030-01-05T23:30:00Z")).toMatchObject({
    status: "completed",
    payload: { due: "2030-01-06T00:30:00+01:00" }
  })
  expect((await app.schedules.list()).items).toEqual([await app.schedules.show(Nightly)])
  expect(await app.schedules.show("nightly")).toMatchObject({
    workflow: "Billing",
    nextMillis: Date.parse("2030-01-06T23:30Z"),
    last: { key: "nightly/2030-01-05T23:30:00Z", status: "completed", cause: "schedule" }
  })
})

it("a backfill starts the times of a pause, skips those that retention has removed, and repeats them by force", async () => {
  const { days, program } = billing()
  await using app = await serveTest({ ...program, now })
  await app.skip("1 day")
  expect(await app.schedules.pause("nightly")).not.toHaveProperty("nextMillis")
  await app.skip("2 days")
  await app.schedules.resume("nightly")
  await app.skip("4 days")
  const first = { status: "completed", name: "Billing", untilMillis: Date.parse("2030-01-06") } as const
  await expect.poll(async () => (await app.skip(0), await app.workflows.list(first)).items, { timeout: 60_000 })
    .toEqual([])
  days.length = 0
  expect(await app.schedules.backfill("nightly", { from: "2030-01-03" })).toEqual({ added: 4, skipped: 5 })
  await app.skip("1 minute")
  expect(days.splice(0)).toEqual(["01-03", "01-04", "01-06", "01-07"])
  expect(await app.schedules.backfill("nightly", { from: "2030-01-03" })).toEqual({ added: 0, skipped: 9 })
  await app.schedules.backfill("nightly", { from: "2030-01-04", until: "2030-01-06", force: true })
  await app.skip("1 minute")
  expect(days).toEqual(["01-04", "01-05"])
})

it("triggers and forced runs wait for the last run, and cancel drops them", async () => {
  const { Billing, days, program } = billing("1 hour")
  await using app = await serveTest({ ...program, now })
  const { key } = await app.schedules.trigger("nightly")
  expect(key).toBe("nightly/2030-01-04T12:00:00Z/trigger")
  await app.schedules.trigger("nightly")
  await app.skip("30 minutes")
  expect(await app.workflows.show(Billing, key)).toMatchObject({ status: "suspended" })
  expect(await app.schedules.show("nightly")).toMatchObject({ waiting: 1 })
  expect(await app.schedules.cancel("nightly")).toMatchObject({ waiting: 0 })
  for (const force of [false, true]) {
    await app.skip("2 hours")
    days.length = 0
    await app.schedules.backfill("nightly", { from: "2030-01-03", force })
    await app.skip("50 minutes")
    expect(days).toEqual(["01-03"])
    await app.skip("30 minutes")
    expect(days).toEqual(["01-03", "01-04"])
  }
})

it("a deploy changes a schedule, and removes it", async () => {
  const { Billing, days, program } = billing()
  await using app = await serveTest({ ...program, now })
  await app.deploy({ ...program, schedules: [schedule("nightly", { workflow: Billing, every: "2d" })] })
  await app.skip("4 days")
  expect(days).toEqual(["01-06", "01-08"])
  await app.deploy({ workflows: [Billing] })
  await app.skip("4 days")
  expect([days.length, (await app.schedules.list()).items]).toEqual([2, []])
  await app.deploy(program)
  await app.skip("1 day")
  expect(days.slice(2)).toEqual(["01-13"])
})

it.each(
  [["all", ["01-05", "01-06", "01-07"]], ["latest", ["01-07"]], ["none", []]] as const
)(
  "the times of a hold are missed ones, so %s of them start at the release, without a report",
  async (missed, times) => {
    for (const overlap of ["wait", "allow"] as const) {
      const { Billing, days } = billing()
      const onTrouble = vi.fn()
      const schedules = [schedule("s", { workflow: Billing, cron: "@daily", missed, overlap })]
      await using app = await serveTest({ workflows: [Billing], schedules, onTrouble, now })
      await app.workflows.hold(Billing)
      await app.skip("3 days")
      await app.workflows.release(Billing)
      await app.skip("5 seconds")
      expect([days.toSorted(), onTrouble.mock.calls]).toEqual([times, []])
    }
  }
)

it.each(
  [{}, { overlap: "skip" }, { missed: "latest" }, { missed: "none" }] as const
)(
  "a schedule with %o is reported once when a run holds up two of its times, and again the next time",
  async (options) => {
    const Approved = event("Approved")
    const stuck = ["s/2030-01-04T13:00:00Z", "s/2030-01-04T18:00:00Z"]
    const Payout = workflow("Payout", {
      key,
      run: async (run, { key }) => void (stuck.includes(key) && await run.wait(Approved))
    })
    const ids: Array<string> = []
    await using app = await serveTest({
      workflows: [Payout],
      schedules: [schedule("s", { workflow: Payout, every: "1 hour", ...options })],
      onTrouble: ({ id, kind, title }) => void ids.push(`${kind}: ${title}: ${id}`),
      now
    })
    const reports = stuck.map((id) => `schedule: the schedule s is late: ${id}`)
    await app.skip("170 minutes")
    expect(ids).toEqual([])
    await app.skip("2 hours")
    expect(ids).toEqual(reports.slice(0, 1))
    await app.emit(Payout, stuck[0]!, Approved)
    await app.skip("4 hours")
    expect(ids).toEqual(reports)
  }
)

it("a schedule whose runs take too long is reported, although none takes two of its times", async () => {
  const { Billing } = billing("90 minutes")
  const onTrouble = vi.fn()
  const schedules = [schedule("s", { workflow: Billing, every: "1 hour" })]
  await using app = await serveTest({ workflows: [Billing], schedules, onTrouble, now })
  await app.skip("7 hours")
  expect(onTrouble).toHaveBeenCalledOnce()
})

it("a backfill takes local times and now, also after a rewording, and is not the last run", async () => {
  const { Billing, days, program } = billing()
  await using app = await serveTest({ ...program, now })
  await app.skip("1 day")
  const reworded = schedule("nightly", { workflow: Billing, cron: "30 0 * * SUN-SAT", timeZone: "Europe/Zurich" })
  await app.deploy({ ...program, schedules: [reworded] })
  expect(await app.schedules.backfill("nightly", { from: "2030-01-03 00:30", until: "now" }))
    .toEqual({ added: 2, skipped: 1 })
  await expect(app.schedules.backfill("nightly", { from: "2029-02-30 00:30" })).rejects.toThrow("is no date")
  await app.skip("1 minute")
  expect(days).toEqual(["01-05", "01-03", "01-04"])
  expect((await app.schedules.show("nightly")).last).toMatchObject({ key: "nightly/2030-01-04T23:30:00Z" })
})

it("a time zone may be an offset", async () => {
  const { Billing, days } = billing()
  const schedules = [schedule("s", { workflow: Billing, cron: "30 23 * * *", timeZone: "-01:00" })]
  await using app = await serveTest({ workflows: [Billing], schedules, now })
  await app.skip("1 day")
  expect([days, (await app.schedules.show("s")).last?.key]).toEqual([["01-04"], "s/2030-01-05T00:30:00Z"])
})

it("a payload passes the schema of its workflow, and keeps its types", async () => {
  const seen: Array<unknown> = []
  const Report = workflow("Report", {
    payload: z.object({ key: z.string(), due: z.string(), since: z.date(), pages: z.number().default(3) }),
    key,
    run: (run, { pages, since }) => run.step("note", () => void seen.push(since, pages))
  })
  const since = new Date(0)
  const schedules = [schedule("report", { workflow: Report, every: "1 day", payload: { since } })]
  await using app = await serveTest({ workflows: [Report], schedules, now })
  await app.skip("1 day")
  expect(seen).toEqual([since, 3])
  // @ts-expect-error: the workflow needs `since`
  const lacking = schedule("report", { workflow: Report, every: "1 day" })
  await expect(app.deploy({ workflows: [Report], schedules: [lacking] })).rejects.toThrow(/cannot start.*since/s)
})

it.each([
  [{}, "needs either cron"],
  [{ cron: "@daily", every: "1 day" }, "needs either cron"],
  [{ cron: "61 * * * *" }, `the schedule s is wrong: the cron expression "61 * * * *" is not valid`],
  [{ cron: "@daily", timeZone: "Mars" }, `the time zone "Mars" is unknown`],
  [{ cron: "@daily", tz: "UTC" }, `unknown field "tz": write timeZone`],
  [{ interval: "1 day" }, `unknown field "interval": write every`],
  [{ every: "1 day", timeZone: "UTC" }, "an interval follows no local time"],
  [{ every: 5 }, "at least 1000 ms"],
  [{ every: 1500 }, "write whole seconds"],
  [{ every: Infinity }, "up to ten years"],
  [{ every: "1 month" }, "no fixed length"],
  [{ every: "1h", missed: true }, `write one of "all", "latest", "none"`],
  [{ every: "1h", overlap: "buffer" }, `write one of "wait", "skip", "allow"`],
  [{ every: "1h", payload: () => ({}) }, "write an object without key and due"],
  [{ every: "1h", payload: { due: "" } }, "write an object without key and due"],
  [{ every: "1h", workflow: "Billing" }, "give the definition of the workflow"]
])("the options %o are refused", (options, message) => {
  expect(() => schedule("s", { workflow: billing().Billing, ...options } as never)).toThrow(message)
})

it("a program whose schedules do not fit is refused", async () => {
  const { Billing, Nightly } = billing()
  const run = async (): Promise<void> => {}
  const daily = (Other: object, payload = {}) => ({
    workflows: [Other as typeof Billing],
    schedules: [schedule("s", { workflow: Other as typeof Billing, every: "1 day", payload })]
  })
  const random = z.object({ key: z.string(), due: z.string(), id: z.number().default(Math.random) })
  const many = Array.from({ length: 5001 }, (_, at) => schedule(`s${at}`, { workflow: Billing, every: "1 day" }))
  await using app = await serveTest({ workflows: [Billing] })
  expect(() => schedule("a b", { workflow: Billing, every: "1h" })).toThrow("letters, digits")
  for (
    const [program, message] of [
      [{ schedules: [Nightly] }, "which the program lacks: add it to workflows"],
      [{ workflows: [Billing], schedules: [Nightly, billing().Nightly] }, "has the schedule nightly twice"],
      [{ workflows: [Billing], schedules: [Billing as never] }, "give what schedule has returned"],
      [{ workflows: [Billing], schedules: many }, "more than 5000 schedules"],
      [daily(workflow("W", { key: ({ due }: Scheduled) => due, run })), "its key must be the field key"],
      [daily(workflow("W", { key: ({ id }: { id: string }) => id, run })), "gets the strings key and due"],
      [daily(workflow("W", { payload: random, key, run })), "generates a default"],
      [daily(Billing, { text: "x".repeat(5000) }), "the limit is 4096"]
    ] as const
  ) await expect(app.deploy(program)).rejects.toThrow(message)
})

it("a wrong request of an operator is refused", async () => {
  const { Billing } = billing()
  const schedules = [schedule("s", { workflow: Billing, every: "1 minute" })]
  await using app = await serveTest({ workflows: [Billing], schedules, now })
  await expect(app.schedules.pause("other")).rejects.toMatchObject({ reason: "NotFound" })
  await expect(app.schedules.pause(undefined as never)).rejects.toMatchObject({ reason: "Invalid" })
  for (
    const [options, message] of [
      [undefined, "from undefined is no date"],
      [{ from: "2030-01-01", to: "2030-01-02" }, `unknown field "to": write until`],
      [{ from: "2030-01-01", force: "false" }, "write true or false"],
      [{ from: "2030-01-02", until: "2030-01-02" }, "until must be after from"],
      [{ from: "2031-01-01" }, "from is in the future"],
      [
        { from: "2029-01-01" },
        "more than 20000 times, which is the limit of one backfill: end it at 2029-01-14T21:20:00Z"
      ]
    ] as const
  ) await expect(app.schedules.backfill("s", options as never)).rejects.toThrow(message)
})

it("the handler of a timer reads when that was due, also after a hold", async () => {
  const Alarm = actor("Alarm", {
    initial: [] as Array<string | null>,
    calls: {
      async set(self): Promise<void> {
        self.state.push(self.due?.toISOString() ?? null)
        await self.timer(Alarm, "daily").cron("0 9 * * *").ring()
      },
      ring: (self): void => void self.state.push(self.due!.toISOString())
    }
  })
  await using app = await serveTest({ actors: [Alarm], now })
  await app.call(Alarm, "a").set()
  await app.workflows.holdAll()
  await app.skip("40 hours")
  await app.workflows.releaseAll()
  await app.skip(0)
  expect(await app.state(Alarm, "a")).toEqual([null, "2030-01-05T09:00:00.000Z"])
})

it("a simulation runs schedules", async () => {
  await simulate(() => {
    const { days, program } = billing()
    return { ...program, load: () => {}, eventually: () => new Set(days).size === 3 }
  }, { seeds: 1, duration: "3 seconds", skip: "3 days" })
})
