/**
 * The keys that a range with details returns. In another order than that of the keys, all rows have to be seen before
 * the first one is known. Then the selection keeps at most twice as many as the result may have.
 */
import { toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import type { RangeDetails, RangeOp } from "../Types.ts"
import * as Limits from "../Limits.ts"

interface Entry {
  readonly key: string
  readonly row: CurrentRow.CurrentRow
  readonly bytes: number
}

export class Selection {
  entries: Array<Entry> = []
  /** All keys in the range, whatever the limit and the bounds of revisions are. */
  count = 0
  /** Further keys match. */
  more = false
  private bytes = 0
  private isFull = false
  private readonly details: RangeDetails
  private readonly isDescending: boolean
  private readonly rowsMax: number
  private readonly bytesMax: number

  constructor(op: RangeOp, details: RangeDetails, bytesMax: number) {
    this.details = details
    this.isDescending = op.reverse
    this.rowsMax = op.limit === 0 ? Infinity : op.limit
    this.bytesMax = bytesMax
  }

  get isSorted(): boolean {
    return (this.details.sortBy ?? "key") !== "key"
  }

  /** Whether `add` needs the value of the row. */
  get needsValues(): boolean {
    return this.details.sortBy === "value" && this.details.countOnly !== true
  }

  /** Takes the row of an existing key. Keys come in the order of the result, or ascending if it has another order. */
  add(key: string, row: CurrentRow.CurrentRow): boolean {
    this.count++
    const { count = false, countOnly = false, keysOnly = false } = this.details
    if (countOnly) return true
    if (this.isFull) return count
    if (!this.matches(row)) return true
    const isBare = keysOnly && !this.needsValues
    const kept = isBare ? CurrentRow.withoutValue(row) : row
    const bytes = key.length + kept.valueBytes + Limits.keyValueOverheadBytes
    if (!this.isSorted && !this.hasRoom(this.entries.length, this.bytes + bytes)) {
      this.more = this.isFull = true
      return count
    }
    this.entries.push({ key, row: kept, bytes })
    this.bytes += bytes
    if (this.isSorted && !this.hasRoom(this.entries.length / 2 - 1, this.bytes / 2)) this.sort()
    return true
  }

  /** Puts the keys in order, and drops the ones that the result has no room for. */
  sort(): void {
    if (!this.isSorted) return
    this.entries.sort((a, b) => (this.isDescending ? -1 : 1) * this.compare(a.row, b.row) || (a.key < b.key ? -1 : 1))
    let bytes = 0
    let length = 0
    for (; length < this.entries.length; length++) {
      const next = bytes + this.entries[length]!.bytes
      if (!this.hasRoom(length, next)) break
      bytes = next
    }
    if (length < this.entries.length) this.more = true
    this.entries.length = length
    this.bytes = bytes
  }

  /**
   * Whether there is room for a row after `rows` others, and for `bytes` with it. The first row fits if there is any room.
   */
  private hasRoom(rows: number, bytes: number): boolean {
    return rows < this.rowsMax && (bytes <= this.bytesMax || (rows < 1 && this.bytesMax > 0))
  }

  private matches({ create, main }: CurrentRow.CurrentRow): boolean {
    const { maxCreateRevision = 0, maxModRevision = 0, minCreateRevision = 0, minModRevision = 0 } = this.details
    return main >= minModRevision && (maxModRevision === 0 || main <= maxModRevision) &&
      create >= minCreateRevision && (maxCreateRevision === 0 || create <= maxCreateRevision)
  }

  private compare(a: CurrentRow.CurrentRow, b: CurrentRow.CurrentRow): number {
    switch (this.details.sortBy) {
      case "createRevision":
        return a.create - b.create
      case "modRevision":
        return a.main - b.main
      case "version":
        return a.version - b.version
      default: {
        const [one, other] = [textOf(a.value!), textOf(b.value!)]
        return one === other ? 0 : one < other ? -1 : 1
      }
    }
  }
}

const textOf = (value: CurrentRow.Value): string => typeof value === "string" ? value : toText(value, 0, value.length)
