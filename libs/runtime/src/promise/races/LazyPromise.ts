/**
 * A promise whose work goes on only while code wants its result. A wait for an event that repeats needs that:
 *
 *     In `Promise.race([run.wait(Message), answer()])`, `answer` wins. The wait must leave the next message to a later one.
 */
import { ConsumerCount } from "./ConsumerCount.ts"
import * as PromisePatches from "./PromisePatches.ts"

/** Begins the work, and returns how to withdraw it. It may begin again after that. */
export type Engage<A> = (result: PromiseWithResolvers<A>) => () => void

export const make = <A>(engage: Engage<A>): LazyPromise<A> => {
  const result = Promise.withResolvers<A>()
  let withdraw: (() => void) | undefined
  const consumers = new ConsumerCount(
    [],
    false,
    (isWanted) => void (isWanted ? withdraw = engage(result) : withdraw!())
  )
  consumers.origin = "event"
  return new LazyPromise(result.promise, consumers)
}

const wrap: PromisePatches.Wrap = (result, consumers) => new LazyPromise(result, consumers)

export class LazyPromise<A> implements Promise<A> {
  readonly [Symbol.toStringTag] = "Promise"
  /** Whether code has used it in any way. */
  isHandled = false
  private readonly result: Promise<A>
  readonly consumers: ConsumerCount

  constructor(result: Promise<A>, consumers: ConsumerCount) {
    this.result = result
    this.consumers = consumers
  }

  /** A race reads `then` at once, and calls it a tick later. */
  // oxlint-disable-next-line no-thenable
  get then(): Promise<A>["then"] {
    this.isHandled = true

    if (!PromisePatches.join(this.consumers, wrap)) return (onValue, onError) => this.pass(onValue, onError)
    return (onValue, onError) => this.derive(this.result.then(onValue, onError), false)
  }

  catch<B = never>(onError?: ((reason: unknown) => B | PromiseLike<B>) | null): Promise<A | B> {
    return this.then(undefined, onError)
  }

  finally(onEnd?: (() => void) | null): Promise<A> {
    this.isHandled = true

    return this.derive(this.result.finally(onEnd), true)
  }

  /** A callback for errors alone has no use for the value. */
  private pass(onValue: Parameters<Promise<A>["then"]>[0], onError: Parameters<Promise<A>["then"]>[1]): Promise<never> {
    return this.derive(this.result.then(onValue, onError) as Promise<never>, typeof onValue === "function")
  }

  private derive<B>(result: Promise<B>, isWanted: boolean): LazyPromise<B> {
    return new LazyPromise(result, new ConsumerCount([this.consumers], isWanted))
  }
}
