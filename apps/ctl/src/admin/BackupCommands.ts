/** The commands that write, list and check a backup. `dkv restore` reads it. */
import { HomePath } from "@dkv/cli"
import { BackupFile, Monotonic } from "@dkv/protocol"
import { UrlText } from "@dkv/protocol/internal"
import { Effect, Stream } from "effect"
import { Argument, Command } from "effect/cli"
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

const continuous = Effect.promise(() => import("./ContinuousBackup.ts"))

export const backupList = Command.make(
  "backup-list",
  {
    url: Argument.withDefault(
      Params.argument("url", "The continuous backup (default: DKV_BACKUP_URL, or else that of the cluster)"),
      undefined
    )
  },
  ({ url }) => Effect.flatMap(continuous, ({ list }) => list(url))
).pipe(
  Command.withDescription(
    "Shows the first and the last time and revision of a continuous backup, its bases, and its last writer. It only reads the bucket, with the credentials of S3 and DKV_BACKUP_KEY of this process."
  ),
  Command.withShortDescription("Show what a continuous backup can restore"),
  Command.withExamples([{ command: "dkvctl backup list s3://backups/shop", description: "Before dkv restore --to" }])
)

export const backupVerify = Command.make(
  "backup-verify",
  {
    file: file("The backup: a file, or the URL of a continuous backup"),
    offline: Params.toggle("offline", "For a URL: only restore it, and compare it with no cluster")
  },
  Effect.fnUntraced(function*(given) {
    if (UrlText.isUrl(given.file)) return yield* (yield* continuous).verify(given.file, given.offline)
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
    "Reads a whole file and compares its checksum, which needs no member. For a URL, it restores the backup into a temporary directory, and compares the hash of its keys with that of the cluster at the same revision. " +
      "Exit code 1 if the backup is damaged, if the hashes differ, or if no comparison was possible."
  ),
  Command.withShortDescription("Check that a backup is whole"),
  Command.withExamples([
    { command: "dkvctl backup verify backup.dkv", description: "Before you rely on it" },
    { command: "dkvctl backup verify s3://backups/shop", description: "A trial restore" }
  ])
)
