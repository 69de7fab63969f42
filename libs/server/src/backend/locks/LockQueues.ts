/** Lists the queue of a lock. Other keys below its name may be many, and their values large, so it reads as few as it can. */
import { KeyBounds, LockKeys } from "@dkv/protocol"
import type { Operation } from "@dkv/protocol"
import { Effect } from "effect"
import type { BackendError } from "../../BackendError.ts"
import * as Limits from "../../Limits.ts"
import { type Keys, single } from "../keys/Keys.ts"

export interface Queue {
  /** Beginning with the holder, each with the first bytes of its value. Empty if the lock is free. */
  readonly places: ReadonlyArray<Operation.KeyValue>
  /** There may be further places. */
  readonly more: boolean
}

/** `prefix` is that of the lock, and `findFirst` finds its holder. */
export const list = Effect.fnUntraced(function*(
  keys: Keys,
  prefix: Uint8Array,
  findFirst: Effect.Effect<LockKeys.Found, BackendError>
): Effect.fn.Return<Queue, BackendError> {
  // Places lie directly below the name, so this skips all folders there.
  const near = yield* keys.folder({ prefix, limit: Limits.lockEntriesMax })
  const { kvs, more, revision } = near.more
    ? yield* oldest(keys, prefix, yield* findFirst)
    : { ...near, kvs: near.entries.flatMap((entry) => "kv" in entry ? [entry.kv] : []) }
  const all = kvs.filter((kv) => LockKeys.isPlace(prefix.length, kv)).sort((one, other) =>
    one.createRevision - other.createRevision
  )
  const withValue = (place: Operation.KeyValue) =>
    Effect.map(
      keys.run({ ...single(place.key), details: { revision } }, "stale"),
      ({ kvs }) => ({ ...place, value: startOf(kvs[0]!.value) })
    )
  return {
    places: yield* Effect.forEach(all.slice(0, Limits.listedPlacesMax), withValue, {
      concurrency: Limits.listedLocksAtOnce
    }),
    more: more || all.length > Limits.listedPlacesMax
  }
})

/** The oldest keys from the holder on. The store goes through all keys with the prefix for that. */
const oldest = (
  keys: Keys,
  prefix: Uint8Array,
  { place, revision }: LockKeys.Found
): Effect.Effect<Pick<Operation.RangeResult, "kvs" | "more" | "revision">, BackendError> => {
  if (place === undefined) return Effect.succeed({ kvs: [], more: false, revision })
  const details = {
    sortBy: "createRevision",
    minCreateRevision: place.createRevision,
    keysOnly: true,
    revision
  } as const
  const range = { _tag: "Range", ...KeyBounds.ofPrefix(prefix), limit: Limits.lockEntriesMax, reverse: false } as const
  return Effect.map(keys.run({ ...range, details }), (page) => ({ ...page, revision }))
}

/** A copy, which does not end within a character of UTF-8. */
const startOf = (value: Uint8Array): Uint8Array => {
  let end = Limits.listedValueBytes
  while (end > Limits.listedValueBytes - 3 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return Uint8Array.from(value.subarray(0, end))
}
