/** Changes together with the watches that get them. */
import type { Change } from "./Changes.ts"
import * as Limits from "../Limits.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import { RangeIndex } from "../mvcc/RangeIndex.ts"
import type { RevisionPages } from "./RevisionPages.ts"

/** A change, and the watches that get it. */
export interface Given {
  readonly change: Change
  readonly watches: Array<OpenWatch>
}

/** What a change takes in memory and in a message, with the ids of its watches. */
export const sizeOf = ({ change, watches }: Given): number => change.bytes + Limits.watchIdBytes * watches.length

/** The changes of one revision for the watches of a stream: all of them, or one page of a large revision. */
export class Revision {
  readonly _tag = "Revision"
  readonly revision: number
  given: Array<Given> = []
  bytes = 0
  /** The number of these changes that were taken for the client. */
  taken = 0
  /** The pages that follow. */
  rest: RevisionPages | undefined

  constructor(revision: number, rest?: RevisionPages) {
    this.revision = revision
    this.rest = rest
  }

  /** Whether the watch may still have to get changes of it. Those that were taken may still wait for their previous keys. */
  isOwedTo(watch: OpenWatch): boolean {
    return this.rest?.watches.includes(watch) === true || this.given.some(({ watches }) => watches.includes(watch))
  }

  add(change: Change, watch: OpenWatch): void {
    const last = this.given.at(-1)
    this.bytes += Limits.watchIdBytes
    if (last?.change === change) last.watches.push(watch)
    else {
      this.given.push({ change, watches: [watch] })
      this.bytes += change.bytes
    }
  }
}

/** Collects older changes for the watches that are behind. */
export class Found {
  readonly revisions: Array<Revision> = []
  /** The first revision that one of the watches needs. */
  first: number
  bytes = 0
  private readonly index = new RangeIndex<OpenWatch>()
  private readonly matching: Array<OpenWatch> = []

  constructor(watches: ReadonlyArray<OpenWatch>) {
    this.first = Number.MAX_SAFE_INTEGER
    for (const watch of watches) {
      this.index.add(watch.range, watch)
      this.first = Math.min(this.first, watch.next)
    }
  }

  /** Whether one of the watches has this key. */
  covers(name: string): boolean {
    this.matching.length = 0
    this.index.find(name, this.matching)
    return this.matching.length > 0
  }

  look(change: Change): void {
    if (!this.covers(change.name)) return
    for (const watch of this.matching) {
      if (!watch.isOpen || !watch.wants(change)) continue
      let revision = this.revisions.at(-1)
      if (revision?.revision !== change.revision) this.revisions.push(revision = new Revision(change.revision))
      const before = revision!.bytes
      revision!.add(change, watch)
      this.bytes += revision!.bytes - before
    }
  }
}
