/**
 * Keeps the fields of a stored state that the schema of this program lacks, because a newer program may have written them. All values
 * are JSON.
 *
 * An object keeps them while it stays at its place with the same `_tag` and `id`. An element of a list is found again by its `id`, or by
 * its whole content. Nothing less shows that it is the same one:
 *
 *     `[{ name: "ann", role: "staff" }]` becomes `[{ name: "bob", role: "staff" }]`. Bob must not get the `isAdmin` of Ann.
 */
import { Array as Arr, Predicate } from "effect"

export interface Versions {
  readonly stored: unknown
  /** The same after it was decoded and encoded. */
  readonly known: unknown
}

/** Undefined if the schema has dropped nothing. The result shares no object with a state, which a handler may change in place. */
export const find = (stored: unknown, known: unknown): Versions | undefined =>
  hasMore(stored, known) ? structuredClone({ stored, known }) : undefined

/** Adds the unknown fields to the next state. Calls `onLoss` if it drops those of an element that may still be in its list. */
export const restore = ({ known, stored }: Versions, next: unknown, onLoss: () => void): unknown => {
  if (!hasMore(stored, known)) return next
  if (Array.isArray(next) && Array.isArray(stored) && Array.isArray(known)) {
    const origins = originsOf(known, next)
    const found = new Set(origins)
    const isLost = (element: unknown, at: number): boolean =>
      !found.has(at) && !hasId(element) && hasMore(stored[at], element)
    if (found.has(-1) && known.some(isLost)) onLoss()
    return next.map((element, at) =>
      restore({ stored: stored[origins[at]!], known: known[origins[at]!] }, element, onLoss)
    )
  }
  if (!isObject(stored) || !isObject(known) || !isObject(next) || identityOf(known) !== identityOf(next)) return next
  return Object.fromEntries([
    ...Object.entries(next).map((
      [name, value]
    ) => [name, restore({ stored: fieldOf(stored, name), known: fieldOf(known, name) }, value, onLoss)]),
    ...Object.entries(stored).filter(([name]) => !Object.hasOwn(known, name) && !Object.hasOwn(next, name))
  ])
}

/** For each element of `next`, its position in `before`, or -1. */
const originsOf = (before: ReadonlyArray<unknown>, next: ReadonlyArray<unknown>): Array<number> => {
  const isEntry = before.length === 2 && next.length === 2 && typeof before[0] !== "object" && before[0] === next[0]
  if (isEntry) return [0, 1]
  const hasOnlyGrown = before.every((element, at) => contentOf(element) === contentOf(next[at]))
  if (hasOnlyGrown) return next.map((_, at) => at < before.length ? at : -1)
  const [origins, left] = [next.map(() => -1), new Set(before.keys())]
  for (const name of [contentOf, nameOf]) {
    const candidates = Arr.groupBy(left, (at): string => `=${name(before[at])}`)
    const open = next.keys().filter((at) => origins[at] === -1)
    for (const [key, places] of Object.entries(Arr.groupBy(open, (at) => `=${name(next[at])}`))) {
      // If one of two equal elements has gone, nothing shows which.
      if (candidates[key]?.length !== places.length || (name === nameOf && places.length > 1)) continue
      for (const [nth, at] of places.entries()) left.delete(origins[at] = candidates[key][nth]!)
    }
  }
  return origins
}

const hasMore = (stored: unknown, known: unknown): boolean =>
  Array.isArray(stored)
    ? Array.isArray(known) && stored.length === known.length &&
      stored.some((element, at) => hasMore(element, known[at]))
    : isObject(stored) && isObject(known) &&
      Object.keys(stored).some((name) => !Object.hasOwn(known, name) || hasMore(stored[name], known[name]))

const { isObject } = Predicate

const fieldOf = (object: Record<string, unknown>, name: string): unknown =>
  Object.hasOwn(object, name) ? object[name] : undefined

const hasId = (value: unknown): value is Record<string, unknown> => isObject(value) && value.id !== undefined

export const identityOf = ({ _tag, id }: Record<string, unknown>): string => JSON.stringify([_tag, id])

/** The order of fields does not count. */
const contentOf = (element: unknown): string | undefined =>
  JSON.stringify(
    element,
    (_, value: unknown) =>
      isObject(value) ? Object.fromEntries(Object.entries(value).sort(([one], [other]) => one < other ? -1 : 1)) : value
  )

/** Its `id`, or the key of an entry of a map. */
const nameOf = (element: unknown): string | undefined =>
  hasId(element) ? `#${identityOf(element)}` : Array.isArray(element) ? `[${contentOf(element[0])}` : contentOf(element)
