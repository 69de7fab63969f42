/** Saves the state of a running member at intervals, in files that `dkv restore` takes. */
import { Kv } from "@dkv/kv"
import { RaftNode } from "@dkv/raft"
import type { Disk } from "@dkv/storage"
import { Clock, Effect } from "effect"
import * as BackupDirectory from "./BackupDirectory.ts"
import * as Limits from "./Limits.ts"

export interface Options {
  readonly directory: BackupDirectory.BackupDirectory
  readonly intervalMillis: number
  readonly version: string
}

/** Runs until it is interrupted. A failed backup is logged and tried again. An unchanged state is not saved twice. */
export const run = Effect.fnUntraced(function*(
  { directory, intervalMillis, version }: Options
): Effect.fn.Return<void, never, Disk.Disk | Kv.Kv | RaftNode.RaftNode> {
  const { backup } = yield* Kv.Kv
  const node = yield* RaftNode.RaftNode
  if (backup === undefined) return yield* Effect.logWarning("this member holds no data, so it saves no backups")
  const soonMillis = Math.min(intervalMillis, Limits.backupDelayMillis)
  const call = { timeoutMillis: Limits.backupBarrierMillis }
  let savedIndex: number | undefined
  let retryMillis = soonMillis

  // Each of the following effects returns the time until the next attempt.
  const failed = ({ message }: { readonly message: string }): Effect.Effect<number> => {
    const millis = retryMillis
    retryMillis = Math.min(intervalMillis, 2 * retryMillis)
    const warning = `the backup in ${directory.path} failed, and is tried again in ${millis / 1000} s: ${message}`
    return Effect.as(Effect.logWarning(warning), millis)
  }
  // A restart does not begin the interval anew. Otherwise a member that restarts often would never save.
  const resume = Effect.gen(function*() {
    const last = (yield* BackupDirectory.list(directory)).at(-1)?.savedAtMillis ?? -Infinity
    const ageMillis = Math.max(0, (yield* Clock.currentTimeMillis) - last)
    return Math.max(soonMillis, intervalMillis - ageMillis)
  })
  const save = Effect.gen(function*() {
    // Without it, a member that is cut off would take its state for unchanged.
    yield* node.readBarrier(call)
    const { appliedIndex } = yield* node.status
    if (appliedIndex !== savedIndex || (yield* BackupDirectory.list(directory)).length === 0) {
      const path = yield* BackupDirectory.add(directory, backup({ member: directory.member, version }, call))
      yield* Effect.logInfo(`the state was saved in ${path}`)
    }
    savedIndex = appliedIndex
    retryMillis = soonMillis
    return intervalMillis
  })

  yield* Effect.sleep(yield* Effect.catch(resume, failed))
  while (true) yield* Effect.sleep(yield* Effect.catch(save, failed))
})
