/**
 * A member that has lost its disk founds a new store, and saves that beside the backups of the lost one. "The newest file" is then
 * the wrong one, so a restore refuses it.
 */
import type { BackupFile } from "@dkv/protocol"
import { Effect } from "effect"
import * as Fs from "node:fs/promises"
import * as Path from "node:path"
import * as BackupNames from "../backup/BackupNames.ts"
import { RestoreError } from "../backup/Restore.ts"
import * as Limits from "../Limits.ts"

/** Fails if the store in `file` began empty, and its directory has an earlier backup of another store by the same member. */
export const check = Effect.fnUntraced(function*(
  file: string,
  about: BackupFile.About
): Effect.fn.Return<void, RestoreError> {
  // Only a store that continues another one has skipped revisions (`RevisionSkip`).
  if (about.revision >= Limits.skippedRevisions) return
  const directory = Path.dirname(file)
  // A user may have the right to read the file, but not to list its directory.
  const names = yield* Effect.orElseSucceed(Effect.tryPromise(() => Fs.readdir(directory)), () => [])
  const former = BackupNames.lastOfOtherCluster(Path.basename(file), names)
  if (former === undefined) return
  return yield* new RestoreError({
    message:
      `${file} is of a store that began empty, as after a lost disk. The last backup of the store before it is ` +
      `${Path.join(directory, former)}: restore that one, or copy this one to another directory if you want it`
  })
})
