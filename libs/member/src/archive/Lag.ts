/** Reports how far the backup is behind: in the status, the metrics and the log of the leader. */
import { Metrics, Vitals } from "@dkv/telemetry"
import { Clock, Effect, type Scope } from "effect"
import type { Progress } from "./Writer.ts"

export type Round = Progress | "following"

export interface Lag {
  /** `begun` is the time at which the round has begun. */
  readonly onRound: (round: Round, begun: number) => Effect.Effect<void>
  readonly onFailure: (message: string) => Effect.Effect<void>
}

export const make = Effect.fnUntraced(function*(url: string): Effect.fn.Return<Lag, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  /** The bucket has all that was written before this time. A new leader counts from its first round. */
  let currentAt = clock.currentTimeMillisUnsafe()
  let isFollowing = false
  let failure: string | undefined
  const lagMillis = (now: number): number => isFollowing ? 0 : Math.max(0, Math.round(now - currentAt))
  yield* Vitals.report("archive", (now) => ({
    continuousBackup: { url, ...!isFollowing && { lagMillis: lagMillis(now) }, ...failure !== undefined && { failure } }
  }))
  const { gauge } = yield* Metrics.publisher
  gauge(
    "dkv_backup_lag_seconds",
    "For how long the continuous backup may have lacked writes. Only the leader measures it.",
    () => lagMillis(clock.currentTimeMillisUnsafe()) / 1000
  )
  return {
    onRound: (round, begun) => {
      const hasFailed = failure !== undefined
      isFollowing = round === "following"
      if (isFollowing || round === "current") currentAt = begun
      failure = undefined
      return hasFailed && !isFollowing ? Effect.logInfo(`the backup to ${url} goes on`) : Effect.void
    },
    onFailure: (message) => {
      const isNew = failure === undefined
      isFollowing = false
      failure = message
      return isNew ? Effect.logError(`the backup to ${url} has failed, and is tried again: ${message}`) : Effect.void
    }
  }
})
