/**
 * Timers for keys with a time to live, so that they end on time. Each member starts one after it has applied the put, so
 * a new leader has them too. The leader deletes a key whose timer is over, unless the key has changed.
 *
 * Timers are only in memory, and no result of a command depends on them. A key without one ends by the store's clock
 * (`LeaseTable`), up to two seconds late.
 */
import type { LeaseId } from "../format/LeaseId.ts"
import * as Limits from "../Limits.ts"

export interface TimedPut {
  readonly key: string
  readonly revision: number
  readonly seconds: number
  readonly lease: LeaseId
}

/** The slot of timers that have not started. */
const unstarted = Infinity

/** Mutable, owned by a `LeaseTable`. */
export class KeyTimers {
  /** Puts by the tick at which they end, in the order of their revisions. */
  private readonly slots = new Map<number, Map<string, TimedPut>>()
  private readonly slotOfKey = new Map<string, number>()
  bytes = 0

  /** Adds all or none, so that the keys of one transaction end together. */
  add(puts: ReadonlyArray<TimedPut>): void {
    for (const { key } of puts) this.remove(key)
    if (puts.reduce((bytes, { key }) => bytes + sizeOf(key), this.bytes) > Limits.keyTimersBytesMax) return
    for (const put of puts) this.place(put, unstarted)
  }

  remove(key: string): void {
    const slot = this.slotOfKey.get(key)
    if (slot === undefined) return
    const puts = this.slots.get(slot)!
    puts.delete(key)
    if (puts.size === 0) this.slots.delete(slot)
    this.slotOfKey.delete(key)
    this.bytes -= sizeOf(key)
  }

  /** Starts the timers that were added since the last call. */
  start(nowMillis: number): void {
    for (const put of this.slots.get(unstarted)?.values() ?? []) {
      this.place(put, Math.ceil((nowMillis + put.seconds * 1000) / Limits.leaseTickMillis))
    }
  }

  /** Removes timers that are over, up to a limit. Returns their puts, grouped by revision. */
  takeDue(nowMillis: number): ReadonlyArray<ReadonlyArray<TimedPut>> {
    const byRevision = new Map<number, Array<TimedPut>>()
    let count = 0
    for (const slot of this.slots.keys()) {
      if (slot * Limits.leaseTickMillis > nowMillis) continue
      for (const put of this.slots.get(slot)!.values()) {
        const others = byRevision.get(put.revision)
        if (others !== undefined) others.push(put)
        else if (count < Limits.leaseEndsMax) byRevision.set(put.revision, [put])
        else break
        count++
        this.remove(put.key)
      }
    }
    return [...byRevision.values()]
  }

  private place(put: TimedPut, slot: number): void {
    this.remove(put.key)
    this.slots.set(slot, (this.slots.get(slot) ?? new Map<string, TimedPut>()).set(put.key, put))
    this.slotOfKey.set(put.key, slot)
    this.bytes += sizeOf(put.key)
  }
}

const sizeOf = (key: string): number => key.length + Limits.keyTimerBytes
