/**
 * Commits the writes of one run in their order, through the group commit of its runner. Each key of the journal is written on the condition that
 * it is as the run knows it. So a commit takes effect once, and one whose outcome is unknown can be looked up.
 */
import { Effect, Option } from "effect"
import { type GroupCommit, shareMax, type Unit, type Verdict } from "@dkv/shards/storage/GroupCommit"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull, isOutage, persistently } from "@dkv/shards/base/Retries"
import type { Quota } from "@dkv/shards/storage/space/Quota"
import { Changes } from "@dkv/shards/storage/Changes"
import type { Failure, Lock, Pin } from "@dkv/shards/storage/Commits"
import type { Line } from "@dkv/shards/storage/JournalSlots"
import type { Store } from "@dkv/shards/storage/Store"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as Warnings from "@dkv/shards/base/Warnings"

/** A write with the changes of a user can fail: `conflict` if a key has changed since it was read. */
export type Outcome = "committed" | "conflict" | Failure

export interface Write {
  /** Called when the commit is made. */
  readonly fill: (changes: Changes) => void
  readonly own?: Changes | undefined
  readonly done?: (outcome: Outcome) => void
}

export interface Setting {
  readonly store: Store
  readonly groupCommit: GroupCommit
  readonly lock: Lock
  readonly fork: (effect: Effect.Effect<void>) => void
  /** The mod revisions of the guarded keys. A key without one is missing. */
  readonly revisions: Map<string, number>
  readonly isGuarded: (key: string) => boolean
  /** Those of the large values that it may write. Without one of them, its journal is out of date. */
  readonly pins: ReadonlyArray<Pin>
  /** The entries that the writes of a commit have collected. */
  readonly chunk: () => { readonly isChunkFull: boolean; readonly putChunk: (changes: Changes) => void }
  /** What they have added to the shared journal. */
  readonly takeLine: () => Line | undefined
  /** The quota that its next commit may use. Without one, it may use the whole reserve. */
  readonly quota: () => Quota | undefined
  /** Its present rank in a full store. */
  readonly rank: () => number
  /** Its writes get no higher one. If they are refused while the run has that, they are dropped, as after a crash. */
  readonly rankMax: number
  /** Returns when `quota` may have another answer. */
  readonly hasNewQuota: Effect.Effect<void>
  /** Why there is no space. */
  readonly explain: Effect.Effect<string>
  /** Another process has changed the run. Nothing more is written. */
  readonly onStale: () => void
}

export class Writer {
  private readonly setting: Setting
  private readonly waiting: Array<Write> = []
  /** Those of the last commit. A line leaves them empty, and then they serve the next one too. */
  private changes: Changes | undefined
  private isBusy = false
  private isClosed = false

  constructor(setting: Setting) {
    this.setting = setting
  }

  /** Whether all its writes have committed. */
  get isIdle(): boolean {
    return !this.isBusy
  }

  add(write: Write): void {
    this.waiting.push(write)
    this.next()
  }

  /** Returns when this write and all before it have committed. */
  commit(fill: Write["fill"]): Effect.Effect<void> {
    return Effect.callback((resume) => this.add({ fill, done: () => resume(Effect.void) }))
  }

  flush(): Effect.Effect<void> {
    return Effect.suspend(() => this.isBusy ? this.commit(() => {}) : Effect.void)
  }

  close(): void {
    this.isClosed = true
  }

  private next(): void {
    if (this.isBusy || this.isClosed || this.waiting.length === 0) return
    this.isBusy = true
    this.setting.groupCommit.add(() => this.take())
  }

  /** Looks again after a pause, because an interrupt may have come. */
  private waitFor(quota: Quota): undefined {
    const { explain, fork, groupCommit, hasNewQuota } = this.setting
    const pause = Effect.andThen(
      Effect.flatMap(explain, (text) => Warnings.warn("no room for runs", `runs wait: ${text}`)),
      Effect.timeoutOption(hasNewQuota, Limits.fullRetryMillis)
    )
    fork(Effect.map(
      Effect.flatMap(quota.admit(0), (isFree) => isFree ? Effect.void : pause),
      () => this.isClosed ? undefined : groupCommit.add(() => this.take())
    ))
    return undefined
  }

  private take(): Unit | undefined {
    const { lock, takeLine } = this.setting
    const chunk = this.setting.chunk()
    if (this.isClosed) return undefined
    const quota = this.setting.quota()
    if (quota?.isFree() === false) return this.waitFor(quota)
    const changes = this.changes = this.changes?.isEmpty === true ? this.changes : new Changes()
    changes.rank = ranks.newWork
    const isAlone = this.waiting[0]!.own !== undefined
    let count = 0
    for (const { fill, own } of this.waiting) {
      if (count > 0 && (isAlone || own !== undefined || isLarge(changes) || chunk.isChunkFull)) break
      if (own !== undefined) changes.absorb(own)
      fill(changes)
      count++
    }
    chunk.putChunk(changes)
    const writes = this.waiting.splice(0, count)
    const guarded = changes.isEmpty ? [] : this.guard(changes, writes[0]!.own)
    const line = takeLine()
    const size = changes.size
    const bytes = size.bytes + (line?.bytes ?? 0)
    quota?.spend(bytes + size.parts * Limits.keyOverheadBytes)
    const unit: Unit = {
      bytes,
      parts: size.parts + 1,
      lock,
      changes,
      results: [],
      line,
      isAlone,
      settle: (verdict) => this.settle(unit, writes, guarded, verdict)
    }
    return unit
  }

  /** Adds a condition for each key of the run that is written, and returns those keys. */
  private guard(changes: Changes, own: Changes | undefined): Array<string> {
    const { isGuarded, pins, revisions } = this.setting
    for (const key of changes.removals) changes.writes.delete(key)
    const guarded = [...changes.writes.keys()].filter((key) => isGuarded(key) && own?.writes.has(key) !== true)
    for (const key of guarded) changes.expected.set(key, revisions.get(key) ?? 0)
    changes.onCommit.push((revision) => {
      for (const key of guarded) revisions.set(key, changes.writes.get(key) === undefined ? 0 : revision)
    })
    for (const { key, revision } of pins) changes.expected.set(key, revision)
    return pins.length === 0 ? guarded : [...guarded, ...pins.map(({ key }) => key)]
  }

  private settle(unit: Unit, writes: ReadonlyArray<Write>, guarded: ReadonlyArray<string>, verdict: Verdict): void {
    const { fork, groupCommit, onStale, rankMax } = this.setting
    if (this.isClosed) return
    const end = (outcome: Outcome): void => {
      this.isBusy = false
      for (const { done } of writes) done?.(outcome)
      this.next()
    }
    const again = (millis: number) =>
      Effect.map(Effect.sleep(millis), () => this.isClosed ? undefined : groupCommit.add(() => unit))
    if (verdict === "committed" || (verdict !== "again" && unit.isAlone && !isFull(verdict) && !isOutage(verdict))) {
      return end(verdict)
    }
    // Only a full store makes it worth looking for an interrupt.
    const rank = isFull(verdict) ? this.setting.rank() : unit.changes.rank
    if (Math.min(rank, rankMax) > unit.changes.rank) {
      unit.changes.rank = Math.min(rank, rankMax)
      return groupCommit.add(() => unit)
    }
    if (rank > rankMax) {
      return fork(Effect.map(Effect.sleep(Limits.retryMillis), () => this.isClosed ? undefined : onStale()))
    }
    if (verdict !== "again") {
      return fork(
        Effect.andThen(
          Warnings.warn(verdict, `could not commit, and tries again: ${verdict.message}`),
          again(Limits.fullRetryMillis)
        )
      )
    }
    const { changes, line } = unit
    const lookUp = Effect.suspend(() =>
      Effect.flatMap(this.lookUp(changes, guarded), (found) =>
        found === "unchanged"
          ? again(Limits.repeatMillis)
          : Effect.sync(() => this.isClosed ? undefined : found === "stale" ? onStale() : end(found)))
    )
    if (line === undefined) return fork(lookUp)
    // A line has no key of its own, but its slot shows whether it has committed.
    line.claim.whenSettled(() => {
      if (line.revision === undefined) return fork(lookUp)
      for (const committed of changes.onCommit) committed(line.revision)
      if (!this.isClosed) end("committed")
    })
  }

  /** Finds out what has become of a commit. */
  private lookUp(
    { expected, onCommit, writes }: Changes,
    guarded: ReadonlyArray<string>
  ): Effect.Effect<"committed" | "conflict" | "stale" | "unchanged"> {
    const keys = [...expected.keys()]
    return Effect.map(
      persistently("read the journal of a workflow")(this.setting.store.client.getMany(keys)),
      ({ kvs }) => {
        const found = new Map(keys.map((key, at) => [key, Option.getOrUndefined(kvs[at]!)]))
        const hasChanged = (key: string): boolean => (found.get(key)?.modRevision ?? 0) !== expected.get(key)
        if (!guarded.some(hasChanged)) return keys.some(hasChanged) ? "conflict" : "unchanged"
        const put = guarded.find((key) => writes.get(key) !== undefined && hasChanged(key))
        const stored = put === undefined ? undefined : found.get(put)
        if (stored === undefined || Buffer.compare(stored.value, writes.get(put!)!) !== 0) return "stale"
        for (const committed of onCommit) committed(stored.modRevision)
        return "committed"
      }
    )
  }
}

const isLarge = ({ size: { bytes, parts } }: Changes): boolean =>
  parts >= Limits.batchMax || bytes >= shareMax.bytes / 2
