/** The commands that change no key, but the store as a whole: its history, its limits and its alarms. */
import * as Alarm from "../format/Alarm.ts"
import { getUint64 } from "../format/Bytes.ts"
import { tag } from "./Command.ts"
import * as Limits from "../Limits.ts"
import * as Outcome from "./Outcome.ts"
import * as Space from "../format/Space.ts"
import type { Progress } from "../format/StoreMeta.ts"

/** What the commands of a batch have changed so far. */
export interface Draft extends Progress {
  revision: number
  compactedRevision: number
  hasSkipped: boolean
  history: Progress["history"]
  readonly space: Space.Draft
}

const bytesOf: ReadonlyMap<number, number> = new Map([
  [tag.compact, 17],
  [tag.keepHistory, 17],
  [tag.skip, 9],
  [tag.limitSpace, 9],
  [tag.beginCount, 1],
  [tag.endCount, 17],
  [tag.raiseAlarm, 1 + Alarm.bytes],
  [tag.disarm, 1 + Alarm.bytes]
])

/** Whether the command is one of these. */
export const is = (data: Uint8Array): boolean => bytesOf.has(data[0]!)

export const isValid = (data: Uint8Array): boolean => data.length === bytesOf.get(data[0]!)

/** Carries out a valid command, and returns its result. */
export const run = (store: Draft, data: Uint8Array): Uint8Array => {
  const { space } = store
  switch (data[0]) {
    case tag.compact:
      return compact(store, getUint64(data, 1), getUint64(data, 9))
    case tag.raiseAlarm:
    case tag.disarm:
      return setAlarm(store, Alarm.get(data, 1), data[0] === tag.raiseAlarm)
    case tag.keepHistory:
      store.history = { millis: getUint64(data, 1), revisions: getUint64(data, 9) }
      break
    case tag.skip:
      store.revision += Math.max(0, Math.min(getUint64(data, 1), Limits.skippedRevisionMax - store.revision))
      store.compactedRevision = store.revision
      store.hasSkipped = true
      space.compacted = space.written
      break
    case tag.limitSpace:
      space.bytesMax = getUint64(data, 1)
      break
    case tag.beginCount:
      if (space.isCounted) break
      space.live = space.written = space.compacted = 0
      space.since = store.revision
      break
    case tag.endCount:
      if (!space.isCounted && space.since === getUint64(data, 1)) endCount(space, getUint64(data, 9))
  }
  return Outcome.done(store.revision)
}

/**
 * `written` is the part of `Space.written` up to the revision, or 0 if it is not known. A leader may have noted it before
 * the count began again at 0.
 */
const compact = (store: Draft, revision: number, written: number): Uint8Array => {
  const { compactedRevision, revision: newest, space } = store
  if (Space.hasAlarm(space, "Corrupt")) return Outcome.corruptAlarm
  if (revision > newest || revision <= compactedRevision) return Outcome.notCompacted(newest, compactedRevision)
  const isKnown = revision > space.since && written > 0 && written >= space.compacted && written <= space.written
  space.compacted = revision === newest
    ? space.written
    : isKnown
    ? written
    : Space.estimate(space, compactedRevision, newest, revision)
  store.compactedRevision = revision
  return Outcome.compacted(newest)
}

const setAlarm = ({ revision, space }: Draft, alarm: Alarm.Alarm | undefined, isRaised: boolean): Uint8Array => {
  if (alarm === undefined) return Outcome.unsupported
  const before = Space.alarmsOf(space)
  const others = before.filter((other) => !Alarm.equals(other, alarm))
  const wasRaised = others.length < before.length
  if (wasRaised === isRaised) return Outcome.missing(revision)
  const alarms = isRaised ? [...others, alarm] : others
  if (alarms.length > Limits.alarmsMax) return Outcome.alarmsFull
  space.alarms = alarms.length === 0 ? undefined : alarms
  return Outcome.done(revision)
}

/** A store that was larger than the default limit before there was one can still grow. */
const endCount = (space: Space.Draft, live: number): void => {
  space.live += live
  space.isCounted = true
  if (space.bytesMax === Limits.spaceBytesMax) {
    space.bytesMax = Math.max(space.bytesMax, Limits.spaceGrowthFactor * space.live)
  }
}
