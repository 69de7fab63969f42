/**
 * The promise of one operation. It notes how the function uses it, because nothing else shows that.
 *
 * `await` and `Promise.race` read the `constructor` of a promise. If that is `Promise`, the race then calls `then` with the same
 * function for all its members, and `Promise.all` with the same function for their errors.
 *
 * Source: ECMAScript 2025, sections "PromiseResolve", "PerformPromiseRace" and "PerformPromiseAll".
 */
import { ConsumerCount } from "./races/ConsumerCount.ts"
import * as PromisePatches from "./races/PromisePatches.ts"
import type { Trail } from "./races/Trail.ts"
import * as CallSites from "@dkv/shards/base/CallSites"

/** When the function returns, a `message` is always completed, `work` is if the function has not awaited it, and a `wait` never is. */
export type Kind = "message" | "work" | "wait"

/** The operations that have got the same function. */
const groups = new WeakMap<object, Array<OperationPromise<unknown>>>()

const nextTick = Promise.resolve()
let isInThen = false

export class OperationPromise<A> extends Promise<A> {
  static override readonly [Symbol.species] = Promise
  kind: Kind = "work"
  /** The name of a step. */
  name: string | undefined
  /** What tells its work from other work: the digest of a step, or the workflow of a child. */
  source: string | undefined
  cancel: (() => void) | undefined
  isAwaited = false
  onAwait: (() => void) | undefined
  readonly consumers: ConsumerCount = new ConsumerCount()
  trail: Trail | undefined
  isSettled = false
  /** Whether the function has asked for more at its result. */
  hasEffect = false
  /** Of a wait: where the body has given it a callback that has run, and has returned nothing. */
  flag: CallSites.Place | undefined
  private hasFailed = false
  private isLeft = false
  private handlers = 0
  private readonly result = Promise.withResolvers<unknown>()
  /** Passes the result on to this promise. Undefined once that is done. */
  private forward: (() => void) | undefined
  private hasThen = false
  private hasCallback = false
  private isRead = false
  private joined: Array<Record<"values" | "errors", ReadonlyArray<OperationPromise<unknown>>>> | undefined

  get isHandled(): boolean {
    return this.handlers > 0
  }

  /** Whether code may still wait for it. A race that is over does not, nor does a `Promise.all` that has failed. */
  get isWanted(): boolean {
    const over = this.joined?.filter(({ errors, values }) =>
      errors.some(({ hasFailed }) => hasFailed) || values.some(({ hasFailed, isSettled }) => isSettled && !hasFailed)
    )
    return !this.isSettled && this.handlers > (over?.length ?? 0)
  }

  /** Whether all code that has waited for it has gone on without it. */
  get hasLost(): boolean {
    return this.isLeft || (this.isHandled && !this.isWanted)
  }

  /** The function has ended. That its bridge now waits for it does not make it a winner. */
  leave(): void {
    this.isLeft = this.hasLost
  }

  /** Whether it has lost, alone or with its `Promise.all`, and no code has got its result. */
  get isIgnored(): boolean {
    return this.consumers.isAbandoned && !this.hasCallback
  }

  /** Whether a `Promise.all` has failed beside it, and no other code has got its result. */
  get isLeftByAll(): boolean {
    const { consumers, handlers, trail } = this
    return (consumers.isLeftByAll && consumers.isAbandoned) || (trail?.isLeft === true && handlers === 1)
  }

  /** Whether no code has wanted its result. The callback of a `then` that has lost still runs, and may have begun work. */
  get isUnread(): boolean {
    return !this.consumers.isTaken && !(this.hasEffect && this.hasCallback)
  }

  /**
   * The order in which branches go on numbers their steps, so released journals depend on it. There, an `await` has wrapped the
   * operation in a further promise. This object stands for that wrapper, and `result` for the operation.
   */
  override get ["constructor"](): Function {
    if (isInThen) return Promise
    this.use(true)
    if (!PromisePatches.join(this.consumers)) this.consumers.add()
    if (this.isSettled || this.hasThen) return OperationPromise
    this.isRead = true
    void nextTick.then(() => {
      this.isRead = false
      this.forward?.()
      this.forward = undefined
    })
    return Promise
  }

  /** A race calls it at once after its read of `constructor`. An async function that returns the operation calls it a tick later. */
  private readThen(): Promise<A>["then"] {
    const mayBeRace = this.isRead && !this.hasThen
    const isMember = PromisePatches.join(this.consumers)
    this.hasThen = true
    return (onValue, onError) => {
      if (!mayBeRace || !this.isRead || !isNative(onValue) || !isNative(onError)) {
        const isCallback = typeof onValue === "function" && !isNative(onValue)
        this.hasCallback ||= isCallback
        this.use(typeof onValue === "function")
        const next = (this.result.promise as Promise<A>).then(
          isCallback && !isMember ? this.noting(onValue) : onValue,
          onError
        )
        return isMember ? next : PromisePatches.onThen(this.consumers, onValue, next)
      }
      this.hasThen = this.isRead = false
      ;(this.joined ??= []).push({ values: this.join(onValue), errors: this.join(onError) })
      isInThen = true
      const next = Promise.prototype.then.call(this, onValue, onError)
      isInThen = false
      return next as never
    }
  }

  static {
    // oxlint-disable-next-line no-thenable
    void Object.defineProperty(this.prototype, "then", { get: this.prototype.readThen })
  }

  override finally(onEnd?: (() => void) | null): Promise<A> {
    this.hasThen = true
    this.use(true)
    return PromisePatches.follow(
      this.result.promise.finally(onEnd) as Promise<A>,
      new ConsumerCount([this.consumers], true)
    )
  }

  static make<A>(): OperationPromise<A> {
    const { promise, reject, resolve } = OperationPromise.withResolvers<unknown>()
    const operation = promise as OperationPromise<A>
    const forward = (): void => void operation.result.promise.then(resolve, reject)
    operation.forward = forward
    return operation
  }

  succeed(value: A): void {
    this.settle(value)
    this.result.resolve(value)
  }

  /** The end of the function reports an error that it has not awaited. */
  fail(error: unknown): void {
    this.settle(error)
    this.hasFailed = true
    this.result.promise.catch(() => {})
    this.result.reject(error)
  }

  private noting<V, B>(callback: (value: V) => B): (value: V) => B {
    if (this.consumers.origin !== "event") return callback
    const place = CallSites.capture()
    return (value) => {
      const returned = callback(value)
      if (returned === undefined || returned instanceof Promise) this.flag = place
      return returned
    }
  }

  private settle(outcome: unknown): void {
    this.isSettled = true
    this.consumers.settle(outcome)
  }

  private use(isAwaited: boolean): void {
    this.handlers++
    this.isAwaited ||= isAwaited
    this.onAwait?.()
  }

  private join(handler: object): ReadonlyArray<OperationPromise<unknown>> {
    const group = groups.get(handler) ?? []
    groups.set(handler, group)
    group.push(this)
    return group
  }
}

const isNative = (handler: unknown): handler is Function =>
  typeof handler === "function" && Function.prototype.toString.call(handler).endsWith("{ [native code] }")
