/** A large backfill, across two changes of daylight saving time. */
// @effect-diagnostics asyncFunction:off
import { expect, it } from "@effect/vitest"
import { schedule, type Scheduled, workflow } from "../../src/promise.ts"
import { serveTest } from "../../src/testing.ts"

const now = "2030-01-04T12:00Z"
const key = (payload: Scheduled): string => payload.key

it("a backfill of 10 000 times starts each once", async () => {
  const seen: Array<string> = []
  const Hour = workflow("Hour", { key, run: (run, { due }) => run.step("note", () => void seen.push(due)) })
  const hourly = schedule("hourly", { workflow: Hour, cron: "0 * * * *", timeZone: "Europe/Zurich", overlap: "allow" })
  await using app = await serveTest({ workflows: [Hour], schedules: [hourly], now, strict: false })
  const from = Date.parse(now) - 9999 * 3_600_000
  expect(await app.schedules.backfill(hourly, { from })).toEqual({ added: 10_000, skipped: 0 })
  await app.skip("20 minutes")
  expect([seen.length, new Set(seen).size]).toEqual([10_000, 10_000])
  expect(await app.schedules.backfill(hourly, { from })).toEqual({ added: 0, skipped: 10_000 })
}, 600_000)
