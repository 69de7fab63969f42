/** When a member has applied the entries that are not uploaded yet. A restore to a time needs that, also after an outage of the bucket. */
import * as Limits from "./Limits.ts"
import type { Mark } from "./Records.ts"

/** Mutable. */
export class Marks {
  private all: Array<Mark> = []

  /** All entries up to this index are applied now. */
  add(at: number, index: number): void {
    if (index > (this.all.at(-1)?.[1] ?? 0)) this.all.push([at, index])
    if (this.all.length > 2 * Limits.marksMax) this.all = this.all.slice(-Limits.marksMax)
  }

  dropUpTo(index: number): void {
    const first = this.all.findIndex(([, last]) => last > index)
    this.all.splice(0, first < 0 ? this.all.length : first)
  }

  /** The last index for one record, if any entry waits. */
  get lastForRecord(): number | undefined {
    return this.all[Math.min(this.all.length, Limits.recordMarksMax) - 1]?.[1]
  }

  /** The marks of the entries up to this index. The last one ends there. */
  upTo(index: number): Array<Mark> {
    const count = this.all.findIndex(([, last]) => last >= index) + 1
    return this.all.slice(0, count).map(([at, last]) => [at, Math.min(last, index)])
  }
}
