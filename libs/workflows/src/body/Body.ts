/**
 * Drives one execution of a body. It turns what the body does into inputs for its host, and gives it the results. It runs
 * Effect. An async function runs in its first fiber, and asks for its steps without further ones (`promise/Bridge.ts`).
 */
import { Cause, Context, Duration, Effect, Exit, Fiber, Scheduler, Schema, Scope, Clock, Logger, Random } from "effect"
import { Workflow, WorkflowEngine } from "effect/workflow"
import * as Limits from "@dkv/shards/base/Limits"
import type { Input } from "../core/Input.ts"
import { nameOf, withoutNumber } from "../core/Numbering.ts"
import type { BodyEnd, Ending, Outcome, Style } from "../core/Phase.ts"
import type { Doubt, State } from "../core/State.ts"
import { mayNeedCompensation, type Request, type Step } from "../core/Step.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import type { AsyncDriver } from "./AsyncDriver.ts"
import { BodyScheduler } from "./BodyScheduler.ts"
import { Finalizers, type Undo } from "./Finalizers.ts"
import { FiberWatch, forStep } from "./FiberWatch.ts"
import { type Instance, isUnstorable, type Task, unstorable, Within } from "./Task.ts"
import type { AsyncResource } from "node:async_hooks"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as Spans from "@dkv/shards/base/Spans"
import * as Slices from "../turns/Slices.ts"
import { Surroundings, textOf } from "../turns/Surroundings.ts"
import * as KeptFrames from "./KeptFrames.ts"
import * as TurnServices from "./TurnServices.ts"
import * as Getters from "@dkv/shards/base/Getters"
import * as Names from "@dkv/shards/base/Names"
import { Errors } from "./Errors.ts"
import { PayloadError } from "@dkv/shards/base/errors/PayloadError"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as RunIds from "./RunIds.ts"
import * as CallSites from "@dkv/shards/base/CallSites"

export interface Definition {
  readonly workflow: Workflow.Any
  readonly body: (payload: unknown, executionId: string) => Effect.Effect<unknown, unknown, Scope.Scope>
  readonly context: Context.Context<never>
}

export interface Dependencies {
  readonly definition: Definition
  /** The services of the definition, and the address of the run. */
  readonly context: Context.Context<never>
  /** Shares the event loop among the runs. */
  readonly pacing: Scheduler.Scheduler
}

/** The pass that runs it. */
export interface Host {
  readonly state: State
  readonly input: (input: Input) => void
}

/** Code that waits for a step. */
export interface Waiter {
  readonly take: (exit: Exits.Json) => void
  /** Only Effect can wait without an end of its own. */
  readonly fiber?: WaitingFiber
}

export interface WaitingFiber {
  readonly self: Fiber.Fiber<unknown, unknown>
  readonly end: (effect: Effect.Effect<never>) => void
}

/** The body that this fiber belongs to. */
export const Current: Context.Reference<Body | undefined> = Context.Reference<Body | undefined>("@dkv/actors/Body", {
  defaultValue: () => undefined
})

/** Of a fiber that has got a late result of an older layout. */
const HasNoFinalizers = Context.Reference<boolean>("@dkv/actors/HasNoFinalizers", { defaultValue: () => false })

const withScope = Getters.named("scope")

/** A replay plans so many slices ahead. */
const slicesAhead = 32

export class Body {
  readonly host: Host
  readonly state: State
  readonly instance: Instance
  readonly fibers: BodyScheduler
  readonly finalizers: Finalizers = new Finalizers()
  readonly errors: Errors = new Errors()
  readonly dependencies: Dependencies
  readonly surroundings: Surroundings
  /** An async function needs none. */
  readonly watch: FiberWatch | undefined
  /** By the keys of their steps. */
  readonly waiters: Map<string, Set<Waiter>> = new Map()
  style: Style
  driver: AsyncDriver | undefined
  /** It closes when the body ends or leaves. */
  scope: Scope.Scope | undefined
  /** The fiber of the body, and then that of its finalizers. */
  fiber: Fiber.Fiber<unknown, unknown> | undefined
  /** The exit of the body, and then that of the run. */
  exit: Exits.Any | undefined
  /** How its pass has ended. */
  outcome: Outcome | undefined
  /** Whether its `catch` and `finally` blocks run after an interrupt. */
  isCatching = false
  /** The steps that it has asked for in this turn. */
  asks = 0
  /** Called if it goes on while its run is stored as suspended. */
  onStray: ((reason: string) => void) | undefined

  private readonly context: Context.Context<never>
  private readonly root: AsyncResource
  private readonly code: AsyncContexts.Code = { body: this }
  private readonly slice: Slices.Slice
  /** What the next slice begins with. */
  private next: (() => void) | undefined
  /** Only for a run whose start has none. */
  private seed: string | undefined
  /** The plain timers since its last result. */
  private timers = 0
  /** By the keys of the steps whose fibers Effect has interrupted. */
  private kept: Map<string, Array<KeptFrames.Kept>> | undefined
  /** The fibers that have got late results. */
  private readonly late: Array<Fiber.Fiber<unknown, unknown>> = []
  private continued: BodyEnd | undefined
  private failedUndos = 0

  constructor(dependencies: Dependencies, host: Host) {
    const { context, definition } = this.dependencies = dependencies
    const { journal } = this.state = host.state

    const random = Context.get(context, Random.Random)
    this.host = host
    this.style = Context.get(context, Spans.IsAsync) ? "async" : "plain"
    this.root = AsyncContexts.rootOf(context)
    this.seed = journal.entries.get(Format.keyOf(Format.seedStep))?.seed
    const { entityId } = journal.start!.envelope.address
    const { scope: _, ...instance } = WorkflowEngine.WorkflowInstance.initial(definition.workflow, entityId)
    this.instance = withScope(instance, () => this.finalizers.scope(this.origin))
    const surroundings = this.surroundings = new Surroundings(this, () => this.seedOfTurn(random))
    this.slice = {
      answers: surroundings,
      open: () => this.open(),
      close: () => this.root.runInAsyncScope(() => this.rest())
    }
    this.fibers = new BodyScheduler(Context.get(context, Scheduler.Scheduler), {
      isInTurn: () => surroundings.isOpen,
      onStray: () => this.isInTurn()
    })
    this.watch = this.style === "async" ? undefined : new FiberWatch(this.fibers)
    const clock = TurnServices.clockOf(surroundings, Context.get(context, Clock.Clock), (millis) => this.sleep(millis))
    const salted = RunIds.withSalt(context, entityId, this.style === "async" ? undefined : RunIds.saltOf(this.state))
    this.context = (this.watch?.provide(salted) ?? context).pipe(
      Context.add(Clock.Clock, clock),
      Context.add(Random.Random, new TurnServices.TurnRandom(surroundings, random) as Random.Random),
      Context.add(Logger.CurrentLoggers, TurnServices.loggersOf(context)),
      Context.add(Current, this as Body),
      Context.add(WorkflowEngine.WorkflowInstance, this.instance),
      Context.add(Scheduler.Scheduler, this.fibers)
    )
  }

  /** Whether it is an async function that has not ended. */
  get mayCatch(): boolean {
    return this.driver !== undefined && this.exit === undefined
  }

  /** What an operator or the workflow has chosen. */
  get interruptMode(): Format.InterruptMode | undefined {
    return this.state.journal.interruptMode ?? this.driver?.onInterrupt
  }

  /** Takes its first turn. */
  start(): void {
    this.move(() => this.begin())
  }

  /** Whether its code may run now. If not, other code has woken it, and its run pauses. */
  isInTurn(): boolean {
    if (this.surroundings.isOpen) return this.outcome === undefined
    const { onStray, outcome } = this
    if (outcome !== undefined && onStray === undefined) return false
    const reason = this.surroundings.whyWoken()
    this.onStray = undefined
    AsyncContexts.within(this.root, AsyncContexts.other, () => {
      this.host.input({ _tag: "Breach", reason })
      onStray?.(reason)
    })
    return false
  }

  /** The code that is calling may mean two things, so the run pauses until the program says which. A run that stops does neither. */
  pauseAtDoubt(text: string): void {
    const { state: { phase, turn }, surroundings } = this
    if (turn.kind !== "new" || phase._tag === "Stopping" || !surroundings.isOpen) return
    surroundings.breach ??= textOf(CallSites.lineOf(CallSites.capture(undefined, 40)), text)
  }

  /**
   * An operation has failed with this error. A refusal of dkv pauses the run, because a `catch` or an `allSettled` would hide it. Returns
   * false if the body may get the error: it is a result or bad data, or a recorded turn has had it.
   */
  refuse(error: unknown, lineOf?: () => string | undefined): boolean {
    const { state: { phase, turn }, surroundings } = this
    if (turn.kind !== "new" || phase._tag === "Stopping" || !surroundings.isOpen || this.errors.isAllowed(error)) {
      return false
    }
    const reason = Exits.reasonOf(Cause.die(error))
    if (error instanceof PayloadError && !isUnstorable(error)) {
      this.errors.allow(error)
      this.host.input({ _tag: "Refused", reason })
      return false
    }
    const line = CallSites.lineOf(CallSites.capture(undefined, 40)) ?? lineOf?.()
    surroundings.breach ??= textOf(line, `has a mistake: ${reason}`)
    return true
  }

  /** The same for an operation in Effect. */
  guard<A, E, R>(operation: () => Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    if (this.style === "async") return operation()
    return Effect.catchDefect(Effect.suspend(operation), (defect) => this.refuse(defect) ? halt : Effect.die(defect))
  }

  /** Code has used the stand-in for the result of this step. */
  onUnstored(name: string, { message }: { readonly message: string }): void {
    const line = CallSites.lineOf(CallSites.capture(undefined, 40))
    this.instance.abandoned = true
    const text = `${line === undefined ? "" : `${line}: `}its code needs a result that is not stored: ${message}`
    AsyncContexts.as(AsyncContexts.other, () => this.host.input({ _tag: "Unstored", name, text }))
  }

  /** Why it may have returned by mistake. */
  doubts(): ReadonlyArray<Doubt> {
    return [...this.finalizers.doubts(), ...this.driver?.doubts() ?? []]
  }

  /** The name of a step that may be repeated. Compensations count apart, because the body may get less far in a replay. */
  numbered(kind: Format.Kind, given: string): string {
    const name = this.state.isUndoing ? `undo: ${given}` : given
    return nameOf(name, this.state.numbering.next({ kind, name }))
  }

  /** Returns how to stop waiting. */
  ask(task: Task, waiter: Waiter, isProtected = false): (compensation?: Step["compensation"]) => void {
    const key = Format.keyOf(task)
    const parent = Context.get(task.context, Within)?.step
    if (parent === undefined && !this.isInTurn()) return () => {}
    // A name of dkv has several of the program, such as the id of an actor and its call.
    if (key.length > 4 * Limits.nameLengthMax && !this.state.journal.entries.has(key)) {
      this.pause(new Error(Names.tooLong(`the name of the ${task.kind}`, task.name)))
      return () => {}
    }
    const waiters = this.waiters.get(key) ?? new Set()
    this.waiters.set(key, waiters.add(waiter))
    this.asks++
    this.host.input({ _tag: "Ask", request: task, parent, isProtected })
    return (compensation) => {
      if (!waiters.delete(waiter) || waiters.size > 0 || this.waiters.get(key) !== waiters) return
      this.waiters.delete(key)
      if (parent !== undefined || this.isInTurn()) this.host.input({ _tag: "Drop", key, compensation })
    }
  }

  /** Waits for the result of a step, in Effect. */
  perform(task: Omit<Task, "context">): Effect.Effect<Exits.Any> {
    return Effect.uninterruptibleMask((restore) =>
      restore(Effect.withFiber((self) => {
        if (this.isCutOff(self, task)) return halt
        const depth = KeptFrames.depthOf(self)
        return Effect.callback<Exits.Any>((end) => {
          const waiter: Waiter = { take: (exit) => end(this.decode(task, exit)), fiber: { self, end } }
          const asyncContext = task.work && (task.asyncContext ?? AsyncContexts.capture())
          // In an uninterruptible region there is nothing to restore.
          const drop = this.ask({ ...task, context: self.context, asyncContext }, waiter, restore(halt) === halt)
          return Effect.sync(() => drop(this.keep(task, self, depth)))
        }, forStep)
      }))
    )
  }

  deliver(step: Step, isLate: boolean): void {
    const { entry, key, parent } = step
    const take = (): void => {
      const waiters = this.waiters.get(key) ?? []
      this.waiters.delete(key)
      for (const waiter of waiters) waiter.take(entry.exit!)
    }
    if (parent !== undefined) return take()
    const { journal, turn } = this.state
    // An operator may end a `catch` that goes on for ever.
    if (this.isCatching && (turn.kind === "new" ? journal.interruptMode === "undo" : entry.isThrown === true)) {
      return this.move(() => (this.host.input({ _tag: "Throw" }), this.endCatching()))
    }
    const kept = this.kept?.get(key)
    this.kept?.delete(key)

    this.move(isLate ? () => kept?.forEach((one) => this.resumeLate(one, step)) : take)
  }

  /** Adds a compensation, or the option `undo` of the step with this key. */
  addUndo(code: Undo, step?: string, doubt?: () => Doubt | undefined): void {
    this.finalizers.add(code, step ?? this.origin, doubt)
  }

  /** Decodes a recorded result. If it does not fit, the run is blocked. */
  decode(task: Exits.Schemas & Pick<Task, "kind" | "name">, exit: Exits.Json | undefined): Effect.Effect<Exits.Any> {
    const value = exit?._tag === "Success" && task.kind === "step" ? exit.value : undefined
    if (StandIns.isJson(value)) {
      if (task.successSchema === Schema.Void) return Effect.succeed(Exit.void)
      return Effect.suspend(() => (this.onUnstored(task.name, value), halt))
    }
    const decoded = this.orBlock(
      exit === undefined ? Effect.die("it is missing") : Exits.decode(task, exit),
      `the stored result of the ${task.kind} "${task.name}" does not fit the schema of this program`
    )
    if (exit?._tag !== "Failure") return decoded
    return Effect.map(decoded, (own) => {
      if (Exit.isSuccess(own)) return own
      this.errors.allow(Cause.squash(own.cause))
      if (task.kind === "step" || task.kind === "child") this.errors.expect(own.cause)
      return own
    })
  }

  /** The next undo may rely on this one, so it waits until an operator has resumed the run. */
  onFailedUndo(what: string, reason: string): void {
    const { journal, turn } = this.state
    const key = `failed undo ${++this.failedUndos}`
    if (turn.kind !== "new" || journal.head?.excused?.includes(key) === true) return
    const text = `${what} has failed: ${reason}. Undo that work by hand. Then resume the run, for its other undos`
    this.pause(new Error(text), key)
  }

  /** Drops this turn. A resume excuses what is `unreached`. */
  pause(error: unknown, unreached?: string): void {
    const pause = { status: "paused", error, ...unreached !== undefined && { unreached: [unreached] } } as const
    this.instance.abandoned = true
    this.host.input({ _tag: "Drain", outcome: { _tag: "Suspended", pause } })
  }

  block(reason: string): void {
    // A compensation that cannot go on must not let the next one run.
    this.instance.abandoned = true
    this.host.input({ _tag: "Drain", outcome: { _tag: "Blocked", reason } })
  }

  orBlock<A, R>(effect: Effect.Effect<A, unknown, R>, what: string): Effect.Effect<A, never, R> {
    return Effect.catchCause(effect, (cause) => {
      this.block(`${what}: ${Exits.reasonOf(cause)}`)
      return halt
    })
  }

  continueWith(payload: object): Effect.Effect<never> {
    this.continued = { _tag: "Continue", payload, unread: this.driver?.unread() ?? [] }
    this.fiber?.interruptUnsafe()
    return halt
  }

  /** Ends the body where it waits, and runs its finalizers. An async function may first get its interrupt as an error. */
  finalize(ending: Ending): void {
    const { turn } = this.state
    const recorded = turn.entry.isThrown === true ? "throw" : "undo"
    const mode = turn.kind === "new" ? this.interruptMode : recorded
    if (ending._tag !== "Interrupt" || !this.mayCatch || mode === "undo") {
      return this.move(() => this.runFinalizers(ending))
    }
    this.move(() => {
      this.isCatching = true
      this.host.input({ _tag: "Throw" })
      this.driver!.throwInterrupt(mode === "throw")
    })
  }

  /** Ends all fibers. Resources are released, but no compensation runs. */
  abandon(outcome: Outcome): void {
    const { finalizers, instance } = this
    this.outcome = outcome
    instance.abandoned = true
    instance.suspended ||= outcome._tag === "Suspended"
    if (outcome._tag === "Suspended" && outcome.pause?.status === "suspended") {
      instance.failed = true
      instance.cause = Cause.die(outcome.pause.error)
    }
    this.fibers.release()
    this.interrupt()
    if (finalizers.isEmpty) return
    Effect.runForkWith(this.dependencies.context)(Effect.andThen(Fiber.await(this.fiber!), finalizers.close(Exit.void)))
  }

  /** Ends a wait as Effect's engine does. */
  suspend({ end, self }: WaitingFiber): void {
    end(Workflow.suspend(this.instanceOf(self.context)))
  }

  /** An attempt and a `DurableDeferred.raceAll` have their own. */
  instanceOf(context: Context.Context<never>): Instance {
    return Context.getOrUndefined(context, WorkflowEngine.WorkflowInstance) ?? this.instance
  }

  /** The position of its last result. */
  private get origin(): number {
    return this.state.last?.entry.position ?? 0
  }

  private endCatching(): void {
    this.isCatching = false
    this.runFinalizers({ _tag: "Interrupt" })
  }

  private move(begin: () => void): void {
    this.next = begin
    this.timers = 0
    const { cursor, isReplaying, turn } = this.state
    Slices.take(this.slice, isReplaying && cursor.lastOfBody > turn.position ? slicesAhead : 0)
  }

  /** A run that begins again after a restore has other times, and may get its results in another order. So neither counts. */
  private seedOfTurn(random: Random.Random): string {
    const { journal: { seed }, turn: { at, entry, position } } = this.state
    if (seed !== undefined) return `${seed}/${entry.generation ?? 0}/${Format.keyOf(entry)}`
    return `${this.seed ??= TurnServices.newSeed(random)}/${position}/${at}`
  }

  private open(): void {
    const { next, state: { turn }, surroundings } = this
    if (this.outcome !== undefined) return
    this.next = undefined
    if (surroundings.enter(turn)) {
      this.asks = 0
    }
    AsyncContexts.within(this.root, this.code, () => this.fibers.run(next))
  }

  private rest(): void {
    const { seed, surroundings, watch } = this
    if (this.outcome !== undefined) return
    if (surroundings.breach === undefined && this.state.phase._tag !== "Draining") {
      if (this.fibers.hasTasks) return Slices.take(this.slice)
      if (this.isCatching) this.next = this.driver!.whileCatching(() => this.endCatching())
      if (this.next !== undefined) return Slices.take(this.slice)
    }
    this.host.input({
      _tag: "Rest",
      draws: surroundings.draws,
      seed,
      // A later turn could interrupt such a fiber before it wakes, and before it adds its compensation.
      breach: surroundings.breach ?? this.driver?.onRest() ??
        (watch?.awaitsPromise === true && surroundings.hasOutsideWork ? surroundings.whyStalled(undefined) : undefined),
      waitsForever: watch?.waitsForever === true,
      whyStalled: (after) => surroundings.whyStalled(after)
    })
  }

  /**
   * That code stops at its next step. Its scope has closed, so its finalizers join the compensations. An older layout has run them
   * before those, or not at all.
   */
  private resumeLate(kept: KeptFrames.Kept, { entry, request }: Step): void {
    const isOlder = this.state.journal.heldCause !== undefined || entry.isLate === true
    const scope = isOlder ? undefined : this.finalizers.reserve(this.origin)
    this.late.push(KeptFrames.resume(
      kept,
      this.decode(request as Task, entry.exit!),
      (context) =>
        scope === undefined ? Context.add(context, HasNoFinalizers, true) : Context.add(context, Scope.Scope, scope)
    ))
  }

  /** Effect has interrupted the wait of this fiber. Returns where a compensation for the result may be. */
  private keep(task: Request, fiber: Fiber.Fiber<unknown, unknown>, depth: number): Step["compensation"] {
    const { state, watch } = this
    const isOver = state.isUndoing || this.outcome !== undefined || fiber.getRef(Within) !== undefined
    if (watch === undefined || isOver || !mayNeedCompensation(task, true)) return undefined
    const key = Format.keyOf(task)
    const kept = [...this.kept?.get(key) ?? [], KeptFrames.keep(fiber, depth)]
    ;(this.kept ??= new Map()).set(key, kept)
    const enclosers = watch.enclosersOf(fiber)
    const hasOwn = (task.kind === "step" && task.outlastsBody === true) ||
      kept.some(({ isCompensated }) => isCompensated)
    // An outer fiber that has ended by itself has added its compensation, or needs none.
    const isCutOff = (outer: typeof fiber): boolean => Exit.hasInterrupts(outer.pollUnsafe() ?? Exit.interrupt())
    return {
      isAround: hasOwn || enclosers.length > 0,
      isUnreached: () => enclosers.some((outer) => !hasOwn || isCutOff(outer))
    }
  }

  /**
   * An attempt that is abandoned begins again, so the steps of its finalizers must not be recorded.
   */
  private isCutOff(fiber: Fiber.Fiber<unknown, unknown>, task: Request): boolean {
    const { isUndoing, journal } = this.state
    if (this.outcome !== undefined) return true
    if (fiber.getRef(Within) !== undefined) return this.instanceOf(fiber.context).abandoned
    return fiber.getRef(HasNoFinalizers) && !isUndoing && journal.entries.get(Format.keyOf(task))?.exit === undefined
  }

  private interrupt(): void {
    const waiters = [...this.waiters.values()].flatMap((all) => [...all].flatMap(({ fiber }) => fiber ?? []))
    this.waiters.clear()
    this.driver?.close()
    for (const fiber of [this.fiber, ...this.late]) fiber?.interruptUnsafe()
    for (const { end } of waiters) end(halt)
  }

  private runFinalizers(ending: Ending): void {
    const { finalizers, instance, state: { journal } } = this
    const own = ending._tag === "Continue" ? Exit.void : ending._tag === "Interrupt" ? Exit.interrupt() : this.exit!
    const finish = (closed: Exits.Any): void => {
      const exit = this.exit!
      if (this.outcome !== undefined) return
      if (Exit.isFailure(closed)) {
        this.exit = Exit.isFailure(exit) ? Exit.failCause(Cause.combine(exit.cause, closed.cause)) : closed
      }
      this.host.input({ _tag: "FinalizersEnded", hasFailed: Exit.isFailure(closed) })
    }
    const order = Format.keyOf(Format.orderStep)
    if (!finalizers.arrange(journal) && journal.head?.excused?.includes(order) !== true) {
      return this.pause(new Error(lacksCompensation), order)
    }
    instance.suspended = false
    instance.interrupted = journal.isInterrupted && ending._tag !== "Success"
    this.exit = own
    this.interrupt()
    const decoded = ending._tag === "Stored"
      ? this.orBlock(
        Exits.decode(instance.workflow, ending.exit),
        "its stored failure does not fit the schema of this program"
      )
      : Effect.succeed(own)
    const close = Effect.flatMap(
      decoded,
      (exit) => finalizers.close(this.exit = exit, (cause) => this.onFailedFinalizer(cause))
    )
    this.fiber = Effect.runForkWith(this.context)(Effect.andThen(Fiber.awaitAll([this.fiber!, ...this.late]), close), {
      uninterruptible: true
    })
    this.fiber.addObserver(finish)
  }

  /**
   * A defect in the code of a compensation waits for a fix. A body of plain Effect fails instead, as on Effect's engine, because its
   * compensations may have effects outside of steps.
   */
  private onFailedFinalizer(cause: Cause.Cause<never>): void {
    const { entry } = this.state.last ?? {}
    if (this.style === "plain" || Cause.hasInterruptsOnly(cause)) return
    const reason = Exits.reasonOf(cause)
    const isOfResult = entry?.isUndo === true && entry.exit?._tag === "Failure"
    if (Cause.hasDies(cause) && !isOfResult) this.block(`a compensation has died: ${reason}`)
    else this.onFailedUndo("a compensation", reason)
  }

  /** A plain timer is a step, so a replay has the same timeouts, in the same order. */
  private sleep(millis: number): Effect.Effect<void> {
    const { last, olderTimers } = this.state
    if (millis === Infinity) return Effect.never
    if (this.outcome !== undefined) {
      return Context.get(this.dependencies.context, Clock.Clock).sleep(Duration.millis(millis))
    }
    const recorded = olderTimers?.take(last?.key ?? "", this.timers++)
    const given = recorded === undefined
      ? `${Format.timerPrefix}${millis} ms`
      : withoutNumber(recorded).replace(/^undo: /, "")
    const isBrief = millis <= Limits.briefMillis
    const name = this.numbered("sleep", given)
    return Effect.asVoid(
      this.perform({ ...nothing, kind: "sleep", name, isResident: isBrief, wait: { millis, isBrief } })
    )
  }

  private begin(): void {
    const { body, workflow } = this.dependencies.definition
    const stored = Format.payloadOf(this.state.journal.start!)
    // An async function parses its payload itself.
    const decoded = this.style === "async"
      ? Effect.succeed(stored)
      : this.orBlock(Exits.codecOf(workflow.payloadSchema).decode(stored), unfitPayload)
    // A body of plain Effect fails with a result that cannot be stored, as on Effect's engine. So its steps must be undone.
    const check = (value: unknown): Effect.Effect<unknown> =>
      this.style === "plain" && this.finalizers.isEmpty ? Effect.void : Effect.catchDefect(
        Exits.storable(workflow, Exit.succeed(value), "the workflow"),
        (defect) => Effect.die(this.style === "plain" ? defect : unstorable(defect))
      )
    this.fiber = Effect.runForkWith(this.context)(Effect.withFiber((fiber) => {
      this.fiber = fiber
      return Effect.tap(
        Effect.scopedWith((scope) =>
          Scope.provide(
            Effect.flatMap(decoded, (payload) => body(payload, this.instance.executionId)),
            this.scope = scope
          )
        ),
        check
      )
    }))
    this.fiber.addObserver((exit) => this.outcome !== undefined || this.state.isUndoing || this.onExit(exit))
  }

  private onExit(exit: Exits.Any): void {
    const { suspended, workflow } = this.instance
    const report = (end: BodyEnd): void => this.host.input({ _tag: "BodyEnded", end })
    this.exit = exit
    if (this.continued !== undefined) return report(this.continued)
    if (Exit.isSuccess(exit)) return report({ _tag: "Success" })
    if (suspended && Exit.hasInterrupts(exit)) return report({ _tag: "Suspend" })
    const defect = Cause.hasDies(exit.cause) ? Exits.reasonOf(exit.cause) : undefined
    const failure = {
      _tag: "Failure",
      error: Cause.squash(exit.cause),
      defect,
      stack: defect && Exits.stackIn(exit.cause),
      next: this.errors.nextAfter(exit.cause, workflow.annotations, this.style),
      style: this.style
    } as const
    // A schema may be asynchronous.
    Effect.runForkWith(this.context)(Exits.encode(workflow, exit))
      .addObserver((encoded) =>
        report({
          ...failure,
          exit: Exits.limited(Exit.isSuccess(encoded) ? encoded.value : Exits.ofEncoded(encoded), "the workflow")
        })
      )
  }
}

export const unfitPayload = "its payload does not fit the schema of this program"

const lacksCompensation = "its replay lacks a compensation that its undoing had before. " +
  "Unless new code has removed that, undo its work by hand. Then resume the run"

/** The schemas of a step without a value. */
export const nothing: Exits.Schemas = { successSchema: Schema.Void, errorSchema: Schema.Never }

/** Ends the present fiber, even if it is uninterruptible. */
const halt: Effect.Effect<never> = Effect.interruptible(Effect.withFiber((fiber) => {
  fiber.interruptUnsafe(fiber.id)
  return Effect.never
}))
