/**
 * The keys that a range returns. In another order than that of the keys, all rows have to be seen before the first one is
 * known. Then the selection keeps at most twice as many as the result may have.
 */
import type { Operation } from "@dkv/protocol"
import { fromText, toText } from "../format/Bytes.ts"
import * as CurrentRow from "../format/CurrentRow.ts"
import { boundsOf } from "../format/KeyRange.ts"
import * as Limits from "../Limits.ts"
import type { RangeDetails, RangeOp } from "../Types.ts"
import * as RangeScan from "./RangeScan.ts"
import type { Rows, Work } from "./Rows.ts"
import * as Values from "./Values.ts"

const noValue = fromText("")

export interface Selected {
  /** Its revision is 0. */
  readonly result: Operation.RangeResult
  /** What its keys and values count. */
  readonly bytes: number
}

/**
 * Reads a range at a revision. The result ends at `bytesMax`, but has one key if there is any room. Undefined if a change
 * is missing, which was lost to damage.
 */
export function* read(rows: Rows, op: RangeOp, revision: number, bytesMax: number): Work<Selected | undefined> {
  const { count: isCounted = false, countOnly = false, keysOnly = false } = op.details ?? {}
  const range = boundsOf(op)
  const selection = new Selection(op, bytesMax)
  if (!countOnly && !(yield* RangeScan.scan(rows, range, op.reverse, revision, selection))) return undefined
  selection.sort()
  const { more } = selection
  const isRefused = op.isWhole === true && more && selection.entries.length < (op.limit || Infinity)
  const { bytes, entries } = isRefused ? { bytes: 0, entries: [] } : selection
  if (selection.returnsValues) yield* Values.load(rows, entries)
  const kvs = entries.map(({ key, row }) => {
    if (selection.returnsValues) return CurrentRow.toKeyValue(fromText(key), row)
    const kv = CurrentRow.toKeyValue(fromText(key), CurrentRow.withValue(row, noValue))
    return keysOnly ? kv : Object.assign(kv, { valueBytes: row.valueBytes })
  })
  if (!isCounted && !countOnly) return { result: { _tag: "Range", revision: 0, kvs, more }, bytes }
  const count = yield* RangeScan.count(rows, range, revision)
  return count === undefined ? undefined : { result: { _tag: "Range", revision: 0, kvs, more, count }, bytes }
}

/** What a key with a value of this length counts in a result. */
export const sizeOf = (keyBytes: number, valueBytes: number): number =>
  keyBytes + valueBytes + Limits.keyValueOverheadBytes

class Selection implements RangeScan.Sink {
  readonly entries: Array<Values.KeyRow> = []
  readonly needsValues: boolean
  readonly returnsValues: boolean
  bytes = 0
  /** Further keys match. */
  more = false
  /** The first key in the order of the result that has no room in it. */
  private cut: Values.KeyRow | undefined
  private readonly details: RangeDetails
  private readonly sortBy: Operation.SortKey
  /** -1 for descending. */
  private readonly direction: number
  private readonly rowsMax: number
  private readonly bytesMax: number

  constructor({ details = {}, limit, reverse, sizesOnly }: RangeOp, bytesMax: number) {
    this.returnsValues = details.keysOnly !== true && sizesOnly !== true
    this.details = details
    this.sortBy = details.sortBy ?? "key"
    this.needsValues = this.sortBy === "value"
    this.direction = reverse ? -1 : 1
    this.rowsMax = limit === 0 ? Infinity : limit
    this.bytesMax = bytesMax
  }

  /** One key more than the limit shows whether there are further keys. */
  get wanted(): number {
    // Each round reads the storage.
    if (this.needsValues) return Limits.scanRowsMax
    const rows = this.sortBy === "key" ? this.rowsMax + 1 : 2 * this.rowsMax + 1
    return Math.min(Limits.scanRowsMax, rows - this.entries.length)
  }

  get wantedBytes(): number {
    return this.sortBy === "key" && this.returnsValues ? this.bytesMax : Infinity
  }

  admits({ born, main, version }: RangeScan.Revisions, isExact: boolean): boolean {
    if (!this.matchesCreate(born) || (isExact && !this.matchesMod(main))) return false
    const { cut, sortBy } = this
    if (cut === undefined || sortBy === "value" || (!isExact && sortBy !== "createRevision")) return true
    return this.direction * (this.rankOf(born, main, version) - this.rankOfRow(cut.row)) <= 0
  }

  add(one: Values.KeyRow): boolean {
    if (!this.matchesCreate(one.row.create) || !this.matchesMod(one.row.main)) return true
    // Texts are compared fast, and keep no other values in memory.
    if (this.needsValues) one.row = CurrentRow.withValue(one.row, textOf(one.row.value!))
    if (this.cut !== undefined && this.compare(one, this.cut) > 0) return true
    const bytes = this.bytes + this.sizeOf(one)
    if (this.sortBy === "key" && !this.hasRoom(this.entries.length, bytes)) {
      this.more = true
      return false
    }
    this.entries.push(one)
    this.bytes = bytes
    if (this.entries.length > 2 * this.rowsMax || bytes > 2 * this.bytesMax) this.sort()
    return true
  }

  /** Puts the keys in order, and drops the ones that the result has no room for. */
  sort(): void {
    if (this.sortBy === "key") return
    const entries = this.entries.sort((a, b) => this.compare(a, b))
    this.bytes = 0
    for (const [at, one] of entries.entries()) {
      if (this.hasRoom(at, this.bytes + this.sizeOf(one))) this.bytes += this.sizeOf(one)
      else {
        this.cut = one
        this.more = true
        entries.length = at
      }
    }
  }

  private sizeOf({ key, row }: Values.KeyRow): number {
    return sizeOf(key.length, this.returnsValues || this.needsValues ? row.valueBytes : 0)
  }

  /** Whether there is room for a row after `rows` others, and for `bytes` with it. */
  private hasRoom(rows: number, bytes: number): boolean {
    return rows < this.rowsMax && (bytes <= this.bytesMax || (rows === 0 && this.bytesMax > 0))
  }

  private matchesCreate(create: number): boolean {
    return isWithin(create, this.details.minCreateRevision, this.details.maxCreateRevision)
  }

  private matchesMod(main: number): boolean {
    return isWithin(main, this.details.minModRevision, this.details.maxModRevision)
  }

  private rankOf(create: number, main: number, version: number): number {
    return this.sortBy === "createRevision" ? create : this.sortBy === "modRevision" ? main : version
  }

  private rankOfRow({ create, main, version }: CurrentRow.CurrentRow): number {
    return this.rankOf(create, main, version)
  }

  /** Equal rows are in the order of their keys, in both directions. */
  private compare(a: Values.KeyRow, b: Values.KeyRow): number {
    const order = this.needsValues
      ? compareTexts(textOf(a.row.value!), textOf(b.row.value!))
      : this.rankOfRow(a.row) - this.rankOfRow(b.row)
    return this.direction * order || compareTexts(a.key, b.key)
  }
}

/** A bound of 0 is none. */
const isWithin = (revision: number, min = 0, max = 0): boolean => revision >= min && (max === 0 || revision <= max)

const compareTexts = (a: string, b: string): number => a === b ? 0 : a < b ? -1 : 1

const textOf = (value: CurrentRow.Value): string => typeof value === "string" ? value : toText(value, 0, value.length)
