/**
 * The keys of a runner in the shared journal (`workflows/journal/SharedJournal.ts`). A commit writes the lines of all its runs into one
 * _slot_, which is a key. The slot is used again once no run needs its lines.
 */
import { type ClientError, Transaction } from "@dkv/client"
import { Array as Arr, Effect, Option } from "effect"
import * as Limits from "../base/Limits.ts"
import { persistently } from "../base/Retries.ts"
import { type Changes, stepsOf } from "./Changes.ts"
import type { Store } from "./Store.ts"

/** What one run adds to a commit. Mutable. */
export interface Line {
  readonly json: string
  readonly bytes: number
  readonly claim: Claim
  /** That of its commit, once that is known. */
  revision?: number
}

/** The lines of one run. Only one of them is in a commit at a time. Mutable. */
export class Claim {
  /** Those that have committed, with the revisions of their commits. */
  readonly stored: Array<{ readonly json: string; readonly revision: number; readonly slot: Slot }> = []
  /** No further line goes into a commit. */
  isWithdrawn = false
  isReleased = false
  /** Defined while one of them is in a commit whose outcome is not known yet. */
  private waiting: Array<() => void> | undefined

  /** Calls `next` when the outcome of each line is known. */
  whenSettled(next: () => void): void {
    if (this.waiting === undefined) next()
    else this.waiting.push(next)
  }

  onSent(): void {
    this.waiting = []
  }

  onSettled(): void {
    const { waiting = [] } = this
    this.waiting = undefined
    for (const next of waiting) next()
  }
}

interface Slot {
  readonly key: string
  /** The tenure that it belongs to. After a restore of a backup, it may have lines again that are needed. */
  readonly fence: Transaction.Condition
  revision: number
  bytes: number
  /** Its lines that are needed, and one more until the outcome of its commit is known. */
  users: number
  /** Whether it was written since the last `removeIdle`. */
  isRecent: boolean
  /** Another process has changed it, so it is not used again. */
  isLost: boolean
}

/** One write of a slot. */
export interface SlotWrite {
  readonly key: string
  /** With `isKnown`, the commit has taken effect or never will, and no other process has changed the slot. */
  readonly end: (isKnown: boolean) => void
}

export interface Surroundings {
  readonly store: Store
  readonly nextId: () => string
  /** See `Session.fence`. */
  readonly fence: () => Transaction.Condition
  readonly fork: (effect: Effect.Effect<void>) => void
}

export class JournalSlots {
  private readonly around: Surroundings
  private free: Array<Slot> = []
  /** The slots in use, and their bytes. */
  private used = 0
  private bytes = 0

  constructor(around: Surroundings) {
    this.around = around
  }

  get isEmpty(): boolean {
    return this.used + this.free.length === 0
  }

  /** Without room, steps get keys of their own. */
  get hasRoom(): boolean {
    return this.used < Limits.journalSlotsMax && this.bytes < Limits.journalSlotBytesMax
  }

  write(changes: Changes, lines: ReadonlyArray<Line>): SlotWrite {
    const slot = this.take()
    const value = Buffer.from(`{"lines":[${lines.map(({ json }) => json).join(",")}]}`)
    this.used++
    this.bytes += slot.bytes = value.length
    slot.users = 1
    slot.isRecent = true
    for (const { claim } of lines) claim.onSent()
    const onCommit = (revision: number): void => {
      slot.revision = revision
      for (const line of lines) {
        const { claim, json } = line
        line.revision = revision
        if (claim.isReleased) continue
        claim.stored.push({ json, revision, slot })
        slot.users++
      }
    }
    const settle = (): void => {
      for (const { claim } of lines) claim.onSettled()
      this.leave(slot)
    }
    // The commit makes this condition false, so it can be repeated.
    changes.expected.set(slot.key, slot.revision)
    changes.writes.set(slot.key, value)
    changes.onCommit.unshift(onCommit)
    return {
      key: slot.key,
      end: (isKnown) => isKnown ? settle() : this.around.fork(Effect.map(this.seal(slot, value, onCommit), settle))
    }
  }

  /** The lines of this run are no longer needed. */
  release(claim: Claim): void {
    claim.isReleased = true
    for (const { slot } of claim.stored.splice(0)) this.leave(slot)
  }

  /** Deletes the free slots that were not used since the last call, so that no results of steps stay in them. */
  removeIdle(): void {
    const idle = this.free.filter(({ isRecent }) => !isRecent)
    this.free = this.free.filter(({ isRecent }) => isRecent)
    for (const slot of this.free) slot.isRecent = false
    if (idle.length > 0) this.around.fork(persistently("delete keys of the shared journal")(this.remove(idle)))
  }

  /** For a runner that stops. */
  removeFree(): Effect.Effect<void, ClientError> {
    return Effect.suspend(() => this.remove(this.free.splice(0)))
  }

  /** The slots of an earlier tenure are left to the next owners of its shards. */
  private take(): Slot {
    const { nextId, store: { layout } } = this.around
    const fence = this.around.fence()
    for (let slot = this.free.pop(); slot !== undefined; slot = this.free.pop()) if (slot.fence === fence) return slot
    return {
      key: layout.sharedJournal + nextId(),
      fence,
      revision: 0,
      bytes: 0,
      users: 0,
      isRecent: true,
      isLost: false
    }
  }

  private remove(slots: ReadonlyArray<Slot>): Effect.Effect<void, ClientError> {
    const steps = slots.map(({ fence, key }) =>
      Transaction.nested({ if: [fence], then: { remove: Transaction.remove(key) } })
    )
    return Effect.forEach(
      Arr.chunksOf(steps, Limits.batchMax),
      (some) => this.around.store.client.transact({ then: stepsOf(some) }),
      { discard: true }
    )
  }

  private leave(slot: Slot): void {
    if (--slot.users > 0) return
    this.used--
    this.bytes -= slot.bytes
    if (!slot.isLost) this.free.push(slot)
  }

  /** Finds out whether a commit has written a slot. If it has not, this write makes sure that it never will. */
  private seal(slot: Slot, value: Uint8Array, onCommit: (revision: number) => void): Effect.Effect<void> {
    const sealed = this.around.store.client.transact({
      if: [slot.fence, Transaction.modRevision(slot.key, "=", slot.revision)],
      then: { put: Transaction.put(slot.key, empty) },
      else: { found: Transaction.get(slot.key) }
    })
    return Effect.map(persistently("read the shared journal")(sealed), (outcome) => {
      if (outcome.succeeded) return void (slot.revision = outcome.revision)
      const found = Option.getOrUndefined(outcome.results.found)
      const has = (bytes: Uint8Array): boolean => found !== undefined && Buffer.compare(found.value, bytes) === 0
      if (has(value)) onCommit(found!.modRevision)
      // The answer to an earlier seal may have been lost.
      else if (has(empty)) slot.revision = found!.modRevision
      else slot.isLost = true
    })
  }
}

const empty = Buffer.from(`{"lines":[]}`)
