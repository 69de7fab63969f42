/** The driver of an async body, or of one of its compensations. Such a function may move only in the turns of its run. */
// @effect-diagnostics asyncFunction:off
import { Context, type Effect, Exit, Scheduler, Cause } from "effect"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import type { AsyncDriver } from "@dkv/workflows/body/AsyncDriver"
import type { Body } from "@dkv/workflows/body/Body"
import type { Doubt } from "@dkv/workflows/core/State"
import { textOf } from "@dkv/workflows/turns/Surroundings"
import { Bridge, current, type End, type Owner } from "./Bridge.ts"
import { MissingAwaits } from "./checks/MissingAwaits.ts"
import type { Failure } from "./Failure.ts"
import type { OperationPromise } from "./OperationPromise.ts"
import { LostEvents } from "./races/LostEvents.ts"
import { Trails } from "./races/Trail.ts"
import type { InterruptMode } from "@dkv/workflows/journal/Format"
import { Interrupt } from "./Interrupt.ts"
import { LostErrors } from "./checks/LostErrors.ts"

export class BodyBridge extends Bridge implements AsyncDriver {
  override readonly body: Body
  readonly awaits: MissingAwaits
  readonly trails: Trails = new Trails()
  onInterrupt: InterruptMode | undefined
  /** The code of dkv that the function calls is part of the body too. */
  private readonly inner: AsyncContexts.Code
  private ownLostEvents: LostEvents | undefined
  private lostErrors: LostErrors | undefined
  private interrupt: Interrupt | undefined
  private hasFailed = false

  constructor(owner: Owner, context: Bridge["context"], onEnd: End<Failure>, body: Body) {
    super(owner, context, onEnd)
    this.body = body
    this.inner = { body }
    this.awaits = new MissingAwaits(owner, context)
    body.driver = this
  }

  /** Made when the function first races, or waits for an event. */
  get lostEvents(): LostEvents {
    return this.ownLostEvents ??= new LostEvents(this.body)
  }

  throwInterrupt(mayAsk: boolean): void {
    const awaited = [...this.open].filter(({ isSettled }) => !isSettled)
    this.interrupt = new Interrupt(this.body, mayAsk, awaited)
    this.reject(awaited)
  }

  whileCatching(end: () => void): (() => void) | undefined {
    const { isOpen, queued } = this.isOver ? { isOpen: false, queued: [] } : this.interrupt!.next()
    return queued.length > 0 ? () => this.reject(queued) : isOpen ? undefined : end
  }

  onRest(): string | undefined {
    return this.ownLostEvents?.onRest()
  }

  lineOf(digest: string | undefined): string | undefined {
    const operation = this.open.values().find(({ source }) => source !== undefined && source === digest)
    return operation && this.awaits.lineOf(operation)
  }

  doubts(): ReadonlyArray<Doubt> {
    return this.awaits.doubts
  }

  override refuse(error: unknown): void {
    this.body.refuse(error)
  }

  /** The function has asked for a step, a sleep or a wait. A wait begins only at its first use. */
  onBegun(title: string, promise: OperationPromise<unknown>): void {
    this.ownLostEvents?.losers.onAsk(promise)
    this.awaits.onBegin(title, promise)
  }

  /** The function returns or continues. A loser that is cut off may not have come to its `await`. */
  onReturn(): void {
    this.awaits.onEnd((operation) => this.ownLostEvents?.losers.mayHave(operation) === true)
  }

  hasUsed(event: string): boolean {
    return this.lostEvents.hasUsed(event)
  }

  unread(): ReadonlyArray<string> {
    return this.ownLostEvents?.beforeNextRound() ?? []
  }

  /** Ends an operation whose result the function no longer wants. */
  withdraw(operation: OperationPromise<unknown>): void {
    this.interrupt?.onOver(operation)
    if (!this.isOver && this.open.delete(operation) && !operation.isSettled) this.apart(operation.cancel!)
  }

  /**
   * The end of the function would cut off the work that it has left. That is right for the loser of a race, and pauses the run otherwise:
   *
   *     guests.forEach(async (guest) => await run.step("mail", …)); return
   */
  override async complete(): Promise<void> {
    if (this.interrupt !== undefined || !this.mayOperate()) return
    const isOpen = ({ isSettled, kind }: OperationPromise<unknown>): boolean => kind === "work" && !isSettled
    let left = this.open.values().find((one) => isOpen(one) && one.name !== undefined && !one.isHandled)
    if (left === undefined) {
      await super.complete()
      const wanted = [...this.open].filter((one) => !one.isSettled && !one.hasLost && !one.consumers.isAbandoned)
      left = (this.ownLostEvents?.losers.notOfLosers(wanted) ?? wanted).find(isOpen)
    }
    const { state, surroundings } = this.body
    if (left !== undefined) surroundings.breach ??= textOf(this.awaits.lineOf(left), leftStep(left.name))
    else if (state.turn.kind === "new" && state.phase._tag === "Running") {
      surroundings.breach ??= this.lostErrors?.reason
    }
  }

  /** Waits until each branch has the results of its work. */
  settle(): Promise<void> {
    for (const operation of this.open) operation.leave()
    return this.follow((operation) => Promise.allSettled([operation]))
  }

  /** Returns false if the function may not add a compensation now. */
  mayUndo(): boolean {
    const { exit, outcome } = this.body
    if (this.isOver && exit?._tag === "Failure" && outcome?._tag === "Finished") this.warn(lateUndo, true)
    // A foreign promise may end while the run is undone.
    if (!this.body.isInTurn() || !this.mayOperate()) return false
    this.interrupt?.onUndo()
    return true
  }

  /** Outside of a turn, it is the error of I/O that the body has left, such as that of a logger. */
  override onUnhandled(error: unknown, promise: Promise<unknown>): void {
    if (this.body.surroundings.isOpen && !this.isOver) (this.lostErrors ??= new LostErrors()).add(promise, error)
    super.onUnhandled(error, promise)
  }

  /** A line needs no turn. */
  override log(line: Effect.Effect<void, never, unknown>): void {
    const context = Context.add(this.context(), Scheduler.Scheduler, this.body.dependencies.pacing)
    AsyncContexts.as(AsyncContexts.other, () => this.fork(line, () => {}, context))
  }

  protected override apart<A>(code: () => A): A {
    return AsyncContexts.as(this.inner, code)
  }

  protected override mayOperate(operation?: OperationPromise<unknown>): boolean {
    // The loser of a race may go on after the end of the function.
    if ((this.isOver && this.body.outcome === undefined) || !this.body.isInTurn()) return false
    this.ownLostEvents?.onEffect()
    if (operation === undefined) return true
    operation.trail = this.trails.onAsk()
    this.ownLostEvents?.losers.onAsk(operation)
    this.interrupt?.onAsk(operation)
    return true
  }

  protected override onBegin(operation: OperationPromise<unknown>): void {
    if (operation.kind !== "wait") this.awaits.onWork(operation)
  }

  protected override stopsAt(cause: Cause.Cause<unknown>, operation: OperationPromise<unknown>): boolean {
    return this.body.refuse(Cause.squash(cause), () => this.awaits.lineOf(operation))
  }

  /** A body that leaves the memory must not run its `catch` and `finally`, so its promises stay pending. */
  protected override cutOff(operation: OperationPromise<unknown>): void {
    operation.onAwait = () => this.refuseAwait(operation)
  }

  protected override onSettled(operation: OperationPromise<unknown>, exit: Exit.Exit<unknown, unknown>): void {
    super.onSettled(operation, exit)
    this.interrupt?.onOver(operation)
    if (Exit.isFailure(exit)) this.interrupt?.onFailed(Cause.squash(exit.cause))
    this.trails.onResult(operation.trail!)
    this.ownLostEvents?.losers.onResult(operation)
    if (operation.kind === "wait") this.lostEvents.onWaitEnded(operation)
  }

  /** After a failure, the other branches of the body get the results of their work, and so add their compensations. */
  protected override end(exit: Exit.Exit<unknown, Failure>): void {
    if (this.hasFailed || (this.isOver && this.body.outcome === undefined) || !this.body.isInTurn()) return
    if (this.interrupt !== undefined) return this.interrupt.onEnd(exit)
    if (Exit.isSuccess(exit) || this.body.state.isUndoing) return super.end(exit)
    this.hasFailed = true
    this.apart(() => this.onEnd(exit))
  }

  private reject(operations: ReadonlyArray<OperationPromise<unknown>>): void {
    for (const operation of operations) {
      this.withdraw(operation)
      operation.fail(this.interrupt!.error)
    }
  }

  /**
   * A compensation awaits a promise that will stay pending. It has nothing to take back then, and the next one follows:
   *
   *     The body asks for "book", and adds a compensation that awaits the booking. An interrupt comes before "book" begins.
   */
  private refuseAwait({ name }: OperationPromise<unknown>): void {
    const waiter = current()
    if (waiter === this || waiter?.owner !== this.owner || waiter.isOver) return
    if (!(waiter instanceof BodyBridge)) return waiter.fail(new Error(lateAwait))
    waiter.warn(skippedUndo(name), true)
    waiter.end(Exit.void)
  }
}

const lateAwait = "it awaits work of the body, which has ended: await that before run.undo"

export const skippedUndo = (name: string | undefined): string =>
  `ends a compensation early, because that awaits ${
    name === undefined ? "work of the body" : `the step "${name}"`
  }, which has no result. The other compensations go on`

const lateUndo =
  "has stopped while a branch awaited something that is no step, so the run.undo behind that has no effect. " +
  "Undo its work by hand, and call run.undo directly after that work"

const leftStep = (name: string | undefined): string =>
  `ends while ${name === undefined ? "a call or a child" : `the step "${name}"`} has no result: await that first. ` +
  "A loop needs for…of or Promise.all, because forEach does not wait"
