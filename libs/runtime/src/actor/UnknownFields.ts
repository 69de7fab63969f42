/**
 * Keeps the fields of a stored state that the schema of this program lacks, because a newer program may have written them. All values
 * are JSON.
 *
 * An object keeps them while it stays at its place with the same `_tag` and `id`. An element of a list is found again by its `id`, or
 * else by its content.
 */
import { Option, Predicate } from "effect"

export interface Versions {
  readonly stored: unknown
  /** The same after it was decoded and encoded. */
  readonly known: unknown
}

/** Undefined if the schema has dropped nothing. The result shares no object with a state, which a handler may change in place. */
export const find = (stored: unknown, known: unknown): Versions | undefined =>
  hasMore(stored, known) ? structuredClone({ stored, known }) : undefined

/** Adds the unknown fields to the next state. None if it is unclear to which element of a list they belong. */
export const restore = ({ known, stored }: Versions, next: unknown): Option.Option<unknown> => {
  if (!hasMore(stored, known)) return Option.some(next)
  if (Array.isArray(next) && Array.isArray(stored)) return restoreList(stored, known as Array<unknown>, next)
  if (!isObject(stored) || !isObject(known) || !isObject(next) || identityOf(known) !== identityOf(next)) {
    return Option.some(next)
  }
  const own = Object.entries(next).map(([name, value]) =>
    Option.map(
      restore({ stored: fieldOf(stored, name), known: fieldOf(known, name) }, value),
      (whole) => [name, whole] as const
    )
  )
  const others = Object.entries(stored).filter(([name]) => !Object.hasOwn(known, name) && !Object.hasOwn(next, name))
  return Option.map(Option.all(own), (fields) => Object.fromEntries([...fields, ...others]))
}

const restoreList = (
  stored: ReadonlyArray<unknown>,
  known: ReadonlyArray<unknown>,
  next: ReadonlyArray<unknown>
): Option.Option<unknown> => {
  const left = new Map<string, Array<Versions>>()
  for (const [at, element] of known.entries()) {
    const name = nameOf(element)
    if (!left.has(name)) left.set(name, [])
    left.get(name)!.push({ stored: stored[at], known: element })
  }
  let hasNew = false
  const elements = next.map((element) => {
    const before = left.get(nameOf(element))?.shift()
    hasNew ||= before === undefined
    return before === undefined ? Option.some(element) : restore(before, element)
  })
  // An element that is gone, together with a new one, may be one that has changed.
  const isUnclear = hasNew &&
    [...left.values()].flat().some((gone) => !hasId(gone.known) && hasMore(gone.stored, gone.known))
  return isUnclear ? Option.none() : Option.all(elements)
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

const identityOf = ({ _tag, id }: Record<string, unknown>): string => JSON.stringify([_tag, id])

const nameOf = (element: unknown): string => hasId(element) ? `#${identityOf(element)}` : JSON.stringify(element)
