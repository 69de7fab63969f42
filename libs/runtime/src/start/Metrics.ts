/** The metrics of a runner or a caller (`docs/reference/metrics.md`). Effect's `ClusterMetrics` has the shards and the entities. */
import { Monotonic } from "@dkv/protocol"
import { Durations, Metrics } from "@dkv/telemetry"
import { Cause, Deferred, Effect, Exit, Schedule, Scope } from "effect"
import type { Host } from "../actors/host/Host.ts"
import type { Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Session } from "@dkv/shards/placement/Session"
import * as HandlerAbort from "@dkv/shards/storage/HandlerAbort"
import type { Commits, Failure } from "@dkv/shards/storage/Commits"
import type { Store } from "@dkv/shards/storage/Store"
import * as Usage from "@dkv/shards/storage/space/Usage"
import * as Counts from "../admin/Counts.ts"
import * as ScheduleActions from "../admin/schedules/ScheduleActions.ts"

const countIntervalMillis = 30_000

const results = ["committed", "conflict", "fenced", "failed"] as const
type Result = (typeof results)[number]

/** The same commits, counted and timed. */
export const ofCommits = Effect.fnUntraced(function*(commits: Commits): Effect.fn.Return<Commits, never, Scope.Scope> {
  const publish = yield* Metrics.publisher
  const now = yield* Monotonic.reader
  const counts: Record<Result, number> = { committed: 0, conflict: 0, fenced: 0, failed: 0 }
  const durations = new Durations()
  for (const result of results) {
    publish.counter("dkv_actors_commits_total", "Commits of actors and workflows.", () => counts[result], { result })
  }
  publish.histogram("dkv_actors_commit_duration_seconds", "Commits that were not fenced.", durations)

  const measured = <A, E>(commit: Effect.Effect<A, E>, resultOf: (exit: Exit.Exit<A, E>) => Result) =>
    Effect.suspend(() => {
      const begun = now()
      return Effect.onExit(commit, (exit) => {
        const result = resultOf(exit)
        counts[result]++
        // A fenced attempt ends only after a pause.
        if (result !== "fenced") durations.add(now() - begun)
        return Effect.void
      })
    })
  return {
    ...commits,
    commit: (changes, shard) => measured(commits.commit(changes, shard), resultOfCommit),
    attempt: (fill) => measured(commits.attempt(fill), resultOfAttempt)
  }
})

const resultOfCommit = (exit: Exit.Exit<void, Failure>): Result => {
  if (Exit.isSuccess(exit)) return "committed"
  const reason = exit.cause.reasons.find(Cause.isFailReason)?.error.reason
  return reason === "Conflict" ? "conflict" : reason === "Fenced" ? "fenced" : "failed"
}

const resultOfAttempt = (exit: Exit.Exit<boolean, unknown>): Result => {
  if (Exit.isSuccess(exit)) return exit.value ? "committed" : "conflict"
  return HandlerAbort.isCause(exit.cause) ? "fenced" : "failed"
}

export const ofMailboxes = (mailboxes: Mailboxes): Effect.Effect<void, never, Scope.Scope> =>
  Effect.map(Metrics.publisher, (publish) => {
    publish.gauge("dkv_actors_messages", "Unfinished persisted messages in memory.", () => mailboxes.size)
    publish.gauge("dkv_actors_mailboxes_behind", "Entities with a backlog in the store.", () => mailboxes.behind.size)
  })

export const ofHost = (host: Host): Effect.Effect<void, never, Scope.Scope> =>
  Effect.map(Metrics.publisher, (publish) => {
    publish.gauge("dkv_actors_resident", "Actors in memory.", () => host.residents())
    publish.gauge("dkv_workflows_resident", "Runs in memory.", () => host.runs.size)
    publish.gauge("dkv_workflows_blocked", "Runs that the code of this runner cannot replay.", () => host.runs.blocked)
    for (const outcome of ["completed", "failed", "died", "paused"] as const) {
      publish.counter("dkv_workflows_total", "Runs that have ended or paused.", () => host.runs.counts[outcome], {
        outcome
      })
    }
    for (const status of ["blocked", "paused", "retrying", "running"] as const) {
      publish.gauge(
        "dkv_actors_stuck",
        "Actors whose message is blocked, is paused, is retried, or has run for long.",
        () => host.count(status),
        { status }
      )
    }
  })

/** Counts the work that waits for an operator, and is in the memory of no runner. It is a task for a singleton. */
export const ofStore = ({ client, layout }: Store): Effect.Effect<never> =>
  Effect.scoped(Effect.flatMap(Metrics.publisher, (publish) => {
    const counts = new Map<string, number>()
    const gauge = (name: string, help: string, read: Effect.Effect<number, unknown>) =>
      Effect.map(read, (count) => {
        if (!counts.has(name)) publish.gauge(name, help, () => counts.get(name)!)
        counts.set(name, count)
      })
    return Effect.all([
      gauge(
        "dkv_workflows_paused",
        "Paused runs of the application.",
        client.count({ prefix: `${layout.runs}paused/` })
      ),
      gauge("dkv_workflows_failing", "Runs whose step keeps failing.", Counts.failingRuns({ client, layout })),
      gauge(
        "dkv_actors_failed_messages",
        "Failed messages of the application.",
        client.count({ prefix: layout.allFinished("failed") })
      ),
      gauge("dkv_schedules_late", "Schedules that are late.", ScheduleActions.checkAll({ client, layout }))
    ]).pipe(Effect.ignore, Effect.andThen(Effect.sleep(countIntervalMillis)), Effect.forever)
  }))

/** The space that each type takes. It is a task for a singleton. Counting a large store is work, so one with much free space is left alone. */
export const ofUsage = (store: Store): Effect.Effect<never> =>
  Effect.scoped(Effect.flatMap(Metrics.publisher, (publish) => {
    const bytesOf = new Map<string, number>()
    const measure = Effect.gen(function*() {
      const { spaceBytes = 0, spaceBytesMax = 0, spaceFullMillis = Infinity } = yield* store.client.status
      const isTight = spaceFullMillis < Limits.retentionMillis.workflows ||
        (spaceBytesMax > 0 && spaceBytes > spaceBytesMax / 2)
      const all = isTight ? yield* Usage.byType(store) : []
      for (const key of bytesOf.keys()) bytesOf.set(key, 0)
      for (const { bytes, kind, name } of all) {
        const key = `${kind} ${name}`
        if (!bytesOf.has(key)) {
          publish.gauge(
            "dkv_actors_space_bytes",
            "The room that a type takes, while the store fills up.",
            () => bytesOf.get(key)!,
            { kind, name }
          )
        }
        bytesOf.set(key, bytes)
      }
    })
    return Effect.forever(Effect.delay(persistently("measure the types")(measure), Limits.usageMillis))
  }))

export const ofSession = Effect.fnUntraced(function*(session: Session): Effect.fn.Return<void, never, Scope.Scope> {
  let lost = 0
  const publish = yield* Metrics.publisher
  publish.counter("dkv_actors_leases_lost_total", "Leases that this process has lost, with its shards.", () => lost)
  const countOne = Effect.gen(function*() {
    const tenure = yield* session.tenure
    const ended = yield* Deferred.make<void>()
    yield* Scope.addFinalizer(tenure.scope, Deferred.succeed(ended, undefined))
    yield* Deferred.await(ended)
    lost++
    // The session still has the old tenure while that closes.
    yield* Effect.repeat(session.tenure, {
      until: (next) => next !== tenure,
      schedule: Schedule.spaced(Limits.retryMillis)
    })
  })
  yield* Effect.forkScoped(Effect.forever(countOne))
})
