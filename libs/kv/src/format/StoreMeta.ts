/**
 * The metadata of the store, in one row: layout version u8, revision u64, compacted revision u64. From layout 2 on, also
 * how long the history is kept: milliseconds u64, revisions u64; and `Space`: limit, live, written and compacted bytes,
 * revision where the count begins, u64 each, whether it is complete u8. From layout 3 on, the raised alarms follow
 * (`Alarm`).
 */
import * as Alarm from "./Alarm.ts"
import { getInt64, getUint64, putInt64, putUint64 } from "./Bytes.ts"
import type { KeptHistory } from "../Types.ts"
import * as Layout from "./Layout.ts"
import * as Space from "./Space.ts"

/** What commands change. */
export interface Progress {
  /** Revision of the last change. An empty store has 1, as in etcd, so the first change gets 2. */
  readonly revision: number
  /** Older revisions may be missing; 0 before the first compaction. */
  readonly compactedRevision: number
  readonly history: KeptHistory
  readonly space: Space.Space
}

export interface StoreMeta extends Progress {
  readonly layoutVersion: number
}

/** The history that a new cluster keeps. */
export const defaultHistory: KeptHistory = { millis: 60 * 60 * 1000, revisions: 0 }

export const initial: StoreMeta = {
  layoutVersion: Layout.firstVersion,
  revision: 1,
  compactedRevision: 0,
  history: defaultHistory,
  space: Space.initial
}

/** The same store in a backup: everything before its revision is compacted, and no alarm is raised. */
export const ofBackup = (meta: StoreMeta): StoreMeta => ({
  ...meta,
  compactedRevision: meta.revision,
  space: { ...meta.space, compacted: meta.space.written, alarms: undefined }
})

const firstBytes = 17
const bytes = 74
const alarmsVersion = 3

/** The same store after a batch, in a cluster of this level. */
export const after = (
  meta: StoreMeta,
  { compactedRevision, history, revision, space }: Progress,
  level: number
): StoreMeta => ({
  layoutVersion: Math.max(meta.layoutVersion, Layout.versionAt(level)),
  revision,
  compactedRevision,
  history,
  space
})

export const encode = (meta: StoreMeta): Uint8Array => {
  const isFirst = meta.layoutVersion === Layout.firstVersion
  const alarms = meta.layoutVersion < alarmsVersion ? [] : Space.alarmsOf(meta.space)
  const row = new Uint8Array(isFirst ? firstBytes : bytes + alarms.length * Alarm.bytes)
  row[0] = meta.layoutVersion
  putUint64(row, 1, meta.revision)
  putUint64(row, 9, meta.compactedRevision)
  if (isFirst) return row
  const { history, space } = meta
  putUint64(row, 17, history.millis)
  putUint64(row, 25, history.revisions)
  putUint64(row, 33, space.bytesMax)
  // Before everything is counted, it may be below 0.
  putInt64(row, 41, space.live)
  putUint64(row, 49, space.written)
  putUint64(row, 57, space.compacted)
  putUint64(row, 65, space.since)
  row[73] = space.isCounted ? 1 : 0
  for (const [at, alarm] of alarms.entries()) Alarm.put(row, bytes + at * Alarm.bytes, alarm)
  return row
}

/** Undefined if the bytes are not a valid row. Of a newer layout only the version is returned. */
export const decode = (row: Uint8Array): StoreMeta | undefined => {
  const version = row[0]
  if (version === undefined || version === 0) return undefined
  if (version > Layout.layoutVersion) return { ...initial, layoutVersion: version }
  const isFirst = version === Layout.firstVersion
  const alarms: Array<Alarm.Alarm> = []
  let end = isFirst ? firstBytes : bytes
  for (; version >= alarmsVersion && end + Alarm.bytes <= row.length; end += Alarm.bytes) {
    const alarm = Alarm.get(row, end)
    if (alarm === undefined) return undefined
    alarms.push(alarm)
  }
  if (row.length !== end) return undefined
  const meta = { ...initial, layoutVersion: version, revision: getUint64(row, 1), compactedRevision: getUint64(row, 9) }
  if (!Number.isSafeInteger(meta.revision) || meta.revision < 1 || meta.compactedRevision > meta.revision) {
    return undefined
  }
  return isFirst ? meta : {
    ...meta,
    history: { millis: getUint64(row, 17), revisions: getUint64(row, 25) },
    space: {
      bytesMax: getUint64(row, 33),
      live: getInt64(row, 41),
      written: getUint64(row, 49),
      compacted: getUint64(row, 57),
      since: getUint64(row, 65),
      isCounted: row[73] === 1,
      alarms: alarms.length === 0 ? undefined : alarms
    }
  }
}
