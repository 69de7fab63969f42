/**
 * Patches `Promise`, so that the promises of a run can detect a lost race.
 *
 * JavaScript does not tell a promise that it has lost (ECMAScript 2025, "PerformPromiseRace"). So `Promise.race` and its three siblings
 * get a wrapper. The promises of a run `join` the race that reads their `then`. A race without such a member stays as it is.
 *
 * The order in which branches go on numbers their steps. So nothing here may add a tick to a promise.
 */
import { ConsumerCount } from "./ConsumerCount.ts"
import { Predicate } from "effect"
import { quietly } from "./LostEvents.ts"

/** Gives a race its own kind of promise. */
export type Wrap = <A>(result: Promise<A>, consumers: ConsumerCount) => Promise<A>

/** The race that is being set up. Mutable. */
let race: { members: Set<ConsumerCount> | undefined; wrap: Wrap | undefined } | undefined
let isObserving = false

/** Returns false if no race is being set up. */
export const join = (consumers: ConsumerCount, wrap?: Wrap): boolean => {
  if (race === undefined) return false
  ;(race.members ??= new Set()).add(consumers)
  race.wrap ??= wrap
  return true
}

/** The body whose turn is open. */
export interface Observer {
  /** Returns the members that a race is to get. */
  readonly beforeRace: (members: ReadonlyArray<unknown>) => ReadonlyArray<unknown>
  readonly onRace: (
    members: ReadonlyArray<unknown>,
    result: Promise<unknown>,
    hasWinner: boolean,
    callee: Function
  ) => void
}

/** The wrappers act only if there is an observer. Only the first call counts. */
export const observe = (observerOf: () => Observer | undefined): void => {
  if (isObserving) return
  isObserving = true
  for (const name of ["race", "any", "all", "allSettled"] as const) {
    const hasWinner = name === "race" || name === "any"
    const original: Function = Promise[name]
    const wrapper = function(this: unknown, given: unknown): Promise<unknown> {
      const observer = observerOf()
      if (observer === undefined || typeof given !== "object" || given === null || !(Symbol.iterator in given)) {
        return original.call(this, given)
      }
      // An iterator may make its members only now, as in `race(waits.values().map((wait) => wait.then(parse)))`.
      const all = [...given as Iterable<unknown>]
      const members = hasWinner ? observer.beforeRace(all) : all
      return setUp(() => {
        const result = hasWinner ? quietly(() => original.call(this, members)) : original.call(this, members)
        if (name !== "allSettled") observer.onRace(members, result, hasWinner, wrapper)
        return result
      }, hasWinner)
    }
    Object.defineProperty(Promise, name, { value: Object.defineProperty(wrapper, "name", { value: name }) })
  }
}

/** The consumers of a promise that comes from a run. */
export const consumersOf = (promise: unknown): ConsumerCount | undefined =>
  Predicate.hasProperty(promise, "consumers") && promise.consumers instanceof ConsumerCount
    ? promise.consumers
    : consumerCounts.get(promise as object)

/** A race may lose too, as in `until: Promise.race([run.wait(Stop), run.sleep(…)])`. Its members then lose with it. */
const setUp = (begin: () => Promise<unknown>, hasWinner: boolean): Promise<unknown> => {
  const outer = race
  const own: typeof race = race = { members: undefined, wrap: undefined }
  let result: Promise<unknown>
  try {
    result = begin()
  } finally {
    race = outer
  }
  if (own.members === undefined) return result
  const members = [...own.members]
  // A member that has its result already is wanted only if it turns out to win.
  const consumers = new ConsumerCount(hasWinner ? members.filter(({ isSettled }) => !isSettled) : members, true)
  // The function cannot tell two members with the same outcome apart, so the first one counts.
  const winners = (outcome: unknown): ReadonlyArray<ConsumerCount> =>
    members.filter((one) => Object.is(one.outcome, outcome)).slice(0, 1)
  const echo = result.then(
    (value) => consumers.settle(value, hasWinner ? winners(value) : members.filter(({ isSettled }) => isSettled)),
    (error) => {
      if (!hasWinner) consumers.leaveSources()
      consumers.settle(error, winners(error))
      throw error
    }
  )
  echoes.set(result, echo)
  if (own.wrap !== undefined) onHandled(result)
  return (own.wrap ?? follow)(result, consumers)
}

/** A race counts as handled because `setUp` listens to it. So its echo is rejected in its place, until other code handles the race. */
const echoes = new WeakMap<object, Promise<void>>()

const onHandled = (promise: object): void => {
  void echoes.get(promise)?.catch(() => {})
  echoes.delete(promise)
}

const consumerCounts = new WeakMap<object, ConsumerCount>()

/** Lets a native promise note its users. */
export const follow: Wrap = (promise, consumers) => {
  consumerCounts.set(promise, consumers)
  return Object.setPrototypeOf(promise, followed)
}

/** Notes a call of `then` outside of a race, which has returned `next`. A callback for errors alone has no use for the value. */
export const onThen = <A>(consumers: ConsumerCount, onValue: unknown, next: Promise<A>): Promise<A> =>
  follow(next, new ConsumerCount([consumers], typeof onValue === "function"))

type Callback = ((outcome: unknown) => unknown) | null | undefined

/** `then` and `finally` read the constructor too. */
let isInThen = false

/** An `await` reads only `constructor`. Such fields on a promise itself would make V8 slow down all promises. */
const followed: object = Object.create(Promise.prototype, {
  constructor: {
    get(this: object): Function {
      onHandled(this)
      const consumers = consumerCounts.get(this)
      if (consumers !== undefined && !isInThen && !join(consumers)) consumers.add()
      return Promise
    }
  },
  finally: {
    value(this: Promise<unknown>, onEnd?: () => void): Promise<unknown> {
      isInThen = true
      return Promise.prototype.finally.call(this, onEnd)
    }
  },
  // oxlint-disable-next-line no-thenable
  then: {
    get(this: Promise<unknown>): Promise<unknown>["then"] {
      const consumers = consumerCounts.get(this)
      const isMember = consumers !== undefined && join(consumers)
      const noting = (callback: Callback): Callback =>
        isMember && typeof callback === "function" ? (outcome) => callback(consumers.outcome = outcome) : callback
      return (onValue, onError) => {
        isInThen = true
        const next = Promise.prototype.then.call(this, noting(onValue), noting(onError)) as Promise<never>
        isInThen = false
        return isMember || consumers === undefined ? next : onThen(consumers, onValue, next)
      }
    }
  }
})
