/**
 * One run at its owner, while its mailbox has messages. A message is only a reason to look: each round loads the journal, and acts on what
 * is stored. The start of a run stays in the mailbox until the run is suspended or finished.
 */
import * as Values from "../large/Values.ts"
import { LargeValues } from "./LargeValues.ts"
import type { Unseen } from "../requests/StartBatches.ts"
import { Signal } from "@dkv/protocol"
import { Deferred, type Duration, Effect, Exit, Fiber, Context } from "effect"
import type { InboxEntry, Mailbox } from "@dkv/shards/delivery/inbox/Mailboxes"
import type { Quota } from "@dkv/shards/storage/space/Quota"
import * as Limits from "@dkv/shards/base/Limits"
import { persistently } from "@dkv/shards/base/Retries"
import type { HeldLock } from "@dkv/shards/placement/ShardLocks"
import { Changes } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Address } from "@dkv/shards/storage/Layout"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import { Journal } from "../journal/Journal.ts"
import * as Loading from "../journal/Loading.ts"
import * as RunRequests from "../requests/RunRequests.ts"
import { type Definition, nothing } from "../body/Body.ts"

import { again, type Owner, Pass } from "../pass/Pass.ts"
import { MailboxWork } from "./MailboxWork.ts"
import type { Place } from "./Place.ts"
import * as Transitions from "./Transitions.ts"
import * as RunMessages from "./RunMessages.ts"
import { isStart } from "./RunMessages.ts"
import * as Restarts from "./Restarts.ts"
import { RunWrites } from "./RunWrites.ts"
import * as RunLocks from "./RunLocks.ts"
import type { RunServices } from "./RunServices.ts"
import * as PassOutcomes from "./PassOutcomes.ts"
import * as Tracing from "./Tracing.ts"
import { Writer } from "./Writer.ts"
import type { UnreadEvents } from "../journal/UnreadEvents.ts"
import * as Admission from "./Admission.ts"
import * as Recording from "./Recording.ts"
import { ranks } from "@dkv/shards/storage/space/Thresholds"
import * as KeptChildren from "../removal/KeptChildren.ts"
import { Youth } from "./Youth.ts"
import * as Layout1Sleeps from "../requests/Layout1Sleeps.ts"
import * as Guards from "../core/Guards.ts"
import { IdleRunMillis } from "../pass/Eviction.ts"

/** Each blocked run of a runner adds this time to the pause between the replays of all. */
const blockedSpacingMillis = 20

/** `undecided`: the next round tries other answers of `since`. That shows whether the run is blocked. */
type RoundEnd = "blocked" | "undecided" | void

const { control } = Format

/** Whether an owner has crashed with the run that has this start in its inbox. */
const followsCrash = (lock: HeldLock, start: InboxEntry | undefined): boolean =>
  (lock.followsCrash && (start?.created ?? 0) < lock.revision) || (start?.record as Format.Row)?.isInDoubt === true

export class OwnedRun {
  readonly address: Address
  /** Whether a step may have begun that has no entry. Undefined before the first look. */
  isInDoubt: boolean | undefined
  /** Whether work would be lost if it left now. */
  isBusy = false
  private readonly shared: RunServices
  private readonly lock: HeldLock
  /** What fences its commits: a copy of `lock`, which its pass and its writer share. `stay` changes it. */
  private fence: Lock | undefined
  private loaded: PassOutcomes.Loaded | undefined
  /** An earlier owner still has the run. */
  private isAway = false
  private readonly unseen: Unseen
  private readonly mailbox: Mailbox
  private readonly work: MailboxWork
  private readonly place: Place
  private readonly changed = new Signal()
  private live: { readonly loaded: PassOutcomes.Loaded; readonly pass: Pass } | undefined
  /** A pass that is asleep, and not in the cache. */
  private asleep: Pass | undefined
  /** Open while the run may be the cause of a crash. */
  private suspected: Deferred.Deferred<boolean> | undefined
  /** The backlog of a run that continues, for its next round. */
  private unread: UnreadEvents | undefined
  /** For `waitForRoom`. */
  private news: Signal | undefined
  private isClosing = false
  private isHeld = false
  /** The writer has interrupted the round, because its journal is out of date. A closed client interrupts each round at once. */
  private isStale = false

  private guards = new Guards.Search()
  /** The rounds in a row that have ended blocked. */
  private blocks = 0

  constructor(
    shared: RunServices,
    { lock, unseen }: { readonly lock: HeldLock; readonly unseen: Unseen },
    mailbox: Mailbox,
    address: Address,
    place: Place
  ) {
    this.shared = shared
    this.lock = lock
    this.unseen = unseen
    this.mailbox = mailbox
    this.work = new MailboxWork(shared, address, mailbox)
    this.address = address
    this.place = place
  }

  /** Returns when the mailbox has nothing more to do, or the shard closes. */
  serve(): Effect.Effect<void> {
    return Effect.gen(() => this.rounds())
  }

  private *rounds(): Effect.fn.Return<void> {
    while (!this.isClosing) {
      if (this.work.hasStarts) {
        yield* this.work.advanceStarts(() => this.isClosing)
        continue
      }
      if (this.work.hasUnloaded) {
        yield* this.work.loadEvents()
        continue
      }
      if (this.messages.length === 0) return
      if (this.address.entityType === Format.clockType) {
        yield* Effect.forEach(this.messages, (message) => Layout1Sleeps.end(this.shared, message))
        continue
      }
      this.isStale = false
      const exit = yield* Fiber.await(yield* Effect.forkChild(this.round(), { startImmediately: true }))
      if (Exit.isFailure(exit) && Exit.hasDies(exit)) {
        yield* Effect.logError(
          `the keys of ${this.address.entityType} ${this.address.entityId} cannot be read`,
          exit.cause
        )
      } else if (Exit.isFailure(exit) ? this.isStale : exit.value !== "blocked") {
        if (Exit.isFailure(exit) || exit.value !== "undecided") this.blocks = 0
        continue
      }
      const millis = Math.min(Limits.tickMillis * 2 ** this.blocks++, Limits.blockedMillisMax)
      yield* this.place.leaveFor((blocked) =>
        Effect.timeoutOption(
          this.changed.wait,
          this.blocks === 1 ? millis : Math.max(millis, blocked * blockedSpacingMillis)
        )
      )
    }
  }

  onMessages(): void {
    this.news?.raise()
    if (this.live !== undefined) this.loadEventsBeside()
    if (this.work.hasStarts && !this.isClosing) this.shared.fork(this.work.advanceStarts(() => this.isClosing))
    if (this.live !== undefined) this.wake(this.live.loaded, this.live.pass, [])
    else if (this.isAway || (this.blocks > 0 && this.messages.some((message) => !isStart(message)))) {
      this.changed.raise()
    }
  }

  /**
   * It has left the memory. V8 keeps the old tables of a `Map` until a full collection, with the values that they had. So the maps of a
   * runner would keep the journal and the body of each run for seconds, and each scavenge would have to copy them.
   */
  release(): void {
    this.loaded = this.unread = undefined
  }

  /** The code of its type has come or gone. */
  onDeploy(): void {
    this.forgetPasses()
    this.replayIfOutdated()
    this.changed.raise()
  }

  /** What earlier passes have found holds only for their code and their journal. */
  private forgetPasses(): void {
    this.guards = new Guards.Search()
  }

  /** Its steps end with their old code, and it starts no others. */
  private replayIfOutdated(): void {
    const pass = this.live?.pass
    const definition = this.shared.definitions.get(this.address.entityType)
    if (pass !== undefined && pass.dependencies.definition !== definition) pass.input({ _tag: "Close" })
  }

  /** Lets the steps that work end, and starts no others. */
  close(): void {
    this.isClosing = true
    this.news?.raise()
    this.live?.pass.input({ _tag: "Close" })
  }

  /**
   * The same, but its body also gets no further result:
   *
   *     In `Promise.all([ship, wait])`, the timeout of the wait becomes due while `ship` still works. An event may yet win against it.
   */
  hold(): void {
    this.isHeld = true
    this.close()
    this.live?.pass.input(again)
    this.changed.raise()
  }

  /** Gives a busy run that closes a lock of its own, so that its shard can move. Returns when that lock is released. */
  stay(fiber: Fiber.Fiber<void>, timeout: Duration.Input, onLock: () => void): Effect.Effect<void> {
    const { address, shared } = this
    const whileWorking: Effect.Effect<void> = Effect.suspend(() =>
      this.live?.pass.state.steps.isWorking === true ? Effect.delay(whileWorking, Limits.tickMillis) : Effect.void
    )
    return RunLocks.hold(shared, {
      address,
      fiber,
      commit: (fill) => {
        // A line names the lock of the shard.
        this.loaded!.endYouth()
        return this.loaded!.writer.commit(fill)
      },
      onEvents: (events) => this.live && RunMessages.deliverStored(this.live.pass, events),
      isInDoubt: () => this.isInDoubt === true,
      // A run that closes starts no step, but code between two steps may be slow.
      overdue: Effect.andThen(whileWorking, Effect.sleep(timeout)),
      onLock: (lock) => {
        Object.assign(this.fence!, lock)
        onLock()
        // These steps do nothing until the run has moved, and must not hold up other runs.
        const { new: unstarted = [], waiting = [] } = this.live?.pass.state.steps.in ?? {}
        const tickets = [...unstarted, ...waiting].flatMap(({ entry }) => entry.ticket ?? [])
        return Effect.forEach(tickets, (ticket) => shared.limiter.release(lock, ticket), {
          concurrency: "unbounded",
          discard: true
        })
      }
    })
  }

  private get messages(): Array<InboxEntry> {
    return RunMessages.claimed(this.mailbox)
  }

  /** Reads the large events in its mailbox while its pass goes on. */
  private loadEventsBeside(): void {
    if (!this.work.hasUnloaded) return
    this.shared.fork(Effect.map(this.work.loadEvents(), () => this.onMessages()))
  }

  private round(): Effect.Effect<RoundEnd> {
    const { address, lock, shared: { store: { layout }, youngRuns } } = this
    const youth = new Youth({ address, layout, lock, mailbox: this.mailbox.prefix, youngRuns })
    return Effect.onExit(Effect.gen(() => this.loadAndAct(youth)), (exit) => {
      youth.leave()
      this.endSuspicion(Exit.isSuccess(exit) && !this.isClosing)
      this.dropAsleep()
      this.place.free()
      return Effect.void
    })
  }

  private *loadAndAct(youth: Youth): Effect.fn.Return<RoundEnd> {
    const { address, lock, shared, shared: { fork, groupCommit, store, store: { layout } } } = this
    const hint = this.messages.find(isStart)
    this.asleep = shared.cache.take(this.mailbox.prefix)
    if (!this.messages.every(RunMessages.isWakeUp)) this.dropAsleep()
    const journal = this.asleep?.state.journal ?? (yield* youth.load(hint, () => this.load(hint)))
    this.isAway = journal.lock !== undefined
    // The owner that has crashed has not had a run with a lock of its own.
    this.isInDoubt ??= !this.isAway && journal.start !== undefined && journal.result === undefined &&
      followsCrash(lock, hint)
    if (this.isAway) return yield* this.takeOver(journal)
    this.place.weigh(journal.weight)
    const left = this.suspected = this.isInDoubt && this.blocks === 0 && journal.start !== undefined
      ? Deferred.makeUnsafe<boolean>()
      : undefined
    const verdict = left &&
      (yield* shared.admitSuspect({
        requestId: journal.start!.envelope.requestId,
        title: Format.titleOf(journal.start!),
        left
      }))
    const fiber = yield* Effect.fiber
    const prefix = layout.requests(address)
    const reply = journal.start && layout.replies(journal.start.envelope.requestId)
    // The journal lacks the keys of earlier rounds.
    const isGuarded = (key: string): boolean =>
      key === reply || (key.startsWith(prefix) && !key.startsWith(Format.roundTag, prefix.length))
    const fence = this.fence = this.asleep?.dependencies.lock ?? { ...lock }
    // Only a round that begins with the kill has its rank. The results of an earlier one could take the space of all kills.
    const rankMax = journal.events.has(control.kill) ? ranks.control : ranks.undo
    const young = youth.begin(journal, hint)
    const quota = (): Quota | undefined => this.quotaFor(journal)
    const rank = (): number => this.rankOf(journal)
    const onGrowth = (): void => {
      youth.end()
      this.place.weigh(journal.weight)
    }
    const large = new LargeValues({ shared, journal, quota, rank, onGrowth })
    const writer = new Writer({
      pins: large.pins,
      store,
      groupCommit,
      lock: fence,
      fork,
      isGuarded,
      chunk: () => rows,
      takeLine: () => young?.takeLine(),
      revisions: journal.revisions,
      quota,
      rank,
      rankMax,
      hasNewQuota: shared.reserveLock.released,
      explain: shared.sender.reserve.explain,
      onStale: () => {
        this.isStale = true
        fiber.interruptUnsafe()
      }
    })
    const rows: RunWrites = new RunWrites(shared.sender, address, journal, young)
    youth.attach(writer, rows)
    const loaded = this.loaded = { shared, lock: fence, journal, writer, rows, large, endYouth: youth.end }
    this.isBusy = true
    return yield* Effect.ensuring(
      Effect.tap(Effect.gen(() => this.act(loaded, verdict)), () => {
        youth.end()
        return writer.flush()
      }),
      Effect.sync(() => {
        writer.close()
        large.close()
        shared.reserveLock.release(this)
        this.isBusy = false
        for (const message of this.mailbox.entries.values()) {
          if (message.state === "running") message.state = "claimed"
        }
      })
    )
  }

  /** Waits for news of a run that has a lock of its own, or deletes that lock. The next round loads the journal again. */
  private takeOver(journal: Journal): Effect.Effect<void> {
    const { address, lock, shared, shared: { commits, store: { layout } } } = this
    const key = layout.runLock(address)
    if (RunLocks.isHeld(shared, journal)) {
      const hasNews = (): boolean =>
        !RunLocks.isHeld(shared, journal) || this.messages.length === 0 ||
        this.messages.some(({ created }) => created > journal.revision)
      const look: Effect.Effect<void> = Effect.suspend(() =>
        hasNews() ? Effect.void : Effect.andThen(Effect.timeoutOption(this.changed.wait, Limits.tickMillis), look)
      )
      // A full mailbox would hide the message of the release.
      return this.place.leaveFor(() => Effect.timeoutOption(look, Limits.blockedMillisMax), false)
    }
    const changes = new Changes()
    changes.expected.set(key, journal.revisions.get(key)!)
    changes.writes.set(key, undefined)
    this.isInDoubt = true
    return Effect.catch(commits.commit(changes, lock.shard), () => Effect.sleep(Limits.retryMillis))
  }

  /** An operator can end a run at any time, and so free space. */
  private quotaFor(journal: Journal): Quota | undefined {
    const { forFirstRun, forRuns, forStop } = this.shared.sender.reserve
    if (forRuns.isFree()) return forRuns
    if (this.rankOf(journal) > ranks.backlog) return undefined
    return this.isClosing ? forStop : this.shared.reserveLock.take(this) ? forFirstRun : forRuns
  }

  private rankOf({ events, result, start }: Journal): number {
    const names = [...events.keys(), ...this.messages.map(({ record }) => record.key)]
    return names.map(RunRequests.rankOf).reduce(
      (highest, rank) => Math.max(highest, rank),
      result?._tag === "Complete" || start?.isUndo ? ranks.undo : ranks.backlog
    )
  }

  private dropAsleep(): void {
    this.asleep?.abandon({ _tag: "Suspended" })
    this.asleep = undefined
  }

  private load(hint: InboxEntry | undefined): Effect.Effect<Journal> {
    const { address, shared: { store }, unread, unseen } = this
    this.unread = undefined
    if (hint !== undefined && unseen.take(hint.record, hint.created)) {
      const journal = new Journal(hint.created)
      journal.add(store.layout.keyed(address, "run", ""), { ...hint.record, isFirstKey: undefined }, hint.created)
      return Effect.succeed(journal)
    }
    return Effect.map(
      this.place.whileLoading(
        persistently("read a workflow")(Loading.load(store, address, hint?.record.envelope.requestId, unread))
      ),
      (journal) => {
        // A read can overtake the message of the start.
        unseen.skipTo((journal.revisions.get(store.layout.keyed(address, "run", "")) ?? 0) + 1)
        return journal
      }
    )
  }

  /** Returns false if the run closes or is killed meanwhile. */
  private waitForRoom(journal: Journal): Effect.Effect<boolean> {
    const isKill = ({ created, record }: InboxEntry): boolean =>
      record.key === control.kill && created > journal.revision
    const news = this.news ??= new Signal()
    const unwanted: Effect.Effect<boolean> = Effect.suspend(() =>
      this.isClosing || this.messages.some(isKill) ? Effect.succeed(false) : Effect.andThen(news.wait, unwanted)
    )
    return Effect.raceFirst(Effect.as(this.place.reserve(journal.weight), true), unwanted)
  }

  private keepUnread({ unread }: Journal): void {
    if (unread.isWorthKeeping) this.unread = unread
  }

  private endSuspicion(isCleared: boolean): void {
    if (this.suspected !== undefined) Deferred.doneUnsafe(this.suspected, Effect.succeed(isCleared))
  }

  private *act(loaded: PassOutcomes.Loaded, verdict: string | undefined): Effect.fn.Return<RoundEnd> {
    const { journal, journal: { events, head, start }, rows, shared, writer } = loaded
    const known = this.messages.filter(({ created }) => this.asleep !== undefined || created <= journal.revision)
    if (start === undefined || !RunMessages.isAwake(journal, known)) {
      return yield* RunMessages.dismiss(loaded, this.address, known)
    }
    // A kill needs no value.
    if (!journal.large.every(Values.isLoaded) && (!events.has(control.kill) || events.has(control.restart))) {
      if (!(yield* this.waitForRoom(journal))) return
      yield* persistently("read a large value")(
        Values.load(shared.store, this.address, journal.large, journal.revision)
      )
    }
    this.isInDoubt ||= head?.isInDoubt === true
    if (start.steps !== undefined) yield* Restarts.unfold(writer, rows)
    if (!Transitions.isListedAsRunning(journal)) yield* Transitions.markRunning(loaded)
    const topics = RunMessages.receive(loaded, this.messages)
    if ([control.restart, control.skip].some((name) => events.has(name))) this.forgetPasses()
    if (events.has(control.restart)) {
      if (!Restarts.isContinued(journal) && !Restarts.isOvertaken(journal)) yield* Admission.leave(loaded)
      yield* Effect.andThen(PassOutcomes.release(loaded), () => Restarts.restart(loaded))
      if (!Restarts.isContinued(journal)) return
      this.keepUnread(journal)
      return yield* KeptChildren.release(shared, journal)
    }
    if (events.has(control.skip)) return yield* Restarts.skip(writer, rows)
    if (events.has(control.kill)) return yield* this.leave(loaded, Transitions.kill(loaded))
    const stray = topics.find((topic) => topic.startsWith(Format.strayPrefix))?.slice(Format.strayPrefix.length)
    if (verdict !== undefined || stray !== undefined) {
      const error = new Error(stray ?? `${verdict}: its code seems to end the process`)
      const pause = { status: "paused", error, ...stray !== undefined && { isBreach: true as const } } as const
      return yield* this.leave(
        loaded,
        PassOutcomes.suspend(loaded, { pause }, { entries: [], wakeAt: undefined, isInDoubt: this.isInDoubt })
      )
    }
    const definition = shared.definitions.get(this.address.entityType)
    if (this.isClosing) return
    if (definition !== undefined) {
      if (this.asleep?.dependencies.definition !== definition) this.dropAsleep()
      const admission = this.asleep === undefined && Admission.isNeeded(loaded, definition)
        ? yield* Admission.admit(loaded, definition)
        : undefined
      if (admission !== undefined && admission._tag !== "Admitted" && journal.isInterrupted) {
        return yield* this.leave(loaded, PassOutcomes.finish(loaded, nothing, Exit.interrupt()))
      }
      if (admission?._tag === "Blocked") {
        return yield* Effect.as(PassOutcomes.block(loaded, admission.reason), "blocked" as const)
      }
      if (admission?._tag === "Queued") {
        const { entry } = admission
        return yield* this.leave(
          loaded,
          PassOutcomes.suspend(
            loaded,
            {},
            { entries: [entry], wakeAt: entry.dueAt, isInDoubt: this.isInDoubt && journal.entries.size > 1 }
          )
        )
      }
      Admission.unqueue(loaded)
      return yield* Tracing.traced(definition, loaded, Effect.gen(() => this.pass(loaded, definition, topics)))
    }
    // At the start of a runner, the type may only be late.
    if (this.blocks > 0) {
      yield* PassOutcomes.block(loaded, `the runner has no workflow ${Format.nameOf(this.address)}`)
    }
    return "blocked" as const
  }

  private *pass(
    loaded: PassOutcomes.Loaded,
    definition: Definition,
    topics: Array<string>
  ): Effect.fn.Return<RoundEnd> {
    const { guards, shared, shared: { limiter, pacing, session } } = this
    const { journal, lock, writer } = loaded
    const pass = this.asleep ?? new Pass(
      { context: yield* Effect.context(), definition, lease: session, limiter, lock, pacing },
      journal,
      {
        assumed: guards.assumed,
        followsCrash: this.isInDoubt === true,
        grace: shared.holds.grace(),
        releasedAt: shared.holds.releasedAt(this.address.entityType),
        replaysAtEnd: Context.get(definition.context, IdleRunMillis) === 0
      }
    )
    this.live = { loaded, pass }
    const ended = yield* Effect.ensuring(
      pass.run(this.ownerOf(loaded), () => {
        this.wake(loaded, pass, topics)
        this.loadEventsBeside()
      }),
      Effect.sync(() => {
        this.live = undefined
        this.isInDoubt = pass.state.isInDoubt
      })
    )
    const end = ended._tag === "Asleep" ? ended : guards.after(ended, pass.state)
    const isLeft = ended._tag === "Asleep" || ended._tag === "Blocked" || (ended._tag === "Suspended" && !ended.pause)
    pass.body.onStray = !isLeft ? undefined : (reason) => {
      const topic = Format.strayPrefix + reason.slice(0, Limits.reasonLengthMax)
      if (shared.definitions.get(this.address.entityType) === definition) {
        RunMessages.wakerOf(shared, this.address, topic)()
      }
    }
    // The last turn may commit with the result of the run. All else waits for it.
    if (end._tag !== "Finished" || journal.entries.values().some(({ ticket }) => ticket)) yield* writer.flush()
    switch (end._tag) {
      case "Again":
        return ended._tag === "Again" ? undefined : "undecided" as const
      case "Blocked":
        return yield* Effect.as(PassOutcomes.block(loaded, end.reason, end.stack), "blocked" as const)
      case "Suspended":
        return yield* this.leave(loaded, PassOutcomes.suspend(loaded, end, pass.state.waits))
      case "Asleep":
        return yield* this.sleep(loaded, pass)
      case "Finished":
        // The key may get its next run at once.
        this.forgetPasses()
        return yield* this.leave(loaded, PassOutcomes.finish(loaded, definition.workflow, pass.body.exit!))
      case "Continued": {
        const event = { name: control.restart, exit: Exits.success(end.restart) }
        yield* persistently("continue a workflow")(RunRequests.signal(shared, this.address, event))
        this.keepUnread(loaded.journal)
      }
    }
  }

  private ownerOf(loaded: PassOutcomes.Loaded): Owner {
    const onResult = (): void => {
      this.endSuspicion(true)

      if (!this.place.weigh(loaded.journal.weight)) this.close()
    }
    return { isCrowded: this.place.isCrowded, ...Recording.of(loaded, onResult) }
  }

  /** The run is stored as suspended, like one that leaves the memory. So the cache can drop its pass at any time. */
  private sleep(loaded: PassOutcomes.Loaded, pass: Pass): Effect.Effect<void> {
    const { mailbox: { prefix }, shared } = this
    this.asleep = pass

    return Effect.map(this.leave(loaded, PassOutcomes.suspend(loaded, {}, pass.state.waits)), () => {
      if (this.isClosing) return
      this.asleep = undefined
      shared.cache.put(prefix, pass)
    })
  }

  /** Runs a stop that takes the start out of the inbox. The watch shows that only later. */
  private leave({ journal, shared }: PassOutcomes.Loaded, stop: Effect.Effect<void>): Effect.Effect<void> {
    return Effect.map(stop, () => {
      // A short run has no reply, and only its direct start.
      const revision = (): number =>
        journal.revisions.get(shared.store.layout.replies(journal.start!.envelope.requestId))!
      for (const message of this.messages) {
        if (isStart(message) && (message.isDirect || message.created < revision())) shared.mailboxes.finish(message)
      }
      this.isInDoubt = false
    })
  }

  private wake(loaded: PassOutcomes.Loaded, pass: Pass, topics: ReadonlyArray<string>): void {
    RunMessages.deliver(loaded, pass, this.messages, topics)
    if (this.isClosing) pass.input({ _tag: "Close" })
    if (this.isHeld) pass.input(again)
  }
}
