/** Fills an empty state from a history: installs a base, and applies the entries after it. It only reads the bucket. */
import { KvReader } from "@dkv/kv"
import { type Configuration, type Entry, type MembershipError, Offline, StateMachine } from "@dkv/raft"
import { DateTime, Effect, Stream } from "effect"
import { type Archive, ArchiveError, type Failure, faulty } from "./Archive.ts"
import * as Bases from "./Bases.ts"
import * as Limits from "./Limits.ts"
import * as Records from "./Records.ts"

/** Without either, it is the end of the history. */
export interface Target {
  /** Only writes from before this time, in milliseconds since 1970. */
  readonly at?: number | undefined
  readonly revision?: number | undefined
}

/** The state that a replay has made. A cluster that begins with it needs this to go on in the same bucket. */
export interface Reached {
  readonly history: string
  /** The snapshot, and the records that were applied to it. */
  readonly folder: string
  readonly spans: ReadonlyArray<Records.Span>
  readonly index: number
  readonly term: number
  readonly revision: number
  /** The time of its last write. */
  readonly at: number
}

type Needs = StateMachine.StateMachine | KvReader
type Errors = Failure | StateMachine.StateMachineError | MembershipError

/** `member` is the one that the state is for. */
export const run = Effect.fnUntraced(function*(
  archive: Archive,
  end: Records.End,
  target: Target,
  member: Configuration.Member
): Effect.fn.Return<Reached, Errors, Needs> {
  const [newest, ...older] = yield* basesFor(archive, end, target)
  const { base, damage } = yield* install(archive, newest!, older)
  const replay = new Replay(archive, end, member, yield* KvReader, yield* Offline.replayer, base.at)
  for (const span of base.earlier) yield* replay.follow(span, {})
  // The record after a base may be the damaged one.
  const isThere = (yield* replay.reader.revision) === target.revision
  const to = isThere ? undefined : yield* Effect.catchTag(
    replay.follow({ from: base.from, to: end.number, index: Infinity }, target),
    "ArchiveError",
    (error) =>
      Effect.flatMap(replay.reader.revision, (revision) => withLastSound(archive, error, revision, replay.writtenAt))
  )
  const { index, term } = replay.replayer.applied()
  const revision = yield* replay.reader.revision
  if (damage !== undefined && replay.isCutShort) {
    return yield* withLastSound(archive, damage, revision, replay.writtenAt)
  }
  if (damage !== undefined) {
    yield* Effect.logWarning(`${damage.message}. An older base and its records have had all data`)
  }
  if (revision !== (target.revision ?? revision)) {
    return yield* new ArchiveError({
      message: `${archive.bucket.url} does not have revision ${target.revision}. The nearest one is ${revision}`
    })
  }
  const spans = to === undefined ? base.earlier : [...base.earlier, { from: base.from, to, index }]
  return { history: end.head.history, folder: base.folder, spans, index, term, revision, at: replay.writtenAt }
})

/** The end of the history. Fails if that does not reach the target. */
export const endFor = Effect.fnUntraced(
  function*(archive: Archive, target: Target): Effect.fn.Return<Records.End, Failure> {
    const end = yield* Bases.patiently(Records.end(archive))
    if (end === undefined) return yield* new ArchiveError({ message: `${archive.bucket.url} has no backup` })
    if (end.damage === undefined && (target.at ?? -Infinity) > end.head.at) {
      return yield* new ArchiveError({
        message:
          `${archive.bucket.url} ends at ${isoOf(end.head.at)}, before that time, so it may lack later writes. ` +
          "To restore all that it has, leave --to out"
      })
    }
    return yield* Effect.as(basesFor(archive, end, target), end)
  }
)

/** Those before the target, the newest first. There is at least one. */
const basesFor = (
  { bucket: { url } }: Archive,
  { bases, damage }: Records.End,
  target: Target
): Effect.Effect<ReadonlyArray<Records.Base>, ArchiveError> => {
  const last = bases.findLastIndex(({ at, revision }) =>
    at <= (target.at ?? at) && revision <= (target.revision ?? revision)
  )
  if (last >= 0) return Effect.succeed(bases.slice(0, last + 1).reverse())
  const [first] = bases
  const message = first === undefined
    ? damage?.message ??
      `${url} has no backup yet, because its first base was never completed. To begin an empty store, choose another URL`
    : `${url} does not reach back so far. It begins at ${isoOf(first.at)}, with revision ${first.revision}`
  return Effect.fail(new ArchiveError({ message }))
}

/** Installs the newest base that is sound. */
const install = (
  archive: Archive,
  base: Records.Base,
  older: ReadonlyArray<Records.Base>,
  damage?: ArchiveError
): Effect.Effect<{ readonly base: Records.Base; readonly damage: ArchiveError | undefined }, Errors, Needs> =>
  Effect.scoped(Effect.gen(function*() {
    const writer = yield* (yield* StateMachine.StateMachine).install
    yield* Stream.runForEach(Bases.chunksOf(archive, base), writer.write)
    return yield* Effect.as(writer.commit, { base, damage })
  })).pipe(
    Effect.catchTag(
      "ArchiveError",
      (error) =>
        older.length === 0 ? Effect.fail(damage ?? error) : install(archive, older[0]!, older.slice(1), damage ?? error)
    )
  )

const withLastSound = ({ bucket }: Archive, { message }: ArchiveError, revision: number, at: number): ArchiveError =>
  new ArchiveError({
    message: `${message}. The writes until ${isoOf(at)} are whole. ` +
      `To give up the later ones, run dkv restore ${bucket.url} --to-revision ${revision}`
  })

const isoOf = (millis: number): string => DateTime.formatIso(DateTime.makeUnsafe(millis))

/** Mutable. */
class Replay {
  readonly reader: KvReader["Service"]
  replayer: Offline.Replayer
  writtenAt: number
  /** The records have ended at a gap in the log, or at a restore. Only a later base goes on from there. */
  isCutShort = false
  private readonly archive: Archive
  private readonly end: Records.End
  private readonly member: Configuration.Member

  constructor(
    archive: Archive,
    end: Records.End,
    member: Configuration.Member,
    reader: KvReader["Service"],
    replayer: Offline.Replayer,
    writtenAt: number
  ) {
    this.archive = archive
    this.end = end
    this.member = member
    this.reader = reader
    this.replayer = replayer
    this.writtenAt = writtenAt
  }

  /** Applies the records of a span until the target. Returns the number of the last one that it has looked at. */
  follow(span: Records.Span, target: Target): Effect.Effect<number, Errors, Needs> {
    let first: Records.Head | undefined
    let to = span.from
    // An object that was fetched ahead may lie beyond the target. Then its damage must not count.
    const fetch = (number: number) => Effect.result(Bases.patiently(Records.read(this.archive, number)))
    const apply = (record: Records.Record) => {
      // Another cluster has gone on from here, with a base of its own.
      this.isCutShort = record.head.cluster !== (first ??= record.head).cluster
      if (this.isCutShort) return Effect.succeed(false)
      to = record.number
      return Effect.gen(() => this.apply(record, span, target))
    }
    return Stream.range(span.from, span.to, 1).pipe(
      Stream.mapEffect(fetch, { concurrency: Limits.requestsMax }),
      Stream.runForEachWhile((found) => Effect.flatMap(Effect.fromResult(found), apply)),
      Effect.map(() => to)
    )
  }

  /** Returns false if no further record is needed. */
  private *apply(
    { entries, head, number }: Records.Record,
    span: Records.Span,
    target: Target
  ): Effect.fn.Return<boolean, Errors, Needs> {
    const { at: until = Infinity, revision: wanted = Infinity } = target
    const fail = (why: string) => faulty(this.archive.bucket, Records.nameOf(number), why)
    if (head.history !== this.end.head.history) return yield* fail("belongs to another backup")
    if (head.isRestored === true) {
      yield* Offline.adoptState(this.member)
      this.replayer = yield* Offline.replayer
    }
    let revision = yield* this.reader.revision
    for (const [at, index] of head.marks) {
      if (at > until) return false
      const next = this.replayer.applied().index + 1
      if (entries[0]!.index > next) return yield* fail(`does not follow entry ${next - 1}`)
      const some = entries.slice(
        next - entries[0]!.index,
        Math.max(Math.min(index, span.index) + 1 - entries[0]!.index, 0)
      )
      for (const batch of head.revision < wanted ? [some] : some.map((entry): Array<Entry.Entry> => [entry])) {
        if (revision >= wanted) return false
        yield* this.replayer.apply(batch)
        const before = revision
        revision = yield* this.reader.revision
        if (revision > before) this.writtenAt = at
      }
    }
    const { index } = this.replayer.applied()
    if (revision >= wanted || index >= span.index || (head.marks.length === 0 && head.at > until)) return false
    this.isCutShort = index < head.last.index
    return !this.isCutShort
  }
}
