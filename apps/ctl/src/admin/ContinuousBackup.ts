/** Lists and verifies a continuous backup. Only those two commands load this file, because it needs the code of a member. */
import { PathSetting } from "@dkv/cli"
import { type Archive, ArchiveReader, type End } from "@dkv/member/internal/archive"
import { Phrases } from "@dkv/protocol/internal"
import { Config, DateTime, Effect, Option } from "effect"
import * as Answer from "../Answer.ts"
import type { Cluster } from "../cluster/Cluster.ts"
import { ExitCode } from "../ExitCode.ts"
import { Failure } from "../Failure.ts"
import * as Session from "../Session.ts"
import type { Format, Settings, Typed } from "../Settings.ts"
import { UsageError, wrong } from "../UsageError.ts"

export const list = Effect.fnUntraced(function*(url: string | undefined) {
  const { format } = yield* Session.settings
  const typed = url === undefined ? (yield* variable("DKV_BACKUP_URL")) ?? (yield* urlOfCluster) : argumentOf(url)
  const archive = yield* open(typed)
  const end = yield* orFailed(ArchiveReader.end(archive))
  yield* Answer.print(format, listOf(archive.bucket.url, end))
  const damage = yield* orFailed(ArchiveReader.damageOf(archive, end))
  if (damage !== undefined) return yield* failed(`${damage}, so a restore may not reach the last write`)
})

/** Exit code 0 needs equal hashes, unless the user has asked for no comparison. */
export const verify = Effect.fnUntraced(function*(url: string, isOffline: boolean) {
  const archive = yield* open(argumentOf(url))
  if (isOffline) return yield* verifyWith(archive, (yield* Session.settings).format, undefined)
  return yield* Session.runInApplication((settings, cluster) =>
    verifyWith(archive, settings.format, (end, revision) => hashOfCluster(settings, cluster, end, revision))
  )
})

const verifyWith = Effect.fnUntraced(function*(
  archive: Archive,
  format: Format,
  ask: ((end: End, revision: number) => Effect.Effect<string, string>) | undefined
) {
  const { url } = archive.bucket
  const end = yield* orFailed(ArchiveReader.end(archive))
  const { at, hash, revision } = yield* Effect.mapError(
    ArchiveReader.tryRestore(archive, end),
    ({ message }) => failed(message.startsWith("the object ") ? `${message}\n${whileRunning}` : message)
  )
  const theirs = ask && (yield* Effect.result(ask(end, revision)))
  const comparison = theirs?._tag !== "Success" ? "none" : theirs.success === hash ? "same" : "different"
  const row = { url, revision, lastWriteAt: isoOf(at), hash, comparison }
  yield* Answer.print(format, {
    simple: `${url} can be restored: revision ${revision}, last write at ${row.lastWriteAt}\n${verdicts[comparison]}\n`,
    json: row,
    head: ["url", "revision", "last write", "hash", "comparison"],
    rows: [Object.values(row).map(String)]
  })
  if (theirs?._tag === "Failure") {
    return yield* failed(`no comparison was possible: ${theirs.failure}. To check only the restore, add --offline`)
  }
  if (comparison === "different") {
    return yield* failed(
      "do not rely on this backup: compare the members with dkvctl hash, save a file with dkvctl backup save, " +
        "and give the cluster a new DKV_BACKUP_URL"
    )
  }
})

const whileRunning =
  "If the cluster still has its data, restore nothing. Delete that object: the cluster then takes a new base within ten minutes"

const verdicts = {
  same: "its keys are those of the cluster at that revision",
  different: "its keys differ from those of the cluster at that revision",
  none: "its keys were not compared with those of a cluster"
}

/** From the first endpoint that has it. Fails with the reason of the last one. */
const hashOfCluster = (
  { endpoints }: Settings,
  cluster: Cluster["Service"],
  { head }: End,
  revision: number
): Effect.Effect<string, string> =>
  Effect.firstSuccessOf(endpoints.map(Effect.fnUntraced(function*(endpoint) {
    const status = yield* Effect.mapError(cluster.status(endpoint), ({ message }) => message)
    // Another cluster may have the same keys, as a copy has.
    if (status.cluster !== head.cluster) {
      return yield* Effect.fail(`${endpoint} is not in cluster ${head.cluster}, which has written the backup`)
    }
    return (yield* Effect.mapError(cluster.hash(endpoint, revision), ({ message }) => message)).hash
  })))

const listOf = (url: string, { ageMillis, bases, head }: End): Answer.Answer => {
  // A restored cluster goes on with the base of its restore.
  const views = bases.filter(({ earlier }, at) => at === 0 || earlier.length === 0).map((
    { at, bytes, cluster, revision, version }
  ) => ({
    at: isoOf(at),
    revision,
    bytes,
    cluster,
    version
  }))
  const first = { at: views[0]!.at, revision: views[0]!.revision }
  const last = { at: isoOf(head.at), revision: head.revision }
  const lines = [
    ["url", url],
    ["first", first.at, `revision ${first.revision}`],
    ["last", last.at, `revision ${last.revision}`],
    ["writer", `${head.member} of cluster ${head.cluster}`, `${Phrases.time(ageMillis)} ago`],
    ...views.map(({ at, bytes, revision }) => ["base", at, `revision ${revision}`, Phrases.size(bytes)])
  ]
  return {
    simple: lines.map((line) => `${line.join("\t")}\n`).join(""),
    json: { url, first, last, writer: { member: head.member, cluster: head.cluster, ageMillis }, bases: views },
    head: ["point", "time", "revision", "size", "writer"],
    rows: [
      ...views.map(({ at, bytes, revision }) => ["base", at, String(revision), Phrases.size(bytes), ""]),
      ["last", last.at, String(last.revision), "", `${head.member}, ${Phrases.time(ageMillis)} ago`]
    ]
  }
}

const urlOfCluster = Effect.gen(function*() {
  const { continuousBackup, name } = yield* Session.runInApplication(({ endpoints }, cluster) =>
    Effect.firstSuccessOf(endpoints.map((endpoint) => cluster.status(endpoint)))
  ).pipe(Effect.catchTag("ClusterError", ({ message }) => failed(`without a URL, a member has to name it: ${message}`)))
  return continuousBackup === undefined
    ? yield* wrong(`${name} has no continuous backup: give the URL of one`)
    : argumentOf(continuousBackup.url)
})

const open = Effect.fnUntraced(function*(backupUrl: Typed) {
  const file = yield* variable("DKV_BACKUP_KEY_FILE")
  const backupKeyFile = file && { ...file, text: yield* PathSetting.resolve("dkvctl", file) }
  return yield* Effect.mapError(
    ArchiveReader.open({ backupUrl, backupKey: yield* variable("DKV_BACKUP_KEY"), backupKeyFile }),
    ({ message }) => new UsageError({ message })
  )
})

const argumentOf = (text: string): Typed => ({ text, from: "the argument" })

const variable = (from: string): Config.Config<Typed | undefined> =>
  Config.map(
    Config.option(Config.String(from)),
    (found) => Option.getOrUndefined(Option.map(found, (text) => ({ text, from })))
  )

const isoOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))

const failed = (message: string): Failure => Failure.of(ExitCode.failed, message)

const orFailed = <A>(reading: Effect.Effect<A, { readonly message: string }>): Effect.Effect<A, Failure> =>
  Effect.mapError(reading, ({ message }) => failed(message))
