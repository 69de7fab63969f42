/**
 * Which failures are repeated, and after which pauses.
 *
 * A client that has closed never answers again. So each loop without a limit ends then, with an interrupt. An earlier attempt of its
 * step may still have been stored.
 */
import { ClientError } from "@dkv/client"
import { Effect, Exit, Random, Schedule, Scope } from "effect"
import { ActorsError } from "./errors/ActorsError.ts"
import * as Limits from "./Limits.ts"
import * as RuntimeClock from "./time/RuntimeClock.ts"
import * as Warnings from "./Warnings.ts"

/** The pause before a call or a commit is repeated, after so many earlier failures. `chance` is from 0 to 1. */
export const repeatMillis = (failures: number, chance: number): number =>
  Math.min(Limits.repeatMillis * 2 ** failures, Limits.repeatMillisMax) * (0.5 + chance / 2)

export const repeatPause = (failures: number): Effect.Effect<void> =>
  Effect.flatMap(Random.next, (chance) => RuntimeClock.unskipped(Effect.sleep(repeatMillis(failures, chance))))

/** The pauses of a sent message whose handler has died. By default they are those of a step. */
export const afterDefects = (
  schedule: Schedule.Schedule<unknown> | undefined,
  attempts: number | undefined
): Schedule.Schedule<unknown> =>
  attempts === undefined
    ? schedule ?? Schedule.upTo(backoff, { duration: Limits.stepRetryMillis })
    : Schedule.max([schedule ?? backoff, Schedule.recurs(Math.max(1, attempts) - 1)])

const backoff = Schedule.min([
  Schedule.exponential(Limits.attemptPauseMillis),
  Schedule.spaced(Limits.stepPauseMillisMax)
])

export const isTemporary = ({ reason }: ClientError): boolean =>
  reason === "Unavailable" || reason === "Unknown" || reason === "Busy"

/** Whether an error, or its cause, is that the cluster has not answered. */
export const isOutage = (error: unknown): boolean =>
  error instanceof ClientError ? isTemporary(error) : error instanceof Error && isOutage(error.cause)

const isClosed = (error: unknown): boolean =>
  error instanceof ClientError ? error.detail === "Closed" : error instanceof Error && isClosed(error.cause)

/** The pause before a step is repeated after this error. It is an interrupt if the client has closed. */
export const pauseAfter = (error: unknown): Effect.Effect<void> =>
  isClosed(error) ? Effect.interrupt : Effect.sleep(Limits.retryMillis)

/** Repeats a step until the cluster answers. */
export const untilAnswered = <A, E, R>(step: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.catchIf(step, isOutage, (error) => Effect.andThen(pauseAfter(error), untilAnswered(step)))

/** The same for a read. Any other failure is a defect. */
export const patiently = <A>(read: Effect.Effect<A, ClientError>): Effect.Effect<A> => Effect.orDie(untilAnswered(read))

/** Repeats a step of a background task until it succeeds. It logs the first failure, and then also the success. */
export const persistently =
  (task: string) =>
  <A, E extends { readonly message: string }, R>(step: Effect.Effect<A, E, R>): Effect.Effect<A, never, R> => {
    const again = (error: E): Effect.Effect<A, never, R> => Effect.andThen(pauseAfter(error), Effect.catch(step, again))
    return Effect.catch(step, (error) =>
      isClosed(error)
        ? Effect.interrupt
        : Effect.flatMap(
          Warnings.tryWarn(error, `could not ${task}, and tries again: ${error.message}`),
          (hasWarned) => hasWarned ? Effect.tap(again(error), Effect.logInfo(`can ${task} again`)) : again(error)
        ))
  }

/** Whether the store refuses puts. It still takes deletes. */
export const isFull = (error: unknown): boolean =>
  error instanceof ClientError && (error.detail === "NoSpace" || error.detail === "Corrupt")

/**
 * Repeats the commit of a reply while the store refuses puts. Effect gives a reply up after a second, and its request would then wait
 * until its shard moves. The pause can be interrupted, so that a runner can stop.
 */
export const untilSpace = <E extends Error>(commit: Effect.Effect<void, E>): Effect.Effect<void, E> =>
  Effect.catchIf(
    commit,
    isFull,
    (error) =>
      Warnings.warn(error, `could not store a reply, and tries again: ${error.message}`).pipe(
        Effect.andThen(Effect.interruptible(Effect.sleep(Limits.fullRetryMillis))),
        Effect.andThen(untilSpace(commit))
      )
  )

/**
 * Repeats a step while the cluster does not answer, or if its lease has ended, as after a pause of the process. It also waits for the
 * level of a new cluster, which rises only when its last member is up. Each attempt that fails releases what it has taken.
 */
export const starting = <A>(
  step: Effect.Effect<A, ActorsError | ClientError, Scope.Scope>
): Effect.Effect<A, ActorsError, Scope.Scope> =>
  Effect.flatMap(
    Effect.flatMap(Effect.scope, Scope.fork),
    (scope) => Effect.onError(Scope.provide(step, scope), () => Scope.close(scope, Exit.void))
  ).pipe(
    Effect.tapErrorTag(
      "ClientError",
      (error) =>
        error.detail === "Unsupported"
          ? Warnings.warn(error, `actors wait for their cluster: ${whyOf(error)}`)
          : Effect.void
    ),
    Effect.retry({
      while: (error) =>
        error._tag === "ClientError" &&
        (isTemporary(error) || error.detail === "LeaseNotFound" || error.detail === "Unsupported"),
      schedule: Schedule.upTo(Schedule.spaced(Limits.retryMillis), { duration: Limits.startMillis })
    }),
    Effect.catchTag(
      "ClientError",
      (cause) => new ActorsError({ message: `actors cannot start on this cluster: ${whyOf(cause)}`, cause })
    )
  )

const whyOf = ({ detail, message }: ClientError): string =>
  detail !== "Unsupported"
    ? message
    : `its level is too low for them (${message})`
