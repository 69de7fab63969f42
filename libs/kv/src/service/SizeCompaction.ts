/**
 * The leader compacts the oldest history before it fills the store, however young it is. A cluster that keeps its history
 * without any limit is left alone: its store fills up.
 *
 * Every member notes how much was written up to some revisions, so that a new leader can tell where to cut.
 */
import { Periodic } from "@dkv/base"
import { Monotonic } from "@dkv/protocol"
import { Phrases, SpaceLimit } from "@dkv/protocol/internal"
import type { RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as Space from "../format/Space.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"
import type { GatedOperations } from "../propose/Proposals.ts"

/** `Space.written` at a revision. */
interface Note {
  readonly revision: number
  readonly written: number
}

/** The bytes of history that a store may have. */
export const allowance = ({ bytesMax, live }: Pick<Space.Space, "bytesMax" | "live">): number =>
  Math.max(
    Limits.historyFillShare * bytesMax - live,
    Limits.historyRoomShare * (bytesMax - live),
    // History must not take the overdraft of a full store.
    Math.min(Limits.historyLeastShare * bytesMax, SpaceLimit.withOverdraft(bytesMax, 1 / 8) - Math.min(live, bytesMax))
  )

export const run = (
  raft: RaftNode.RaftNode["Service"],
  { history, space }: KvReader["Service"],
  compact: GatedOperations["compactTo"]
): Effect.Effect<void> =>
  history === undefined || space === undefined ? Effect.void : Effect.gen(function*() {
    let notes: Array<Note> = []
    let loggedAt = -Infinity
    let pauseMillis = Limits.growthCheckMillisMax
    while (true) {
      yield* Periodic.pause(pauseMillis)
      const { compactedRevision, millis, revisions } = yield* history
      const present = yield* space
      const { bytesMax, compacted, revision, written } = present
      if (!present.isCounted || bytesMax === 0 || (millis === 0 && revisions === 0)) {
        notes = []
        pauseMillis = Limits.growthCheckMillisMax
        continue
      }
      const untilFull = (bytesMax - Space.used(present)) / Limits.growthBytesPerMilliMax
      pauseMillis = Math.min(Limits.growthCheckMillisMax, Math.max(Limits.growthCheckMillisMin, untilFull))
      const oldest: Note = { revision: Math.max(compactedRevision, present.since), written: compacted }
      const newest: Note = { revision, written }
      // A member that gets a new state may go back.
      notes = notes.filter((note) => isBefore(oldest, note) && note.revision <= revision)
      if (written - (notes.at(-1) ?? oldest).written >= bytesMax / Limits.historyNotesMax) notes.push(newest)
      const allowed = allowance(present)
      if (written - compacted <= allowed || Space.hasAlarm(present, "Corrupt")) continue
      if ((yield* raft.status).role !== "Leader") continue
      const cut = cutAt([oldest, ...notes, newest], written - Limits.historyKeptShare * allowed)
      const result = yield* Effect.result(compact(cut, { timeoutMillis: Limits.spaceCheckMillis }))
      const outcome = result._tag === "Failure" ? result.failure : result.success
      const now = yield* Monotonic.now
      // It is repeated at the next look.
      if (outcome._tag !== "Compacted") yield* Effect.logDebug(`the history was not compacted: ${outcome.message}`)
      else if (now - loggedAt >= Limits.spaceWarningMillis) {
        loggedAt = now
        yield* Effect.logInfo(
          `compacted the history early, up to revision ${cut.revision}, to stay below the limit of ${
            Phrases.size(bytesMax)
          }. To keep more history, raise the limit with dkvctl cluster-settings --space-limit`
        )
      }
    }
  })

const isBefore = (one: Note, other: Note): boolean => one.revision < other.revision && one.written < other.written

/** The first revision at which `written` was reached. Between two notes, all changes count as equally large. */
const cutAt = (notes: ReadonlyArray<Note>, written: number): Note => {
  const next = notes.findIndex((note) => note.written >= written)
  const [from, to] = [notes[next - 1]!, notes[next]!]
  const [revisions, bytes] = [to.revision - from.revision, to.written - from.written]
  const steps = Math.ceil(revisions * ((written - from.written) / bytes))
  return { revision: from.revision + steps, written: from.written + Math.floor(bytes * (steps / revisions)) }
}
