/** Pauses, resumes, triggers and backfills schedules. Each action is one commit, and needs no runner. */
import { Clock, Effect, Result } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { mistyped } from "@dkv/shards/base/OptionChecks"
import * as Dates from "@dkv/shards/base/time/Dates"
import { shown } from "@dkv/shards/base/ValueText"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import { triggerKeyOf } from "../../schedules/Definition.ts"
import * as Progress from "../../schedules/Progress.ts"
import * as StoredSchedules from "../../schedules/StoredSchedules.ts"
import * as Timing from "../../schedules/Timing.ts"
import { AdminError } from "../AdminError.ts"
import { attempt, type Failure } from "../Application.ts"
import { type Operator, withIds } from "../runs/RunRepairs.ts"
import { find, late, type Schedule, viewOf } from "./ScheduleQueries.ts"

export interface Backfill {
  /** The first time that counts, such as `"2030-01-01"` or `"2030-01-01 02:30"`. Without an offset, it is in the zone of the schedule. */
  readonly from: Date | number | string
  /** The first time that does not count any more. Default `"now"`. */
  readonly until?: Date | number | string | undefined
  /** Also starts the times that have run. Default false. */
  readonly force?: boolean | undefined
}

export interface Backfilled {
  /** The times that will start. */
  readonly added: number
  /** The times that have run, or wait already. */
  readonly skipped: number
}

export interface Triggered {
  readonly workflow: string
  /** That of the run, which exists once the schedule has started it. */
  readonly key: string
}

export const pause = (operator: Operator, name: string): Effect.Effect<Schedule, Failure> =>
  control(operator, name, Progress.pause)

export const resume = (operator: Operator, name: string): Effect.Effect<Schedule, Failure> =>
  control(operator, name, Progress.resume)

export const cancel = (operator: Operator, name: string): Effect.Effect<Schedule, Failure> =>
  control(operator, name, Progress.cancel)

/** Counts the schedules that are late. The timer of one that a wrong clock has silenced is far ahead, so this wakes it for its report. */
export const checkAll = Effect.fnUntraced(function*(operator: Operator): Effect.fn.Return<number, Failure> {
  const all = yield* late(operator)
  for (const { isReported, name } of all) if (!isReported) yield* control(operator, name, (progress) => progress)
  return all.length
})

export const trigger = (operator: Operator, name: string): Effect.Effect<Triggered, Failure> =>
  Effect.map(
    update(operator, name, ranks.newWork, Progress.trigger),
    ({ after }) => ({ workflow: after.definition.workflow, key: triggerKeyOf(name, after.triggeredAt!) })
  )

export const backfill = Effect.fnUntraced(
  function*(operator: Operator, name: string, options: Backfill): Effect.fn.Return<Backfilled, Failure> {
    const now = Math.floor(yield* Clock.currentTimeMillis)
    const { timing } = (yield* find(operator, name)).progress.definition
    const { from, isForced, until } = yield* Effect.mapError(
      Effect.fromResult(check(options, timing, now)),
      (message) => AdminError.of("Invalid", message)
    )
    const times = yield* timesOf(timing, from, Math.min(until, now + 1))
    const { after, before } = yield* update(
      operator,
      name,
      ranks.newWork,
      (progress) =>
        Timing.isSame(progress.definition.timing, timing)
          ? Progress.backfill(progress, times, isForced, now)
          : Result.fail("a deploy has just changed its times. Repeat the backfill")
    )
    const added = Progress.backfillCount(after) - Progress.backfillCount(before)
    return { added, skipped: times.length - added }
  }
)

const synonyms = { from: /^(?:start\w*|since)$/, until: /^(?:end\w*|to)$/ }

const isNow = (given: unknown): boolean => typeof given === "string" && /^\s*now\s*$/i.test(given)

/** A day, or a time without an offset. */
const local = /^\s*(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?\s*$/i

const check = (options: Backfill, timing: Timing.Timing, now: number) =>
  Result.gen(function*() {
    const mistake = mistyped("the backfill", options, ["from", "until", "force"], synonyms)
    if (mistake !== undefined) return yield* Result.fail(mistake)
    const read = (name: string, given: unknown): Result.Result<number, string> => {
      const [, day, time = "00:00"] = typeof given === "string" && local.exec(given) || []
      return Dates.millisOf(name, `${day}T${time}Z`, now).pipe(
        Result.map((millis) => Timing.inZone(timing, millis)),
        Result.orElse(() => isNow(given) ? Result.succeed(now) : Dates.millisOf(name, given, now)),
        Result.mapBoth({ onSuccess: Math.ceil, onFailure: ({ message }) => message })
      )
    }
    const from = yield* read("from", options?.from)
    const until = options.until === undefined || isNow(options.until) ? now + 1 : yield* read("until", options.until)
    const { force = false } = options
    if (typeof force !== "boolean") return yield* Result.fail(`force is ${shown(force)}: write true or false`)
    if (from > now) {
      return yield* Result.fail("from is in the future, and a backfill starts only times that have passed")
    }
    if (from >= until) return yield* Result.fail("until must be after from, because a time at until is left out")
    return { from, until, isForced: force }
  })

/** A time in a zone takes a fraction of a millisecond, so other work gets its turn in between. */
const timesOf = Effect.fnUntraced(function*(timing: Timing.Timing, from: number, until: number) {
  const next = Timing.nextOf(timing)
  const times: Array<number> = []
  for (let time = next(from - 1); time < until; time = next(time)) {
    if (times.length === Limits.backfillTimesMax) {
      return yield* AdminError.of(
        "Invalid",
        `the period has more than ${Limits.backfillTimesMax} times, which is the limit of one backfill: ` +
          `end it at ${Timing.utcText(time)}, and begin the next one there`
      )
    }
    if (times.push(time) % 16 === 0) yield* Effect.yieldNow
  }
  return times
})

/** These also work in a full store. */
const control = (
  operator: Operator,
  name: string,
  change: (progress: Progress.Progress, now: number) => Progress.Progress
): Effect.Effect<Schedule, Failure> =>
  Effect.flatMap(
    update(operator, name, ranks.control, (progress, now) => Result.succeed(change(progress, now))),
    ({ after }) => viewOf(operator, after)
  )

const update = (
  operator: Operator,
  name: string,
  rank: number,
  change: (progress: Progress.Progress, now: number) => Progress.Refusable<Progress.Progress>
): Effect.Effect<Readonly<Record<"before" | "after", Progress.Progress>>, Failure> =>
  withIds(
    operator,
    Effect.fnUntraced(function*(nextId) {
      while (true) {
        const found = yield* find(operator, name)
        const changed = change(found.progress, Math.floor(yield* Clock.currentTimeMillis))
        if (Result.isFailure(changed)) {
          return yield* AdminError.of("Refused", `the schedule ${name} refuses that: ${changed.failure}`)
        }
        const isWritten = yield* attempt(operator, (changes) => {
          changes.rank = rank
          StoredSchedules.write(operator.layout, changes, { ...found, progress: changed.success }, nextId())
        })
        if (isWritten) return { before: found.progress, after: changed.success }
      }
    })
  )
