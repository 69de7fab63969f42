/** The flags `--to` and `--to-revision` of `dkv restore`. A wrong guess would lose writes, so a doubtful time is refused. */
import { TimeText } from "@dkv/member/internal/start"
import { DateTime, Option, Result } from "effect"

export interface Flags {
  readonly to: string | undefined
  readonly toRevision: string | undefined
}

/** Without either, it is the end of the backup. */
export interface Target {
  /** In milliseconds since 1970. */
  readonly at?: number
  readonly revision?: number
}

export const of = ({ to, toRevision }: Flags, now: number): Result.Result<Target, string> => {
  if (to !== undefined && toRevision !== undefined) {
    return Result.fail("--to contradicts --to-revision: drop one of them")
  }
  if (to !== undefined) return Result.map(timeOf(to.trim(), now), (at) => ({ at }))
  if (toRevision === undefined) return Result.succeed({})
  const revision = Number(toRevision)
  return /^[1-9]\d*$/.test(toRevision) && Number.isSafeInteger(revision)
    ? Result.succeed({ revision })
    : Result.fail(`--to-revision "${toRevision}" is no revision: write a whole number from 1 up`)
}

const moment = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i

const timeOf = (text: string, now: number): Result.Result<number, string> => {
  const wrong = (why: string) => Result.fail(`--to "${text}" ${why}`)
  const ago = TimeText.parse(text.replace(/\s+ago$/i, ""))
  if (ago?.hasUnit === true) return Result.succeed(now - ago.millis)
  const [, day, time, zone] = moment.exec(text) ?? []
  if (day === undefined) {
    return wrong(`is no time: write a day with its time and zone, such as ${isoOf(now)}, or an age, such as 10m`)
  }
  if (zone === undefined) return wrong("has no time zone: add Z for UTC, or an offset such as +01:00")
  // PostgreSQL leaves out the minutes of an offset, as in +00.
  const offset = /UTC|Z/i.test(zone) ? "Z" : `${zone.slice(0, 3)}:${zone.length > 3 ? zone.slice(-2) : "00"}`
  const at = millisOf(`${day}T${time}${offset}`)
  const midnight = millisOf(`${day}T00:00Z`)
  // The 30th of February would become a day in March.
  if (at === undefined || midnight === undefined || !isoOf(midnight).startsWith(day)) return wrong("does not exist")
  return at <= now
    ? Result.succeed(at)
    : wrong(`is in the future, because it is ${isoOf(now)} now: check its zone, or leave it out to restore all writes`)
}

const millisOf = (text: string): number | undefined =>
  Option.getOrUndefined(Option.map(DateTime.make(text), DateTime.toEpochMillis))

export const isoOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))
