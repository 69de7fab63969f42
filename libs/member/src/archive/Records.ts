/**
 * The records of a history. Each is an object whose name has its number, and only one writer can create it.
 *
 * Layout, integers big-endian: length u32 and the `Head` in JSON; then each log entry with its length u32.
 */
import { ClusterLevel, Entry } from "@dkv/raft"
import { Effect, Option, Schema } from "effect"
import { hash } from "node:crypto"
import { type Archive, type ArchiveError, type Failure, faulty } from "./Archive.ts"
import type { BucketError } from "./Bucket.ts"
import * as Limits from "./Limits.ts"

/** A place in the log. The digest is that of its entry, if the writer has had that. */
export const Position = Schema.Struct({
  index: Schema.Int,
  term: Schema.Int,
  digest: Schema.optionalKey(Schema.String)
})
export type Position = typeof Position.Type

/** The records from one number to another, and of their entries those up to `index`. */
export const Span = Schema.Struct({ from: Schema.Int, to: Schema.Int, index: Schema.Int })
export type Span = typeof Span.Type

/** Where a restore can begin: a snapshot, and the records that follow it. */
export const Base = Schema.Struct({
  /** That of its parts. */
  folder: Schema.String,
  parts: Schema.Int,
  bytes: Schema.Int,
  /** The cluster and the version of dkv that have made the snapshot. */
  cluster: Schema.String,
  version: Schema.String,
  /** It serves from this time and this revision on, until the next base. */
  at: Schema.Number,
  revision: Schema.Int,
  /** A restored cluster goes on with the base of its restore. These records lead to the state with which it has begun. */
  earlier: Schema.Array(Span),
  /** The first record after those. */
  from: Schema.Int
})
export type Base = typeof Base.Type

/** The entries up to this index were applied at this time. */
export type Mark = readonly [at: number, index: number]

const Head = Schema.Struct({
  /** The id of the first cluster in this bucket. */
  history: Schema.String,
  cluster: Schema.String,
  /** The clusters that have written here before. */
  former: Schema.Array(Schema.String),
  /** A random id of the process, with its name and its term as the leader. */
  writer: Schema.String,
  member: Schema.String,
  term: Schema.Int,
  level: Schema.Int,
  at: Schema.Number,
  /** The end of the log so far. No entry up to there has a higher revision than `revision`. */
  last: Position,
  revision: Schema.Int,
  /** The times of its own entries. */
  marks: Schema.Array(Schema.Tuple([Schema.Number, Schema.Int])),
  /** What a restore has to read after the newest base. See `Limits.recordWeight`. */
  weight: Schema.Int,
  /** The number of the newest record with `bases`. */
  catalogue: Schema.Int,
  /** All bases that are kept, the oldest first. */
  bases: Schema.optionalKey(Schema.Array(Base)),
  /** With this record, a restored cluster takes the bucket over. */
  isRestored: Schema.optionalKey(Schema.Boolean),
  /** Its writer was the only member, and has stopped in order after this record. */
  hasStopped: Schema.optionalKey(Schema.Boolean)
})
export type Head = typeof Head.Type

export interface Record {
  readonly number: number
  readonly head: Head
  readonly entries: ReadonlyArray<Entry.Entry>
}

/** The newest record, and the bases that it knows. */
export interface End extends Omit<Record, "entries"> {
  readonly bases: ReadonlyArray<Base>
  /** When it was found. */
  readonly ageMillis: number
  /** One of those two records cannot be read. An earlier one stands in, so `head` or `bases` may be out of date. */
  readonly damage?: ArchiveError | undefined
}

export const folder = "log/"

const numberMax = 10 ** 12 - 1

/** The newest one comes first in a list, so one request finds the end. */
export const nameOf = (number: number): string =>
  folder + String(numberMax - number).padStart(12, "0").replace(/\d{4}$/, "/$&")

export const positionOf = ({ data, index, term }: Entry.Entry): Position => ({
  index,
  term,
  digest: hash("sha256", data, "base64url").slice(0, 22)
})

/** The `former` of the next record, which this cluster writes. */
export const formerOf = (previous: Head | undefined, cluster: string): ReadonlyArray<string> =>
  previous === undefined || previous.cluster === cluster
    ? previous?.former ?? []
    : [...previous.former, previous.cluster].slice(-Limits.formerClustersMax)

/** Returns false if another record has this number. */
export const append = (archive: Archive, record: Record): Effect.Effect<boolean, BucketError> =>
  archive.create(nameOf(record.number), encode(record))

export const read = Effect.fnUntraced(function*(archive: Archive, number: number): Effect.fn.Return<Record, Failure> {
  const bytes = yield* archive.get(nameOf(number))
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  let at = 4 + view.getUint32(0)
  const head = Option.getOrUndefined(decodeHead(new TextDecoder().decode(bytes.subarray(4, at))))
  if (head === undefined || head.level > ClusterLevel.known) {
    return yield* faulty(archive.bucket, nameOf(number), "was written by a newer version of dkv: use that one", true)
  }
  const entries: Array<Entry.Entry> = []
  while (at < bytes.length) {
    const start = at + 4
    at = start + view.getUint32(at)
    entries.push(Entry.decode(bytes, view, start, at))
  }
  return { number, head, entries }
})

/** The number of the newest record, and its age. Undefined if the bucket is unused. */
export const newest = ({ bucket }: Archive): Effect.Effect<Pick<End, "number" | "ageMillis"> | undefined, Failure> =>
  Effect.flatMap(bucket.list({ prefix: folder, limit: 1 }), ([found]) => {
    if (found === undefined) return Effect.undefined
    const number = numberMax - Number(found.name.replace(/\D/g, ""))
    return nameOf(number) === found.name
      ? Effect.succeed({ number, ageMillis: found.ageMillis })
      : Effect.fail(faulty(bucket, found.name, "is no part of a backup: remove it, or choose another URL"))
  })

/** Fails if none of the last records can be read, as with a wrong key. */
export const end = Effect.fnUntraced(function*(archive: Archive): Effect.fn.Return<End | undefined, Failure> {
  const found = yield* newest(archive)
  if (found === undefined) return undefined
  let damage: ArchiveError | undefined
  let left = Limits.damagedRecordsMax
  let head: Head | undefined
  for (let { number } = found; number > 0 && left > 0;) {
    const result = yield* Effect.result(read(archive, number))
    if (result._tag === "Success") {
      const { bases, catalogue } = result.success.head
      head ??= result.success.head
      if (bases !== undefined) return { ...found, head, bases, damage }
      number = catalogue
    } else if (result.failure._tag === "BucketError" || result.failure.isOfNewer === true) {
      return yield* result.failure
    } else {
      damage ??= result.failure
      number--
      left--
    }
  }
  return head === undefined ? yield* damage! : { ...found, head, bases: [], damage }
})

const decodeHead = Schema.decodeUnknownOption(Schema.fromJsonString(Head))

const encode = ({ entries, head }: Record): Uint8Array => {
  const text = Buffer.from(JSON.stringify(head))
  const bytes = new Uint8Array(entries.reduce((sum, entry) => sum + 4 + Entry.encodedBytes(entry), 4 + text.length))
  const view = new DataView(bytes.buffer)
  view.setUint32(0, text.length)
  bytes.set(text, 4)
  let at = 4 + text.length
  for (const entry of entries) {
    view.setUint32(at, Entry.encodedBytes(entry))
    at = Entry.encodeInto(bytes, view, at + 4, entry)
  }
  return bytes
}
