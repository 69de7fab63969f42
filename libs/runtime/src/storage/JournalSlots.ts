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
  /** Whether one of them is in a commit whose outcome is not known yet. */
  isInDoubt = false
  private onSettled: (() => void) | undefined

  /** Calls `next` when `stored` has all lines that will ever commit. It replaces an earlier callback. */
  whenSettled(next: () => void): void {
    if (this.isInDoubt) this.onSettled = next
    else next()
  }

  settle(): void {
    const { onSettled } = this
    this.isInDoubt = false
    this.onSettled = undefined
    onSettled?.()
  }
}

interface Slot {
  readonly key: string
  revision: number
  bytes: number
  /** Its lines that are needed, and one more until the outcome of its commit is known. */
  users: number
  /** Whether it was written since the last `removeIdle`. */
  isRecent: boolean
}

/** One write of a slot. */
export interface SlotWrite {
  readonly key: string
  /** With `isKnown`, the commit has taken effect or never will, and no other process has changed the slot. */
  readonly end: (isKnown: boolean) => void
}

export class JournalSlots {
  private readonly store: Store
  private readonly nextId: () => string
  private readonly fork: (effect: Effect.Effect<void>) => void
  private free: Array<Slot> = []
  /** The slots in use, and their bytes. */
  private used = 0
  private bytes = 0

  constructor(store: Store, nextId: () => string, fork: JournalSlots["fork"]) {
    this.store = store
    this.nextId = nextId
    this.fork = fork
  }

  get isEmpty(): boolean {
    return this.used + this.free.length === 0
  }

  /** Without room, steps get keys of their own. */
  get hasRoom(): boolean {
    return this.used < Limits.journalSlotsMax && this.bytes < Limits.journalSlotBytesMax
  }

  write(changes: Changes, lines: ReadonlyArray<Line>): SlotWrite {
    const slot = this.free.pop() ??
      { key: this.store.layout.sharedJournal + this.nextId(), revision: 0, bytes: 0, users: 0, isRecent: true }
    const value = Buffer.from(`[${lines.map(({ json }) => json).join(",")}]`)
    this.used++
    this.bytes += slot.bytes = value.length
    slot.users = 1
    slot.isRecent = true
    for (const { claim } of lines) claim.isInDoubt = true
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
      for (const { claim } of lines) claim.settle()
      this.leave(slot)
    }
    // The commit makes this condition false, so it can be repeated.
    changes.expected.set(slot.key, slot.revision)
    changes.writes.set(slot.key, value)
    changes.onCommit.unshift(onCommit)
    return {
      key: slot.key,
      end: (isKnown) => isKnown ? settle() : this.fork(Effect.map(this.seal(slot, value, onCommit), settle))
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
    if (idle.length > 0) this.fork(persistently("delete keys of the shared journal")(this.remove(idle)))
  }

  /** For a runner that stops. */
  removeFree(): Effect.Effect<void, ClientError> {
    return Effect.suspend(() => this.remove(this.free.splice(0)))
  }

  private remove(slots: ReadonlyArray<Slot>): Effect.Effect<void, ClientError> {
    return Effect.forEach(
      Arr.chunksOf(slots, Limits.batchMax),
      (some) => this.store.client.transact({ then: stepsOf(some.map(({ key }) => Transaction.remove(key))) }),
      { discard: true }
    )
  }

  private leave(slot: Slot): void {
    if (--slot.users > 0) return
    this.used--
    this.bytes -= slot.bytes
    this.free.push(slot)
  }

  /** Finds out whether a commit has written a slot. If it has not, this write makes sure that it never will. */
  private seal(slot: Slot, value: Uint8Array, onCommit: (revision: number) => void): Effect.Effect<void> {
    const sealed = this.store.client.transact({
      if: [Transaction.modRevision(slot.key, "=", slot.revision)],
      then: { put: Transaction.put(slot.key, "[]") },
      else: { found: Transaction.get(slot.key) }
    })
    return Effect.map(persistently("read the shared journal")(sealed), (outcome) => {
      const found = outcome.succeeded ? undefined : Option.getOrUndefined(outcome.results.found)
      slot.revision = outcome.succeeded ? outcome.revision : found?.modRevision ?? 0
      if (found !== undefined && Buffer.compare(found.value, value) === 0) onCommit(found.modRevision)
    })
  }
}
