/** Lets a program manage schedules as an operator does. `Schedules` exports it. */
import type { ClientError } from "@dkv/client"
import { Effect, Predicate } from "effect"
import { mistyped } from "@dkv/shards/base/OptionChecks"
import { Actors } from "../../actors/ActorsService.ts"
import { AdminError } from "../AdminError.ts"
import type { Page, Paging } from "../Pages.ts"
import type { Operator } from "../runs/RunRepairs.ts"
import * as ScheduleActions from "./ScheduleActions.ts"
import * as ScheduleQueries from "./ScheduleQueries.ts"

export type { Backfill, Backfilled, Triggered } from "./ScheduleActions.ts"
export type { LastRun, Schedule } from "./ScheduleQueries.ts"

/** An `AdminError` has the `reason` `NotFound`, `Invalid`, or `Refused` at a limit of the schedule. */
type Operation<A> = Effect.Effect<A, AdminError | ClientError, Actors>

/** A schedule, or its name. */
type Named = string | { readonly name: string }

/** Lists the schedules by name, with their last and next runs. */
export const list = (options: Paging = {}): Operation<Page<ScheduleQueries.Schedule>> => {
  const mistake = mistyped("the argument of list", options, ["limit", "after"])
  return mistake === undefined
    ? Actors.use(({ store }) => ScheduleQueries.list(store, options))
    : Effect.fail(AdminError.of("Invalid", mistake))
}

/** One schedule, with its last and next run. */
export const show = (schedule: Named): Operation<ScheduleQueries.Schedule> => apply(schedule, ScheduleQueries.show)

/** Leaves out its times until `resume`. Its runs, triggers and backfills go on. A deploy keeps the pause. */
export const pause = (schedule: Named): Operation<ScheduleQueries.Schedule> => apply(schedule, ScheduleActions.pause)

/** Goes on with the next time. Only a backfill starts the times of the pause. */
export const resume = (schedule: Named): Operation<ScheduleQueries.Schedule> => apply(schedule, ScheduleActions.resume)

/** Adds a run that is due now. Unless `overlap` is `allow`, it starts after the last run has finished. */
export const trigger = (schedule: Named): Operation<ScheduleActions.Triggered> =>
  apply(schedule, ScheduleActions.trigger)

/** Starts the times of a past period that have not run, in their order. It does not wait for them. */
export const backfill = (schedule: Named, options: ScheduleActions.Backfill): Operation<ScheduleActions.Backfilled> =>
  apply(schedule, (operator, name) => ScheduleActions.backfill(operator, name, options))

/** Drops the times of backfills and triggers that have not started. */
export const cancel = (schedule: Named): Operation<ScheduleQueries.Schedule> => apply(schedule, ScheduleActions.cancel)

const apply = <A>(
  schedule: Named,
  action: (operator: Operator, name: string) => Effect.Effect<A, AdminError | ClientError>
): Operation<A> =>
  Actors.use(({ sender: { nextId }, store }) =>
    action({ ...store, nextId }, Predicate.hasProperty(schedule, "name") ? schedule.name : schedule)
  )
