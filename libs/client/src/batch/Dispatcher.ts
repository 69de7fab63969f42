/**
 * Keeps one connection to one of the endpoints as long as there are calls. Changes to the next endpoint when the member
 * fails, asks its clients to leave, or does not answer. The old connection stays open until all its calls have replies.
 *
 * It also checks the deadlines of the calls, and runs `LeaderSearch` and `SessionOpening`.
 */
import { Signal } from "@dkv/protocol"
import { Cause, Deferred, Effect, Exit } from "effect"
import type { Scope } from "effect"
import type { AdminCalls } from "../admin/AdminCalls.ts"
import { ClientError } from "../ClientError.ts"
import * as Backoff from "../connection/Backoff.ts"
import type { Greeter } from "../connection/Greeter.ts"
import { until } from "../connection/Until.ts"
import * as Limits from "../Limits.ts"
import { BatchConnections } from "./BatchConnections.ts"
import { Calls } from "./Calls.ts"
import * as LeaderSearch from "./LeaderSearch.ts"
import * as SessionOpening from "./SessionOpening.ts"

export interface Needs {
  readonly greeter: Greeter
  readonly admin: AdminCalls
  readonly nowUnsafe: () => number
  readonly withSession: boolean
}

export interface Dispatcher {
  readonly calls: Calls
  /** The endpoint in use, or to be tried next. */
  readonly endpoint: () => string
}

export const make = Effect.fnUntraced(function*(
  endpoints: ReadonlyArray<string>,
  { admin, greeter, nowUnsafe, withSession }: Needs
): Effect.fn.Return<Dispatcher, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const calls = new Calls(nowUnsafe, { withSession, hasOthers: endpoints.length > 1 })
  const connections = new BatchConnections(endpoints, { calls, greeter, nowUnsafe, scope })
  const leaderWanted = new Signal()

  const sweep = Effect.suspend(() =>
    calls.size === 0 && !connections.isWaiting
      ? calls.started.wait
      : Effect.map(Effect.sleep(Limits.sweepMillis), () => {
        const now = nowUnsafe()
        connections.check(now)
        calls.sweep(now, connections.callsOut())
        if (LeaderSearch.isWanted(connections)) leaderWanted.raise()
      })
  )

  // runs after the fibers below and their connections have ended
  yield* Effect.addFinalizer((exit) =>
    Effect.sync(() => {
      for (const batch of connections.callsOut()) calls.lost(batch, "the client was closed", nowUnsafe())
      const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
      calls.close(error instanceof ClientError ? error.message : undefined)
    })
  )
  yield* Effect.forkScoped(Effect.forever(failover(calls, connections, greeter)))
  yield* Effect.forkScoped(LeaderSearch.run(connections, greeter, leaderWanted))
  yield* Effect.forkScoped(SessionOpening.run(calls, connections, { admin, greeter }))
  yield* Effect.forkScoped(Effect.forever(sweep))

  return { calls, endpoint: () => endpoints[connections.position]! }
})

/**
 * Each run of the result waits for calls, serves them at one endpoint until that fails, and moves to the next endpoint.
 */
const failover = (calls: Calls, connections: BatchConnections, greeter: Greeter): Effect.Effect<void> => {
  const { endpoints } = connections
  /** Failed connections in a row, and those of them that the member refused as incompatible. */
  let failures = 0
  let refusals = 0
  return Effect.gen(function*() {
    connections.route()
    yield* until(() => calls.hasQueued(connections.homeLanes), connections.queued)
    yield* until(() => connections.hasRoom, connections.ended)
    connections.home = yield* connections.open(endpoints[connections.position]!, (error, why) => {
      refusals = error?.reason === "Incompatible" ? refusals + 1 : 0
      // All members have the same users.
      const isDenied = greeter.hasLogin && error?.detail === "Untrusted"
      if (error !== undefined && (isDenied || refusals >= endpoints.length)) {
        const { detail, reason } = error
        calls.failQueued(new ClientError({ reason, message: why, ...detail !== undefined && { detail } }))
      } else calls.unreachable(why)
    })
    yield* Deferred.await(connections.home.left)
    failures = connections.home.hasAnswered ? 0 : failures + 1
    connections.home = undefined
    connections.position = (connections.position + 1) % endpoints.length
    yield* Backoff.exponential(Math.floor(failures / endpoints.length))
  })
}
