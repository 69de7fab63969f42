/** The changes of a large revision that some watches still have to get. A page is read when the client has taken the last one. */
import { StateMachine } from "@dkv/raft"
import { Effect } from "effect"
import type { Failure } from "../format/StoreFailure.ts"
import { RangeIndex } from "../mvcc/RangeIndex.ts"
import type { Change } from "./Changes.ts"
import type { OpenWatch } from "./OpenWatch.ts"
import type { Section } from "./Outline.ts"
import * as StoredHistory from "./StoredHistory.ts"
import type { WatchedStore } from "./WatchedStore.ts"

interface Target {
  readonly revision: number
  add(change: Change, watch: OpenWatch): void
}

/** Mutable; part of a `Revision`. */
export class RevisionPages {
  readonly watches: ReadonlyArray<OpenWatch>
  private readonly sections: ReadonlyArray<Section>
  private readonly index = new RangeIndex<OpenWatch>()
  private at = 0
  /** The changes before this sub revision were read. */
  private sub = 0

  constructor(watches: ReadonlyArray<OpenWatch>, sections: ReadonlyArray<Section>) {
    this.watches = watches
    this.sections = sections
    for (const watch of watches) this.index.add(watch.range, watch)
  }

  get isOver(): boolean {
    return this.at === this.sections.length || !this.watches.some(({ isOpen }) => isOpen)
  }

  /**
   * Adds the next page to `target`. After a compaction it fails, which ends the stream: any further message about changes
   * would tell the client that the revision is complete.
   */
  readonly read = Effect.fnUntraced(
    { self: this },
    function*(store: WatchedStore, target: Target): Effect.fn.Return<void, Failure> {
      const { revision } = target
      const { end, start } = this.sections[this.at]!
      const from = Math.max(start, this.sub)
      const { changes } = yield* StoredHistory.section(store, revision, from)
      if (store.meta.compactedRevision > revision) return yield* brokenOff(revision, "it was compacted")
      for (const change of changes) {
        const matching: Array<OpenWatch> = []
        if (change.sub < end) this.index.find(change.name, matching)
        for (const watch of matching) if (watch.wantsKindOf(change)) target.add(change, watch)
      }
      this.sub = Math.min(end, (changes.at(-1)?.sub ?? end) + 1)
      if (this.sub === end) this.at++
    }
  )
}

export const brokenOff = (revision: number, why: string): Failure =>
  new StateMachine.StateMachineError({
    reason: "Io",
    message: `revision ${revision} was delivered only in part, because ${why}: drop that part, and watch again`
  })
