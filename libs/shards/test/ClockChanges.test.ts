// @effect-diagnostics globalDate:off
/** The times of cron expressions around changes of the clocks, compared with a walk through each minute. */
import { describe, expect, it } from "@effect/vitest"
import * as CronExpressions from "../src/base/time/CronExpressions.ts"

const minute = 60_000
const hour = 60 * minute
const day = 24 * hour

interface Change {
  readonly zone: string
  readonly at: string
  /** The offsets, in hours. */
  readonly from: number
  readonly to: number
}

const changes: ReadonlyArray<Change> = [
  { zone: "Europe/Berlin", at: "2024-03-31T01:00Z", from: 1, to: 2 },
  { zone: "Europe/Berlin", at: "2024-10-27T01:00Z", from: 2, to: 1 },
  { zone: "America/Santiago", at: "2024-09-08T04:00Z", from: -4, to: -3 },
  { zone: "America/Santiago", at: "2024-04-07T03:00Z", from: -3, to: -4 },
  { zone: "Australia/Lord_Howe", at: "2024-10-05T15:30Z", from: 10.5, to: 11 },
  { zone: "Australia/Lord_Howe", at: "2024-04-06T15:00Z", from: 11, to: 10.5 },
  { zone: "Antarctica/Troll", at: "2024-03-31T01:00Z", from: 0, to: 2 },
  { zone: "Antarctica/Troll", at: "2024-10-27T01:00Z", from: 2, to: 0 }
]

const allHours = Array.from({ length: 24 }, (_, at) => at)

const schedules: ReadonlyArray<{ readonly minutes: Array<number>; readonly hours: Array<number> }> = [
  { minutes: [0], hours: [0] },
  { minutes: [20, 40], hours: [2] },
  { minutes: [0, 45], hours: [1, 2, 3, 23] },
  { minutes: [10, 30], hours: allHours }
]

/** The due times from two days before a change to two days after it. */
const walk = ({ at, from, to }: Change, { hours, minutes }: typeof schedules[number]): Array<number> => {
  const change = Date.parse(at)
  const times = new Set<number>()
  for (let shown = change - 2 * day; shown < change + 2 * day; shown += minute) {
    const date = new Date(shown)
    if (!hours.includes(date.getUTCHours()) || !minutes.includes(date.getUTCMinutes())) continue
    const before = shown - from * hour
    const after = shown - to * hour
    if (before < change || after < change) times.add(before)
    if (after >= change && (before >= change || hours === allHours)) times.add(after)
  }
  return [...times].sort((one, other) => one - other)
}

describe.each(changes)("in $zone at $at", (change) => {
  it.each(schedules)("no time of $minutes $hours is lost or doubled, from wherever it is asked for", (schedule) => {
    const next = CronExpressions.nextOf([`${schedule.minutes} ${schedule.hours} * * *`, change.zone])
    const times = walk(change, schedule)
    const at = Date.parse(change.at)
    const moments = Array.from({ length: 49 }, (_, index) => at + (index - 24) * 10 * minute)
    const asked = [at - day, ...moments, ...moments.map((time) => time - 1)]
    expect(asked.map(next)).toEqual(asked.map((after) => times.find((time) => time > after)))
  })
})

it.each([
  ["30 2 27 10 *", "2024-01-01T00:00Z", "2024-10-27T00:30Z"],
  ["30 2 31 3 *", "2023-07-01T00:00Z", "2024-03-31T01:30Z"],
  ["0 9 1 12 *", "2024-03-31T01:00Z", "2024-12-01T08:00Z"],
  ["0 9 1 7 *", "2024-10-27T00:30Z", "2025-07-01T07:00Z"]
])("%s in Berlin, asked at %s, has the offset of its own day", (expression, after, time) => {
  expect(CronExpressions.next([expression, "Europe/Berlin"], Date.parse(after))).toBe(Date.parse(time))
})
