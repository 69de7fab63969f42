/** What follows when a handler has died: the report, and for a sent message the next attempt or its end. */
import { Cause, Clock, Duration, Effect, ErrorReporter, Pull, Schedule } from "effect"
import { titleOf } from "@dkv/shards/storage/encoding/Message"
import { reasonOf } from "@dkv/shards/base/errors/Causes"
import * as Limits from "@dkv/shards/base/Limits"
import * as RetryAfter from "@dkv/shards/base/time/RetryAfter"
import { afterDefects } from "@dkv/shards/base/Retries"
import * as Spans from "@dkv/shards/base/Spans"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import { Mistake } from "@dkv/shards/base/errors/Mistake"
import * as NamedTimers from "@dkv/shards/delivery/outbox/NamedTimers"
import type { Instance } from "./Instance.ts"
import type { Job, Sent } from "./Job.ts"
import * as PausedInboxes from "./PausedInboxes.ts"

/** A handler that interrupts itself has not done its work, so that is a defect too. */
export const of = ({ address }: Instance, { message }: Job, cause: Cause.Cause<unknown>): Cause.Cause<unknown> =>
  Cause.hasInterruptsOnly(cause)
    ? Cause.die(new Error(`the handler for ${titleOf(address, message)} has interrupted itself`))
    : cause

export const report = ({ context }: Instance, { trace }: Job, cause: Cause.Cause<unknown>): Effect.Effect<void> =>
  Effect.failCause(cause).pipe(
    Effect.withSpan("Actor.defect", { parent: trace && Spans.ofTrace(trace) }),
    Effect.catchCause(() => ErrorReporter.report(cause)),
    Effect.provideContext(context)
  )

/** Waits until the next attempt. After the last one, it gives the message its verdict. Logs the first defect and the last. */
export const pause = (instance: Instance, job: Sent, cause: Cause.Cause<unknown>, now: number): Effect.Effect<void> =>
  Effect.gen(function*() {
    const [title, defect] = [titleOf(instance.address, job.message), Cause.squash(cause)]
    const isFirst = job.pauseAfter === undefined
    const millis = yield* untilNextAttempt(instance, job, defect)
    if (job.verdict !== undefined) return
    if (millis === undefined) {
      job.verdict = { defect }
      const end = PausedInboxes.isDue(instance.behaviour, job) ? "pauses its inbox" : "is set aside"
      yield* Effect.logWarning(`${title} has died, and ${end}: ${reasonOf(cause)}`, Stacks.readable(cause))
      return yield* report(instance, job, cause)
    }
    if (job.stall?.status !== "retrying") {
      job.stall = { status: "retrying", reason: reasonOf(cause), since: now }
    }
    if (isFirst) {
      yield* Effect.logWarning(`${title} has died, and is tried again: ${reasonOf(cause)}`, Stacks.readable(cause))
    }
    yield* Effect.sleep(millis)
  }).pipe(Effect.provideContext(instance.context))

/** Undefined if there is none. A tick ends before the next one is due, because a timer skips the times that it has missed. */
const untilNextAttempt = Effect.fnUntraced(
  function*({ behaviour }: Instance, job: Sent, defect: unknown): Effect.fn.Return<number | undefined> {
    const { isAwaited, timer } = job.message
    const now = yield* Clock.currentTimeMillis
    job.pauseAfter ??= yield* pausesOf(
      afterDefects(behaviour.retry, isAwaited === true ? Limits.attemptsMax : undefined)
    )
    job.nextTickAt ??= timer && NamedTimers.next(timer, job.entry.record.deliverAt ?? now, now)
    const usualMillis = defect instanceof Mistake ? undefined : yield* job.pauseAfter(defect)
    if (usualMillis === undefined) return undefined
    const millis = RetryAfter.pauseMillis(RetryAfter.of(defect), usualMillis, now)
    return job.nextTickAt === undefined || now + millis + Limits.attemptPauseMillis < job.nextTickAt
      ? millis
      : undefined
  }
)

const pausesOf = (schedule: Schedule.Schedule<unknown>): Effect.Effect<NonNullable<Sent["pauseAfter"]>> =>
  Effect.map(
    Schedule.toStep(schedule),
    (step) => (defect) =>
      Effect.flatMap(Clock.currentTimeMillis, (now) => step(now, defect)).pipe(
        Effect.map(([, pause]) => Duration.toMillis(pause)),
        Pull.catchDone(() => Effect.undefined),
        Effect.catchDefect((defect) =>
          Effect.as(Effect.logWarning("the schedule of retries has failed", defect), undefined)
        )
      )
  )
