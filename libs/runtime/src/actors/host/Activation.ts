/**
 * One actor in the memory of its owner. It is a plain object, and has a fiber only while a handler runs or a message is held. The host
 * calls `step` after each event.
 *
 * A job goes from `JobQueue` to its handler, then to `UncommittedTurns`, and ends with its commit. After a failed commit, all jobs go back,
 * and the state is read again.
 */
import { Client } from "@dkv/client"
import { Cause, Effect, Exit } from "effect"
import type { Fiber } from "effect"
import { Blocked } from "@dkv/shards/storage/encoding/Blocked"
import type { InboxEntry, Mailboxes } from "@dkv/shards/delivery/inbox/Mailboxes"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull, isOutage, repeatPause } from "@dkv/shards/base/Retries"
import type { HeldLock } from "@dkv/shards/placement/ShardLocks"
import type { Sender } from "@dkv/shards/delivery/outbox/Sender"
import type { Commits, Failure } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Warnings from "@dkv/shards/base/Warnings"
import * as FinalReplies from "../../retention/FinalReplies.ts"
import * as BlockedInboxes from "./BlockedInboxes.ts"
import * as Defects from "./Defects.ts"
import * as PausedInboxes from "./PausedInboxes.ts"
import type { GroupCommit, Verdict } from "@dkv/shards/storage/GroupCommit"
import { type Behaviour, Instance } from "./Instance.ts"
import { type Job, putOff, resultKeysOf, resultNameOf, type Sent } from "./Job.ts"
import { isOver, JobQueue } from "./JobQueue.ts"
import type { Load } from "./ReadBatches.ts"
import type { PoisonMessages } from "./PoisonMessages.ts"
import * as Turn from "./Turn.ts"
import { type Owner, UncommittedTurns } from "./UncommittedTurns.ts"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"

/** What all actors of a runner share. */
export interface Shared {
  readonly sender: Sender
  readonly commits: Commits
  readonly groupCommit: GroupCommit
  readonly load: Load
  readonly suspects: PoisonMessages<Activation>
  readonly mailboxes: Mailboxes
  readonly behaviours: ReadonlyMap<string, Behaviour>
  readonly shardsPerGroup: number
  readonly now: () => number
  /** The fiber ends with the runner. */
  readonly fork: <A>(effect: Effect.Effect<A>) => Fiber.Fiber<A>
  /** Asks for a `step`. */
  readonly wake: (activation: Activation) => void
}

/** A shard that this runner owns, with its actors that are in memory. */
export interface Shard {
  readonly lock: HeldLock
  /** By the key of their state. */
  readonly activations: Map<string, Activation>
  /** No handler starts unless it is open. */
  state: "open" | "closed" | "lost"
}

/** A job whose handler has started. */
export interface Running {
  readonly job: Job
  readonly since: number
  fiber?: Fiber.Fiber<Turn.Turn, Blocked>
  /** `dropped`: its job is elsewhere, and its result does not count. */
  state: "running" | "dropped" | "cancelled"
}

export const moved = "the shard of the actor is moving to another runner"

export class Activation implements Owner {
  readonly address: Address
  readonly shard: Shard
  readonly stateKey: string
  readonly jobs: JobQueue = new JobQueue()
  /** Undefined if the state has to be read. */
  revision: number | undefined
  instance: Instance | undefined
  running: Running | undefined
  /** Its shard has waited for a handler of this call before a move, so the next one is left to the next owner. */
  slowCall: string | undefined
  /** The messages that it has committed since it got its mailbox. */
  handled = 0
  private readonly shared: Shared
  private readonly uncommitted: UncommittedTurns
  /** Reads and pauses that are under way. */
  private waits = 0
  private loaded: { readonly job: Job; readonly results: Turn.Setting["results"] } | undefined
  /** Commits that have failed in a row. */
  private failures = 0
  /** So many jobs were in a commit that has failed. Each runs alone, after a look at the store. */
  private doubtful = 0

  constructor(shared: Shared, shard: Shard, address: Address, stateKey: string) {
    this.shared = shared
    this.shard = shard
    this.address = address
    this.stateKey = stateKey
    this.uncommitted = new UncommittedTurns(shared.groupCommit, this)
  }

  get lock(): HeldLock {
    return this.shard.lock
  }

  /** Whether work would be lost if it left now. */
  get isBusy(): boolean {
    return this.running !== undefined || this.uncommitted.turns.length > 0
  }

  get isIdle(): boolean {
    return !this.isBusy && this.waits === 0 && this.jobs.calls.length === 0 && this.jobs.mailbox === undefined
  }

  step(now: number): void {
    const { jobs, running, shard, shared } = this
    if (shard.state === "lost" || (running?.job._tag === "Sent" && running.job.entry.state === "done")) this.interrupt()
    if (jobs.head !== undefined && (jobs.head.entry.state === "done" || PausedInboxes.isResumed(jobs.head))) {
      jobs.dropHead()
    }
    if (jobs.head === undefined && jobs.mailbox?.isParked === true) shared.mailboxes.unpark(jobs.mailbox)
    if (shard.state === "lost") return jobs.putOffCalls(moved)
    if (jobs.hold !== undefined && jobs.calls.length > 0 && jobs.head && PausedInboxes.isPaused(jobs.head)) {
      return PausedInboxes.refuse(shared, jobs.head, jobs.calls.splice(0))
    }
    if (jobs.hold !== undefined && jobs.head?.stall?.status === "blocked") {
      return jobs.putOffCalls(`the earlier message ${jobs.head.message.name} is blocked: ${jobs.head.stall.reason}`)
    }
    if (this.running !== undefined || this.waits > 0 || shard.state !== "open") return
    const behaviour = shared.behaviours.get(this.address.entityType)
    const job = jobs.peek(now, (entry) => this.isSuspect(entry, behaviour))
    if (job === undefined || !this.mayStart(job, behaviour)) return
    if (behaviour === undefined) {
      jobs.remove(job)
      return this.block(job, `the runner has no actor, entity or workflow ${this.address.entityType}`)
    }
    if (this.instance?.behaviour !== behaviour || this.instance.isAbandoned) {
      this.instance = new Instance(behaviour, this.address)
      this.revision = this.loaded = undefined
    }
    if (job._tag === "Sent") {
      if (PausedInboxes.isPaused(job)) return this.park(job, PausedInboxes.wait(shared, job))
      if (PausedInboxes.isDue(behaviour, job)) return this.hold(PausedInboxes.store(shared, job, job.verdict!.defect))
      if (job.isSuspect && job.leave === undefined && job.verdict === undefined) {
        return this.hold(shared.suspects.admit(job))
      }
    }
    if (this.loaded?.job === job || !this.load(job)) this.start(job, this.instance, now)
  }

  /** Stops the running handler. Its job runs again, here or elsewhere. */
  interrupt(): void {
    const { running } = this
    if (running === undefined || running.state === "dropped") return
    running.state = "dropped"
    this.restore(running.job)
    running.fiber?.interruptUnsafe()
  }

  /** Ends a running call, or sets the first message aside. */
  cancel(job: Job): void {
    const { jobs, running } = this
    if (job === jobs.head) {
      job.verdict = { defect: new Error(FinalReplies.cancelled), isCancelled: true }
      if (running?.job === job) this.interrupt()
      else jobs.release()
    } else if (running?.job === job && running.state === "running") {
      running.state = "cancelled"
      running.fiber?.interruptUnsafe()
    }
  }

  judge(count: number, verdict: Verdict): void {
    const { mailboxes, wake } = this.shared
    wake(this)
    if (verdict !== "committed") return verdict === "again" ? this.conflict() : this.refused(verdict)
    this.failures = 0
    this.doubtful = Math.max(0, this.doubtful - count)
    for (const { answer, job } of this.uncommitted.shift(count)) {
      if (job._tag === "Call") job.answer(answer)
      else {
        this.handled++
        job.leave?.(true)
        mailboxes.finish(job.entry)
      }
    }
  }

  /** Only the first messages can have run at the owner before. */
  private isSuspect({ created }: InboxEntry, behaviour: Behaviour | undefined): boolean {
    const { followsCrash, revision } = this.lock
    if (!followsCrash || created >= revision) return false
    const position = this.handled + this.uncommitted.turns.filter(({ job }) => job._tag === "Sent").length
    return position < (behaviour?.runsAhead === true ? Limits.aheadMax : 1)
  }

  private mayStart(job: Job, behaviour: Behaviour | undefined): boolean {
    const { bytes, turns } = this.uncommitted
    if (job.message.name === this.slowCall || this.shared.suspects.holdsBack(job, this)) return false
    if (turns.length === 0) return true
    const result = resultNameOf(job)
    const { alias, attempt } = job.message
    const writesItsKeys = ({ job: { message } }: Turn.Turn): boolean =>
      message.alias === alias || (message.attempt?.followsOther === true && message.attempt.mark === attempt?.mark)
    if (alias !== undefined && turns.some(writesItsKeys)) return false
    return behaviour?.runsAhead === true && behaviour === this.instance?.behaviour && !this.instance.isAbandoned &&
      this.doubtful === 0 &&
      turns.length < Limits.aheadMax && bytes < Limits.commitBytesMax && (job._tag === "Call" || !job.isSuspect) &&
      (result === undefined || !turns.some((turn) => resultNameOf(turn.job) === result))
  }

  /** Reads what a job needs. Returns false if that is nothing. */
  private load(job: Job): boolean {
    const { load, mailboxes, sender, wake } = this.shared
    const name = resultNameOf(job)
    const state = this.revision === undefined ? this.stateKey : undefined
    const entry = job._tag === "Sent" && this.doubtful > 0 ? job.entry : undefined
    this.loaded = undefined
    if (name === undefined && state === undefined && entry === undefined) return false
    const results = resultKeysOf(sender.store.layout, this.address, job)
    const { failures } = this
    this.waits++
    load([state, ...results, entry?.key].filter((key) => key !== undefined), (found) => {
      this.waits--
      wake(this)
      if (this.failures > failures) return
      if (state !== undefined) {
        const stored = found.get(state)
        this.revision = stored?.modRevision ?? 0
        this.instance!.reset(stored && Client.text(stored.value))
      }
      if (entry !== undefined && found.get(entry.key)?.createRevision !== entry.created) mailboxes.finish(entry)
      this.loaded = { job, results: results.map((key) => found.get(key)) }
    })
    return true
  }

  private start(job: Job, instance: Instance, now: number): void {
    const { loaded, shared: { sender, suspects }, stateKey } = this
    const running: Running = this.running = { job, since: now, state: "running" }
    const setting = {
      sender,
      instance,
      stateKey,
      now: this.shared.now,
      results: loaded?.results ?? [],
      settled: this.uncommitted.settled(),
      onCall: () => suspects.letOthersRun(job)
    }
    this.loaded = undefined
    this.jobs.remove(job)
    running.fiber = AsyncContexts.within(
      AsyncContexts.rootOf(instance.context),
      AsyncContexts.other,
      () => Effect.runForkWith(instance.context)(Turn.run(setting, job))
    )
    running.fiber.addObserver((exit) => this.end(running, exit))
  }

  private end({ job, state }: Running, exit: Exit.Exit<Turn.Turn, Blocked>): void {
    this.running = undefined
    this.shared.wake(this)
    if (state === "dropped") return
    if (state === "cancelled") return this.die(job, Cause.die(new Error("an operator has cancelled the call")))
    if (Exit.isSuccess(exit)) {
      if (job._tag === "Sent") this.jobs.head = job.stall = undefined
      exit.value.keep?.()
      return this.uncommitted.push(exit.value)
    }
    const error = Cause.squash(exit.cause)
    if (error instanceof Blocked) this.block(job, error.message)
    else this.die(job, exit.cause)
  }

  private block(job: Job, reason: string): void {
    const now = this.shared.now()
    // An operator may repair the state.
    if (!this.isBusy) this.revision = undefined
    this.shared.wake(this)
    if (job._tag === "Call") return putOff(job, `it is blocked: ${reason}`)
    const since = job.stall?.status === "blocked" ? job.stall.since : now
    if (job.stall?.reason !== reason) job.stall = { status: "blocked", reason, since }
    // A type may only be late, and then its handler runs in this process.
    if (this.instance !== undefined) job.isSuspect = false
    const pause = Effect.sleep(Math.min(Math.max(now - since, Limits.tickMillis), Limits.blockedMillisMax))
    this.park(job, Effect.andThen(BlockedInboxes.report(this.shared, job, job.stall), pause))
  }

  private die(job: Job, cause: Cause.Cause<unknown>): void {
    const { fork, now } = this.shared
    const instance = this.instance!
    const defect = Defects.of(instance, job, cause)
    if (job._tag === "Sent") return this.park(job, Defects.pause(instance, job, defect, now()))
    fork(Defects.report(instance, job, defect))
    const turn = Turn.ofDefect(job, Cause.squash(defect))
    if (this.revision === undefined) job.answer(turn.answer)
    else this.uncommitted.push(turn)
  }

  private conflict(): void {
    const [first] = this.uncommitted.turns
    const warning = first!.isAlone && first!.job._tag === "Sent" && this.shard.state !== "lost"
      ? Warnings.conflict
      : Effect.void
    this.rollBack()
    this.waits++
    this.shared.fork(Effect.map(Effect.andThen(warning, repeatPause(this.failures - 1)), () => {
      this.waits--
      this.shared.wake(this)
    }))
  }

  /** The same turns are offered again, without their handlers. Only keys of the user can be refused for good. */
  private refused(error: Failure): void {
    const { fork, now, wake } = this.shared
    const { isAlone, job } = this.uncommitted.turns[0]!
    if (error.reason === "TooLarge" || (isAlone && !isFull(error) && !isOutage(error))) {
      this.rollBack()
      if (job._tag === "Call") this.jobs.remove(job)
      return this.die(job, Cause.die(new Error(error.message)))
    }
    const warning = Warnings.warn(error, `could not commit, and tries again: ${error.message}`)
    fork(Effect.map(Effect.andThen(warning, Effect.sleep(Limits.fullRetryMillis)), () => {
      if (job._tag === "Call" && isOver(job, now())) this.rollBack()
      else this.uncommitted.submit()
      wake(this)
    }))
  }

  private rollBack(): void {
    this.interrupt()
    const turns = this.uncommitted.shift()
    for (const { job } of turns.toReversed()) this.restore(job)
    this.failures++
    this.doubtful = Math.max(this.doubtful, turns.length)
    this.revision = this.loaded = undefined
  }

  private restore(job: Job): void {
    if (job._tag === "Sent") job.leave?.(false)
    this.jobs.restore(job)
  }

  /** Holds a message for a time that may be long. Then the state and the later messages leave the memory. */
  private park(job: Sent, pause: Effect.Effect<void>): void {
    this.restore(job)
    if (job.entry.state === "done") return
    const free = Effect.sync(() => {
      if (job.entry.state === "claimed") this.shared.mailboxes.park(job.entry)
      if (!this.isBusy && this.waits === 0) this.instance?.reset(this.revision = this.loaded = undefined)
      this.shared.wake(this)
    })
    this.hold(Effect.andThen(Effect.forkChild(Effect.delay(free, Limits.tickMillis / 2)), pause))
  }

  private hold(wait: Effect.Effect<void>): void {
    const { jobs, shared: { fork, wake } } = this
    const fiber = jobs.hold = fork(wait)
    wake(this)
    fiber.addObserver(() => {
      if (jobs.hold === fiber) jobs.hold = undefined
      wake(this)
    })
  }
}
