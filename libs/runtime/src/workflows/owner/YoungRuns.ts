/**
 * The young runs of a runner. It ends their youth after some seconds, and recovers the lines that no round has given keys: its own
 * after an interrupt, and those of earlier owners.
 */
import { Signal } from "@dkv/protocol"
import { Deferred, Effect, type Scope, Semaphore } from "effect"
import * as Limits from "../../base/Limits.ts"
import { persistently } from "../../base/Retries.ts"
import type { Sender } from "../../delivery/outbox/Sender.ts"
import type { Lock } from "../../storage/Commits.ts"
import type { JournalSlots } from "../../storage/JournalSlots.ts"
import type { Entity } from "../../storage/Layout.ts"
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
  /** The lines of all locks that were gone at this revision are recovered. */
  private recovered = 0
  private isHelpPlanned = false
  /** Whether all runners know the shared journal. Undefined after a change. */
  private isKnown: boolean | undefined

  constructor(sender: Sender, slots: JournalSlots, fork: YoungRuns["fork"]) {
    this.sender = sender
    this.slots = slots
    this.fork = fork
    sender.owners.listen(() => {
      this.isKnown = undefined
      if (this.all.size > 0 && !sender.owners.allKnowLayout(4)) this.expireAll(() => true)
      if (this.recovered > 0 && sender.owners.hasRunnerBelow(4)) this.helpOlderRunner()
    })
  }

  /** An older runner would repeat the steps in lines. */
  isOpen(): boolean {
    const { owners } = this.sender
    return (this.isKnown ??= owners.allKnowLayout(4)) && this.slots.hasRoom && !owners.layout1.mayExist()
  }

  get(mailbox: string): YoungRun | undefined {
    return this.all.get(mailbox)
  }

  /** @param revision that of its start */
  add(mailbox: string, lock: Lock, entity: Entity, revision: number): YoungRun {
    const run = new YoungRun(this, mailbox, lock, entity, revision)
    if (this.all.set(mailbox, run).size === 1) this.used.raise()
    return run
  }

  onEnd(run: YoungRun): void {
    if (run.claim.isReleased) return
    run.close()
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
      const recovery = SharedJournal.recover(this.sender, lines, run.onExpiry !== undefined)
      this.fork(Effect.map(persistently("give keys to the steps of a workflow")(recovery), () => run.end()))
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

  /** Returns when the lines of the earlier owners of a shard are recovered. One recovery serves all locks that were taken before it. */
  takeOver({ revision }: Lock): Effect.Effect<void> {
    return this.recovering.withPermit(
      Effect.suspend(() => this.recovered >= revision ? Effect.void : this.recoverOrphans())
    )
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

  /** It may get the shards of a runner that has crashed, and recovers no lines itself. */
  private helpOlderRunner(): void {
    if (this.isHelpPlanned) return
    this.isHelpPlanned = true
    this.fork(this.recovering.withPermit(Effect.suspend(() => {
      this.isHelpPlanned = false
      return this.recoverOrphans()
    })))
  }

  private recoverOrphans(): Effect.Effect<void> {
    const recovery = persistently("recover the steps of workflows")(SharedJournal.recoverOrphans(this.sender))
    return Effect.map(recovery, (revision) => void (this.recovered = revision))
  }

  private expireAll(isMeant: (run: YoungRun) => boolean): void {
    for (const run of [...this.all.values()]) if (isMeant(run)) this.expireNow(run)
  }

  private expireNow(run: YoungRun): void {
    if (run.onExpiry === undefined) this.abandon(run)
    else if (!run.claim.isWithdrawn) run.onExpiry()
  }
}
