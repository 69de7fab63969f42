/**
 * The leader compacts the history by itself. It notes the revision at each look, and measures the age by its monotonic
 * clock. A new leader begins to measure anew, so history may stay for twice as long, and never for less time.
 */
import { Monotonic } from "@dkv/protocol"
import type { RaftNode } from "@dkv/raft"
import { Clock, Effect } from "effect"
import type { Kv } from "../KvService.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"

interface Note {
  readonly revision: number
  /** `Space.written` at that revision. */
  readonly written: number
  readonly at: number
}

export const run = (
  raft: RaftNode.RaftNode["Service"],
  { history, revision, space }: KvReader["Service"],
  compact: (
    compaction: { readonly revision: number; readonly written?: number | undefined },
    options: { readonly timeoutMillis: number }
  ) => ReturnType<NonNullable<Kv["Service"]["compact"]>>
): Effect.Effect<void> =>
  history === undefined ? Effect.void : Effect.gen(function*() {
    const clock = yield* Clock.Clock
    let notes: Array<Note> = []
    while (true) {
      yield* Effect.sleep(Limits.compactionCheckMillis)
      const { role } = yield* raft.status
      if (role !== "Leader") {
        notes = []
        continue
      }
      const now = Monotonic.millis(clock)
      const { compactedRevision, millis, revisions } = yield* history
      const { revision: newest, written } = yield* space ??
        Effect.map(revision, (revision) => ({ revision, written: 0 }))
      if (millis > 0) notes.push({ revision: newest, written, at: now })
      const isOld = ({ at }: Note) => millis > 0 && now - at >= millis
      const old = notes.findLast(isOld)
      notes = notes.filter((note) => !isOld(note))
      const wanted = Math.max(old?.revision ?? 0, revisions > 0 ? newest - revisions : 0)
      if (wanted <= compactedRevision) continue
      const compaction = { revision: wanted, written: wanted === old?.revision ? old.written : undefined }
      const result = yield* Effect.result(compact(compaction, { timeoutMillis: Limits.compactionCheckMillis }))
      // It is repeated at the next look, with a newer revision.
      if (result._tag === "Failure") yield* Effect.logDebug("old revisions could not be compacted", result.failure)
      else yield* Effect.logDebug(`compacted the history up to revision ${wanted}: ${result.success._tag}`)
    }
  })
