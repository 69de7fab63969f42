/** One watch for all subscribers of the same thing. It ends a little after the last of them. */
import { Cause, Effect, Latch, RcMap, Stream } from "effect"
import type { Scope } from "effect"
import type { GossipError } from "../GossipError.ts"
import * as Limits from "../Limits.ts"

export interface Source<A> {
  /** What a new subscriber gets first. It also replaces the backlog of a slow one. */
  readonly present: () => ReadonlyArray<A>
  readonly run: Effect.Effect<never, GossipError>
}

interface Subscriber<A> {
  /** Undefined if it is to get the present state. */
  backlog: Array<A> | undefined
  readonly ready: Latch.Latch
}

/** The streams end when the scope closes. */
export const make = Effect.fnUntraced(function*<Key, A>(
  sourceOf: (key: Key, publish: (item: A) => void) => Source<A>
): Effect.fn.Return<(key: Key) => Stream.Stream<A, GossipError>, never, Scope.Scope> {
  const scope = yield* Effect.scope

  const start = Effect.fnUntraced(function*(key: Key) {
    const subscribers = new Set<Subscriber<A>>()
    let ended: Effect.Effect<never, GossipError | Cause.Done> | undefined
    const { present, run } = sourceOf(key, (item) => {
      for (const subscriber of subscribers) {
        if ((subscriber.backlog?.push(item) ?? 0) > Limits.subscriberBacklogMax) subscriber.backlog = undefined
      }
      wake()
    })
    const wake = (): void => [...subscribers].forEach(({ ready }) => ready.openUnsafe())
    const end = (how: NonNullable<typeof ended>) =>
      Effect.sync(() => {
        ended ??= how
        wake()
      })
    yield* Effect.addFinalizer(() => end(Cause.done()))
    // After a failure, the next subscriber starts a new watch.
    const fail = (cause: Cause.Cause<GossipError>) =>
      Effect.forkIn(Effect.andThen(RcMap.invalidate(watches, key), end(Effect.failCause(cause))), scope)
    yield* Effect.forkScoped(Effect.catchCause(run, fail))

    return Stream.unwrap(Effect.gen(function*() {
      const subscriber: Subscriber<A> = { backlog: [...present()], ready: Latch.makeUnsafe() }
      subscribers.add(subscriber)
      yield* Effect.addFinalizer(() => Effect.sync(() => subscribers.delete(subscriber)))
      return Stream.fromIterableEffectRepeat(Effect.gen(function*() {
        while (subscriber.backlog?.length === 0) {
          subscriber.ready.closeUnsafe()
          yield* ended ?? subscriber.ready.await
        }
        const items = subscriber.backlog ?? present()
        subscriber.backlog = []
        return items
      }))
    }))
  })

  const watches: RcMap.RcMap<Key, Stream.Stream<A, GossipError>> = yield* RcMap.make({
    lookup: start,
    idleTimeToLive: Limits.lingerMillis
  })
  return (key) => Stream.unwrap(RcMap.get(watches, key))
})
