/** Appends to the history while its member leads in one term. After a failure, it reads the end again. */
import { Command, type KvReader } from "@dkv/kv"
import {
  type Entry,
  EntryKind,
  type LogStore,
  MemberStopped,
  type RaftError,
  type RaftNode,
  type StateMachine
} from "@dkv/raft"
import { Clock, Effect, Exit, Fiber, Scope } from "effect"
import * as MemberId from "../identity/MemberId.ts"
import * as Archive from "./Archive.ts"
import * as Bases from "./Bases.ts"
import * as Limits from "./Limits.ts"
import type { Marks } from "./Marks.ts"
import * as Records from "./Records.ts"
import * as Verdict from "./Verdict.ts"

export interface Member extends Verdict.Cluster {
  readonly archive: Archive.Archive
  readonly node: RaftNode.RaftNode["Service"]
  readonly log: LogStore.LogStore["Service"]
  readonly reader: KvReader["Service"]
  readonly name: string
  readonly version: string
  readonly marks: Marks
  /** A base reads the whole state, so it may find damage. */
  readonly onStateError: (error: StateMachine.StateMachineError) => Effect.Effect<unknown>
}

export type Failure =
  | Archive.Failure
  | RaftError
  | LogStore.LogStoreError
  | StateMachine.StateMachineError
  | MemberStopped

/** A base whose parts are on their way. */
interface Upload {
  readonly folder: string
  readonly position: Records.Position
  readonly fiber: Fiber.Fiber<Records.Base, Failure>
}

/** `current`: the bucket has all that was applied when the round began. `more`: the next round should follow at once. */
export type Progress = "current" | "more" | "waiting"

/** Mutable. */
export class Writer {
  readonly term: number
  /** Why its last base has failed, while the entries go on without one. */
  baseFailure: string | undefined
  private readonly member: Member
  private readonly id: string
  private readonly scope: Scope.Scope
  private end: Records.End | undefined
  /** When it has read the end. */
  private checkedAt = -Infinity
  /** Its entries cannot follow the end, so its next record needs a base. */
  private isCutOff = true
  private upload: Upload | undefined
  private baseFailedAt = -Infinity
  /** The folder of a base that has failed. */
  private abandoned: string | undefined
  private pruning: Fiber.Fiber<void> | undefined
  private audit: { readonly at: number; readonly fiber: Fiber.Fiber<string | void> } | undefined
  /** Why a restore would fail. A new base ends that. */
  private damage: Archive.ArchiveError | undefined

  /** `id` is random. Uploads and removals run in the scope. */
  constructor(member: Member, term: number, id: string, scope: Scope.Scope) {
    this.member = member
    this.term = term
    this.id = id
    this.scope = scope
  }

  /** The log has to keep the entries after this index. Undefined if that is not known yet. */
  get pinnedIndex(): number | undefined {
    return this.isCutOff ? this.upload?.position.index : this.end!.head.last.index
  }

  /** With `isLast`, the record that makes the bucket current also says that the cluster has stopped. */
  round(isLast: boolean): Effect.Effect<Progress, Failure> {
    return Effect.gen(() => this.advance(isLast)).pipe(
      Effect.onError(() => Effect.sync(() => this.checkedAt = -Infinity)),
      Effect.map((progress) => progress === "current" && this.damage !== undefined ? "waiting" : progress)
    )
  }

  private *advance(isLast: boolean): Effect.fn.Return<Progress, Failure> {
    const { archive, cluster, marks, node, reader } = this.member
    if (Math.abs((yield* Clock.currentTimeMillis) - this.checkedAt) >= Limits.checkMillis) yield* this.findEnd()
    const { appliedIndex, level = 1, previousIndex } = yield* node.status
    const revision = yield* reader.revision
    const at = yield* Clock.currentTimeMillis
    marks.add(at, appliedIndex)
    this.isCutOff ||= this.end!.head.last.index < previousIndex
    if (!this.isCutOff) yield* this.auditIfDue(this.end!, at)
    const base = yield* Effect.catchIf(Effect.gen(() => this.nextBase(at)), () => !this.isCutOff, (error) => {
      this.baseFailedAt = at
      this.baseFailure = error.message
      const text = `a new base for ${archive.bucket.url} has failed, and is tried again in a minute: ${error.message}`
      return Effect.as(Effect.logError(text), undefined)
    })
    const { end, isCutOff, upload } = this
    const cutOffAt = isCutOff && base !== undefined ? upload!.position : undefined
    // A writer that falls silent would be replaced. But it must not seem to go on after another cluster, or after damage.
    const mayFollow = end === undefined || (end.head.cluster === cluster && end.damage === undefined)
    if (isCutOff && base === undefined && !mayFollow) return "waiting"
    const entries = isCutOff ? [] : yield* this.entriesAfter(end!.head.last.index)
    const last = cutOffAt ??
      (entries.length > 0 ? Records.positionOf(entries.at(-1)!) : end?.head.last ?? { index: 0, term: 0 })
    const progress = isCutOff && base === undefined ? "waiting" : last.index < appliedIndex ? "more" : "current"
    const hasStopped = isLast && progress === "current" && this.damage === undefined
    const isDue = hasStopped || end === undefined || end.head.writer !== this.id ||
      Math.abs(at - end.head.at) >= Limits.heartbeatMillis
    if (!isDue && base === undefined && progress !== "more" && entries.every(isTick)) return progress
    const number = (end?.number ?? 0) + 1
    // During a long first base, a record without any shows that the bucket is in use.
    const bases = base === undefined
      ? end === undefined ? [] : undefined
      : yield* Bases.kept(archive, [...end?.bases ?? [], base], at)
    const weight = entries.reduce((sum, { bytes }) => sum + bytes, Limits.recordWeight)
    const head: Records.Head = {
      history: end?.head.history ?? cluster,
      cluster,
      former: Records.formerOf(end?.head, cluster),
      writer: this.id,
      member: this.member.name,
      term: this.term,
      level,
      at,
      last,
      revision,
      marks: entries.length > 0 ? marks.upTo(last.index) : [],
      weight: bases === undefined ? end!.head.weight + weight : weight,
      catalogue: bases === undefined ? end!.head.catalogue : number,
      ...bases && { bases },
      ...hasStopped && { hasStopped }
    }
    if (!(yield* Records.append(archive, { number, head, entries }))) {
      this.checkedAt = -Infinity
      return "more"
    }
    this.end = { number, head, bases: bases ?? end!.bases, ageMillis: 0 }
    if (base !== undefined) yield* this.onNewBase(bases!, number)
    return progress
  }

  private *findEnd(): Effect.fn.Return<void, Failure> {
    const { archive, log, node } = this.member
    const known = this.end
    const end = yield* Records.end(archive)
    yield* node.readBarrier()
    const { appliedIndex, previousIndex, role, term } = yield* node.status
    if (role !== "Leader" || term !== this.term) return yield* new Archive.ArchiveError({ message: "its term is over" })
    const index = end?.head.last.index ?? 0
    const [own] = index > previousIndex && index <= appliedIndex ? yield* log.read(index, index, Infinity) : []
    const leader = {
      ...this.member,
      writer: this.id,
      term,
      appliedIndex,
      previousIndex,
      entry: own && Records.positionOf(own)
    }
    const verdict = end === undefined ? { _tag: "Anew" } as const : Verdict.ofLeader(archive.bucket.url, end, leader)
    if (verdict._tag === "Replaced") return yield* new MemberStopped({ message: verdict.reason })
    if ("reason" in verdict) return yield* new Archive.ArchiveError({ message: verdict.reason })
    // Another writer may have removed the parts of its base. And an append without an answer may have named that.
    const isOfOther = end?.number !== known?.number && end?.head.writer !== this.id
    if (this.upload !== undefined && (isOfOther || end?.bases.at(-1)?.folder === this.upload.folder)) {
      yield* Fiber.interrupt(this.upload.fiber)
      this.upload = undefined
    }
    if (end?.damage !== undefined) yield* this.onDamage(end.damage)
    this.end = end
    this.isCutOff = verdict._tag === "Anew" || end?.bases.length === 0
    this.checkedAt = yield* Clock.currentTimeMillis
  }

  /** Looks for lost objects in the background. */
  private *auditIfDue(end: Records.End, at: number): Effect.fn.Return<void> {
    const { audit, member: { archive } } = this
    const found = audit?.fiber.pollUnsafe()
    if (found?._tag === "Success" && typeof found.value === "string") {
      return yield* this.onDamage(Archive.faulty(archive.bucket, found.value, "is missing"))
    }
    if (audit !== undefined && (found === undefined || Math.abs(at - audit.at) < Limits.auditMillis)) return
    const count = Effect.catch(
      Bases.missing(archive, end),
      ({ message }) => Effect.logWarning(`the objects of ${archive.bucket.url} were not counted: ${message}`)
    )
    this.audit = { at, fiber: yield* Effect.forkIn(count, this.scope) }
  }

  private *onDamage(damage: Archive.ArchiveError): Effect.fn.Return<void> {
    if (this.damage !== undefined) return
    this.damage = damage
    // The base that is on its way may need that object too.
    if (this.upload !== undefined) yield* Fiber.interrupt(this.upload.fiber)
    this.upload = undefined
    yield* Effect.logError(`${damage.message}, so the backup gets a new base. Find out what changes the bucket`)
  }

  private *entriesAfter(index: number): Effect.fn.Return<ReadonlyArray<Entry.Entry>, Failure> {
    const { log, marks } = this.member
    marks.dropUpTo(index)
    const last = marks.lastForRecord
    const all: Array<Entry.Entry> = []
    for (let left = Limits.objectBytes; last !== undefined && index + all.length < last && left > 0;) {
      const some = yield* log.read(index + all.length + 1, last, left)
      // The log has just been compacted. The next round begins a base.
      if (some.length === 0) break
      for (const entry of some) {
        all.push(entry)
        left -= entry.bytes + entryBytes
      }
    }
    return all
  }

  /** Begins a base if one is due. Returns it once its parts are uploaded. */
  private *nextBase(at: number): Effect.fn.Return<Records.Base | undefined, Failure> {
    const { cluster, version } = this.member
    const isBusy = this.upload !== undefined || (this.pruning !== undefined && this.pruning.pollUnsafe() === undefined)
    const mayRetry = Math.abs(at - this.baseFailedAt) >= Limits.baseRetryMillis
    if (
      !isBusy &&
      (this.isCutOff || (mayRetry && (this.damage !== undefined || Bases.isDue(this.end!, { at, cluster, version }))))
    ) {
      yield* this.beginBase()
    }
    const uploaded = this.upload?.fiber.pollUnsafe()
    if (uploaded?._tag === "Failure") [this.abandoned, this.upload] = [this.upload!.folder, undefined]
    return uploaded && (yield* uploaded)
  }

  private *beginBase(): Effect.fn.Return<void, Failure> {
    const { archive, cluster, node, onStateError, reader, version } = this.member
    if (this.abandoned !== undefined) yield* Bases.discard(archive, this.abandoned)
    this.abandoned = undefined
    const from = (this.end?.number ?? 0) + 1
    const folder = Bases.folderOf(from, yield* MemberId.make)
    const scope = yield* Scope.fork(this.scope)
    const { index, reader: snapshot, term } = yield* Effect.onError(
      Effect.tapError(Scope.provide(node.snapshots!.open, scope), onStateError),
      () => Scope.close(scope, Exit.void)
    )
    const since = { revision: yield* reader.revision, at: yield* Clock.currentTimeMillis }
    const fiber = yield* Bases.upload(archive, folder, snapshot).pipe(
      Effect.tapErrorTag("StateMachineError", onStateError),
      Effect.map((size) => ({ ...size, ...since, folder, cluster, version, earlier: [], from })),
      Effect.ensuring(Scope.close(scope, Exit.void)),
      Effect.forkIn(this.scope)
    )
    this.upload = { folder, position: { index, term }, fiber }
    // A small base then needs no further round.
    yield* Effect.timeoutOption(Fiber.await(fiber), this.isCutOff ? Limits.roundMillis : 0)
  }

  private *onNewBase(bases: ReadonlyArray<Records.Base>, number: number): Effect.fn.Return<void> {
    const { archive, archive: { bucket: { url } } } = this.member
    // What an earlier audit finds is no longer needed.
    if (this.audit !== undefined) yield* Fiber.interrupt(this.audit.fiber)
    this.isCutOff = false
    this.upload =
      this.damage =
      this.audit =
      this.baseFailure =
        undefined
    yield* Effect.logInfo(`the backup in ${url} has a new base, at revision ${bases.at(-1)!.revision}`)
    const prune = Effect.catch(
      Bases.prune(archive, bases, number),
      ({ message }) => Effect.logWarning(`old objects of ${url} stay until its next base: ${message}`)
    )
    this.pruning = yield* Effect.forkIn(prune, this.scope)
  }
}

/** What an entry takes in a record, beside its payload. */
const entryBytes = 21

/** An idle store with leases makes these. A restore without the last ones only gives the leases some more time. */
const isTick = ({ data, kind }: Entry.Entry): boolean =>
  kind === EntryKind.Command && (data[0] === Command.tag.clock || data[0] === Command.tag.checkpoint)
