/**
 * Keeps the fields of a stored state that the schema of this program lacks, because a newer program may have written them. All values
 * are JSON.
 *
 * An object keeps them while it stays at its place with the same `_tag` and `id`. An element of a list is found again by its `id`.
 * Without one, it is found by its content, by its first field, or by its position in a list of the same length.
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

/** Adds the unknown fields to the next state. */
export const restore = ({ known, stored }: Versions, next: unknown): unknown => {
  if (!hasMore(stored, known)) return next
  if (Array.isArray(next) && Array.isArray(stored) && Array.isArray(known)) {
    const origins = originsOf(known, next)
    return next.map((element, at) => restore({ stored: stored[origins[at]!], known: known[origins[at]!] }, element))
  }
  if (!isObject(stored) || !isObject(known) || !isObject(next) || identityOf(known) !== identityOf(next)) return next
  return Object.fromEntries([
    ...Object.entries(next).map((
      [name, value]
    ) => [name, restore({ stored: fieldOf(stored, name), known: fieldOf(known, name) }, value)]),
    ...Object.entries(stored).filter(([name]) => !Object.hasOwn(known, name) && !Object.hasOwn(next, name))
  ])
}

/** For each element of `next`, its position in `before`, or -1. */
const originsOf = (before: ReadonlyArray<unknown>, next: ReadonlyArray<unknown>): Array<number> => {
  const [origins, left] = [next.map(() => -1), new Set(before.keys())]
  const byPosition = (_: unknown, at: number): string => String(at)
  const namings: Array<typeof byPosition> = [nameOf, firstFieldOf, ...before.length === next.length ? [byPosition] : []]
  for (const name of namings) {
    const candidates = Arr.groupBy(left, (at) => `=${name(before[at], at)}`)
    for (const [at, element] of next.entries()) {
      if (origins[at] === -1) left.delete(origins[at] = candidates[`=${name(element, at)}`]?.shift() ?? -1)
    }
  }
  return origins
}

/** That of an entry of a map is its key. */
const firstFieldOf = (element: unknown): string =>
  JSON.stringify(Object.entries(element ?? {}).find(([name]) => name !== "_tag") ?? element)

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

const identityOf = ({ _tag, id }: Record<string, unknown>): string => JSON.stringify([_tag, id])

const nameOf = (element: unknown): string => hasId(element) ? `#${identityOf(element)}` : JSON.stringify(element)
