/** Runs an async function as an effect, and its operations as fibers that end with it. */
// @effect-diagnostics asyncFunction:off
import { Cause, Effect, Exit, type Fiber, Scheduler } from "effect"
import { Fibers } from "../workflows/replay/Fibers.ts"
import { Failure } from "./Failure.ts"

/** When the function returns, a `message` is always completed, `work` is if the function has not awaited it, and a `wait` never is. */
export type Kind = "message" | "work" | "wait"

export type Perform = <A>(effect: Effect.Effect<A, unknown, unknown>, kind?: Kind) => Promise<A>

export interface Bridge {
  readonly perform: Perform
  /** Aborted when the function is interrupted, or has ended. */
  readonly signal: () => AbortSignal
  /** Waits for the operations that must not be cut off. */
  readonly complete: () => Promise<void>
  /** Ends the function with a defect. */
  readonly die: (error: Error) => void
}

/** Mutable. `await` calls `then` only on a subclass of `Promise`. */
class Operation<A> extends Promise<A> {
  static override readonly [Symbol.species] = Promise
  isAwaited = false
  isHandled = false
  onAwait: (() => void) | undefined

  // oxlint-disable-next-line no-thenable
  override then: Promise<A>["then"] = (onValue, onError) => {
    this.isHandled = true
    this.isAwaited ||= typeof onValue === "function"
    this.onAwait?.()
    return super.then(onValue, onError)
  }
}

const ended = (): Error =>
  new Error("this handler or step has ended, so it can change nothing: await its work before it returns")

/** @param onLateAwait is called when code awaits a promise that will stay pending. */
export const run = <A>(
  code: (bridge: Bridge) => A | PromiseLike<A>,
  onLateAwait?: () => void
): Effect.Effect<A, Failure> =>
  Effect.withFiber((parent) => Effect.callback<A, Failure>((resume) => {
    const [scheduler, fork] = [parent.getRef(Scheduler.Scheduler), Effect.runForkWith(parent.context)]
    const body = scheduler instanceof Fibers ? scheduler : undefined
    /** Those that run, and those whose error the function has not seen. */
    const open = new Map<Operation<unknown>, { readonly kind: Kind; readonly fiber: Fiber.Fiber<unknown, unknown> }>()
    const controller = new AbortController()
    let [isOver, hasSignal] = [false, false]

    const close = (): void => {
      isOver = true
      for (const { fiber } of open.values()) fiber.interruptUnsafe()
      if (hasSignal) controller.abort()
    }
    const end = (result: Effect.Effect<A, Failure>): void => {
      if (isOver) return
      close()
      resume(result)
    }
    const perform: Perform = <B>(effect: Effect.Effect<B, unknown, unknown>, kind: Kind = "work") => {
      const { promise, reject, resolve } = Operation.withResolvers<B>()
      const operation = promise as Operation<B>
      // The end of the function reports an error that it has not awaited.
      void Promise.prototype.then.call(operation, undefined, () => {})
      // A body that leaves the memory must not run its `catch` and `finally`, so its promises stay pending.
      const cutOff = (): void => body === undefined ? reject(ended()) : void (operation.onAwait = onLateAwait)
      if (isOver) {
        cutOff()
        return operation
      }
      const fiber = fork(effect as Effect.Effect<B>)
      open.set(operation, { kind, fiber })
      fiber.addObserver((exit) => {
        if (Exit.isFailure(exit) && Cause.hasInterruptsOnly(exit.cause)) end(Effect.failCause(exit.cause))
        if (isOver) return cutOff()
        body?.expectPromise()
        if (Exit.isSuccess(exit) || operation.isHandled) open.delete(operation)
        if (Exit.isSuccess(exit)) resolve(exit.value)
        else reject(Cause.squash(exit.cause))
      })
      return operation
    }
    const signal = (): AbortSignal => {
      hasSignal = true
      if (isOver) controller.abort()
      return controller.signal
    }
    const complete = async (): Promise<void> => {
      for (const [operation, { kind }] of open) {
        if (kind === "wait" || (kind === "work" && operation.isAwaited)) continue
        await (operation.isHandled ? Promise.allSettled([operation]) : operation)
      }
    }
    const whole = async (): Promise<A> => {
      const result = await code({ perform, signal, complete, die: (error) => end(Effect.die(error)) })
      await complete()
      return result
    }
    body?.expectPromise()
    whole().then(
      (result) => end(Effect.succeed(result)),
      (error: unknown) => end(error instanceof Failure ? Effect.fail(error) : Effect.die(error))
    )
    return Effect.sync(close)
  }))
