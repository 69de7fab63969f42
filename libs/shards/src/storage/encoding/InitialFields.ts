/**
 * Tells a new field of `initial` from one that a handler has removed. For that, a stored state names the fields of `initial` that its
 * writers have known. All values are JSON.
 *
 *     `initial` is `{ coupon: "WELCOME" }`, and a handler deletes the coupon. Then a deploy adds `limit: 500`. The state lacks both
 *     fields, and gets only the limit.
 *
 * A program may drop a field that only another release has in `initial`, as with `self.state = { count: 1 }`. Its value then lies beside
 * its name, where only a program that has the field finds it. So a rollback loses nothing.
 */
import { Predicate } from "effect"
import * as Json from "../../base/Json.ts"
import { identityOf } from "./UnknownFields.ts"

/** Only objects have fields. Lists and maps have none. */
export type Fields = 0 | { readonly [name: string]: Fields | Kept }

type Kept = readonly [fields: Fields, value: unknown]

type Values = Record<string, unknown>

/** A field of `initial` that no writer of a state has known. */
export interface Added {
  readonly path: ReadonlyArray<string>
  /** The object of the state that lacks it. */
  readonly owner: Values
  readonly value: unknown
  /** A field of that object that `initial` has had, and now lacks. It may be the old name. */
  readonly gone: string | undefined
}

export const of = (initial: unknown): Fields =>
  hasFields(initial) ? Object.fromEntries(Object.entries(initial).map(([name, value]) => [name, of(value)])) : 0

export const hasFields = (json: unknown): json is Values => Predicate.isObject(json) && !Json.isTagged(json)

/** Puts the kept values of the fields of `initial` back into `state`, and returns the new fields. */
export const open = (initial: unknown, fields: Fields, state: unknown, path: Added["path"] = []): Array<Added> => {
  if (!hasFields(initial) || !hasFields(state)) return []
  if (initial._tag !== undefined && state._tag !== undefined && initial._tag !== state._tag) return []
  const gone = Object.keys(fields).find((name) => !Object.hasOwn(initial, name) && Object.hasOwn(state, name))
  return Object.entries(initial).flatMap(([name, value]) => {
    const entry = entryOf(fields, name)
    if (isKept(entry) && !Object.hasOwn(state, name)) state[name] = entry[1]
    if (Object.hasOwn(state, name)) return open(value, below(entry ?? 0), state[name], [...path, name])
    return entry === undefined ? { path: [...path, name], owner: state, value, gone } : []
  })
}

/** Whether another release has named a field that `own` lacks. */
export const hasOthers = (own: Fields, fields: Fields): boolean =>
  Object.entries(fields).some(([name, entry]) => {
    const ownEntry = entryOf(own, name)
    return ownEntry === undefined || hasOthers(below(ownEntry), below(entry))
  })

/**
 * The fields to store with the state `next`. Those of other releases stay with their object, as long as that has the same `_tag` and `id`.
 *
 * @param removed the fields that the handler has removed by their names
 */
export const after = (
  own: Fields,
  fields: Fields,
  before: unknown,
  next: unknown,
  removed: ReadonlyArray<string> = []
): Fields => {
  if (fields === 0 || !hasFields(before) || !hasFields(next) || identityOf(before) !== identityOf(next)) return own
  const entries = Object.entries(fields).map(([name, entry]): [string, Fields | Kept] => {
    const ownEntry = entryOf(own, name)
    if (ownEntry !== undefined) return [name, after(below(ownEntry), below(entry), before[name], next[name])]
    if (Object.hasOwn(next, name)) return [name, below(entry)]
    return [name, Object.hasOwn(before, name) && !removed.includes(name) ? [below(entry), before[name]] : entry]
  })
  return Object.fromEntries([...Object.entries(own), ...entries])
}

/** A copy of the parts of a state that `after` reads from `before`. A copy of a whole large state would slow each call down. */
export const excerpt = (own: Fields, fields: Fields, state: unknown): unknown => {
  if (fields === 0 || !hasFields(state)) return undefined
  return Object.fromEntries(
    Object.entries(state).map(([name, value]) => {
      const entry = entryOf(fields, name)
      const ownEntry = entryOf(own, name)
      const isRead = name === "_tag" || name === "id" || (entry !== undefined && ownEntry === undefined)
      return [name, isRead ? structuredClone(value) : excerpt(below(ownEntry ?? 0), below(entry ?? 0), value)]
    })
  )
}

const entryOf = (fields: Fields, name: string): Fields | Kept | undefined =>
  fields !== 0 && Object.hasOwn(fields, name) ? fields[name] : undefined

const isKept = (entry: Fields | Kept | undefined): entry is Kept => Array.isArray(entry)

const below = (entry: Fields | Kept): Fields => isKept(entry) ? entry[0] : entry
