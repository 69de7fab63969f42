/**
 * The leader compacts the oldest history before it fills the store, however young it is. A cluster that keeps its history
 * without any limit is left alone: its store fills up.
 *
 * Every member notes how much was written up to some revisions, so that a new leader can tell where to cut.
 */
import { Monotonic } from "@dkv/protocol"
import { Phrases } from "@dkv/protocol/internal"
import type { RaftNode } from "@dkv/raft"
import { Effect } from "effect"
import * as Space from "../format/Space.ts"
import type { KvReader } from "../KvReader.ts"
import * as Limits from "../Limits.ts"
import type { GatedOperations } from "../propose/Proposals.ts"

/** History may fill the store up to this share of its limit, which is below that of the warning. */
const fillShare = 0.75

/** If the keys leave little room, history may still take this share of the room. */
const roomShare = 0.25

/** History below this share of the limit is never compacted by size. That would gain little, and end watches. */
const leastShare = 0.02

/** A compaction keeps this share of what is allowed, so that the next one is not due at once. */
const keptShare = 0.75

/** A member looks again before writes at this rate could fill the store, but within these bounds. */
const bytesPerMilliMax: number = 256 * 1024
const checkMillisMin = 100
const checkMillisMax = 1000

/** A member has about this many notes for a history as large as the limit. */
const notesMax = 256

/** `Space.written` at a revision. */
interface Note {
  readonly revision: number
  readonly written: number
}

/** The bytes of history that a store may have. */
export const allowance = ({ bytesMax, live }: Pick<Space.Space, "bytesMax" | "live">): number =>
  Math.max(fillShare * bytesMax - live, roomShare * (bytesMax - live), leastShare * bytesMax)

export const run = (
  raft: RaftNode.RaftNode["Service"],
  { history, space }: KvReader["Service"],
  compact: GatedOperations["compactTo"]
): Effect.Effect<void> =>
  history === undefined || space === undefined ? Effect.void : Effect.gen(function*() {
    let notes: Array<Note> = []
    let loggedAt = -Infinity
    let pauseMillis = checkMillisMax
    while (true) {
      yield* Effect.sleep(pauseMillis)
      const { compactedRevision, millis, revisions } = yield* history
      const present = yield* space
      const { bytesMax, compacted, revision, written } = present
      if (!present.isCounted || bytesMax === 0 || (millis === 0 && revisions === 0)) {
        notes = []
        pauseMillis = checkMillisMax
        continue
      }
      const untilFull = (bytesMax - Space.used(present)) / bytesPerMilliMax
      pauseMillis = Math.min(checkMillisMax, Math.max(checkMillisMin, untilFull))
      const oldest: Note = { revision: Math.max(compactedRevision, present.since), written: compacted }
      const newest: Note = { revision, written }
      // A member that gets a new state may go back.
      notes = notes.filter((note) => isBefore(oldest, note) && note.revision <= revision)
      if (written - (notes.at(-1) ?? oldest).written >= bytesMax / notesMax) notes.push(newest)
      const allowed = allowance(present)
      if (written - compacted <= allowed || Space.hasAlarm(present, "Corrupt")) continue
      if ((yield* raft.status).role !== "Leader") continue
      const cut = cutAt([oldest, ...notes, newest], written - keptShare * allowed)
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
