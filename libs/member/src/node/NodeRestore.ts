/** A restore from a file or a continuous backup into a data directory of this machine, for the command line. */
import { BackupFile } from "@dkv/protocol"
import { Disk } from "@dkv/storage"
import { NodeDisk } from "@dkv/storage/node"
import { Effect, Layer, Option, PlatformError } from "effect"
import { createHash } from "node:crypto"
import * as Fs from "node:fs/promises"
import * as ArchiveRestore from "../backup/ArchiveRestore.ts"
import * as Replay from "../archive/Replay.ts"
import * as DirectoryOwner from "./directory/DirectoryOwner.ts"
import * as DkvNode from "./DkvNode.ts"
import * as FormerBackups from "./FormerBackups.ts"
import * as MemberId from "../identity/MemberId.ts"
import { MemberRecord } from "../identity/MemberRecord.ts"
import { fileName, restoringName } from "./MemberRecordFile.ts"
import * as MemberOptions from "../config/MemberOptions.ts"
import * as NodeArchive from "./NodeArchive.ts"
import * as NodeParts from "./NodeParts.ts"
import * as Restore from "../backup/Restore.ts"
import * as ApplicationHolds from "../repair/ApplicationHolds.ts"

export interface Restored {
  readonly clusterId: string
  readonly about: BackupFile.About
  /** The prefixes of the applications. All their runs and timers are held. */
  readonly held: ReadonlyArray<string>
}

/**
 * Checks the whole file first, and then makes the member of these options, whose data directory must have no data. After
 * a crash, run it again: the data of an interrupted restore is replaced.
 */
export const run = Effect.fnUntraced(
  function*(file: string, options: DkvNode.Options) {
    const full = yield* fill(options)
    const read = <E, R>(onPart: (part: Uint8Array) => Effect.Effect<void, E, R>) =>
      Effect.scoped(BackupFile.read(file, createHash("sha256"), onPart)).pipe(
        // Effect's own message has only the kind of error.
        Effect.catchIf(
          (error) => error instanceof PlatformError.PlatformError,
          ({ cause, message }) =>
            Effect.fail(new Restore.RestoreError({ message: cause instanceof Error ? cause.message : message, cause }))
        )
      )
    const isPipe = yield* Effect.match(Effect.tryPromise(() => Fs.stat(file)), {
      onFailure: () => false,
      onSuccess: (found) => !found.isFile() && !found.isDirectory()
    })
    if (isPipe) {
      return yield* new Restore.RestoreError({
        message: `${file} is no regular file, and a backup is read twice: write it to a file first`
      })
    }
    const about = yield* read(() => Effect.void)
    yield* FormerBackups.check(file, about)
    const held: Array<string> = []
    const clusterId = yield* into(
      options.dataDirectory,
      (parts) => Restore.run(parts, full, read, ApplicationHolds.commands(held))
    )
    return { about, clusterId, held } satisfies Restored
  }
)

/** The same from the continuous backup at `backupUrl`, which it only reads. */
export const fromUrl = Effect.fnUntraced(function*(options: DkvNode.Options, target: Replay.Target) {
  const full = yield* fill(options)
  const archive = yield* NodeArchive.open(options)
  if (archive === undefined) return yield* new Restore.RestoreError({ message: "the URL is empty" })
  // A wrong URL or key leaves the directory untouched.
  yield* Replay.endFor(archive, target)
  return yield* into(options.dataDirectory, (parts) => ArchiveRestore.run(parts, full, archive, target))
})

const fill = (options: DkvNode.Options) => Effect.fromResult(MemberOptions.fill(DkvNode.withAddresses(options)))

/** Runs a restore in the locked directory, with a mark that shows its data as incomplete. */
const into = <A, E, R>(
  dataDirectory: string,
  restore: (parts: ReturnType<typeof NodeParts.dataOf>) => Effect.Effect<A, E, R>
) => {
  const parts = NodeParts.dataOf({ dataDirectory })
  const marked = Effect.gen(function*() {
    const disk = yield* Disk.Disk
    const marker = `${dataDirectory}/${restoringName}`
    const names = yield* disk.list(dataDirectory)
    const isInterrupted = names.includes(restoringName) && !names.includes(fileName)
    // Fails if there is other data.
    const record = isInterrupted ? undefined : Option.getOrUndefined(yield* (yield* MemberRecord).load)
    // A member that has only waited, or has failed to restore itself, has nothing to lose.
    const hasData = names.includes("log") || names.includes("state")
    const isUnused = record !== undefined && Option.isNone(record.clusterId) &&
      (!hasData || record.isRestoring === true)
    // `Restore` refuses the data of a member, which must not get the mark.
    if (record !== undefined && !isUnused) return yield* restore(parts)
    yield* Effect.scoped(Effect.acquireRelease(
      disk.open(marker, { access: "write", create: "missing" }),
      (file) => Effect.orDie(file.close)
    ))
    yield* disk.syncDirectory(dataDirectory)
    for (const name of ["log", "state", fileName]) {
      if (names.includes(name)) yield* disk.remove(`${dataDirectory}/${name}`)
    }
    const restored = yield* restore(parts)
    yield* disk.remove(marker)
    return restored
  })
  return marked.pipe(
    Effect.ensuring(DirectoryOwner.applyToFiles(dataDirectory)),
    Effect.provide(Layer.mergeAll(parts.record, MemberId.layerSecure, NodeDisk.layer)),
    Effect.scoped
  )
}
