/** Reads of the history for watches. They see no part of a revision, and no part of a snapshot. */
import { Effect } from "effect"
import type { Failure } from "../format/StoreFailure.ts"
import * as Limits from "../Limits.ts"
import * as Changes from "./Changes.ts"
import { covers, type Page } from "./ScanTurns.ts"
import type { WatchedStore } from "./WatchedStore.ts"

/** Runs `read`, and again if a snapshot or a delete in slices has begun meanwhile. */
export const read: <A>(store: WatchedStore, read: Effect.Effect<A, Failure>) => Effect.Effect<A, Failure> = Effect
  .fnUntraced(function*(store, read) {
    const { watches } = store
    while (true) {
      while (store.replacing) yield* store.readable.await
      yield* store.check
      const { replacements } = store
      // The last slices of a delete may still wait for the storage.
      if (watches.storedReplacements !== replacements) yield* store.settled
      watches.storedReplacements = replacements
      const result = yield* read
      if (!store.replacing && store.replacements === replacements) return result
    }
  })

/** Changes from the revision `first` on, and maybe some before. */
export const page = (store: WatchedStore, first: number): Effect.Effect<Page, Failure> => {
  const { watches } = store
  const known = watches.pages.find((page) => covers(page, first))
  return known !== undefined ?
    Effect.succeed(known) :
    watches.scans.page(
      first,
      Effect.map(read(store, readFrom(store, first)), (stored) => {
        const page = { ...stored, first }
        return stored.isNextLarge === true ? page : share(store, `${first}`, page)
      })
    )
}

/** Some changes of one revision, from the sub revision `sub` on. None if there are no further ones. */
export const section = (store: WatchedStore, revision: number, sub: number): Effect.Effect<Page, Failure> => {
  const name = `${revision}.${sub}`
  return store.watches.pages.orRead(
    name,
    () =>
      Effect.map(
        read(store, Changes.readSection(store.storage, revision, sub)),
        (changes) => share(store, name, { changes, first: revision, next: revision })
      )
  )
}

/** A page counts for its first and last row, which it keeps whole, and for the objects of its changes. */
const share = ({ watches }: WatchedStore, name: string, page: Page): Page => {
  const bytes = page.changes.reduce((sum, change) => sum + change.bytes + Limits.cacheRowOverheadBytes, 0)
  watches.pages.set(name, page, bytes + 2 * Limits.historyRowBytesMax)
  return page
}

const readFrom = Effect.fnUntraced(
  function*(store: WatchedStore, first: number): Effect.fn.Return<Changes.Stored, Failure> {
    const { begun } = store.watches
    const large = store.watches.nextLarge(first)
    if (large === first) return { changes: [], next: first, isNextLarge: true }
    const read = Changes.read(store.storage, first, large)
    const hasAny = ({ isNextLarge, next }: Changes.Stored): boolean => next > first || isNextLarge === true
    let stored = yield* read
    if (!hasAny(stored)) {
      // They may not be stored yet. A new store has a revision without changes, and a damaged one may have several.
      yield* store.settled
      stored = yield* read
    }
    if (stored.isNextLarge === true) store.watches.outline(stored.next)
    return hasAny(stored) ? stored : { changes: [], next: begun + 1 }
  }
)
