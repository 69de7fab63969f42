/** The points of the charts, from the differences between two readings of the cluster. */
import type { MemberState } from "../../api/Types.ts"
import * as Limits from "../../Limits.ts"

type Activity = NonNullable<MemberState["activity"]>
type Histogram = Activity["calls"]

/** Null is a gap. */
export interface Point {
  readonly calls: number | null
  readonly latency: number | null
  readonly sync: number | null
  readonly size: number | null
}

export interface Sample {
  readonly millis: number
  /** By the id of the member. */
  readonly points: ReadonlyMap<string, Point>
  readonly activities: ReadonlyMap<string, Activity | undefined>
}

export const add = (
  samples: ReadonlyArray<Sample>,
  millis: number,
  members: ReadonlyArray<MemberState>
): ReadonlyArray<Sample> => {
  const last = samples.at(-1)
  const isGap = last !== undefined && millis - last.millis > Limits.chartGapMillis
  const before = ({ member }: MemberState) => isGap ? undefined : last?.activities.get(member.id)
  // Callers share a survey for a moment, so two readings can be the same.
  if (
    members.some((state) => state.activity !== undefined && state.activity.clockMillis === before(state)?.clockMillis)
  ) return samples
  return [
    ...samples.filter((sample) => sample.millis > millis - Limits.chartMillis),
    ...isGap ? [{ millis: millis - 1, points: new Map(), activities: new Map() }] : [],
    {
      millis,
      points: new Map(members.map((state) => [state.member.id, pointOf(before(state), state)])),
      activities: new Map(members.map(({ activity, member }) => [member.id, activity]))
    }
  ]
}

const pointOf = (before: Activity | undefined, { activity: now, status }: MemberState): Point => {
  const size = status?.spaceBytes ?? null
  // After a restart, a member counts from 0.
  if (
    before === undefined || now === undefined || now.clockMillis < before.clockMillis ||
    now.calls.count < before.calls.count
  ) {
    return { calls: null, latency: null, sync: null, size }
  }
  return {
    calls: 1000 * (now.calls.count - before.calls.count) / (now.clockMillis - before.clockMillis),
    latency: percentile(before.calls, now.calls, 0.99),
    sync: percentile(before.syncs, now.syncs, 0.99),
    size
  }
}

/** It interpolates within a bucket, as `histogram_quantile` of Prometheus does. Null if nothing was measured. */
export const percentile = (before: Histogram, now: Histogram, share: number): number | null => {
  const rank = share * (now.count - before.count)
  if (rank <= 0) return null
  let below = { millis: 0, count: 0 }
  for (const [at, bucket] of now.buckets.entries()) {
    const count = bucket.count - (before.buckets[at]?.count ?? 0)
    const millis = bucket.micros / 1000
    if (count >= rank) return below.millis + (millis - below.millis) * (rank - below.count) / (count - below.count)
    below = { millis, count }
  }
  return below.millis
}
