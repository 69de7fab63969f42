/** What waits for one client, in order: changes, and news about its watches. Mutable; part of a `WatchStream`. */
import type { Watch } from "@dkv/protocol"
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Change } from "./Changes.ts"
import { type Given, type Revision, sizeOf } from "./WatchBatch.ts"
import * as Limits from "../Limits.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import { type Found, PreviousKeys } from "./PreviousKeys.ts"
import type { RevisionPages } from "./RevisionPages.ts"
import type { WatchedStore } from "./WatchedStore.ts"

/** Anything but changes. */
export type News = Exclude<Watch.Delivery, { readonly _tag: "Changes" }>

export class WatchQueue {
  /** The size of the changes. */
  bytes = 0
  /** The revision of which the client has got some parts, but not the last one. */
  partial: Revision | undefined
  private items: Array<Revision | News> = []
  /** The ids of denied watches, until the client is told. Their waiting changes are dropped, so no progress holds for them. */
  private readonly denied = new Set<number>()
  private readonly store: WatchedStore
  private readonly previousKeys: PreviousKeys

  constructor(store: WatchedStore) {
    this.store = store
    this.previousKeys = new PreviousKeys(store)
  }

  get isEmpty(): boolean {
    return this.items.length === 0
  }

  /** Pages that are not read yet count as a full delivery, so that no watch catches up further before them. */
  push(revision: Revision): void {
    this.items.push(revision)
    this.count(revision.bytes + (revision.rest === undefined ? 0 : Limits.deliveryBytes))
  }

  tell(news: News): void {
    // A progress that the client has not received yet is replaced.
    if (news._tag === "Progress" && this.items.at(-1)?._tag === "Progress") this.items.pop()
    if (news._tag === "Denied") this.denied.add(news.id)
    this.items.push(news)
  }

  clear(): void {
    this.items = []
    this.partial = undefined
    this.count(-this.bytes)
  }

  private count(bytes: number): void {
    this.bytes += bytes
    this.store.watches.queuedBytes += bytes
  }

  /** Takes what the client gets next, with the previous keys that its watches want. */
  readonly take: Effect.Effect<ReadonlyArray<Watch.Delivery>, StateMachine.StateMachineError> = Effect.gen(
    { self: this },
    function*() {
      const deliveries: Array<Watch.Delivery> = []
      let left = Limits.deliveryBytes
      while (this.items.length > 0 && left > 0) {
        const first = this.items[0]!
        if (first._tag !== "Revision" || first.rest === undefined || first.taken < first.given.length) {
          const wanted = this.wanted(left)
          left -= this.takeSome(
            deliveries,
            left,
            wanted.length === 0 ? none : yield* this.previousKeys.load(wanted, left)
          )
        } else if (deliveries.length > 0) break
        else yield* this.turnPage(first, first.rest)
      }
      return deliveries
    }
  )

  private readonly turnPage = Effect.fnUntraced({ self: this }, function*(item: Revision, rest: RevisionPages) {
    item.given = []
    item.taken = item.bytes = 0
    if (!rest.isOver) yield* rest.read(this.store, item)
    // The stream may have been closed meanwhile.
    if (this.items[0] !== item) return
    if (rest.isOver) item.rest = undefined
    this.count(item.bytes - (item.rest === undefined ? Limits.deliveryBytes : 0))
  })

  /** The first changes within so many bytes whose previous keys are needed. */
  private wanted(bytesMax: number): ReadonlyArray<Change> {
    const wanted: Array<Change> = []
    let bytes = 0
    for (const item of this.items) {
      if (item._tag !== "Revision") continue
      for (let at = item.taken; at < item.given.length; at++) {
        const given = item.given[at]!
        if (needsPrevious(given)) wanted.push(given.change)
        if ((bytes += sizeOf(given)) >= bytesMax || wanted.length === wantedMax) return wanted
      }
    }
    return wanted
  }

  /** Takes at most so many bytes and one change more, as far as `previous` has their keys. Returns the size with these. */
  private takeSome(deliveries: Array<Watch.Delivery>, bytesMax: number, previous: Found): number {
    const { items } = this
    let bytes = 0
    let at = 0
    for (; at < items.length && bytes < bytesMax; at++) {
      const item = items[at]!
      if (item._tag !== "Revision") {
        deliveries.push(this.handOut(item))
        continue
      }
      const changes: Array<Watch.Change> = []
      for (; item.taken < item.given.length && bytes < bytesMax; item.taken++) {
        const given = item.given[item.taken]!
        const { change, watches } = given
        if (needsPrevious(given) && !previous.has(change)) break
        const before = previous.get(change)
        const ids: Array<number> = []
        for (const { isOpen, request } of watches) if (isOpen) ids.push(request.id)
        if (ids.length > 0) {
          changes.push(before === undefined ? { ids, kv: change.kv } : { ids, kv: change.kv, previous: before })
        }
        this.count(-sizeOf(given))
        bytes += sizeOf(given) + (before?.value.length ?? 0)
      }
      const more = item.taken < item.given.length || item.rest !== undefined
      if (changes.length > 0 || (!more && item === this.partial)) {
        this.partial = more ? item : undefined
        deliveries.push({ _tag: "Changes", revision: item.revision, changes, more })
      }
      if (more) break
    }
    this.items = items.slice(at)
    return bytes
  }

  private handOut(news: News): News {
    if (news._tag === "Denied") this.denied.delete(news.id)
    return "except" in news && this.denied.size > 0 ? { ...news, except: [...news.except, ...this.denied] } : news
  }
}

/** Changes whose previous keys are looked up together. */
const wantedMax = 256

const none: Found = new Map()

const wantsPrevious = ({ isOpen, request }: OpenWatch): boolean => isOpen && request.previous

const needsPrevious = ({ change, watches }: Given): boolean =>
  watches.some(wantsPrevious) && change.before !== undefined
