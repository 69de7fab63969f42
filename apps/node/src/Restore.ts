/** `dkv restore` makes the first member of a new cluster from a backup. */
import * as Printable from "@dkv/base/Printable"
import { HomePath } from "@dkv/cli"
import { refusalOfClock, UrlText } from "@dkv/member/internal/start"
import { DkvNode, NodeRestore } from "@dkv/member/node"
import { Clock, Console, Effect, type FileSystem, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { flags } from "./Flags.ts"
import * as HoldAdvice from "./HoldAdvice.ts"
import * as Log from "./Log.ts"
import { translationOf } from "./GivenSettings.ts"
import * as RestoreTarget from "./RestoreTarget.ts"
import { fromTyped, type Settings, UsageError } from "./Settings.ts"

/** Nothing can be started from the directory yet. The message says why and what to do. Exit code 1. */
export class RestoreFailure extends Schema.TaggedError<RestoreFailure>()("RestoreFailure", {
  message: Schema.String,
  cause: Schema.optional(Schema.Defect())
}) {}

const description = `Makes a new cluster from a backup: a file of dkvctl backup-save, or the URL of a continuous backup.

  Run it for the first listed member, with the flags with which it will start. Its data directory must be empty. Then
  start it as usual, and the other listed members with empty data directories: they get the data from it. You can also restore
  the same file for every member, as with etcd, and start them together: they become one cluster.

  From a URL, it restores all writes, or those up to --to or --to-revision. It only reads the bucket. A member that
  starts with that URL in DKV_BACKUP_URL then continues the backup. Without the URL, it is a copy.

  The new cluster has its own id. Its revisions begin at the time of day in microseconds, above those of the backup and
  of earlier restores, so check the clock first. Old revisions cannot be read, and client sessions and watches begin anew.

  The runs and timers of applications are held, until dkvctl workflows release --all.`

const optional = (name: string, metavar: string, text: string) =>
  Flag.String(name).pipe(Flag.withMetavar(metavar), Flag.withDescription(text), Flag.withDefault(undefined))

export const command = Command.make(
  "restore",
  {
    file: Argument.String("file").pipe(
      Argument.withDescription("The backup: a file, s3://BUCKET/PREFIX or file:///PATH")
    ),
    to: optional(
      "to",
      "TIME",
      "From a URL: only the writes up to this time, such as 2030-03-01T09:00+01:00, or 10m for ten minutes ago"
    ),
    toRevision: optional("to-revision", "REVISION", "From a URL: only the writes up to this revision"),
    ...flags
  },
  Effect.fnUntraced(
    function*({ file, to, toRevision, ...given }) {
      const isUrl = UrlText.isUrl(file)
      if (!isUrl && (to ?? toRevision) !== undefined) {
        return yield* new UsageError({
          message: "a file has only one state: leave --to and --to-revision out, or give the URL of a continuous backup"
        })
      }
      const refusal = refusalOfClock(yield* Clock.currentTimeMillis)
      if (refusal !== undefined) return yield* new RestoreFailure({ message: refusal })
      const target = yield* Effect.mapError(
        Effect.fromResult(RestoreTarget.of({ to, toRevision }, yield* Clock.currentTimeMillis)),
        (message) => new UsageError({ message })
      )
      const { notes, typed } = yield* translationOf(given)
      const backupUrl = isUrl ? { text: file, from: "the argument" } : typed.backupUrl
      const settings = yield* Effect.fromResult(fromTyped({ ...typed, backupUrl }))
      for (const note of notes) yield* Effect.logWarning(note)
      const restored = isUrl ? yield* fromUrl(settings, target) : yield* fromFile(settings, HomePath.expand(file))
      yield* Console.log(reportOf(settings, restored))
    },
    Log.provide("warn")
  )
).pipe(
  Command.withDescription(description),
  Command.withShortDescription("Make a new cluster from a backup"),
  Command.withExamples([
    { command: "dkv restore backup.dkv", description: "For a cluster of one, in ./data" },
    {
      command: "dkv restore s3://backups/shop --to 2030-03-01T09:00Z",
      description: "The store as it was at that time"
    },
    {
      command: "dkv restore backup.dkv --name dkv-0 --initial-cluster=dkv-0=a:2380,dkv-1=b:2380,dkv-2=c:2380",
      description: "For the first of three members"
    }
  ])
)

interface Restored {
  readonly clusterId: string
  readonly held: ReadonlyArray<string>
  readonly revision: number
  /** When the file was saved, or the time of the last restored write. */
  readonly time: string
  /** That of a continuous backup. */
  readonly url?: string
}

const fromFile = (settings: Settings, path: string): Effect.Effect<Restored, RestoreFailure, FileSystem.FileSystem> =>
  Effect.mapBoth(NodeRestore.run(path, DkvNode.fromConfig(settings)), {
    onFailure: notRestored(path),
    onSuccess: ({ about, clusterId, held }) => ({
      clusterId,
      held,
      revision: about.revision,
      time: Printable.escape(about.savedAt)
    })
  })

const fromUrl = (settings: Settings, target: RestoreTarget.Target): Effect.Effect<Restored, RestoreFailure> => {
  const url = settings.backupUrl!
  return Effect.mapBoth(NodeRestore.fromUrl(DkvNode.fromConfig(settings), target), {
    onFailure: notRestored(url),
    onSuccess: ({ at, clusterId, held, revision }) => ({
      clusterId,
      held,
      revision,
      time: RestoreTarget.isoOf(at),
      url
    })
  })
}

const notRestored = (source: string) => (cause: { readonly message: string }): RestoreFailure =>
  new RestoreFailure({ message: `${source} was not restored: ${cause.message}`, cause })

/** All that a successful restore prints. */
const reportOf = (
  { dataDirectory, initialCluster, name }: Settings,
  { clusterId, held, revision, time, url }: Restored
): string => {
  const others = initialCluster.map((listed) => listed.name).filter((other) => other !== name)
  const rest = others.length === 0
    ? ""
    : `, and ${others.join(", ")} with empty data directories${
      url === undefined ? ", or restored from the same file" : ""
    }`
  return [
    `the restore is complete. ${dataDirectory} has revision ${revision} of ${time} now, as cluster ${clusterId}: ` +
    `start ${name} as usual${rest}`,
    ...url === undefined ? [] : [
      `its last restored write is of ${time}. To replace the old cluster, stop that, and start with DKV_BACKUP_URL=${url}. ` +
      "To look at a copy, start without the variables DKV_BACKUP_*"
    ],
    ...HoldAdvice.of(held, time)
  ].join("\n")
}
