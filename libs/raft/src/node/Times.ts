/**
 * Durations from callers, in milliseconds. Each one has an option that takes any `Duration.Input`, and an older option
 * that takes milliseconds.
 */
import { Duration } from "effect"
import type * as ClusterSettings from "../core/ClusterSettings.ts"
import * as Limits from "../Limits.ts"
import type { CallOptions, Options, ReadOptions, SettingsChange } from "../RaftService.ts"

/** The duration if there is one, else the milliseconds. */
const either = (duration: Duration.Input | undefined, millis: number | undefined): number | undefined =>
  duration === undefined ? millis : typeof duration === "number" ? duration : Duration.toMillis(duration)

export const timeoutOf = (options: CallOptions | undefined): number => {
  const timeoutMillis = options === undefined ? undefined : either(options.timeout, options.timeoutMillis)
  return timeoutMillis === undefined ? Limits.callTimeoutMillis : Math.min(timeoutMillis, Limits.callTimeoutMillisMax)
}

/** 0 if the read has to see everything that is committed. */
export const stalenessOf = (options: ReadOptions | undefined): number =>
  options === undefined ? 0 : either(options.maxStaleness, options.maxStalenessMillis) ?? 0

export const electionTimeoutMillis = 1000
export const heartbeatMillis = 100

/** How long a follower waits for its leader, and how often a leader sends heartbeats. */
export const electionTimesOf = (
  options: Pick<Options, "electionTimeout" | "electionTimeoutMillis" | "heartbeatInterval" | "heartbeatMillis">
): { readonly electionTimeoutMillis: number; readonly heartbeatMillis: number } => ({
  electionTimeoutMillis: either(options.electionTimeout, options.electionTimeoutMillis) ?? electionTimeoutMillis,
  heartbeatMillis: either(options.heartbeatInterval, options.heartbeatMillis) ?? heartbeatMillis
})

/** The settings with all times in milliseconds. */
export const settingsOf = ({ deadMemberTimeout, ...settings }: SettingsChange): Partial<ClusterSettings.Settings> =>
  deadMemberTimeout === undefined
    ? settings
    : { ...settings, deadMemberMillis: Math.ceil(Duration.toMillis(deadMemberTimeout)) }
