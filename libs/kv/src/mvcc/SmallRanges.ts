/**
 * Ranges that commands have read, and the few keys in them. So a transaction that looks at the same small range again, as
 * each lock does, reads nothing from the storage. The ranges are only in memory.
 *
 * Keys are strings with one character per byte. Mutable.
 */
import * as Limits from "../Limits.ts"
import { RangeIndex } from "./RangeIndex.ts"
import { endOfKeys, type Range } from "../format/KeyRange.ts"

export interface Known extends Range {
  readonly keys: Set<string>
}

export class SmallRanges {
  /** The one that was not used for the longest time comes first. */
  private readonly ranges = new Map<string, Known>()
  private readonly index = new RangeIndex<Known>()
  private readonly found: Array<Known> = []

  get size(): number {
    return this.ranges.size
  }

  get isEmpty(): boolean {
    return this.ranges.size === 0
  }

  /** The existing keys of a range. Undefined if they are not known. */
  get(from: string, to: string = endOfKeys): ReadonlySet<string> | undefined {
    const name = nameOf(from, to)
    const known = this.ranges.get(name)
    if (known === undefined) return undefined
    this.ranges.delete(name)
    this.ranges.set(name, known)
    return known.keys
  }

  /** The known ranges that have this key. Valid until the next call. */
  withKey(key: string): ReadonlyArray<Known> {
    this.found.length = 0
    this.index.find(key, this.found)
    return this.found
  }

  /** Adds a range with its existing keys. Call `changed` for each later change. */
  add(from: string, to: string = endOfKeys, keys: Set<string>): void {
    const before = this.ranges.get(nameOf(from, to))
    if (before !== undefined) this.remove(before)
    if (keys.size > Limits.smallRangeKeysMax) return
    const known = { from, to, keys }
    this.ranges.set(nameOf(from, to), known)
    this.index.add(known, known)
    if (this.ranges.size > Limits.smallRangesMax) this.remove(this.ranges.values().next().value!)
  }

  /** A key was put, or deleted. */
  changed(key: string, exists: boolean): void {
    for (const known of this.withKey(key)) {
      if (!exists) known.keys.delete(key)
      else if (known.keys.add(key).size > Limits.smallRangeKeysMax) this.remove(known)
    }
  }

  clear(): void {
    for (const known of [...this.ranges.values()]) this.remove(known)
  }

  private remove(known: Known): void {
    this.ranges.delete(nameOf(known.from, known.to))
    this.index.remove(known, known)
  }
}

/** No key has the character of `endOfKeys`. */
const nameOf = (from: string, to: string): string => from + endOfKeys + to
