/** Runs the attempts of one pass, with their timeouts and their places in limits. */
import type { Reference } from "../large/Values.ts"
import { Clock, Context, Effect, Scheduler } from "effect"
import * as Limits from "@dkv/shards/base/Limits"
import { repeatPause } from "@dkv/shards/base/Retries"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Warnings from "@dkv/shards/base/Warnings"
import type { Changes } from "@dkv/shards/storage/Changes"
import type { Lock } from "@dkv/shards/storage/Commits"
import type { Dependencies as BodyDependencies, Host } from "../body/Body.ts"
import { withRealRandom } from "../body/TurnServices.ts"
import * as Task from "../body/Task.ts"
import type { Action } from "../core/Action.ts"
import { type Step, titleOf } from "../core/Step.ts"
import * as Exits from "../journal/Exits.ts"
import type { Limiter } from "../limits/Limiter.ts"
import { Appender, markerOf, type Write } from "./Appender.ts"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import type { Session } from "@dkv/shards/placement/Session"

export interface Dependencies extends BodyDependencies {
  readonly lock: Lock
  readonly limiter: Limiter
  /** No attempt begins while the clock of this runner shows that its lease may be over. */
  readonly lease: Pick<Session, "isCertain" | "untilCertain">
}

export interface Owner extends Host {
  /** Calls back when the entries that the core has noted are committed. */
  readonly afterNotes: (next: () => void) => void
  readonly append: Write
  /** Packs a result with long strings. */
  readonly pack: (value: unknown) => Effect.Effect<Reference>
  /** Stores the parts of a large result. */
  readonly keep: (reference: Reference) => Effect.Effect<unknown>
  /** The monotonic time. */
  readonly elapsed: () => number
  /** Asks for a call of `check` at that time. */
  readonly checkAt: (at: number) => void
}

/** What runs for a step. Mutable. */
interface Running {
  cancel: (() => void) | undefined
  slowAt: number
  timeoutAt: number
  hasTimedOut: boolean
  /** While its work runs. */
  job?: Task.Job | undefined
  appender?: Appender
  /** Its result, before that is packed. */
  value?: unknown
}

export class AttemptRunner {
  /** The writes of the attempts that have ended, until their results are stored. */
  readonly changes: Map<Step, Changes> = new Map()
  private readonly all = new Map<Step, Running>()
  private readonly dependencies: Dependencies
  private readonly owner: Owner

  constructor(dependencies: Dependencies, owner: Owner) {
    this.dependencies = dependencies
    this.owner = owner
  }

  admit({ needsTurn, step }: Extract<Action, { readonly _tag: "Admit" }>): void {
    const { limiter, lock } = this.dependencies
    const limit = step.request.policy!.limit!
    const ticket = step.entry.ticket!
    const { address } = this.owner.state.journal.start!.envelope
    const admission = Effect.map(
      limiter.enter(lock, ticket, limit, address, needsTurn),
      (turn) => ({ _tag: "Admitted", step, turn }) as const
    )
    this.start(step, (running) =>
      this.fork(running, admission, (input) => {
        this.all.delete(step)
        this.owner.input(input)
      }))
  }

  attempt(action: Extract<Action, { readonly _tag: "Attempt" }>): void {
    const { conflicts } = action.step
    this.start(action.step, (running) => {
      if (conflicts === 0) return this.work(action, running)
      this.fork(
        running,
        Effect.andThen(Warnings.conflict, repeatPause(conflicts - 1)),
        () => this.work(action, running)
      )
    })
  }

  abort(step: Step): void {
    const running = this.all.get(step)
    if (running?.job === undefined) return
    if (running.job.onAbort === undefined) return running.cancel?.()
    running.timeoutAt = Math.min(running.timeoutAt, this.owner.elapsed() + Limits.abortMillis)
    this.owner.checkAt(running.timeoutAt)
    running.job.onAbort()
  }

  /** An activity may never end, and must not hold up the undoing of its run for ever. */
  bound(step: Step): void {
    const running = this.all.get(step)
    // A result that waits to be stored must not be cancelled.
    if (running?.job === undefined || step.request.kind !== "activity") return
    running.timeoutAt = this.owner.elapsed() + Limits.stepMillis
    this.owner.checkAt(running.timeoutAt)
  }

  release(step: Step, attempted: Task.Ended): void {
    this.start(step, (running) => this.end(step, running, attempted))
  }

  /** Ends what runs for a step, and gives up its place in a limit. */
  cut(step: Step): void {
    const { context, limiter, lock } = this.dependencies
    const running = this.all.get(step)
    this.all.delete(step)
    if (running?.job === undefined) this.owner.input({ _tag: "CleanedUp", attempt: step })
    running?.cancel?.()
    if (step.entry.ticket !== undefined) Effect.runForkWith(context)(limiter.release(lock, step.entry.ticket))
  }

  /** The tickets stay for the next pass. */
  abandon(): void {
    const all = [...this.all.values()]
    this.all.clear()
    for (const { cancel } of all) cancel?.()
    for (const { appender } of all) appender?.release()
  }

  /** Finds the attempts that are slow, or whose time is over. */
  check(): void {
    const now = this.owner.elapsed()
    let next = Infinity
    for (const [step, running] of [...this.all]) {
      if (running.timeoutAt <= now) {
        running.slowAt = running.timeoutAt = Infinity
        running.hasTimedOut = true
        running.cancel?.()
      } else if (running.slowAt <= now) {
        running.slowAt = Infinity
        this.owner.input({ _tag: "Slow", step })
      }
      next = Math.min(next, running.slowAt, running.timeoutAt)
    }
    this.owner.checkAt(next)
  }

  private start(step: Step, begin: (running: Running) => void): void {
    const running: Running = { cancel: undefined, slowAt: Infinity, timeoutAt: Infinity, hasTimedOut: false }
    const unlessCut = (): void => void (this.all.get(step) === running && begin(running))
    this.all.set(step, running)
    // Thousands of steps may start together, and each may compute for a while.
    this.owner.afterNotes(() =>
      this.all.size === 1 ? unlessCut() : this.dependencies.pacing.makeDispatcher().scheduleTask(unlessCut, 0)
    )
  }

  private work(action: Extract<Action, { readonly _tag: "Attempt" }>, running: Running): void {
    const { attempt, key, step } = action
    const { dependencies, dependencies: { lease }, owner } = this
    if (!lease.isCertain()) return this.fork(running, lease.untilCertain, () => this.work(action, running))
    const task = Task.of(step)
    if (step.abortedBy !== undefined) return this.end(step, running, { _tag: "Parked" })
    let context: Context.Context<never> | undefined
    if (task.policy !== undefined) {
      const now = owner.elapsed()
      running.slowAt = now + Limits.tickMillis
      running.timeoutAt = now + (task.timeoutMillis ?? Infinity)
      owner.checkAt(Math.min(running.slowAt, running.timeoutAt))
    }
    const appender = (): Appender =>
      running.appender ??= new Appender((step.entry.attempts ?? task).firstName ?? task.name, key, owner.append)
    if (step.entry.hasAppended === true) appender().replaceEarlier()
    const job: Task.Job = running.job = {
      state: owner.state,
      step,
      key,
      attempt,
      context: () =>
        context ??= withRealRandom(task.context).pipe(
          Context.add(Task.Within, job),
          Context.add(Clock.Clock, Context.get(dependencies.context, Clock.Clock)),
          Context.add(Scheduler.Scheduler, dependencies.pacing)
        ),
      save: (fields) =>
        Effect.callback((resume) => {
          owner.input({ _tag: "Save", step, fields })
          owner.afterNotes(() => resume(Effect.void))
        }),
      append: (entry, next) => {
        if (this.all.get(step)?.job !== job) return next()
        const { streams = [] } = step.entry
        if (!streams.some(({ name }) => name === entry.name)) {
          owner.input({ _tag: "Save", step, fields: { hasAppended: true, streams: [...streams, markerOf(entry)] } })
        }
        appender().add(entry, next)
      },
      end: (ended) =>
        this.all.get(step) === running
          ? this.end(step, running, ended)
          : owner.input({ _tag: "CleanedUp", attempt: step })
    }
    if (!step.isAwaited) this.bound(step)
    running.cancel = undefined
    const cancel = AsyncContexts.within(
      task.asyncContext ?? AsyncContexts.rootOf(dependencies.context),
      AsyncContexts.other,
      () => task.work!(job)
    )
    running.cancel ??= cancel
  }

  private end(step: Step, running: Running, given: Task.Ended): void {
    const { limiter, lock } = this.dependencies
    running.slowAt = running.timeoutAt = Infinity
    running.job = undefined
    if (given._tag === "Result" && given.exit._tag === "Success") running.value ??= given.exit.value
    if (given._tag === "Result" && Exits.hasLongStrings(given.exit)) return this.pack(step, running, given)
    let attempted = given
    if (given._tag === "Error" && running.hasTimedOut) {
      attempted = {
        ...given,
        cause: undefined,
        stack: undefined,
        reason: `it has not ended within its timeout of ${Task.of(step).timeoutMillis ?? Limits.stepMillis} ms`
      }
    } else if (given._tag === "Result") {
      const exit = Exits.packed(given.exit)
      const reason = Exits.excessOf(exit, titleOf(step))
      if (reason === undefined) attempted = exit === given.exit ? given : { ...given, exit }
      else if (step.request.kind !== "step") attempted = Task.result(Exits.defect(reason))
      else if (exit._tag === "Failure") attempted = { _tag: "Error", reason, isMistake: true }
      else attempted = Task.result(Exits.success(StandIns.jsonOf(running.value, reason)))
      running.appender?.mark(step.entry.streams ?? [])
    }
    running.value = undefined
    const report = (): void => {
      this.all.delete(step)
      if (attempted.changes !== undefined) this.changes.set(step, attempted.changes)
      this.owner.input({ _tag: "Attempted", step, attempted })
    }
    const release = (): void => {
      if (step.entry.ticket === undefined) report()
      else this.fork(running, limiter.release(lock, step.entry.ticket), report)
    }
    const large = attempted._tag === "Result" ? attempted.exit.large : undefined
    if (large === undefined) release()
    else this.fork(running, this.owner.keep(large), release)
  }

  private pack(step: Step, running: Running, { exit, ...rest }: Extract<Task.Ended, { _tag: "Result" }>): void {
    const packing = this.owner.pack((exit as Exits.Success).value)
    this.fork(running, packing, (large) => this.end(step, running, { ...rest, exit: Exits.ofReference(large) }))
  }

  private fork<A>(running: Running, effect: Effect.Effect<A>, next: (value: A) => void): void {
    running.cancel = undefined
    const fiber = Effect.runForkWith(this.dependencies.context)(Effect.map(effect, next))
    running.cancel ??= fiber.interruptUnsafe.bind(fiber)
  }
}
