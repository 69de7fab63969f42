/**
 * Ids of requests that other members forwarded recently, per member. A transport may deliver a frame twice, but a
 * request must not be executed twice, or be refused because its first copy is under way. Ids differ between runs of a
 * member, so a new run never repeats an old id.
 *
 * Mutable; owned by the event loop.
 */
import type { MemberId } from "../core/Entry.ts"
import * as Limits from "../Limits.ts"

export class Forwards {
  private readonly seen = new Map<MemberId, Set<number>>()

  /** Whether this id is new. Stores it. */
  isNew(from: MemberId, id: number): boolean {
    let ids = this.seen.get(from)
    if (ids === undefined) this.seen.set(from, ids = new Set())
    if (ids.has(id)) return false
    ids.add(id)
    // a `Set` keeps the order of insertion, so the first id is the oldest
    if (ids.size > Limits.forwardsRememberedMax) {
      for (const oldest of ids) {
        ids.delete(oldest)
        break
      }
    }
    return true
  }

  /** How many members have stored ids, and how many ids the member with the most has. */
  get size(): { readonly members: number; readonly ids: number } {
    let ids = 0
    for (const seen of this.seen.values()) ids = Math.max(ids, seen.size)
    return { members: this.seen.size, ids }
  }

  /** Removes the ids of all members but these. */
  retain(peers: ReadonlySet<MemberId>): void {
    for (const from of this.seen.keys()) if (!peers.has(from)) this.seen.delete(from)
  }
}
