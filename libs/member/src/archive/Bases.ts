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
  const isHeavy = own.at - at >= Limits.baseMillisMin && head.weight >= Math.max(bytes, Limits.baseWeightMin)
  return isHeavy || own.at - at >= Limits.baseMillisMax || cluster !== own.cluster || version !== own.version
}

/** The newest base from before the window, and all later ones. */
export const kept = (all: ReadonlyArray<Records.Base>, windowStart: number): ReadonlyArray<Records.Base> =>
  all.slice(Math.max(all.findLastIndex(({ at }) => at <= windowStart), 0))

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
