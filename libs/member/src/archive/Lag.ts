/**
 * Reports how far the backup is behind: in the status, the metrics and the log of the leader. Each member keeps the time up to which the
 * bucket is known to have all writes, also on its disk. So neither a restart nor a new leader begins the lag at zero.
 */
import { Metrics, Vitals } from "@dkv/telemetry"
import { Clock, Effect, type Scope } from "effect"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import * as Limits from "./Limits.ts"

export interface Lag {
  /** The bucket has all that was written before this time. */
  readonly onShipped: (at: number) => void
  /** A round begins. */
  readonly onRole: (isLeader: boolean) => void
  /** A round has ended. */
  readonly onRound: (failure: string | undefined) => Effect.Effect<void>
}

export const make = Effect.fnUntraced(function*(
  url: string,
  self: Pick<MemberIdentity, "record" | "update">,
  baseFailureOf: () => string | undefined
): Effect.fn.Return<Lag, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  let savedAt = self.record().backedUpAt ?? -Infinity
  let shippedAt = Math.min(self.record().backedUpAt ?? Infinity, clock.currentTimeMillisUnsafe())
  /** A new leader shows its lag after its first round, or once that takes long. Until then, its time may be out of date. */
  let shownFrom = Infinity
  let failure: string | undefined
  const lagMillis = (now: number): number => now < shownFrom ? 0 : Math.max(0, Math.round(now - shippedAt))
  yield* Vitals.report("archive", (now) => {
    const baseFailure = baseFailureOf()
    const ofLeader = { lagMillis: lagMillis(now), ...failure && { failure }, ...baseFailure && { baseFailure } }
    return { continuousBackup: { url, ...now >= shownFrom && ofLeader } }
  })
  const { gauge } = yield* Metrics.publisher
  gauge(
    "dkv_backup_lag_seconds",
    "For how long the continuous backup may have lacked writes. Only the leader measures it.",
    () => lagMillis(clock.currentTimeMillisUnsafe()) / 1000
  )
  return {
    onShipped: (at) => void (shippedAt = at),
    onRole: (isLeader) => {
      shownFrom = isLeader ? Math.min(shownFrom, clock.currentTimeMillisUnsafe() + Limits.startMillis) : Infinity
    },
    onRound: Effect.fnUntraced(function*(message) {
      const isLeader = shownFrom < Infinity
      const before = failure
      failure = message
      if (isLeader) shownFrom = -Infinity
      if (before === undefined && message !== undefined) {
        yield* Effect.logError(`the backup to ${url} has failed, and is tried again: ${message}`)
      }
      if (before !== undefined && message === undefined && isLeader) {
        yield* Effect.logInfo(`the backup to ${url} goes on`)
      }
      if (Math.abs(shippedAt - savedAt) <= (message === undefined ? Limits.heartbeatMillis : 0)) return
      savedAt = shippedAt
      yield* Effect.catch(
        self.update((record) => ({ ...record, backedUpAt: savedAt })),
        (error) => Effect.logWarning(`the time of the last upload could not be noted: ${error.message}`)
      )
    })
  }
})
