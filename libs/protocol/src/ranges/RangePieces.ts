/**
 * Reads a range of any size in pieces, at one revision. The store returns at most 4 MiB for a read, so each piece continues after
 * the last key of the one before it. In every order but that of the keys, equal ones are sorted by key, ascending.
 */
import { Effect, Option, Stream } from "effect"
import * as Bytes from "../Bytes.ts"
import * as KeyBounds from "./KeyBounds.ts"
import * as KeyValues from "../keys/KeyValues.ts"
import * as Limits from "../Limits.ts"
import type * as Operation from "../keys/Operation.ts"
import { type Compare, SortedRuns } from "./SortedRuns.ts"

type Range = Operation.Range
type KeyValue = Operation.KeyValue
type Read<E> = (range: Range) => Effect.Effect<Operation.RangeResult, E>
type Keys = Pick<Operation.RangeResult, "kvs" | "more">

/** Reads the keys of a range that follow `last` in its order, at least one if there is any. */
type Continue = <E>(range: Range, last: KeyValue, read: Read<E>) => Effect.Effect<Keys, E>

/** Where the stream is after a piece. */
interface Position {
  /** The result of the first read, without its keys. */
  readonly head: Operation.RangeResult
  readonly last: KeyValue
  /** Keys that the limit still allows. */
  readonly left: number
}

/** `readFirst` chooses the revision, and `readNext` reads at it. The stream has at least one piece, of at most `keysMax` keys. */
export const stream = <E>(
  range: Range,
  readFirst: Read<E>,
  readNext: Read<E>,
  keysMax: number = Limits.pieceKeysMax
): Stream.Stream<Operation.RangeResult, E> => {
  const { keysOnly = false, revision, sortBy = "key" } = range.details ?? {}
  // To continue in the order of values, the last one has to be known.
  const hidesValues = keysOnly && sortBy === "value"
  const details = hidesValues ? { ...range.details, keysOnly: false } : range.details
  const limit = range.limit || Infinity

  const pieceOf = (head: Operation.RangeResult, { kvs, more }: Keys, allowed: number) => {
    const last = kvs.at(-1)
    const left = allowed - kvs.length
    const piece = { ...head, kvs: hidesValues ? kvs.map(withoutValue) : kvs, more }
    return [
      [piece],
      more && last !== undefined && left > 0 ? Option.some({ head, last, left }) : Option.none()
    ] as const
  }
  const first = () =>
    Effect.map(
      readFirst({ ...range, details, limit: Math.min(limit, keysMax) }),
      (result) => pieceOf({ ...result, kvs: [] }, result, limit)
    )
  const next = ({ head, last, left }: Position, readAfter: Continue) => {
    const fixed = { ...details, count: false, revision: revision || head.revision }
    const rest = { ...range, details: fixed, limit: Math.min(left, keysMax) }
    return Effect.map(readAfter(rest, last, readNext), (keys) => pieceOf(head, keys, left))
  }
  return Stream.suspend(() => {
    const readAfter = continuations[sortBy]()
    return Stream.paginate<Position | undefined, Operation.RangeResult, E>(
      undefined,
      (position) => position === undefined ? first() : next(position, readAfter)
    )
  })
}

const withoutValue = (kv: KeyValue): KeyValue => KeyValues.withJson({ ...kv, value: Bytes.empty })

const none: Keys = { kvs: [], more: false }

const byKey: Continue = (range, last, read) => {
  const bounds = KeyBounds.after(range, last.key, range.reverse)
  return bounds === undefined ? Effect.succeed(none) : read({ ...range, ...bounds })
}

/** The store filters by revision. So this reads the other keys of the last revision, and then those of the following ones. */
const byRevision = (
  name: "createRevision" | "modRevision",
  min: "minCreateRevision" | "minModRevision",
  max: "maxCreateRevision" | "maxModRevision"
): Continue =>
  Effect.fnUntraced(function*<E>(range: Range, last: KeyValue, read: Read<E>) {
    const { details, reverse } = range
    const revision = last[name]
    const following = {
      ...range,
      details: { ...details, ...reverse ? { [max]: revision - 1 } : { [min]: revision + 1 } }
    }
    const same = { ...details, sortBy: "key", [min]: revision, [max]: revision } as const
    const equal = yield* byKey({ ...range, reverse: false, details: same }, last, read)
    // A bound of 0 would be none.
    if (equal.more || (reverse && revision === 1)) return equal
    if (equal.kvs.length === 0) return yield* read(following)
    return { kvs: equal.kvs, more: (yield* read({ ...following, limit: 1 })).kvs.length > 0 }
  })

/** The store cannot start after a version or a value. So this sorts the rest of the range itself, and remembers the order. */
const byMerge = (compareField: Compare): Continue => {
  let runs: SortedRuns | undefined
  let ready: Array<KeyValue> = []
  return Effect.fnUntraced(function*<E>(range: Range, last: KeyValue, read: Read<E>) {
    const compare: Compare = (one, other) =>
      (range.reverse ? -1 : 1) * compareField(one, other) || KeyBounds.compare(one.key, other.key)
    const all: Range = {
      ...range,
      reverse: false,
      limit: Limits.pieceKeysMax,
      details: { ...range.details, sortBy: "key" }
    }
    if (runs === undefined || (ready.length === 0 && runs.needsPass)) {
      runs = new SortedRuns(compare)
      for (let page: Keys = yield* read(all);; page = yield* byKey(all, page.kvs.at(-1)!, read)) {
        for (const kv of page.kvs) if (compare(kv, last) > 0) runs.add(kv)
        if (!page.more) break
      }
    }
    if (ready.length === 0) {
      ready = yield* runs.take((key) => Effect.map(read({ ...all, key, end: Bytes.empty }), ({ kvs }) => kvs[0]!))
    }
    const kvs = ready.splice(0, fitting(ready, range.limit))
    return { kvs, more: ready.length > 0 || runs.hasMore }
  })
}

/** How many of the first keys fit into a piece. */
const fitting = (kvs: ReadonlyArray<KeyValue>, limit: number): number => {
  let bytes = 0
  const end = kvs.findIndex((kv, at) =>
    at === limit || (bytes += kv.key.length + kv.value.length) > Limits.sortedBytesMax / 2
  )
  return end < 0 ? kvs.length : end
}

/** Each run of a stream makes its own. */
const continuations: Record<Operation.SortKey, () => Continue> = {
  key: () => byKey,
  createRevision: () => byRevision("createRevision", "minCreateRevision", "maxCreateRevision"),
  modRevision: () => byRevision("modRevision", "minModRevision", "maxModRevision"),
  version: () => byMerge((one, other) => one.version - other.version),
  value: () => byMerge((one, other) => KeyBounds.compare(one.value, other.value))
}
