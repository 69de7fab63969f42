/** Runs an async function, and ends its operations with it: a handler, or the work of a step. `BodyBridge.ts` extends it for bodies. */
// @effect-diagnostics asyncFunction:off newPromise:off
import { Cause, type Context, Effect, Exit } from "effect"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as OpenTelemetry from "@dkv/shards/base/OpenTelemetry"
import { shown } from "@dkv/shards/base/ValueText"
import * as Warnings from "@dkv/shards/base/Warnings"
import { nextTick } from "@dkv/workflows/body/BodyScheduler"
import { Failure } from "./Failure.ts"
import { type Kind, OperationPromise } from "./OperationPromise.ts"
import * as UnhandledRejections from "@dkv/shards/base/UnhandledRejections"
import { isInterrupt } from "./Interrupt.ts"

export type Perform = <A>(effect: Effect.Effect<A, unknown, unknown>, kind?: Kind) => Promise<A>

/** The call or the run that a function belongs to. */
export interface Owner {
  readonly name: string
  readonly id: string
}

export type End<E = unknown> = (exit: Exit.Exit<unknown, E>) => void

/** The bridge of the code that is running. */
export const current = (): Bridge | undefined => {
  const code = AsyncContexts.current()
  return code instanceof Bridge ? code : undefined
}

/** A crash would come back with each replay, at each replica. */
const catchRejections = UnhandledRejections.catcher((error, promise) => {
  // A branch that nothing awaits ends with its run.
  if (isInterrupt(error)) return true
  current()?.onUnhandled(error, promise)
  return current() !== undefined
})

/** Runs a function as an effect. */
export const run = <A>(owner: Owner, code: (bridge: Bridge) => A | PromiseLike<A>): Effect.Effect<A, Failure> =>
  runWith((context, end) => new Bridge(owner, context, end), code)

export const runWith = <A, B extends Bridge>(
  make: (context: Bridge["context"], end: End<Failure>) => B,
  code: (bridge: B) => A | PromiseLike<A>
): Effect.Effect<A, Failure> =>
  Effect.withFiber((fiber) => {
    const { context } = fiber
    const telemetry = fiber.getRef(OpenTelemetry.Current)
    return Effect.callback<A, Failure>((resume) => {
      const bridge = make(() => context, resume as End<Failure>)
      void bridge.start(() =>
        telemetry === undefined ? code(bridge) : telemetry.within(fiber.cache.span, () => code(bridge))
      )
      return Effect.sync(() => bridge.close())
    })
  })

/** One execution of an async function, with its open operations. */
export class Bridge implements AsyncContexts.Code {
  readonly owner: Owner
  readonly context: () => Context.Context<never>
  readonly body: object | undefined
  isOver = false
  protected readonly onEnd: End<Failure>
  /** Those that run, and those whose error the function has not seen. */
  protected readonly open: Set<OperationPromise<unknown>> = new Set()
  private controller: AbortController | undefined
  private operations = 0

  constructor(owner: Owner, context: Bridge["context"], onEnd: End<Failure>) {
    this.owner = owner
    this.context = context
    this.onEnd = onEnd
    catchRejections()
  }

  /** Aborted when the function is interrupted, or has ended. */
  get signal(): AbortSignal {
    this.controller ??= new AbortController()
    if (this.isOver) this.controller.abort()
    return this.controller.signal
  }

  /** Aborts the signal, and lets the function go on. */
  abort(): void {
    ;(this.controller ??= new AbortController()).abort()
  }

  /** Ends the function from outside, as if it had thrown. */
  fail(error: unknown): void {
    this.end(Exit.die(error))
  }

  refuse(error: Error): void {
    this.fail(error)
  }

  async start(code: () => unknown): Promise<void> {
    try {
      const result = await AsyncContexts.as(this, code)
      if (this.operations > 0) await this.complete()
      this.end(Exit.succeed(result))
    } catch (error) {
      await Promise.allSettled([...this.open].filter(({ isAwaited, kind }) => kind === "message" && !isAwaited))
      this.end(error instanceof Failure ? Exit.fail(error) : Exit.die(error))
    }
  }

  readonly perform: Perform = <A>(effect: Effect.Effect<A, unknown, unknown>, kind: Kind = "work") => {
    // Code that has lost its asynchronous context may be within the span of another request.
    const context = current() === this ? OpenTelemetry.withActive(this.context()) : this.context()
    return this.operate<A>(kind, (end) => this.fork(effect, end, context))
  }

  fork(
    effect: Effect.Effect<unknown, unknown, unknown>,
    end: End,
    context: Context.Context<never> = this.context()
  ): () => void {
    const fiber = Effect.runForkWith(context)(effect as Effect.Effect<unknown>)
    fiber.addObserver(end)
    return () => fiber.interruptUnsafe()
  }

  /** `begin` returns how to cancel the operation. */
  operate<A>(kind: Kind, begin: (end: End) => () => void): OperationPromise<A> {
    const operation = OperationPromise.make<A>()
    const cutOff = (): void => this.cutOff(operation)
    const end: End = (exit) => {
      if (this.isOver || !this.open.has(operation)) return
      if (Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)) return this.end(exit as Exit.Exit<never>)
      if (Exit.isFailure(exit) && this.stopsAt(exit.cause, operation)) return
      this.onSettled(operation, exit)
      if (Exit.isSuccess(exit)) operation.succeed(exit.value as A)
      else operation.fail(Cause.squash(exit.cause))
    }
    if (!this.mayOperate(operation)) {
      cutOff()
      return operation
    }
    this.operations++
    this.open.add(operation)
    operation.kind = kind
    this.onBegin(operation)
    operation.cancel = cutOff
    try {
      const cancel = this.apart(() => begin(end))
      const cancelAndCutOff = (): void => (cancel(), cutOff())
      if (!operation.isSettled) operation.cancel = cancelAndCutOff
    } catch (error) {
      end(Exit.die(error))
    }
    return operation
  }

  /** Waits for the operations that must not be cut off, and for those that follow them at once. */
  complete(): Promise<void> {
    return this.follow((operation) => {
      if (operation.kind === "work" && operation.isAwaited) return undefined
      return operation.isHandled ? Promise.allSettled([operation]) : operation
    })
  }

  close(): void {
    this.isOver = true
    for (const { cancel, isSettled } of this.open) if (!isSettled) cancel!()
    this.controller?.abort()
  }

  /** A shared queue keeps the context of the handler that has first used it. Only the stack shows whose job has failed. */
  onUnhandled(error: unknown, _promise: Promise<unknown>): void {
    const what = this.isOver ? lateRejection : "has not awaited a promise before it was rejected"
    this.warn(`${what}: ${error instanceof Error ? error.stack : shown(error)}`, this.isOver)
  }

  /** A loss is logged for each run, because an operator has to find them all. */
  warn(warning: string, isLoss = false): void {
    const { id, name } = this.owner
    const text = `${name} "${id}" ${warning}`
    const line = isLoss ? Effect.logWarning(text) : Warnings.warn(`${name} ${warning.slice(0, 200)}`, text)
    this.log(line)
  }

  /** A logger is no part of the function. */
  log(line: Effect.Effect<void, never, unknown>): void {
    AsyncContexts.as(AsyncContexts.other, () => this.fork(line, () => {}))
  }

  /** Runs code of dkv that the function has called. */
  protected apart<A>(code: () => A): A {
    return AsyncContexts.as(AsyncContexts.other, code)
  }

  protected mayOperate(_operation?: OperationPromise<unknown>): boolean {
    return !this.isOver
  }

  protected onBegin(_operation: OperationPromise<unknown>): void {}

  /** Whether the function must not get this error. */
  protected stopsAt(_cause: Cause.Cause<unknown>, _operation: OperationPromise<unknown>): boolean {
    return false
  }

  /** The operation gets no result. */
  protected cutOff(operation: OperationPromise<unknown>): void {
    operation.fail(new Error(ended))
  }

  protected onSettled(operation: OperationPromise<unknown>, exit: Exit.Exit<unknown, unknown>): void {
    operation.cancel = undefined
    if (Exit.isSuccess(exit) || operation.isHandled) this.open.delete(operation)
  }

  protected follow(endOf: (operation: OperationPromise<unknown>) => Promise<unknown> | undefined): Promise<void> {
    return this.apart(async () => {
      for (let known = -1; known !== this.operations;) {
        known = this.operations
        for (const operation of this.open) if (operation.kind !== "wait") await endOf(operation)
        await new Promise<void>((next) => nextTick(next))
      }
    })
  }

  protected end(exit: Exit.Exit<unknown, Failure>): void {
    if (this.isOver) return
    this.close()
    this.apart(() => this.onEnd(exit))
  }
}

const lateRejection =
  "has ended, and has not awaited a rejected promise, or has started the queue or timer in which other code left it"

const ended = "this handler or step has ended, so it can change nothing: await its work before it returns"
