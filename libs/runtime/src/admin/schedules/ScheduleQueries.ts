/** Schedules as an operator sees them. To read them needs no runner. */
import type { ClientError } from "@dkv/client"
import { Clock, Effect, Stream } from "effect"
import { shown } from "@dkv/shards/base/ValueText"
import type { Store } from "@dkv/shards/storage/Store"
import * as Format from "@dkv/workflows/journal/Format"
import * as RunRequests from "@dkv/workflows/requests/RunRequests"
import * as Progress from "../../schedules/Progress.ts"
import { executionIdOf } from "../../schedules/Definition.ts"
import * as Lateness from "../../schedules/Lateness.ts"
import * as StoredSchedules from "../../schedules/StoredSchedules.ts"
import { AdminError } from "../AdminError.ts"
import type { Failure } from "../Application.ts"
import * as Pages from "../Pages.ts"
import type { Status } from "../Views.ts"

export interface Schedule {
  readonly name: string
  readonly workflow: string
  readonly cron?: string
  /** That of `cron`. */
  readonly timeZone?: string
  readonly everyMillis?: number
  readonly missed: "all" | "latest" | "none"
  readonly overlap: "wait" | "skip" | "allow"
  /** Present while it is paused: since when. */
  readonly pausedMillis?: number
  /** The next of its own times. One in the past waits, as for the last run. A paused schedule has none. */
  readonly nextMillis?: number
  /** The run that it has started last. Those of backfills do not count. */
  readonly last?: LastRun
  /** The times of backfills and triggers that have not started. */
  readonly waiting: number
}

export interface LastRun {
  readonly workflow: string
  readonly key: string
  /** The execution id. */
  readonly id: string
  readonly dueMillis: number
  readonly startedMillis: number
  readonly cause: "schedule" | "trigger" | "backfill"
  /** Missing once the run is removed. */
  readonly status?: Status
}

export interface Late {
  readonly name: string
  readonly reason: string
  readonly isReported: boolean
}

/** Those that are late by two of their times, or silenced by a wrong clock. */
export const late = Effect.fnUntraced(function*({ client, layout }: Store): Effect.fn.Return<Array<Late>, ClientError> {
  const all = yield* Stream.runCollect(Stream.map(client.stream({ prefix: layout.schedules }), StoredSchedules.decode))
  const now = yield* Clock.currentTimeMillis
  return all.flatMap(({ progress }) => {
    const reason = Lateness.reasonOf(progress, now)
    return reason === undefined ? [] : [{ name: progress.name, reason, isReported: progress.isLate === true }]
  })
})

/** By name. */
export const list = (store: Store, paging: Pages.Paging): Effect.Effect<Pages.Page<Schedule>, Failure> =>
  Pages.list(
    Pages.range(store, store.layout.schedules),
    paging,
    Effect.fnUntraced(function*(key) {
      const stored = yield* Pages.read(store, key)
      const progress = stored && StoredSchedules.decode(stored).progress
      return progress === undefined || progress.removedAt !== undefined ? undefined : yield* viewOf(store, progress)
    })
  )

export const show = (store: Store, name: string): Effect.Effect<Schedule, Failure> =>
  Effect.flatMap(find(store, name), ({ progress }) => viewOf(store, progress))

export const find = Effect.fnUntraced(
  function*(store: Store, name: string): Effect.fn.Return<StoredSchedules.Found, Failure> {
    if (typeof name !== "string") {
      return yield* AdminError.of("Invalid", `the schedule is ${shown(name)}: give a schedule, or its name`)
    }
    const found = yield* StoredSchedules.read(store, name)
    if (found !== undefined && found.progress.removedAt === undefined) return found
    const why = found === undefined ? "" : ", because a deploy has removed it"
    return yield* AdminError.of("NotFound", `the application has no schedule ${name}${why}`)
  }
)

export const viewOf = Effect.fnUntraced(
  function*(store: Store, progress: Progress.Progress): Effect.fn.Return<Schedule, ClientError> {
    const { definition: { missed, overlap, timing, workflow }, name, pausedAt, triggers } = progress
    const last = Progress.lastRun(progress)
    return {
      name,
      workflow,
      ..."cron" in timing ? { cron: timing.cron[0], timeZone: timing.cron[1] } : timing,
      missed,
      overlap,
      ...pausedAt === undefined ? { nextMillis: Progress.nextTime(progress) } : { pausedMillis: pausedAt },
      ...last && { last: yield* lastRunOf(store, last) },
      waiting: Progress.backfillCount(progress) + triggers.length
    }
  }
)

const lastRunOf = Effect.fnUntraced(function*(store: Store, { cause, due, key, startedAt, workflow }: Progress.Last) {
  const id = yield* executionIdOf(workflow, key)
  const found = yield* RunRequests.find(store, Format.entityOf({ workflowName: workflow, executionId: id }))
  const status = found && { status: Format.statusOf(found.result, found.head) }
  return { workflow, key, id, dueMillis: due, startedMillis: startedAt, cause, ...status } satisfies LastRun
})
