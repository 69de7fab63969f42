/**
 * How much the store holds: the keys and values that exist, and the changes that are kept as history. All members
 * compute the same number, because it depends only on the commands in the log. The size on disk does not: it depends on
 * how each member groups and compacts its rows.
 */
import { SpaceLimit } from "@dkv/protocol/internal"
import type { Alarm } from "./Alarm.ts"
import { type CurrentRow, exists } from "./CurrentRow.ts"
import * as Limits from "../Limits.ts"

export interface Space {
  /** At this size, puts are refused; 0 for no limit. */
  readonly bytesMax: number
  /** The keys and values that exist. Before they are counted, only the difference since `since`. */
  readonly live: number
  /** All changes since `since`. */
  readonly written: number
  /** The part of `written` that is compacted. */
  readonly compacted: number
  /** The revision from which on changes are counted; 0 if they are not yet. */
  readonly since: number
  /** Whether `live` has everything. */
  readonly isCounted: boolean
  /** The raised alarms, oldest first. Undefined if there are none. */
  readonly alarms?: ReadonlyArray<Alarm> | undefined
}

/** The same while a batch is applied. */
export type Draft = { -readonly [Key in keyof Space]: Space[Key] }

export const initial: Space = {
  bytesMax: Limits.spaceBytesMax,
  live: 0,
  written: 0,
  compacted: 0,
  since: 0,
  isCounted: false,
  alarms: undefined
}

/** The space that a key takes. */
export const bytesOf = (keyBytes: number, row: CurrentRow): number =>
  exists(row) ? keyBytes + row.valueBytes + Limits.spaceOverheadBytes : 0

/** Counts one change of a key. */
export const count = (space: Draft, keyBytes: number, before: CurrentRow, after: CurrentRow): void => {
  space.live += bytesOf(keyBytes, after) - bytesOf(keyBytes, before)
  space.written += keyBytes + after.valueBytes + Limits.spaceOverheadBytes
}

/** The space in use; 0 until it is known. */
export const used = ({ compacted, isCounted, live, written }: Space): number =>
  isCounted ? live + written - compacted : 0

export const isAtLimit = (space: Space, overdraft = 0): boolean =>
  SpaceLimit.isReached(used(space), SpaceLimit.withOverdraft(space.bytesMax, overdraft))

export const alarmsOf = ({ alarms = [] }: Space): ReadonlyArray<Alarm> => alarms

export const hasAlarm = (space: Space, kind: Alarm["kind"]): boolean =>
  alarmsOf(space).some((alarm) => alarm.kind === kind)

/** Whether puts are refused: at the limit, and while any alarm is raised. */
export const isFull = (space: Space, overdraft = 0): boolean =>
  space.alarms !== undefined || isAtLimit(space, overdraft)

/** The part of `written` up to a revision between the compacted and the newest one, as if all changes had one size. */
export const estimate = (
  { compacted, since, written }: Space,
  compactedRevision: number,
  newest: number,
  revision: number
): number => {
  const from = Math.max(compactedRevision, since)
  return revision <= from ? compacted : compacted +
    Math.floor((written - compacted) * ((revision - from) / (newest - from)))
}
