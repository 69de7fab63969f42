/** One pass of a run at its owner. It gives the core its inputs and the time, and carries out its actions. */
import { Monotonic } from "@dkv/protocol"
import { Cause, Clock, Context, Duration, Effect, Random, Exit, type Fiber } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import * as Stacks from "@dkv/shards/base/errors/Stacks"
import * as RuntimeClock from "@dkv/shards/base/time/RuntimeClock"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Appended, Changes } from "@dkv/shards/storage/Changes"
import { Body } from "../body/Body.ts"
import * as Core from "../core/Core.ts"
import type { Input } from "../core/Input.ts"
import type { Journal } from "../journal/Journal.ts"
import type { Outcome } from "../core/Phase.ts"
import { familyOf, titleOf } from "../core/Step.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import { Alarm, Alarms, LazyAlarm } from "./Alarm.ts"
import { type Dependencies as JobsDependencies, AttemptRunner, type Owner as JobsOwner } from "./AttemptRunner.ts"
import * as Task from "../body/Task.ts"
import type { Write } from "./Appender.ts"
import * as MistakeWarnings from "@dkv/shards/base/MistakeWarnings"
import type { Action, Note } from "../core/Action.ts"
import { type Setting, State } from "../core/State.ts"
import * as Eviction from "./Eviction.ts"
import * as InnerWaits from "./InnerWaits.ts"

export type Dependencies = JobsDependencies

/** What a pass needs while it is awake. */
export interface Owner {
  /** Whether other runs wait for its place. */
  readonly isCrowded: () => boolean
  /** `appended` commits with the result of `note.ended`. */
  readonly note: (note: Note, appended: Appended | undefined, done: () => void) => void
  readonly store: (
    entry: Format.Entry,
    own: Changes | undefined,
    done: (stored: Extract<Input, { readonly _tag: "Stored" }>["stored"]) => void
  ) => void
  readonly append: Write
  readonly pack: JobsOwner["pack"]
  readonly keep: JobsOwner["keep"]
  /** Called when the replay is over. */
  readonly onReplayed: (now: number) => void
  readonly markUndoing: (body: Body, failure: Exits.Json | undefined) => Effect.Effect<void>
}

/** With `Asleep`, the pass has not ended. It does nothing until it runs again. */
export type End = Outcome | { readonly _tag: "Asleep" }

export const again: Input = { _tag: "Drain", outcome: { _tag: "Again" } }

export class Pass {
  readonly dependencies: Dependencies
  readonly state: State
  readonly body: Body
  private readonly clock: Clock.Clock
  private readonly jobs: AttemptRunner
  /** By the date, and by the monotonic clock. */
  private readonly alarms: { readonly due: Alarm; readonly elapsed: LazyAlarm }
  private readonly actions: Array<Action> = []
  private awake: { readonly owner: Owner; readonly end: (end: End) => void } | undefined
  private marking: Fiber.Fiber<unknown> | undefined
  /** The bound of a cleanup, while the clock of a test stands still. */
  private realTimer: Fiber.Fiber<unknown> | undefined
  private isActing = false
  private isLookPlanned = false
  /** Whether the last input was a `Look`. */
  private isLooking = false
  /** What waits for the commit of the last note. */
  private afterNote: Array<() => void> | undefined
  private quietSince = 0

  constructor(dependencies: Dependencies, journal: Journal, setting: Omit<Setting, "doubts" | "hasFinalizers">) {
    const { context } = this.dependencies = dependencies
    const state = this.state = new State(journal, {
      ...setting,
      doubts: () => this.body.doubts(),
      hasFinalizers: () => !this.body.finalizers.isEmpty
    })
    const clock = this.clock = Context.get(context, Clock.Clock)
    const elapsed = (): number => Monotonic.millis(clock)
    const host = { state, input: (input: Input) => this.input(input) }
    this.alarms = {
      due: new Alarm(context, RuntimeClock.sleepUntil, () => this.input({ _tag: "Wake", topics: [] })),
      elapsed: new LazyAlarm(alarmsOf(dependencies.definition), () => {
        this.jobs.check()
        this.planLook()
      })
    }
    this.jobs = new AttemptRunner(dependencies, {
      ...host,
      elapsed,
      append: (...all) => this.awake!.owner.append(...all),
      pack: (value) => this.awake!.owner.pack(value),
      keep: (reference) => this.awake!.owner.keep(reference),
      checkAt: (at) => this.alarms.elapsed.set(at),
      afterNotes: (next) => this.afterNote === undefined ? next() : void this.afterNote.push(next)
    })
    this.body = new Body(dependencies, host)
  }

  /** `begin` gives it the inputs that have come before. An interrupt abandons the pass. */
  run(owner: Owner, begin: () => void): Effect.Effect<End> {
    return Effect.callback<End>((resume) => {
      const isNew = this.state.turn === undefined
      this.awake = { owner, end: (end) => resume(Effect.succeed(end)) }
      this.body.onStray = undefined
      this.progress()
      this.input({ _tag: isNew ? "Begin" : "Wake", topics: [] })
      if (isNew) this.body.start()
      begin()
      return Effect.sync(() => this.abandon({ _tag: "Again" }))
    })
  }

  input(input: Input): void {
    if (this.state.phase._tag === "Over" || (this.awake === undefined && input._tag === "Look")) return
    try {
      this.step(input)
    } catch (error) {
      this.abandon({
        _tag: "Blocked",
        reason: `dkv has failed, so please report this: ${Exits.reasonOf(Cause.die(error))}`
      })
    }
  }

  /** Ends the pass at once, whatever its steps do. */
  abandon(outcome: Outcome): void {
    if (this.body.outcome === undefined) {
      this.state.phase = { _tag: "Over" }
      this.actions.length = 0
      this.marking?.interruptUnsafe()
      this.body.abandon(outcome)
      this.jobs.abandon()
    }
    this.pause(outcome)
  }

  private step(input: Input): void {
    const { actions, awake, dependencies, state, state: { isReplaying } } = this
    // Within a slice, the clock is that of the turn. The actions wait for its end.
    const isInSlice = this.body.surroundings.isOpen
    const now = isInSlice ? state.now : this.clock.currentTimeMillisUnsafe()
    const jitter = input._tag === "Attempted" ? Context.get(dependencies.context, Random.Random).nextDoubleUnsafe() : 0
    for (const action of Core.step(state, input, now, jitter)) actions.push(action)
    if (isInSlice || awake === undefined) return
    if (isReplaying && !state.isReplaying) awake.owner.onReplayed(now)
    this.isLooking = input._tag === "Look"
    if (!Core.advances(input) && !state.isBodyBusy) this.planLook()
    if (this.isActing) return
    this.isActing = true
    for (let at = 0; at < actions.length && this.awake !== undefined; at++) this.act(actions[at]!, awake.owner)
    actions.length = 0
    this.isActing = false
    if (this.awake !== undefined) this.alarms.due.set(state.dueAt)
  }

  private planLook(): void {
    if (this.isLookPlanned) return
    this.isLookPlanned = true
    this.dependencies.pacing.makeDispatcher().scheduleTask(() => {
      this.isLookPlanned = false
      this.input({ _tag: "Look" })
    }, 0)
  }

  private pause(end: End): void {
    const { awake } = this
    this.awake = undefined
    this.alarms.due.clear()
    this.alarms.elapsed.clear()
    this.realTimer?.interruptUnsafe()
    awake?.end(end)
  }

  private act(action: Action, owner: Owner): void {
    const { body, dependencies, jobs, state } = this
    switch (action._tag) {
      case "Deliver":
        this.progress()
        return body.deliver(action.step, action.isLate)
      case "Note": {
        if (action.refused !== undefined) {
          const text = `${Format.titleOf(state.journal.start!)} goes on without a payload: ${action.refused[0]}`
          Effect.runForkWith(dependencies.context)(
            Warnings.warn(`${dependencies.definition.workflow._tag} payload`, text)
          )
        }
        const waiting = this.afterNote = [] as Array<() => void>
        return owner.note(action, action.ended && Task.of(action.ended).appended, () => {
          if (this.afterNote === waiting) this.afterNote = undefined
          for (const next of waiting) next()
        })
      }
      case "Store": {
        const { step } = action
        const own = jobs.changes.get(step)
        jobs.changes.delete(step)
        return owner.store(step.entry, own, (stored) => this.input({ _tag: "Stored", step, stored }))
      }
      case "Admit":
        return jobs.admit(action)
      case "Attempt":
        this.progress()
        return jobs.attempt(action)
      case "Cut":
        // The time for its cleanup begins.
        if (action.step.inner !== undefined) this.progress()
        this.planLook()
        return jobs.cut(action.step)
      case "Bound":
        return jobs.bound(action.step)
      case "Abort":
        return jobs.abort(action.step)
      case "Release":
        return jobs.release(action.step, action.attempted)
      case "MarkUndoing":
        this.marking = Effect.runForkWith(dependencies.context)(
          Effect.map(Effect.exit(owner.markUndoing(body, action.failure)), (exit) =>
            this.input(
              Exit.isSuccess(exit)
                ? { _tag: "Marked" }
                : { _tag: "Drain", outcome: { _tag: "Blocked", reason: Exits.reasonOf(exit.cause) } }
            ))
        )
        return
      case "Finalize":
        return body.finalize(action.ending)
      case "Warn": {
        const text = `${titleOf(action.step)} of ${Format.titleOf(state.journal.start!)} ${action.text}`
        if (action.isMistake) MistakeWarnings.notify(dependencies.context, text)
        const cause = `${dependencies.definition.workflow._tag} ${familyOf(action.step)}`
        return void Effect.runForkWith(dependencies.context)(
          action.isLoss ? Effect.logError(text, Stacks.forLog(action.stack)) : Warnings.warn(cause, text, action.stack)
        )
      }
      case "Idle":
        // An attempt that has just asked for a step may still begin other work.
        if (!this.isLooking) return this.planLook()
        return action.idle === "InCleanup" ? this.onCleanup() : this.onWaiting(owner)
      case "End":
        return this.abandon(action.outcome)
    }
  }

  private onWaiting(owner: Owner): void {
    const { body, clock } = this
    const millis = Eviction.millisOf(body, {
      isCrowded: owner.isCrowded(),
      isTestClock: RuntimeClock.isTestClock(clock)
    })
    if (!this.isQuiet(millis) || InnerWaits.suspend(body)) return
    if (Eviction.fitsCache(body)) this.pause({ _tag: "Asleep" })
    else this.input({ _tag: "Drain", outcome: { _tag: "Suspended" } })
  }

  /** Any code may run in the finalizers of an attempt, so their time has a bound. */
  private onCleanup(): void {
    const overdue = (): void => this.input({ _tag: "CleanupOverdue" })
    if (this.isQuiet(Limits.slowMillis)) return overdue()
    if (!RuntimeClock.isTestClock(this.clock)) return
    this.realTimer ??= Effect.runForkWith(this.dependencies.context)(
      Effect.map(Clock.Clock.defaultValue().sleep(Duration.millis(Limits.tickMillis)), overdue)
    )
  }

  /** Whether the run has made no progress for this time. If not, the core gets a `Look` by then. */
  private isQuiet(millis: number): boolean {
    const now = Monotonic.millis(this.clock)
    // The time gets shorter when other runs need the place.
    if (now < this.quietSince + millis) {
      this.alarms.elapsed.set(Math.min(this.quietSince + millis, now + Limits.tickMillis))
    }
    return now >= this.quietSince + millis
  }

  private progress(): void {
    this.quietSince = Monotonic.millis(this.clock)
    this.realTimer?.interruptUnsafe()
    this.realTimer = undefined
  }
}

const sharedAlarms = new WeakMap<Dependencies["definition"], Alarms>()

/** By the monotonic clock. */
const alarmsOf = (definition: Dependencies["definition"]): Alarms => {
  if (!sharedAlarms.has(definition)) {
    const clock = Context.get(definition.context, Clock.Clock)
    const sleepUntil = (at: number) =>
      clock.sleep(Duration.millis(Math.max(Math.ceil(at - Monotonic.millis(clock)), 1)))
    sharedAlarms.set(definition, new Alarms((ring) => new Alarm(definition.context, sleepUntil, ring)))
  }
  return sharedAlarms.get(definition)!
}
