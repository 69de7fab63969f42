/**
 * How long proposals take, stage by stage, on the leader. Each group is counted once per stage in a histogram, without
 * any wake-up.
 *
 * Mutable; owned by the event loop.
 */
import { Durations, type Timeline } from "@dkv/telemetry"
import type { LogIndex } from "./core/Entry.ts"
import * as Limits from "./Limits.ts"

/**
 * - `queued`: from the call, or from its arrival from another member, until the group is in the log.
 * - `persisted`: from then until this member's own disk has written it.
 * - `committed`: from being in the log until a quorum has it durably. May end before `persisted`.
 * - `applied`: from the commit until the state machine has applied it.
 */
export const names = ["queued", "persisted", "committed", "applied"] as const
export type Stage = (typeof names)[number]

/**
 * `counts[i]` is the number of durations of at most `boundsMillis[i]` and above the bound before. There is one more
 * count than there are bounds: the last one is for all longer durations.
 */
export interface Histogram {
  readonly boundsMillis: ReadonlyArray<number>
  readonly counts: ReadonlyArray<number>
  readonly count: number
  readonly sumMillis: number
}

export type Latency = { readonly [S in Stage]: Histogram }

export const boundsMillis: ReadonlyArray<number> = Durations.boundsMillis

const histogramOf = ({ count, counts, sumMillis }: Durations): Histogram => ({
  boundsMillis,
  counts: Array.from(counts),
  count,
  sumMillis
})

/** A group in the log: its last index, when it was appended, and when it was committed. */
interface Tracked {
  readonly lastIndex: LogIndex
  readonly appendedAt: number
  readonly timeline: Timeline | undefined
  committedAt: number
}

export class ProposalLatency {
  readonly durations: { readonly [S in Stage]: Durations } = {
    queued: new Durations(),
    persisted: new Durations(),
    committed: new Durations(),
    applied: new Durations()
  }
  private tracked: Array<Tracked> = []
  /** How many of the tracked groups are persisted, and committed. */
  private persisted = 0
  private committed = 0

  get size(): number {
    return this.tracked.length
  }

  get latency(): Latency {
    const { applied, committed, persisted, queued } = this.durations
    return {
      queued: histogramOf(queued),
      persisted: histogramOf(persisted),
      committed: histogramOf(committed),
      applied: histogramOf(applied)
    }
  }

  /** The group that arrived at `arrivedAt` is in the log, up to `lastIndex`. */
  appended(lastIndex: LogIndex, arrivedAt: number, now: number, timeline?: Timeline): void {
    this.durations.queued.add(now - arrivedAt)
    timeline?.enter("sync")
    if (this.tracked.length >= Limits.trackedGroupsMax) return
    this.tracked.push({ lastIndex, appendedAt: now, timeline, committedAt: 0 })
  }

  /** This member's disk has the log up to `durableIndex`, and a quorum has it up to `commitIndex`. */
  progressed(durableIndex: LogIndex, commitIndex: LogIndex, now: number): void {
    const { tracked } = this
    for (; this.persisted < tracked.length && tracked[this.persisted]!.lastIndex <= durableIndex; this.persisted++) {
      const group = tracked[this.persisted]!
      this.durations.persisted.add(now - group.appendedAt)
      if (this.persisted >= this.committed) group.timeline?.enter("commit")
    }
    for (; this.committed < tracked.length && tracked[this.committed]!.lastIndex <= commitIndex; this.committed++) {
      const group = tracked[this.committed]!
      group.committedAt = now
      group.timeline?.enter("apply")
      this.durations.committed.add(now - group.appendedAt)
    }
  }

  applied(index: LogIndex, now: number): void {
    let done = 0
    for (; done < this.committed && this.tracked[done]!.lastIndex <= index; done++) {
      this.durations.applied.add(now - this.tracked[done]!.committedAt)
    }
    this.forget(done)
  }

  /** Entries from `index` on were removed from the log. */
  truncated(index: LogIndex): void {
    while (this.tracked.length > 0 && this.tracked[this.tracked.length - 1]!.lastIndex >= index) this.tracked.pop()
    this.persisted = Math.min(this.persisted, this.tracked.length)
    this.committed = Math.min(this.committed, this.tracked.length)
  }

  /** A snapshot replaced the entries up to `index`. */
  skipped(index: LogIndex): void {
    let gone = 0
    while (gone < this.tracked.length && this.tracked[gone]!.lastIndex <= index) gone++
    this.forget(gone)
  }

  private forget(count: number): void {
    if (count === 0) return
    this.tracked = this.tracked.slice(count)
    this.persisted = Math.max(0, this.persisted - count)
    this.committed = Math.max(0, this.committed - count)
  }
}
