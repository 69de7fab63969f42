/** Which runs a list, a count or an action covers. */
import { TimeText } from "@dkv/protocol"
import { Clock, DateTime, Effect, Result } from "effect"
import { type Status, statuses } from "@dkv/workflows/journal/Format"
import { AdminError } from "../AdminError.ts"
import * as Labels from "@dkv/workflows/journal/Labels"
import { record } from "@dkv/shards/base/OptionChecks"

export interface Filter {
  readonly name?: string | undefined
  readonly status?: Status | undefined
  /** Runs that have one of these. A run that changes from one to another is still listed once. */
  readonly statuses?: ReadonlyArray<Status> | undefined
  /** Runs that have one of these execution ids. The other fields decide how many runs are read to find them. */
  readonly ids?: ReadonlyArray<string> | undefined
  /** Runs that have all these labels. */
  readonly labels?: Readonly<Record<string, string | number | boolean>> | undefined
  /** Runs that wait for the limit with this key. */
  readonly waitsFor?: string | undefined
  /** With true, only runs with a step that has failed at least three times, and is still tried. */
  readonly failing?: boolean | undefined
  /** Runs that have started at or after this time, in milliseconds since 1970. */
  readonly sinceMillis?: number | undefined
  /** Runs that have started before this time. */
  readonly untilMillis?: number | undefined
}

/** A filter whose times are strings: an age such as `1h`, or a date of ISO 8601. A date without a zone is in UTC, as in the lists. */
export interface TextFilter extends Pick<Filter, "name" | "status" | "statuses" | "ids" | "waitsFor" | "failing"> {
  /** Each is `NAME=VALUE`. */
  readonly label?: ReadonlyArray<string> | undefined
  readonly since?: string | undefined
  readonly until?: string | undefined
}

export const filterOf = Effect.fnUntraced(
  function*(
    { failing, ids, label = [], name, since, status, statuses, until, waitsFor }: TextFilter
  ): Effect.fn.Return<Filter, AdminError> {
    const labels = Object.fromEntries(label.map((text) => [text.split("=", 1)[0]!, text.slice(text.indexOf("=") + 1)]))
    if (label.some((text) => !text.includes("=")) || Object.keys(labels).length < label.length) {
      return yield* invalid(`write each label once, as NAME=VALUE, and not "${label.join(", ")}"`)
    }
    return {
      name,
      status,
      statuses,
      ids,
      labels,
      waitsFor,
      failing,
      sinceMillis: yield* millisOf("since", since),
      untilMillis: yield* millisOf("until", until)
    }
  }
)

/** A program without types can give anything, and must not get an empty list for it. */
export const check = (
  { failing = false, ids = [], labels = {}, sinceMillis = 0, status, statuses: several = [], untilMillis = 0 }: Filter
): Effect.Effect<void, AdminError> => {
  const given = Result.try(() => Labels.editsOf({}, record("labels", labels)))
  if (Result.isFailure(given)) return invalid((given.failure as Error).message)
  const { edits, mistake } = given.success
  if (mistake !== undefined) return invalid(mistake)
  // Without this, a variable that is not set would select the runs of all customers.
  const empty = Object.keys(labels).find((name) => edits[name] === undefined)
  if (empty !== undefined) {
    return invalid(`the label ${empty} of the filter has no value: give one, or leave the label out`)
  }
  if (typeof failing !== "boolean") return invalid("failing must be true or false")
  if (!Array.isArray(several) || !Array.isArray(ids)) return invalid("statuses and ids must be lists")
  const wrong = [status, ...several].find((one) => one !== undefined && !statuses.includes(one))
  if (wrong !== undefined) return invalid(`${wrong} is no status: give one of ${statuses.join(", ")}`)
  return Number.isNaN(Number(sinceMillis)) || Number.isNaN(Number(untilMillis))
    ? invalid("sinceMillis and untilMillis must be milliseconds since 1970")
    : Effect.void
}

export const hasStatus = (filter: Filter, status: Status): boolean =>
  status === (filter.status ?? status) && filter.statuses?.includes(status) !== false

export const labelsOf = ({ failing, labels = {}, waitsFor }: Filter): Array<readonly [name: string, value: string]> =>
  Object.entries({
    ...failing === true && { [Labels.failing]: "" },
    ...labels,
    ...waitsFor !== undefined && { [Labels.limit]: waitsFor }
  }).map((
    [name, value]
  ) => [name, String(value)])

const datePattern = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?)(Z|[+-]\d\d:\d\d)?)?$/

const millisOf = (field: string, text: string | undefined): Effect.Effect<number | undefined, AdminError> => {
  if (text === undefined) return Effect.undefined
  const age = TimeText.parse(text)
  if (age?.hasUnit === true) return Effect.map(Clock.currentTimeMillis, (now) => now - age.millis)
  const [, day = "", time = "00:00", zone = "Z"] = datePattern.exec(text) ?? []
  const millis = Date.parse(`${day}T${time}${zone}`)
  // `Date` takes February 30 for a day in March.
  return Number.isNaN(millis) || DateTime.formatIsoDateUtc(DateTime.makeUnsafe(Date.parse(day))) !== day
    ? invalid(`${field} must be an age such as 1h, or a date such as 2026-03-01 or 2026-03-01T14:30Z, not "${text}"`)
    : Effect.succeed(millis)
}

const invalid = (message: string): Effect.Effect<never, AdminError> => Effect.fail(AdminError.of("Invalid", message))
