/**
 * What a user may do: the union of the permissions of the user's roles. They are for single keys and for ranges, as in
 * etcd. A range is allowed if the permissions together cover all of it.
 *
 * Keys are strings with one character per byte.
 */
import { endOfKeys, type Range } from "../format/KeyRange.ts"
import type { SortedSet } from "../lease/SortedSet.ts"

export type PermissionKind = "read" | "write" | "readwrite"

export interface Permission {
  readonly kind: PermissionKind
  readonly key: string
  /** Empty for a single key, one zero byte for no upper bound. */
  readonly end: string
}

/** The role whose users may do everything, as in etcd. */
export const rootRole = "root"

export const boundsOf = ({ end, key }: Pick<Permission, "key" | "end">): Range => ({
  from: key,
  to: end === "" ? `${key}\0` : end === "\0" ? endOfKeys : end
})

/** Ranges in order that neither overlap nor touch. */
type Covered = ReadonlyArray<Range>

const join = (permissions: ReadonlyArray<Permission>): Covered => {
  const ranges = permissions.map(boundsOf).filter(({ from, to }) => from < to).sort((a, b) => a.from < b.from ? -1 : 1)
  const joined: Array<{ from: string; to: string }> = []
  for (const { from, to } of ranges) {
    const last = joined.at(-1)
    if (last === undefined || last.to < from) joined.push({ from, to })
    else if (last.to < to) last.to = to
  }
  return joined
}

/** The last range that begins at `from` or before it. */
const lastUpTo = (covered: Covered, from: string): Range | undefined => {
  let low = 0
  let high = covered.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (covered[middle]!.from <= from) low = middle + 1
    else high = middle
  }
  return covered[low - 1]
}

const covers = (covered: Covered, { from, to }: Range): boolean => {
  const found = lastUpTo(covered, from)
  return found !== undefined && to <= found.to
}

/** It looks at one key of each range. So the cost does not grow with the number of keys. */
const coversAll = (covered: Covered, keys: SortedSet<string>, isLeftOut?: (key: string) => boolean): boolean => {
  let key = keys.firstFrom("")
  while (key !== undefined) {
    const found = lastUpTo(covered, key)
    if (found !== undefined && key < found.to) key = keys.firstFrom(found.to)
    else if (isLeftOut?.(key) === true) key = keys.firstFrom(`${key}\0`)
    else return false
  }
  return true
}

export class Rights {
  /** Of a user with the role `root`. */
  readonly isRoot: boolean
  private readonly readable: Covered
  private readonly writable: Covered

  constructor(isRoot: boolean, permissions: ReadonlyArray<Permission>) {
    this.isRoot = isRoot
    this.readable = join(permissions.filter(({ kind }) => kind !== "write"))
    this.writable = join(permissions.filter(({ kind }) => kind !== "read"))
  }

  mayRead(range: Range): boolean {
    return this.isRoot || covers(this.readable, range)
  }

  mayWrite(range: Range): boolean {
    return this.isRoot || covers(this.writable, range)
  }

  mayReadAll(keys: SortedSet<string>): boolean {
    return this.isRoot || coversAll(this.readable, keys)
  }

  mayWriteAll(keys: SortedSet<string>, isLeftOut?: (key: string) => boolean): boolean {
    return this.isRoot || coversAll(this.writable, keys, isLeftOut)
  }
}

export const none: Rights = new Rights(false, [])
