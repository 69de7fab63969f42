/** The commands below `dkvctl schedules`. */
import { type Application, type Page, ScheduleActions, ScheduleQueries } from "@dkv/runtime/internal/admin"
import type { Store } from "@dkv/runtime/internal/admin"
import { Effect } from "effect"
import { Command, Flag } from "effect/cli"
import { groupSummaries } from "../Command.ts"
import { argument, help, toggle } from "../Params.ts"
import * as Answers from "./Answers.ts"
import * as Cells from "./Cells.ts"
import { flags, handlers, paging, text } from "./Group.ts"
import type { Shown } from "./Printing.ts"

type Schedule = ScheduleQueries.Schedule

const group = Command.make("schedules").pipe(Command.withSharedFlags(flags))
const { change, list, read } = handlers(group)

const name = argument("name", "The name of the schedule, such as nightly")

const all = Command.make(
  "list",
  paging,
  (given) => list({}, (store) => ScheduleQueries.list(store, given), tableOf)
).pipe(help(
  "List the schedules, with their last and next runs",
  "A next time in the past waits, as for the last run. waiting counts the times of backfills and triggers."
))

const show = Command.make("show", { name }, (given) =>
  Effect.asVoid(read(
    given,
    (store, { name }) => ScheduleQueries.show(store, name),
    (json) => ({ ...tableOf({ items: [json] }), json })
  ))).pipe(help("Show one schedule", "Exit code 3 if there is no such schedule."))

const control = (verb: string, action: (store: Store, name: string) => Effect.Effect<Schedule, Application.Failure>) =>
  Command.make(
    verb,
    { name },
    (given) =>
      Effect.asVoid(change(given, (store, { name }) => action(store, name), (json) => ({ ...Answers.done(), json })))
  )

const pause = control("pause", ScheduleActions.pause).pipe(help(
  "Leave out the times of a schedule until it is resumed",
  "Its runs, triggers and backfills go on. A deploy keeps the pause.",
  "dkvctl schedules pause nightly"
))

const resume = control("resume", ScheduleActions.resume).pipe(
  help("Go on with the next time", "Only a backfill starts the times of the pause.")
)

const cancel = control("cancel", ScheduleActions.cancel).pipe(
  help("Drop the times of backfills and triggers that have not started")
)

const trigger = Command.make("trigger", { name }, (given) =>
  Effect.asVoid(change(
    given,
    (store, { name }) => ScheduleActions.trigger(store, name),
    (json) => ({
      ...Cells.table([json], { workflow: ({ workflow }) => Cells.text(workflow), key: ({ key }) => key }),
      json
    })
  ))).pipe(help(
    "Add a run that is due now, and print its workflow and its key",
    "Unless the schedule allows an overlap, the run starts after the last one has finished."
  ))

const period = {
  from: Flag.String("from").pipe(
    Flag.withMetavar("TIME"),
    Flag.withDescription(
      "The first time that counts, such as 2030-01-01 or 2030-01-01T02:30. Without an offset, it is in the zone of the schedule"
    )
  ),
  until: text("until", "The first time that does not count any more (default: now)", "TIME"),
  force: toggle("force", "Also start the times that have run. Their steps take effect again")
}

const backfill = Command.make("backfill", { name, ...period }, ({ name, ...options }) =>
  Effect.asVoid(change(
    { name },
    (store, { name }) => ScheduleActions.backfill(store, name, options),
    (json) => ({
      ...Cells.table([json], { added: ({ added }) => String(added), skipped: ({ skipped }) => String(skipped) }),
      simple: `${json.added} added, ${json.skipped} skipped\n`,
      json
    })
  ))).pipe(help(
    "Start the times of a past period that have not run",
    "They start in their order, and the command does not wait for them. It is safe to repeat without --force.",
    "dkvctl schedules backfill nightly --from 2030-01-01 --until 2030-02-01"
  ))

export const schedules = group.pipe(
  Command.withSubcommands([all, show, pause, resume, trigger, backfill, cancel]),
  help(groupSummaries.schedules)
)

const tableOf = ({ items, next }: Page<Schedule>): Shown => ({
  ...Cells.table(items, {
    name: ({ name }) => name,
    workflow: ({ workflow }) => Cells.text(workflow),
    times: ({ cron, everyMillis, timeZone }) =>
      cron === undefined ? `every ${everyMillis! / 1000}s` : Cells.text(`${cron} ${timeZone}`),
    last: ({ last }) => Cells.time(last?.dueMillis),
    status: ({ last }) => last === undefined ? "" : last.status ?? "removed",
    next: ({ nextMillis }) => nextMillis === undefined ? "paused" : Cells.time(nextMillis),
    waiting: ({ waiting }) => String(waiting)
  }),
  json: { schedules: items, next }
})
