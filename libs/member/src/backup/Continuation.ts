/**
 * What a member with a bucket does before it serves. One without data restores the history. One that was restored takes the bucket
 * over. Any other makes sure that no cluster has replaced its own.
 */
import { MemberStopped } from "@dkv/raft"
import { Clock, DateTime, Deferred, Effect, Option, Struct } from "effect"
import * as Restore from "./Restore.ts"
import type { DkvError } from "../DkvError.ts"
import * as MemberId from "../identity/MemberId.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { Continued } from "../identity/MemberRecord.ts"
import * as Bootstrap from "../membership/Bootstrap.ts"
import * as ApplicationHolds from "../repair/ApplicationHolds.ts"
import type { Parts } from "../Parts.ts"
import * as Archive from "../archive/Archive.ts"
import * as Bases from "../archive/Bases.ts"
import { BucketError } from "../archive/Bucket.ts"
import * as Limits from "../archive/Limits.ts"
import * as Records from "../archive/Records.ts"
import * as Replay from "../archive/Replay.ts"
import * as Verdict from "../archive/Verdict.ts"

type Data<E, R> = Pick<Parts<E, R>, "archive" | "log" | "state" | "setAside">

/** Call this before the data is opened, and before the member looks for its cluster. */
export const settle = Effect.fnUntraced(function*<E, R>(
  self: MemberIdentity,
  parts: Data<E, R>
): Effect.fn.Return<void, E | DkvError, R> {
  yield* discardPartial(self, parts)
  const { archive } = parts
  const { initialCluster, initialClusterState, joins } = self.options
  const { clusterId, continues, formerClusters } = self.record()
  if (archive === undefined) return
  if (Option.isNone(clusterId)) {
    const isAlone = initialCluster.length === 1 && initialClusterState === "new" && joins !== true
    return isAlone ? yield* until(self, archive, () => restore(self, parts, archive)) : undefined
  }
  if (continues?.cluster === clusterId.value) {
    return yield* until(self, archive, () => takeOver(self, archive, continues))
  }
  // The running member reports a bucket that it cannot use.
  const found = yield* Effect.option(Effect.timeout(Records.end(archive), Limits.startMillis))
  if (Option.contains(found, undefined) && archive.keyFault !== undefined) return yield* stopped(archive.keyFault)
  const end = Option.getOrUndefined(found)
  const verdict = end && Verdict.ofCluster(archive.bucket.url, end, { cluster: clusterId.value, formerClusters })
  if (verdict?._tag === "Replaced" || verdict?._tag === "Other") return yield* stopped(verdict.reason)
})

/** Why the members must not found a new cluster yet, if there is a reason. */
export const whyNotFound = (archive: Archive.Archive | undefined): Effect.Effect<string | undefined, MemberStopped> =>
  archive === undefined ? Effect.undefined : Records.newest(archive).pipe(
    Effect.tap((found) => found === undefined ? Archive.checkServer(archive) : Effect.void),
    Effect.map((found) =>
      found && `no member has data, but ${archive.bucket.url} has a backup, so no empty cluster is founded. ` +
        `Stop this member, run dkv restore ${archive.bucket.url} with its flags, and start it again`
    ),
    Effect.catch((error) => waitOrStop(archive, error))
  )

/** Repeats an attempt while it returns a reason to wait. */
const until = Effect.fnUntraced(function*<E, R>(
  self: MemberIdentity,
  archive: Archive.Archive,
  attempt: () => Effect.Effect<string | undefined, E | Archive.Failure, R>
): Effect.fn.Return<void, E | MemberStopped, R> {
  const report = Bootstrap.reporter(Effect.logWarning)
  while (true) {
    const reason = yield* Effect.catch(
      Effect.andThen(Archive.checkServer(archive), attempt),
      (error): Effect.Effect<string, E | MemberStopped> =>
        error instanceof Archive.ArchiveError || error instanceof BucketError
          ? waitOrStop(archive, error)
          : Effect.fail(error)
    )
    if (reason === undefined) return
    self.setWaiting(reason)
    yield* Effect.andThen(report(reason), Effect.sleep(Limits.lookMillis))
  }
})

/** The member belongs to the new cluster only once that has the bucket. So of two that restore at once, one serves. */
const restore = Effect.fnUntraced(function*<E, R>(self: MemberIdentity, parts: Data<E, R>, archive: Archive.Archive) {
  const { url } = archive.bucket
  yield* discardPartial(self, parts)
  const end = yield* Records.end(archive)
  if (end === undefined) return undefined
  const reason = Verdict.whyNotSilent(url, end)
  if (reason !== undefined) return `the data directory is empty, and waits for a restore: ${reason}`
  self.setWaiting(`it restores its data from ${url}`)
  yield* Effect.logInfo(`the data directory is empty, so it is restored from ${url}`)
  const cluster = yield* MemberId.make
  const record = {
    ...yield* self.update((before) => ({ ...before, isRestoring: true })),
    clusterId: Option.some(cluster)
  }
  const reached = yield* Restore.writeData<E, R, Replay.Reached, Archive.Failure | Restore.Errors, never>(
    parts,
    self.options,
    record,
    (member) => Replay.run(archive, end, {}, member),
    ApplicationHolds.graces
  )
  const own = yield* append(self, archive, end, { ...reached, cluster })
  if (!own) return `another process has written to ${url} during the restore`
  yield* Deferred.succeed(
    self.initialised,
    yield* self.update((before) => ({
      ...Struct.omit(before, ["isRestoring"]),
      clusterId: record.clusterId,
      hasLog: true
    }))
  )
  yield* Effect.logWarning(
    `the store was restored from ${url}. Its last write is of ${
      DateTime.formatIso(DateTime.makeUnsafe(reached.at))
    }, and later ones are lost`
  )
  return undefined
})

/** For the data of `dkv restore`. */
const takeOver = Effect.fnUntraced(function*(self: MemberIdentity, archive: Archive.Archive, continues: Continued) {
  const { url } = archive.bucket
  const end = yield* Records.end(archive)
  if (end !== undefined && end.head.cluster !== continues.cluster) {
    const refusal = end.head.history !== continues.history
      ? "has the backup of another store"
      : !end.bases.some(({ folder }) => folder === continues.folder)
      ? "no longer has the base of this restore"
      : undefined
    if (refusal !== undefined) return yield* stopped(`${url} ${refusal}. ${again}`)
    const reason = Verdict.whyNotSilent(url, end)
    if (reason !== undefined) return reason
    if (end.number !== (continues.end ?? end.number)) {
      return yield* stopped(`${url} has been written since this restore, and those writes would be lost. ${again}`)
    }
    if (!(yield* append(self, archive, end, continues))) return `another process has just written to ${url}`
  }
  yield* self.update(Struct.omit(["continues"]))
  return undefined
})

const again =
  "Restore again into an empty data directory. To keep this data as a copy, start it with another URL, or without the variables DKV_BACKUP_*"

/**
 * Appends the first record of a restored cluster. Its base is that of the restore, with the records that it has applied. So its writes
 * are safe at once, and not only after an upload of the whole store. Returns false if another record was first.
 */
const append = Effect.fnUntraced(function*(
  self: MemberIdentity,
  archive: Archive.Archive,
  { bases, head: previous, number: last }: Records.End,
  { cluster, folder, index, spans, term }: Continued
) {
  const number = last + 1
  const at = Math.max(yield* Clock.currentTimeMillis, previous.at)
  const base = {
    ...bases.find((one) => one.folder === folder)!,
    at,
    revision: previous.revision + 1,
    earlier: spans,
    from: number
  }
  const head: Records.Head = {
    ...Struct.omit(previous, ["hasStopped"]),
    cluster,
    former: Records.formerOf(previous, cluster),
    writer: "",
    member: self.options.name,
    term: 0,
    at,
    last: { index, term },
    revision: base.revision,
    marks: [],
    catalogue: number,
    bases: [...bases, base],
    isRestored: true
  }
  // An attempt without an answer may have written it.
  return (yield* Bases.patiently(Records.append(archive, { number, head, entries: [] }))) ||
    (yield* Bases.patiently(Records.read(archive, number))).head.cluster === cluster
})

/** A restore that has not ended leaves data that no cluster has used. */
const discardPartial = Effect.fnUntraced(function*<E, R>(self: MemberIdentity, parts: Data<E, R>) {
  if (self.record().isRestoring !== true) return
  yield* parts.setAside(self.record().memberId)
  yield* self.update(Struct.omit(["isRestoring"]))
})

/** Returns the reason to wait, unless waiting cannot help. */
const waitOrStop = (
  { bucket: { url } }: Archive.Archive,
  error: Archive.Failure
): Effect.Effect<string, MemberStopped> =>
  error._tag === "ArchiveError"
    ? Effect.fail(stopped(error.message))
    : error.isLasting === true
    ? Effect.fail(stopped(`this store does not start, because it cannot use ${url}: ${error.message}`))
    : Effect.succeed(`it waits until it can use ${url}, which may have the data of this store: ${error.message}`)

const stopped = (message: string): MemberStopped => new MemberStopped({ message })
