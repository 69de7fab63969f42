/**
 * The revisions that a new cluster leaves out when it continues old data, after a restore or a take-over. Clients may have
 * seen changes that are lost now. Their revisions must never come back, so that compares with them fail, watches from there
 * end, and fencing tokens keep growing.
 *
 * The data does not show how far other clusters from the same data have come. So the new cluster begins at the time of day
 * in microseconds since 1970. No cluster makes a revision in each microsecond, so all earlier ones are below that.
 */
import { Command, Features, KvReader } from "@dkv/kv"
import { EntryKind, LogStore, Offline } from "@dkv/raft"
import type { StateMachine } from "@dkv/raft"
import { Clock, Effect, Option } from "effect"
import * as Limits from "../Limits.ts"

/** The cluster level that the command needs. A higher one is left to the running member, which may keep the level. */
export const level: number = Features.levels.skip

/** Why an operator must not begin a cluster at this time of day, if there is a reason. */
export const refusalOfClock = (nowMillis: number): string | undefined =>
  1000 * nowMillis > Limits.clockRevisionMin && 1000 * nowMillis < Limits.clockRevisionMax
    ? undefined
    : "the clock of this machine is wrong, so the new cluster could repeat revisions and fencing tokens: set it first"

/** The command that skips revisions, to be applied after all entries of the log. */
export const command = Effect.fnUntraced(function*(clusterId: string): Effect.fn.Return<
  Uint8Array,
  LogStore.LogStoreError | StateMachine.StateMachineError,
  LogStore.LogStore | StateMachine.StateMachine | KvReader
> {
  const skipped = yield* skippedInLog
  const revision = (yield* (yield* KvReader).revision) + skipped
  const micros = 1000 * Math.floor(yield* Clock.currentTimeMillis)
  if (micros > Math.max(revision, Limits.clockRevisionMin) && micros < Limits.clockRevisionMax) {
    return Command.encodeSkip(micros - revision)
  }
  yield* Effect.logWarning(
    "the clock of this machine is wrong, or was wrong at an earlier restore. The revisions go on above those of this data, " +
      "but another cluster from the same data may have had higher ones"
  )
  return withoutClock(clusterId)
})

/** The same without a clock. The random id makes it unlikely that two clusters from one backup share a revision. */
export const withoutClock = (clusterId: string): Uint8Array =>
  Command.encodeSkip(Limits.skippedRevisions + Number.parseInt(clusterId.slice(0, 8), 16) % Limits.skippedRevisions)

/** The revisions that entries after the applied ones will skip. They are there if the data was taken over before. */
const skippedInLog = Effect.gen(function*() {
  const { read, recovered: { lastIndex, previousIndex } } = yield* LogStore.LogStore
  const appliedIndex = Option.getOrUndefined(yield* Offline.durablyApplied)?.index ?? 0
  let skipped = 0
  let from = Math.max(appliedIndex, previousIndex) + 1
  while (from <= lastIndex) {
    const entries = yield* read(from, lastIndex, Limits.skipReadBytesMax)
    for (const { data, kind } of entries) if (kind === EntryKind.Command) skipped += Command.skippedBy(data)
    from += entries.length
  }
  return skipped
})
