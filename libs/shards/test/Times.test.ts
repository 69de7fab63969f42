// @effect-diagnostics globalDate:off
import { expect, it } from "@effect/vitest"
import { Cron, DateTime, Result } from "effect"
import * as Dates from "../src/base/time/Dates.ts"
import { millisOf } from "../src/base/time/Durations.ts"
import * as CronExpressions from "../src/base/time/CronExpressions.ts"

const day = 86_400_000
const now = Date.UTC(2030, 0, 1)

/** Its fields are inherited, like the getters of Temporal. */
const inherited = (fields: object): object => Object.create(fields)

const expectReading = (result: Result.Result<number, Error>, expected: number | string): void =>
  expect(Result.getOrElse(result, String)).toEqual(
    typeof expected === "string" ? expect.stringContaining(expected) : expected
  )

it.each<[unknown, number | string]>([
  ["2w", 14 * day],
  ["1.5 weeks", 10.5 * day],
  ["24 hrs", day],
  ["P1DT1M", day + 60_000],
  ["Infinity\r", Infinity],
  ["0", 0],
  [{ seconds: 1, milliseconds: "5" }, 1005],
  [{ days: 1, price: 5 }, `"price" is none of`],
  [{ days: " " }, "days are no number"],
  [{ hours: true }, "hours are no number"],
  [{ days: " 2 ", hours: false }, 2 * day],
  ["6M", "months or minutes"],
  [inherited({ months: 0, days: 2 }), 2 * day],
  [inherited({ months: 1, days: 0 }), "no fixed length"],
  ["P1M", "no fixed length"],
  ["1 year", "no fixed length"],
  ["30", `"30" is no time: it has no unit`],
  [{ days: 1, hour: 2 }, `"hour" is none of`],
  [{ days: NaN }, "days are no number"],
  [{ days: undefined }, "no unit with a number"],
  [new Date(now), "it is a date"],
  [null, "null is no time"],
  [-1, "at least 0 ms"]
])(
  "the time %j is read as meant, or refused",
  (input, expected) => expectReading(millisOf("it", input as never), expected)
)

it.each<[unknown, number | string]>([
  ["2030-01-01", now],
  ["2030-01-01T01:00+01:00[Europe/Berlin]", now],
  ["2030-01-01 01:00:00.000+0100", now],
  [now, now],
  [0, 0],
  [inherited({ epochMilliseconds: now }), now],
  [DateTime.makeUnsafe(now), now],
  [{ toDate: () => new Date(now) }, now],
  [{ year: 2030, month: 13 }, "no date"],
  [5000, "before 2001"],
  [now / 1000, "Multiply seconds"],
  [20300301090000, "after 2286"],
  ["2030-01-01T00:00", "with its zone"],
  ["2030-01-01T25:00Z", "no date"],
  ["2030-02-29T09:00Z", "a day that exists"],
  ["3/1/2030", "year first"],
  ["Tue, 01 Jan 2030 00:00:00 GMT", "year first"],
  ["01.03.2030", "year first"],
  ["tomorrow 9", "no date"],
  [{ hour: 9 }, "no date"],
  [null, "no date"]
])(
  "the date %j is read as meant, or refused",
  (input, expected) => expectReading(Dates.millisOf("it", input, now), expected)
)

it.each([
  ["@Daily", "0 0 * * *"],
  ["0 9 * * Monday, Thurs", "0 9 * * 1,4"],
  ["0 9 * * SAT-SUN", "0 9 * * 0,6"],
  ["0 0 9 ? November-Feb MON", "0 9 * 1,2,11,12 1"]
])("the schedule %s is stored in a form that Cron parses", (given, plain) => {
  expect(Cron.equals(Cron.parseUnsafe(...CronExpressions.read(given, "UTC", now)), Cron.parseUnsafe(plain, "UTC")))
    .toBe(true)
})

it.each([
  ["@reboot", "write minute"],
  ["0 9 L * *", `"L" is no day. L, W`],
  ["*/90 * * * *", `"*/90" is no minute`],
  ["0 9-5 * * *", `"9-5" is no hour`],
  ["0 9 * * ? *", `"?" is no month`],
  ["0 0 9 ? * 2", "schedulers with"],
  ["0 0 30 2 *", "none of its months"]
])("the schedule %s is refused", (given, why) => {
  expect(() => CronExpressions.read(given, "UTC", now)).toThrow(`"${given}" is not valid: ${why}`)
})

it("when the clocks change, */15 keeps its pace, and a daily time comes once", () => {
  const next = (text: string, after: number): number => CronExpressions.next([text, "Europe/Berlin"], after)
  for (const night of [Date.UTC(2030, 2, 31), Date.UTC(2030, 9, 27)]) {
    for (let at = night; at < night + day / 8; at += 900_000) expect(next("*/15 * * * *", at)).toBe(at + 900_000)
  }
  expect(next("30 2 * * *", Date.UTC(2030, 9, 27, 0, 30))).toBe(Date.UTC(2030, 9, 28, 1, 30))
  expect(next("30 2 * * *", Date.UTC(2030, 2, 31))).toBe(Date.UTC(2030, 2, 31, 1, 30))
})

it.each([["BST", "Asia/Dhaka"], ["ART", "Africa/Cairo"], ["Etc/GMT+1", `the offset "-01:00"`]])(
  "the time zone %s is refused",
  (zone, name) => {
    expect(() => CronExpressions.read("@daily", zone, now)).toThrow(name)
  }
)

it.each([
  ["0 6 * * 1-5", "0 6 * * MON-FRI", true],
  ["@daily", "0 0 0 * 1-12 *", true],
  ["0,30 * * * 7", "*/30 0-23 1-31 * SUN", false],
  ["0,30 * * * 7", "*/30 0-23 * * SUN", true],
  ["0 0 */2 * MON", "0 0 1-31/2 * MON", false],
  ["0 0 1 * */2", "0 0 1 * 0,2,4,6", false],
  ["0 6 * * 1-5", "0 7 * * 1-5", false]
])("that %s has the times of %s is %s", (one, other, isSame) => {
  const meaningOf = (text: string, zone: string): string =>
    CronExpressions.meaningOf(CronExpressions.read(text, zone, now))
  expect(meaningOf(one, "UTC") === meaningOf(other, "Etc/UTC")).toBe(isSame)
  expect(meaningOf(one, "UTC")).not.toBe(meaningOf(one, "+01:00"))
})

it("a stored timer goes on in a zone that is refused", () => {
  expect(CronExpressions.next(["0 0 * * *", "Etc/GMT+1"], 0)).toBe(3_600_000)
})
