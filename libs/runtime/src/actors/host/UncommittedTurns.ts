/**
 * The turns of one actor that have run, and have not committed. The actor has one unit at the group commit at a time. If it runs ahead, the
 * turns that end meanwhile are its next unit.
 */
import { Deferred, Effect, Exit } from "effect"
import { Changes } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import { type GroupCommit, shareMax, type Unit, type Verdict } from "@dkv/shards/storage/GroupCommit"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import type { Turn } from "./Turn.ts"

export interface Owner {
  readonly lock: Lock
  readonly stateKey: string
  /** The mod revision of the committed state. */
  revision: number | undefined
  /** Gets the verdict on the first turns. It must call `shift` or `submit`, now or later. */
  readonly judge: (count: number, verdict: Verdict) => void
}

export class UncommittedTurns {
  readonly turns: Array<Turn> = []
  /** What the turns keep in memory. */
  bytes = 0
  private emptied: Deferred.Deferred<void> | undefined
  private readonly groupCommit: GroupCommit
  private readonly owner: Owner

  constructor(groupCommit: GroupCommit, owner: Owner) {
    this.groupCommit = groupCommit
    this.owner = owner
  }

  /** Waits until the present turns have committed. If they do not, the waiting fiber is interrupted. */
  settled(): Effect.Effect<void> {
    return this.turns.length === 0 ? Effect.void : Deferred.await(this.emptied ??= Deferred.makeUnsafe())
  }

  push(turn: Turn): void {
    this.bytes += turn.bytes
    if (this.turns.push(turn) === 1) this.submit()
  }

  submit(): void {
    this.groupCommit.add(() => this.take())
  }

  /** Removes the turns that have committed. Without a count, it removes all, because they have failed. */
  shift(count?: number): Array<Turn> {
    const removed = this.turns.splice(0, count ?? Infinity)
    for (const { bytes } of removed) this.bytes -= bytes
    const { emptied } = this
    if (this.turns.length > 0) this.submit()
    else if (emptied !== undefined) {
      this.emptied = undefined
      Deferred.doneUnsafe(emptied, count === undefined ? Exit.interrupt() : Exit.void)
    }
    return removed
  }

  private take(): Unit {
    const { owner, turns } = this
    const { isAlone } = turns[0]!
    const changes = new Changes()
    const results: Array<Unit["results"][number]> = []
    let [count, parts, bytes] = [0, 0, 0]
    for (const turn of turns) {
      const fits = !isAlone && !turn.isAlone && parts + turn.parts <= shareMax.parts &&
        bytes + turn.bytes <= shareMax.bytes
      if (count > 0 && !fits) break
      count++
      parts += turn.parts
      bytes += turn.bytes
      changes.absorb(turn.changes)
      const { answer, job, needsReceipt } = turn
      changes.rank = Math.max(changes.rank, rankOf(turn))
      if (needsReceipt && job._tag === "Call") results.push([job.receipts, `[${job.number},${answer}]`])
    }
    const { lock, stateKey } = owner
    changes.expected.set(stateKey, owner.revision!)
    if (changes.writes.has(stateKey)) {
      changes.onCommit.push((revision) => owner.revision = changes.writes.get(stateKey) === undefined ? 0 : revision)
    }
    return { lock, changes, results, isAlone, parts, bytes, settle: (verdict) => owner.judge(count, verdict) }
  }
}

/** An interrupted run waits for its calls, also for one that began before the interrupt. */
const rankOf = ({ job }: Turn): number =>
  job._tag === "Sent" ? ranks.backlog : job.message.step === undefined ? ranks.newWork : ranks.undo
