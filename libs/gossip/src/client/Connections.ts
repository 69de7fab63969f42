/** The members that a client can call. It uses the first one until that fails, then the next. */
import { Deferred, Effect, Latch, Result } from "effect"
import type { Scope } from "effect"
import type { Calls } from "../control/Calls.ts"
import { GossipError, type Reason } from "../GossipError.ts"
import * as Limits from "../Limits.ts"

type Use<A> = (calls: Calls["Service"]) => Effect.Effect<A, GossipError>

export interface Connections {
  /**
   * Adds a connection that is dropped at its first failure. Returns how to release it earlier. `onRelease` runs exactly
   * once, at the latest when the client closes.
   */
  readonly add: (
    calls: Calls["Service"],
    onRelease: (error: GossipError | undefined) => Effect.Effect<void>
  ) => Effect.Effect<{ readonly release: Effect.Effect<void> }>
  /** Tries each member once. */
  readonly call: <A>(use: Use<A>) => Effect.Effect<A, GossipError>
  /** The same for a use without a timeout. It fails over when the member stops answering. */
  readonly follow: <A>(use: Use<A>) => Effect.Effect<A, GossipError>
}

interface Connection {
  readonly calls: Calls["Service"]
  readonly onRelease: ((error: GossipError | undefined) => Effect.Effect<void>) | undefined
  /** Ends those who follow it. */
  lost: Deferred.Deferred<never, GossipError>
  followerCount: number
}

/** Another member may do better. If all fail, the first of these reasons is reported. */
const ofMember: ReadonlyArray<Reason> = ["Unknown", "Busy", "Unavailable", "Untrusted", "Unauthenticated"]

const unavailable = (message: string): GossipError => new GossipError({ reason: "Unavailable", message })

const connectionOf = (calls: Calls["Service"], onRelease?: Connection["onRelease"]): Connection => ({
  calls,
  onRelease,
  lost: Deferred.makeUnsafe(),
  followerCount: 0
})

/** The given members stay: after a failure, they come last. */
export const make = Effect.fnUntraced(function*(
  members: ReadonlyArray<Calls["Service"]>
): Effect.fn.Return<Connections, never, Scope.Scope> {
  const connections = new Set(members.map((calls) => connectionOf(calls)))
  const isFollowed = yield* Latch.make()

  const leave = Effect.fnUntraced(function*(connection: Connection, error?: GossipError, isSilent = false) {
    const { lost, onRelease } = connection
    if (!connections.delete(connection)) return
    if (onRelease === undefined) connections.add(connection)
    if (onRelease === undefined && !isSilent) return
    connection.lost = Deferred.makeUnsafe()
    yield* Deferred.fail(lost, unavailable(error?.message ?? "the connection was released"))
    yield* onRelease?.(error) ?? Effect.void
  }, Effect.uninterruptible)

  const tryEach = Effect.fnUntraced(function*<A>(use: (connection: Connection) => Effect.Effect<A, GossipError>) {
    const errors: Array<GossipError> = []
    for (const connection of [...connections]) {
      if (!connections.has(connection)) continue
      const result = yield* Effect.result(use(connection))
      if (Result.isSuccess(result)) return result.success
      const error = result.failure
      errors.push(error)
      if (!ofMember.includes(error.reason)) {
        if (errors.some(({ reason }) => reason === "Unknown")) break
        return yield* error
      }
      if (error.reason !== "Busy") yield* leave(connection, error)
    }
    return yield* new GossipError({
      reason: ofMember.find((reason) => errors.some((error) => error.reason === reason)) ?? "Unavailable",
      message: [...new Set(errors.map(({ message }) => message))].join("; ") || "the client has no connection: add one"
    })
  })

  const probe = Effect.gen(function*() {
    yield* Effect.andThen(isFollowed.await, Effect.sleep(Limits.probeMillis))
    const followed = [...connections].filter(({ followerCount }) => followerCount > 0)
    if (followed.length === 0) isFollowed.closeUnsafe()
    for (const connection of followed) {
      yield* Effect.catch(connection.calls.status, (error) => leave(connection, error, true))
    }
  })
  yield* Effect.addFinalizer(() => Effect.forEach([...connections], (connection) => leave(connection)))
  yield* Effect.forkScoped(Effect.forever(probe))

  return {
    add: (calls, onRelease) =>
      Effect.sync(() => {
        const connection = connectionOf(calls, onRelease)
        connections.add(connection)
        return { release: leave(connection) }
      }),
    call: (use) => tryEach(({ calls }) => use(calls)),
    follow: (use) =>
      tryEach((connection) =>
        Effect.acquireUseRelease(
          Effect.andThen(Effect.sync(() => connection.followerCount++), isFollowed.open),
          () => Effect.raceFirst(use(connection.calls), Deferred.await(connection.lost)),
          () => Effect.sync(() => connection.followerCount--)
        )
      )
  }
})
