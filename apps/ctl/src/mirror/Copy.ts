/**
 * Makes dkv equal to the newest revision of etcd. It writes only what differs, so it also completes an interrupted copy, and
 * repairs one that has missed changes.
 */
import { Effect, Stream } from "effect"
import type { ScreenError } from "../terminal/Screen.ts"
import { Batch } from "./Batch.ts"
import { type Entry, isPlace } from "./Entry.ts"
import type { MirrorError } from "./Errors.ts"
import type { Parts } from "./Parts.ts"
import * as Pairs from "./Pairs.ts"

export const run = Effect.fnUntraced(
  function*({ leases, progress, source, target }: Parts): Effect.fn.Return<void, MirrorError | ScreenError> {
    const { revision } = yield* source.head
    const batch = new Batch(target, leases)
    const places: Array<Entry> = []
    let keys = 0
    const take = (pair: Pairs.Pair) => {
      const { copy, entry, key } = pair
      if (entry !== undefined) keys++
      if (entry === undefined || !isPlace(entry)) {
        return Pairs.differenceOf(pair) === undefined ? Effect.void : batch.add(pair)
      }
      places.push({ ...entry, key: Uint8Array.from(key), value: Uint8Array.from(entry.value) })
      return copy === undefined ? Effect.void : batch.add({ key, entry: undefined })
    }
    yield* Stream.runForEach(
      source.pages(revision),
      Effect.fnUntraced(function*(page) {
        yield* Stream.runForEach(Pairs.of(target.dkv, page), take)
        if (page.left > 0) yield* progress.copying(revision, keys, keys + page.left)
      })
    )
    // The places of locks are created again, one by one, so that they keep their order.
    for (const entry of places.sort((one, other) => one.createRevision - other.createRevision)) {
      yield* batch.write(undefined)
      yield* batch.add({ key: entry.key, entry })
    }
    yield* batch.write(revision)
    yield* progress.copied(revision, keys)
  }
)
