/**
 * Writes, reads and removes the snapshots of a history. A snapshot has the whole state, with its old revisions and the sessions of its
 * clients. Without those, the entries after it would have other results.
 *
 * A part has chunks of the snapshot, each with its length u32. It belongs to the history only once a record names its base.
 */
import type { StateMachine } from "@dkv/raft"
import { Effect, Option, Schedule, Stream } from "effect"
import type { Archive, Failure } from "./Archive.ts"
import type { Bucket, BucketError, Listed } from "./Bucket.ts"
import * as Limits from "./Limits.ts"
import * as Records from "./Records.ts"

const root = "base/"

/** `from` is the number of the next record when the snapshot was made. `id` is random. */
export const folderOf = (from: number, id: string): string => `${root}${String(from).padStart(12, "0")}-${id}/`

/** Tries again after a failure of the bucket, for some seconds. */
export const patiently = <A, E extends Failure>(request: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.retry(request, {
    while: ({ _tag }) => _tag === "BucketError",
    times: Limits.attemptsMax - 1,
    schedule: Schedule.exponential(Limits.roundMillis / 4)
  })

export const upload = Effect.fnUntraced(function*(
  archive: Archive,
  folder: string,
  reader: StateMachine.SnapshotReader
): Effect.fn.Return<Pick<Records.Base, "parts" | "bytes">, BucketError | StateMachine.StateMachineError> {
  let cursor: Option.Option<Uint8Array> = Option.some(new Uint8Array())
  let parts = 0
  let bytes = 0
  while (Option.isSome(cursor)) {
    const pieces: Array<Uint8Array> = []
    for (const limit = bytes + Limits.objectBytes; Option.isSome(cursor) && bytes < limit;) {
      const { data, next } = yield* reader.read(cursor.value)
      const length = Buffer.alloc(4)
      length.writeUInt32BE(data.length)
      pieces.push(length, data)
      bytes += data.length
      cursor = next as Option.Option<Uint8Array>
    }
    // Only an earlier attempt can have taken the name.
    yield* patiently(archive.create(partOf(folder, parts++), Buffer.concat(pieces)))
  }
  return { parts, bytes }
})

export const chunksOf = (archive: Archive, { folder, parts }: Records.Base): Stream.Stream<Uint8Array, Failure> =>
  Stream.range(0, parts - 1, 1).pipe(
    Stream.mapEffect((part) => patiently(archive.get(partOf(folder, part))), { concurrency: Limits.requestsMax }),
    Stream.flatMap((bytes) => Stream.fromIterable(split(bytes)))
  )

/** Whether the newest base should be followed by another. */
export const isDue = (
  { bases, head }: Records.End,
  own: Pick<Records.Base, "cluster" | "version" | "at">
): boolean => {
  const { at, bytes, cluster, version } = bases.at(-1)!
  // The clock may have been set back.
  const ageMillis = Math.abs(own.at - at)
  const isHeavy = ageMillis >= Limits.baseMillisMin && head.weight >= Math.max(bytes, Limits.baseWeightMin)
  return isHeavy || ageMillis >= Limits.baseMillisMax || cluster !== own.cluster || version !== own.version
}

/** The newest base from before the window, and all later ones. The clock of the bucket has to agree, since that of a member may jump. */
export const kept = Effect.fnUntraced(function*(
  { bucket, windowMillis }: Archive,
  all: ReadonlyArray<Records.Base>,
  now: number
): Effect.fn.Return<ReadonlyArray<Records.Base>, BucketError> {
  for (let first = all.findLastIndex(({ at }) => at <= now - windowMillis); first > 0; first--) {
    const [part] = yield* bucket.list({ prefix: all[first]!.folder, limit: 1 })
    if (part !== undefined && part.ageMillis >= windowMillis) return all.slice(first)
  }
  return all
})

/** The name of an object that a restore of this end needs, and that the bucket lacks. It reads none, so it finds no other damage. */
export const missing = Effect.fnUntraced(function*(
  { bucket }: Archive,
  { bases, number }: Records.End
): Effect.fn.Return<string | undefined, BucketError> {
  const { earlier, folder, from, parts } = bases.at(-1)!
  let lacking = yield* firstMissing(bucket, folder, undefined, parts, (at) => partOf(folder, at))
  for (const span of [...earlier, { from, to: number }]) {
    const [after, count] = [Records.nameOf(span.to + 1), span.to - span.from + 1]
    lacking ??= yield* firstMissing(bucket, Records.folder, after, count, (at) => Records.nameOf(span.to - at))
  }
  return lacking
})

/** The names have the order of a list. */
const firstMissing = Effect.fnUntraced(
  function*(bucket: Bucket, prefix: string, after: string | undefined, count: number, nameAt: (at: number) => string) {
    for (let at = 0; at < count;) {
      const limit = Math.min(count - at, pageMax)
      const page = yield* bucket.list({ prefix, after: at === 0 ? after : nameAt(at - 1), limit })
      const names = new Set(page.map(({ name }) => name))
      for (const end = at + limit; at < end; at++) if (!names.has(nameAt(at))) return nameAt(at)
    }
    return undefined
  }
)

/** For a base that no record can have named. */
export const discard = ({ bucket }: Archive, folder: string): Effect.Effect<void, BucketError> =>
  removeAll(bucket, folder, undefined)

/**
 * Removes what none of these bases needs. `number` is that of the record which has named them.
 *
 * Another writer may have begun a base before that record. It drops that base when it finds the record, so those parts go too.
 */
export const prune = Effect.fnUntraced(
  function*(
    { bucket }: Archive,
    bases: ReadonlyArray<Records.Base>,
    number: number
  ): Effect.fn.Return<void, BucketError> {
    const oldest = Math.min(...bases.map(({ earlier, from }) => earlier[0]?.from ?? from))
    for (let after: string | undefined = root; after !== undefined;) {
      const [part]: ReadonlyArray<Listed> = yield* bucket.list({ prefix: root, after, limit: 1 })
      const folder: string | undefined = part?.name.slice(0, part.name.lastIndexOf("/") + 1)
      if (folder === undefined || !(Number.parseInt(folder.slice(root.length)) <= number)) break
      if (!bases.some((base) => base.folder === folder)) yield* removeAll(bucket, folder, undefined)
      // A letter follows all digits.
      after = `${folder}z`
    }
    yield* removeAll(bucket, Records.folder, Records.nameOf(oldest))
  }
)

const pageMax = 1000

const removeAll = Effect.fnUntraced(function*(bucket: Bucket, prefix: string, after: string | undefined) {
  for (let more = true; more;) {
    const page = yield* bucket.list({ prefix, after, limit: pageMax })
    yield* Effect.forEach(page, ({ name }) => bucket.remove(name), { concurrency: Limits.requestsMax, discard: true })
    more = page.length === pageMax
  }
})

const partOf = (folder: string, part: number): string => folder + String(part).padStart(6, "0")

function* split(part: Uint8Array): Generator<Uint8Array> {
  const view = new DataView(part.buffer, part.byteOffset, part.length)
  for (let at = 0; at < part.length; at += 4 + view.getUint32(at)) {
    yield part.subarray(at + 4, at + 4 + view.getUint32(at))
  }
}
