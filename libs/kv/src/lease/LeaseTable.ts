/**
 * The leases and their keys. They are in memory on every member, and in the rows `L` and `T`. When a lease ends, its
 * keys are deleted. That is decided by the leader (`LeaseKeeper`), because only its clock counts.
 *
 * Keys with a time to live belong to leases, too: one for all keys that end in the same second of the store's clock.
 * The leader writes this clock to the log.
 *
 * Layout of the rows, big-endian: `L` and the id (`LeaseId.putMarked`): milliseconds u64, milliseconds left at the last checkpoint u64 (0
 * for none), log index of the command that began the lease u64. `T`, the id and a key: no value.
 */
import { Limits as WireLimits, Signal } from "@dkv/protocol"
import type { Storage } from "@dkv/storage"
import { empty, getUint64, putText, putUint64, toText } from "../format/Bytes.ts"
import { KeyTimers, type TimedPut } from "./KeyTimers.ts"
import * as Layout from "../format/Layout.ts"
import { getMarked, type LeaseId, markedBytes, markedEnd, putMarked } from "../format/LeaseId.ts"
import * as Limits from "../Limits.ts"
import { SortedSet } from "./SortedSet.ts"

/** What a lease is, without its keys. */
export interface Terms {
  /** 0 for the lease of keys with a time to live. */
  readonly ttlMillis: number
  /** The time left at the last checkpoint; 0 if it has the full time. */
  readonly leftMillis: number
  /** The log index of the command that began it. It tells it from an earlier lease with the same id. */
  readonly index: number
}

export interface Lease extends Terms {
  readonly keys: SortedSet<string>
}

const firstTimed = WireLimits.leaseIdMax + 1
/** Ids for each second, so that more keys can end in it than one lease may have. */
const idsOfSecond = 64

/** Leases of tokens, which clients can neither see nor use, have the highest ids. */
const firstOfToken = Number.MAX_SAFE_INTEGER + 1 - 2 ** 48

/** The lease of a login token with this SHA-256, which has one character per byte. */
export const idOfToken = (digest: string): number =>
  firstOfToken + Buffer.from(digest.padEnd(6, "\0"), "latin1").readUIntBE(0, 6)

/** Whether the lease belongs to keys with a time to live. */
export const isTimed = (id: LeaseId): boolean => typeof id === "number" && id >= firstTimed && id < firstOfToken

export const isOfToken = (id: LeaseId): boolean => typeof id === "number" && id >= firstOfToken

/** Whether clients know the lease. */
export const isOpen = (id: LeaseId): boolean => typeof id === "bigint" || id < firstTimed

/** The second of the store's clock at which the lease with this id ends. */
export const secondOf = (id: LeaseId): number => Math.floor((Number(id) - firstTimed) / idsOfSecond)

export class LeaseTable {
  /** Raised when there may be new leases. */
  readonly begun = new Signal()
  /** The store's clock, in seconds. */
  clock = 0
  timers = new KeyTimers()
  /** How many leases of clients have begun and ended since the start of this member. */
  granted = 0
  ended = 0
  private all = new Map<LeaseId, Lease>()
  /** The ids that clients know. */
  private open = new SortedSet<LeaseId>()
  /** The leases of keys with a time to live, by the second at which they end. */
  private timed = new Map<number, Set<LeaseId>>()
  private timedCount = 0
  /** Ids of leases that began or ended since the last `takeChanged`. */
  private changed = new Set<LeaseId>()

  get size(): number {
    return this.all.size
  }

  get(id: LeaseId): Lease | undefined {
    return this.all.get(id)
  }

  get ids(): Iterable<LeaseId> {
    return this.all.keys()
  }

  /** The ids that clients know, in order: those above `after`, or all. */
  openAbove(after: LeaseId | undefined): Iterable<LeaseId> {
    return this.open.above(after)
  }

  /** The number of leases of keys with a time to live. */
  get timedSize(): number {
    return this.timedCount
  }

  /** Those that end at a second of the store's clock. */
  timedAt(second: number): Iterable<LeaseId> {
    return this.timed.get(second) ?? []
  }

  /** The seconds at which some end, in no order. */
  get timedSeconds(): Iterable<number> {
    return this.timed.keys()
  }

  takeChanged(): ReadonlySet<LeaseId> {
    const { changed } = this
    if (changed.size > 0) this.changed = new Set()
    return changed
  }

  clear(): void {
    this.clock = 0
    this.timers = new KeyTimers()
    this.all = new Map()
    this.open = new SortedSet()
    this.timed = new Map()
    this.timedCount = 0
    this.changed = new Set()
  }

  /** Adds a stored row. False if it cannot be read. */
  addRow(key: Uint8Array, value: Uint8Array): boolean {
    const idEnd = markedEnd(key, 1)
    if (key.length < idEnd) return false
    const id = getMarked(key, 1)
    if (key[0] === Layout.prefix.attachments) {
      const lease = this.all.get(id)
      lease?.keys.add(toText(key, idEnd, key.length))
      return lease !== undefined
    }
    if (value.length !== 24) return false
    this.set(id, { ttlMillis: getUint64(value, 0), leftMillis: getUint64(value, 8), index: getUint64(value, 16) })
    return true
  }

  /** Counts the change of a lease to `terms`, before it is made. Without terms it ends, perhaps in the batch that began it. */
  count(id: LeaseId, terms: Terms | undefined): void {
    const before = this.all.get(id)
    if (before !== undefined && before.index === terms?.index) return
    if (terms !== undefined || before === undefined) this.granted++
    if (terms === undefined || before !== undefined) this.ended++
  }

  set(id: LeaseId, terms: Terms): void {
    const before = this.all.get(id)
    this.all.set(id, { ...terms, keys: before?.keys ?? new SortedSet() })
    if (before === undefined && isOpen(id)) this.open.add(id)
    if (before !== undefined && before.index === terms.index) return
    if (!isTimed(id)) {
      this.changed.add(id)
      return
    }
    const second = secondOf(id)
    const ids = this.timed.get(second)
    if (ids?.has(id) === true) return
    this.timedCount++
    if (ids === undefined) this.timed.set(second, new Set([id]))
    else ids.add(id)
  }

  delete(id: LeaseId): void {
    this.all.delete(id)
    if (isOpen(id)) this.open.delete(id)
    if (!isTimed(id)) {
      this.changed.add(id)
      return
    }
    const ids = this.timed.get(secondOf(id))
    if (ids?.delete(id) !== true) return
    this.timedCount--
    if (ids.size === 0) this.timed.delete(secondOf(id))
  }

  attach(id: LeaseId, key: string): void {
    this.all.get(id)?.keys.add(key)
  }

  detach(id: LeaseId, key: string): void {
    this.all.get(id)?.keys.delete(key)
    if (isTimed(id)) this.timers.remove(key)
  }
}

/** What a batch of commands changes in the leases. Readers do not see it before `publish`. */
export class LeaseDraft {
  clock: number
  /** The puts that get a timer. */
  readonly timedPuts: Array<TimedPut> = []
  private readonly table: LeaseTable
  /** Leases that began, ended or got a checkpoint. */
  private readonly terms = new Map<LeaseId, Terms | undefined>()
  /** Keys that were attached or detached, for each lease. */
  private readonly links = new Map<LeaseId, Map<string, boolean>>()
  /** The attached ones among them in order, for the leases that `keysMeet` has checked. */
  private readonly attached = new Map<LeaseId, SortedSet<string>>()
  /** The number of keys of each lease whose keys have changed. */
  private readonly counts = new Map<LeaseId, number>()
  /** Called for each lease that ends. A closure instead would keep the whole batch in memory. */
  logins: { readonly endLease: (id: LeaseId) => void } | undefined
  /** How many more leases there are than before, without those of keys with a time to live. */
  private begun = 0

  constructor(table: LeaseTable) {
    this.table = table
    this.clock = table.clock
  }

  get(id: LeaseId): Terms | undefined {
    return this.terms.has(id) ? this.terms.get(id) : this.table.get(id)
  }

  get isFull(): boolean {
    return this.table.size - this.table.timedSize + this.begun >= Limits.leasesMax
  }

  begin(id: LeaseId, ttlMillis: number, index: number): void {
    if (!isTimed(id)) this.begun++
    this.terms.set(id, { ttlMillis, leftMillis: 0, index })
  }

  end(id: LeaseId): void {
    if (this.get(id) === undefined) return
    this.logins?.endLease(id)
    if (!isTimed(id)) this.begun--
    this.terms.set(id, undefined)
  }

  /** Notes how much time a lease has left; 0 if it was renewed since. */
  checkpoint(id: LeaseId, leftMillis: number): void {
    const terms = this.get(id)
    if (terms !== undefined) this.terms.set(id, { ...terms, leftMillis })
  }

  /** The first keys of a lease, in order. */
  keysOf(id: LeaseId, countMax: number): Array<string> {
    const links = this.links.get(id)
    const keys: Array<string> = []
    for (const key of this.table.get(id)?.keys ?? []) {
      if (keys.length >= countMax) break
      if (links?.get(key) !== false) keys.push(key)
    }
    const kept = keys.length
    for (const [key, isAttached] of links ?? []) {
      if (isAttached && this.table.get(id)?.keys.has(key) !== true) keys.push(key)
    }
    return keys.length === kept ? keys : keys.sort((one, other) => one < other ? -1 : 1).slice(0, countMax)
  }

  /** Whether `test` holds for the keys that a lease had before the batch, without those that it has lost, and for its new keys. */
  keysMeet(id: LeaseId, test: (keys: SortedSet<string>, isLeftOut?: (key: string) => boolean) => boolean): boolean {
    const before = this.table.get(id)?.keys
    const links = this.links.get(id)
    if (before !== undefined && !test(before, (key) => links?.get(key) === false)) return false
    if (links === undefined) return true
    let attached = this.attached.get(id)
    if (attached === undefined) {
      this.attached.set(id, attached = new SortedSet())
      for (const [key, isAttached] of links) if (isAttached) attached.add(key)
    }
    return test(attached)
  }

  countOf(id: LeaseId): number {
    return this.counts.get(id) ?? this.table.get(id)?.keys.size ?? 0
  }

  /**
   * The lease for a key that ends after these seconds, or up to two seconds later: the clock stands still for up to one
   * second, and moves on at most one second after that (`LeaseDeadlines.clockAt`). It begins if there is none.
   */
  timed(seconds: number, index: number): number {
    let id = firstTimed + (this.clock + seconds + 2) * idsOfSecond
    while (this.countOf(id) >= Limits.leaseKeysMax) id++
    if (this.get(id) === undefined) this.begin(id, 0, index)
    return id
  }

  /** A key has changed from one lease to another; 0 for none. */
  move(key: string, from: LeaseId, to: LeaseId): void {
    if (from !== 0) this.link(from, key, false)
    if (to !== 0) this.link(to, key, true)
  }

  private link(id: LeaseId, key: string, isAttached: boolean): void {
    let links = this.links.get(id)
    if (links === undefined) this.links.set(id, links = new Map())
    const wasAttached = links.get(key) ?? this.table.get(id)?.keys.has(key) ?? false
    links.set(key, isAttached)
    if (isAttached) this.attached.get(id)?.add(key)
    else this.attached.get(id)?.delete(key)
    if (isAttached === wasAttached) return
    const count = this.countOf(id) + (isAttached ? 1 : -1)
    this.counts.set(id, count)
    if (count === 0 && isTimed(id)) this.end(id)
  }

  get isEmpty(): boolean {
    return this.terms.size === 0 && this.links.size === 0 && this.clock === this.table.clock
  }

  /** Adds the rows to write. */
  write(writes: Array<Storage.Write>): void {
    for (const [id, terms] of this.terms) {
      const key = leaseKey(Layout.prefix.leases, id, "")
      if (terms === undefined) writes.push({ _tag: "Delete", key })
      else {
        const value = new Uint8Array(24)
        putUint64(value, 0, terms.ttlMillis)
        putUint64(value, 8, terms.leftMillis)
        putUint64(value, 16, terms.index)
        writes.push({ _tag: "Put", key, value })
      }
    }
    for (const [id, links] of this.links) {
      for (const [text, isAttached] of links) {
        const key = leaseKey(Layout.prefix.attachments, id, text)
        writes.push(isAttached ? { _tag: "Put", key, value: empty } : { _tag: "Delete", key })
      }
    }
    if (this.clock !== this.table.clock) {
      const value = new Uint8Array(8)
      putUint64(value, 0, this.clock)
      writes.push({ _tag: "Put", key: Layout.clockKey, value })
    }
  }

  /** Makes the changes visible. */
  publish(): void {
    if (this.isEmpty && this.timedPuts.length === 0) return
    const { table } = this
    for (const [id, terms] of this.terms) {
      if (isOpen(id)) table.count(id, terms)
      if (terms === undefined) table.delete(id)
      else table.set(id, terms)
    }
    for (const [id, links] of this.links) {
      for (const [key, isAttached] of links) {
        if (isAttached) table.attach(id, key)
        else table.detach(id, key)
      }
    }
    table.timers.add(this.timedPuts.filter(({ key, lease }) => table.get(lease)?.keys.has(key)))
    table.clock = this.clock
    if (this.terms.size > 0) table.begun.raise()
  }
}

const leaseKey = (prefix: number, id: LeaseId, key: string): Uint8Array => {
  const bytes = new Uint8Array(1 + markedBytes(id) + key.length)
  bytes[0] = prefix
  putText(bytes, putMarked(bytes, 1, id), key)
  return bytes
}
