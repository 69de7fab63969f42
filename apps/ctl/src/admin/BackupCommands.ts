/** The commands that write a backup and check it. `dkv restore` reads it. */
import { HomePath } from "@dkv/cli"
import { BackupFile, Monotonic } from "@dkv/protocol"
import { Effect, Stream } from "effect"
import { Command } from "effect/cli"
import { createHash } from "node:crypto"
import * as Answer from "../Answer.ts"
import { ClusterError } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as Params from "../Params.ts"
import * as FileErrors from "../terminal/FileErrors.ts"
import * as Limits from "../Limits.ts"
import { warn } from "../Log.ts"
import * as Session from "../Session.ts"
import * as CallDeadline from "../cluster/CallDeadline.ts"
import * as Unversioned from "../terminal/Unversioned.ts"
import * as WholeFile from "../terminal/WholeFile.ts"
import { type UsageError, wrong } from "../UsageError.ts"
import * as ClusterAnswers from "./ClusterAnswers.ts"

const file = (description: string) => Params.argument("file", description)

const pathOf = (typed: string): Effect.Effect<string, UsageError> =>
  typed.trim() === ""
    ? wrong("the name of the file is empty")
    : typed === "-"
    ? wrong("a backup is a file that is read twice: give its name instead of -")
    : Effect.succeed(HomePath.expand(typed))

const failed = (message: string) => Failure.of(ExitCode.failed, message)

const read = (path: string) =>
  Effect.mapError(
    Effect.scoped(BackupFile.read(path, createHash("sha256"), () => Effect.void)),
    (error) => failed(`${path}: ${FileErrors.describe(error)}`)
  )

const keepOutOfGit = (path: string) =>
  Effect.mapError(
    Unversioned.backup(path),
    (error) => failed(`git would take ${path}, and its .gitignore cannot be written: ${FileErrors.describe(error)}`)
  )

const sizeText = (bytes: number): string =>
  bytes < 1e5 ? `${Math.ceil(bytes / 1000)} kB` : `${(bytes / 1e6).toFixed(1)} MB`

/** The same stream. Shows from time to time how much it had, and passes the sum to `use`. */
const counted = <E>(source: Stream.Stream<Uint8Array, E>, use: (bytes: number) => void): Stream.Stream<Uint8Array, E> =>
  Stream.unwrap(Effect.map(Monotonic.now, (begun) => {
    let shownAt = begun
    let bytes = 0
    return Stream.tap(source, (chunk) =>
      Effect.flatMap(Monotonic.now, (now) => {
        use(bytes += chunk.length)
        if (now - shownAt < Limits.progressMillis) return Effect.void
        shownAt = now
        return warn(`${sizeText(bytes)} so far`)
      }))
  }))

export const backupSave = Command.make(
  "backup-save",
  {
    file: file("Where to write the backup. An existing file is replaced once the new one is whole"),
    stale: Params.toggle(
      "stale",
      "Save the state of the member at the endpoint alone: works without a majority, and may miss acknowledged writes"
    )
  },
  (given) =>
    Session.run(Effect.fnUntraced(function*({ endpoints, format }, cluster) {
      const path = yield* pathOf(given.file)
      let bytes = 0
      // It is read back before it gets its name.
      const write = WholeFile.write(
        path,
        counted(given.stale ? cluster.staleBackup : cluster.backup, (sum) => void (bytes = sum)),
        (temporary) => Effect.tap(read(temporary), keepOutOfGit(path))
      )
      // A backup comes from one member. If that is lost, the client begins with another one.
      const about = yield* Effect.retry(write, {
        times: endpoints.length - 1,
        while: (error) =>
          error._tag !== "ClusterError" || !CallDeadline.isUnavailable(error) || bytes === 0
            ? Effect.succeed(false)
            : Effect.as(warn(`${error.message}; the backup begins again from another member`), true)
      }).pipe(Effect.catchTag(
        "ClusterError",
        ({ cause, message, reason }) =>
          Effect.fail(new ClusterError({ reason, message: `nothing was saved: ${message}`, cause }))
      ))
      yield* Answer.print(
        format,
        ClusterAnswers.backup(about, `${path} has revision ${about.revision}, ${sizeText(bytes)}\n`)
      )
    }))
).pipe(
  Command.withDescription(
    "Writes a backup of all keys, and of the settings of the cluster, as they are at one revision. The cluster goes on working. The file is written whole or not at all. dkv restore makes a new cluster from it."
  ),
  Command.withShortDescription("Write a backup of the store to a file"),
  Command.withExamples([{
    command: "dkvctl backup save backup.dkv",
    description: "From the first member that answers"
  }])
)

export const backupVerify = Command.make(
  "backup-verify",
  { file: file("The backup") },
  Effect.fnUntraced(function*(given) {
    const { format } = yield* Session.settings
    const path = yield* pathOf(given.file)
    const about = yield* read(path)
    const { member, revision, savedAt, version } = about
    yield* Answer.print(
      format,
      ClusterAnswers.backup(
        about,
        `${path} is whole: revision ${revision}, saved by ${member} (dkv ${version}) at ${savedAt}\n`
      )
    )
  })
).pipe(
  Command.withDescription(
    "Reads a whole backup and compares its checksum. Needs no member. Exit code 1 if it is damaged."
  ),
  Command.withShortDescription("Check that a backup is whole"),
  Command.withExamples([{ command: "dkvctl backup verify backup.dkv", description: "Before you rely on it" }])
)
