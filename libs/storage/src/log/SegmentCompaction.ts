/** Compaction of the log. It removes only whole segments, so nothing is ever rewritten. */
import type { LogIndex } from "@dkv/raft"
import { Effect } from "effect"
import type { Disk, DiskError } from "../disk/Disk.ts"
import type { LogShape } from "./LogShape.ts"
import type { Segment } from "./Segment.ts"
import * as SegmentReader from "./SegmentReader.ts"

/** Returns the last entry of the segments that contain no entry after `index`. */
export const startBehind = (segments: ReadonlyArray<Segment>, index: LogIndex): LogIndex | undefined => {
  let start: LogIndex | undefined
  for (const segment of segments.slice(0, -1)) {
    if (segment.count === 0) continue
    if (segment.last > index) break
    start = segment.last
  }
  return start
}

/**
 * Removes the oldest segments that contain no live entries. This needs no sync: the log contains its new start, and
 * a segment that reappears after a crash is removed on start.
 */
export const dropSegments = Effect.fnUntraced(
  function*(disk: Disk["Service"], segments: Array<Segment>, shape: LogShape): Effect.fn.Return<void, DiskError> {
    const kept = segments.findIndex((segment, at) =>
      at === segments.length - 1 || (segment.count > 0 && segment.last > shape.previousIndex)
    )
    for (const segment of segments.slice(0, kept)) {
      yield* disk.unlink(segment.path)
      segments.shift()
      segment.dropped = true
      yield* SegmentReader.closeDropped(segment)
    }
  }
)
