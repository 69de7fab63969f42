/** What waits for one client, in order: changes, and news about its watches. Mutable; part of a `WatchStream`. */
import type { Operation, Watch } from "@dkv/protocol"
import type { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Change } from "./Changes.ts"
import { type Given, type Revision, sizeOf } from "./WatchBatch.ts"
import * as Limits from "../Limits.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import * as PreviousKeys from "./PreviousKeys.ts"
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

  constructor(store: WatchedStore) {
    this.store = store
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
          left -= yield* this.takeSome(deliveries, left)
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

  /** Takes at most so many bytes and one change more, but few previous keys. Returns the size with these. */
  private readonly takeSome = Effect.fnUntraced(
    { self: this },
    function*(deliveries: Array<Watch.Delivery>, bytesMax: number) {
      const parts: Array<Part | News> = []
      const wanted: Array<Change> = []
      const { items } = this
      const hasRoom = () => bytes < bytesMax && wanted.length < Limits.previousKeysMax
      let bytes = 0
      let at = 0
      while (at < items.length && hasRoom()) {
        const item = items[at]!
        if (item._tag !== "Revision") {
          parts.push(item)
          at++
          continue
        }
        const { given, taken } = item
        while (item.taken < given.length && hasRoom()) {
          const next = given[item.taken++]!
          bytes += sizeOf(next)
          if (next.change.before !== undefined && next.watches.some(wantsPrevious)) wanted.push(next.change)
        }
        const more = item.taken < given.length || item.rest !== undefined
        parts.push({ _tag: "Part", item, given: given.slice(taken, item.taken), more })
        if (more) break
        at++
      }
      this.items = items.slice(at)
      this.count(-bytes)
      const previous = wanted.length === 0 ? none : yield* PreviousKeys.load(this.store, wanted)
      for (const part of parts) {
        if (part._tag !== "Part") {
          deliveries.push(this.handOut(part))
          continue
        }
        const { item, more } = part
        const changes = changesOf(part, previous)
        if (changes.length === 0 && (more || item !== this.partial)) continue
        this.partial = more ? item : undefined
        deliveries.push({ _tag: "Changes", revision: item.revision, changes, more })
      }
      for (const kv of previous.values()) bytes += kv.value.length
      return bytes
    }
  )

  private handOut(news: News): News {
    if (news._tag === "Denied") this.denied.delete(news.id)
    return "except" in news && this.denied.size > 0 ? { ...news, except: [...news.except, ...this.denied] } : news
  }
}

interface Part {
  readonly _tag: "Part"
  readonly item: Revision
  readonly given: ReadonlyArray<Given>
  readonly more: boolean
}

const none: ReadonlyMap<Change, Operation.KeyValue> = new Map()

const wantsPrevious = ({ isOpen, request }: OpenWatch): boolean => isOpen && request.previous

/** The changes that belong to watches which are still open. */
const changesOf = (
  { given }: Part,
  previous: ReadonlyMap<Change, Operation.KeyValue>
): ReadonlyArray<Watch.Change> => {
  const changes: Array<Watch.Change> = []
  for (const { change, watches } of given) {
    const ids: Array<number> = []
    for (const { isOpen, request } of watches) if (isOpen) ids.push(request.id)
    if (ids.length === 0) continue
    const before = previous.get(change)
    changes.push(before === undefined ? { ids, kv: change.kv } : { ids, kv: change.kv, previous: before })
  }
  return changes
}
