/** What an operator asks of a continuous backup. It only reads the bucket. */
import { Effect } from "effect"
import { type Archive, ArchiveError, type Failure, faulty } from "../archive/Archive.ts"
import * as Bases from "../archive/Bases.ts"
import type * as Records from "../archive/Records.ts"
import * as Replay from "../archive/Replay.ts"
import * as BackupSettings from "../config/BackupSettings.ts"
import { Given, type MemberConfigError, type Typed } from "../config/GivenSettings.ts"
import * as NodeArchive from "./NodeArchive.ts"
import type * as TrialRestore from "./TrialRestore.ts"

export interface Settings {
  readonly backupUrl: Typed
  readonly backupKey: Typed | undefined
  readonly backupKeyFile: Typed | undefined
}

/** It sends no request, so it fails only for a setting. */
export const open = Effect.fnUntraced(function*(
  settings: Settings
): Effect.fn.Return<Archive, ArchiveError | MemberConfigError> {
  const options = yield* Effect.fromResult(BackupSettings.read(new Given(settings), undefined))
  return (yield* NodeArchive.open(options)) ?? (yield* new ArchiveError({ message: "the URL is empty" }))
})

/** Fails if the bucket is unused. */
export const end = (archive: Archive): Effect.Effect<Records.End, Failure> => Replay.endFor(archive, {})

/** What is wrong with the objects that this end needs, as far as a list shows it. */
export const damageOf = (archive: Archive, end: Records.End): Effect.Effect<string | undefined, Failure> =>
  end.damage !== undefined
    ? Effect.succeed(end.damage.message)
    : Effect.map(Bases.missing(archive, end), (name) => name && faulty(archive.bucket, name, "is missing").message)

/** Restores the history up to this end into a temporary directory, and removes that again. */
export const tryRestore = (archive: Archive, end: Records.End): Effect.Effect<TrialRestore.Trial, Failure> =>
  Effect.tryPromise({
    try: () => import("./TrialRestore.ts"),
    catch: () =>
      new ArchiveError({
        message:
          "a restore needs RocksDB, which cannot be loaded: use the dkvctl of the whole package dkv, on a system where dkv runs"
      })
  }).pipe(Effect.flatMap(({ run }) => run(archive, end)))
