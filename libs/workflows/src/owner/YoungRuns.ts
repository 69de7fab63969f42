/**
 * The young runs of a runner. It ends their youth after some seconds, and recovers the lines that no round has given keys: its own
 * after an interrupt, and those of earlier owners.
 */
import { Signal } from "@dkv/protocol"
import { Deferred, Effect, type Scope, Semaphore } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { JournalSlots } from "@dkv/shards/storage/JournalSlots"
import type { Entity } from "@dkv/shards/storage/Layout"
import * as SharedJournal from "../journal/SharedJournal.ts"
import { type Keeper, YoungRun } from "./YoungRun.ts"

export class YoungRuns implements Keeper {
  private readonly sender: Sender
  private readonly slots: JournalSlots
  private readonly fork: (effect: Effect.Effect<void>) => void
  /** By the prefixes of their mailboxes. */
  private readonly all = new Map<string, YoungRun>()
  private readonly ends = new Map<YoungRun, Deferred.Deferred<void>>()
  private readonly used = new Signal()
  private readonly recovering = Semaphore.makeUnsafe(1)
  /** The calls of `takeOver`, and those of them that a recovery has served. */
  private takeovers = 0
  private recovered = 0
  /** By the scopes of locks: no run whose start has at most this revision is young. */
  private readonly excluded = new WeakMap<Lock["scope"], number>()

  constructor(sender: Sender, slots: JournalSlots, fork: YoungRuns["fork"]) {
    this.sender = sender
    this.slots = slots
    this.fork = fork
  }

  isOpen(): boolean {
    return this.slots.hasRoom
  }

  get(mailbox: string): YoungRun | undefined {
    return this.all.get(mailbox)
  }

  /** A commit with a key of this run may still arrive, after its round has ended. Lines must not stand beside that key. */
  exclude({ scope }: Lock, revision: number): void {
    this.excluded.set(scope, Math.max(this.excluded.get(scope) ?? 0, revision))
  }

  isExcluded({ scope }: Lock, revision: number): boolean {
    return revision <= (this.excluded.get(scope) ?? 0)
  }

  /** @param revision that of its start */
  add(mailbox: string, lock: Lock, entity: Entity, revision: number): YoungRun {
    const run = new YoungRun(this, mailbox, lock, entity, revision)
    if (this.all.set(mailbox, run).size === 1) this.used.raise()
    return run
  }

  onEnd(run: YoungRun): void {
    if (run.claim.isReleased) return
    this.slots.release(run.claim)
    this.all.delete(run.mailbox)
    const end = this.ends.get(run)
    if (this.ends.delete(run)) Deferred.doneUnsafe(end!, Effect.void)
  }

  /** No round will give keys to its steps. This runner does so, also if it has lost the lock: it needs the slots. */
  abandon(run: YoungRun): void {
    const { claim } = run
    if (claim.isReleased || claim.isWithdrawn) return
    claim.isWithdrawn = true
    claim.whenSettled(() => {
      const lines = claim.stored.map(({ json, revision }) => SharedJournal.decode(json, revision))
      if (lines.length === 0) return run.end()
      const fence = [claim.stored[0]!.slot.fence]
      const recovery = SharedJournal.recover(this.sender, lines, { isInDoubt: run.isHeld, fence })
      // After the end of its lease, only the store shows which lines it has.
      this.fork(
        persistently("give keys to the steps of a workflow")(recovery).pipe(
          Effect.flatMap((isDone) => isDone ? Effect.void : this.takeOver()),
          Effect.map(() => run.end())
        )
      )
    })
  }

  /** Returns when its steps have keys. */
  expire(run: YoungRun): Effect.Effect<void> {
    return Effect.suspend(() => {
      this.expireNow(run)
      if (run.claim.isReleased) return Effect.void
      if (!this.ends.has(run)) this.ends.set(run, Deferred.makeUnsafe())
      return Deferred.await(this.ends.get(run)!)
    })
  }

  /** The same for all runs of a shard. */
  leave(lock: Lock): Effect.Effect<void> {
    return Effect.suspend(() => {
      const runs = [...this.all.values()].filter((run) => run.lock.scope === lock.scope)
      return Effect.forEach(runs, (run) => this.expire(run), { concurrency: "unbounded", discard: true })
    })
  }

  /** Returns when the lines of all locks that are gone by now are recovered. One recovery serves all calls that came before it. */
  takeOver(): Effect.Effect<void> {
    const recovery = persistently("recover the steps of workflows")(SharedJournal.recoverOrphans(this.sender))
    const number = ++this.takeovers
    return this.recovering.withPermit(Effect.suspend(() => {
      const served = this.takeovers
      return this.recovered >= number ? Effect.void : Effect.map(recovery, () => void (this.recovered = served))
    }))
  }

  /** Expires old runs and deletes idle slots, until the scope closes. */
  start(): Effect.Effect<void, never, Scope.Scope> {
    const tick = Effect.gen({ self: this }, function*() {
      if (this.all.size === 0 && this.slots.isEmpty) yield* this.used.wait
      yield* Effect.sleep(Limits.youngMillis)
      this.expireAll(({ isOld }) => isOld)
      for (const run of this.all.values()) run.isOld = true
      this.slots.removeIdle()
    })
    // If that fails, the next owner of a shard deletes them.
    const removeFree = Effect.ignore(Effect.timeout(this.slots.removeFree(), Limits.tickMillis))
    return Effect.andThen(Effect.addFinalizer(() => removeFree), Effect.asVoid(Effect.forkScoped(Effect.forever(tick))))
  }

  private expireAll(isMeant: (run: YoungRun) => boolean): void {
    for (const run of [...this.all.values()]) if (isMeant(run)) this.expireNow(run)
  }

  private expireNow(run: YoungRun): void {
    if (run.isHeld) run.expire()
    else this.abandon(run)
  }
}
