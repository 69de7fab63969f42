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
import { at, ClientError } from "../ClientError.ts"
import type { EndpointHealth } from "../connection/EndpointHealth.ts"
import { Failover } from "../connection/Failover.ts"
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

export const make = Effect.fnUntraced(function*(
  health: EndpointHealth,
  { admin, greeter, nowUnsafe, withSession }: Needs
): Effect.fn.Return<Calls, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const calls = new Calls(nowUnsafe, { withSession, hasOthers: health.order.length > 1 })
  const connections = new BatchConnections(health, { calls, greeter, nowUnsafe, scope })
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
  yield* Effect.forkScoped(serve(calls, connections, greeter))
  yield* Effect.forkScoped(LeaderSearch.run(connections, greeter, leaderWanted))
  yield* Effect.forkScoped(SessionOpening.run(calls, health, { admin, greeter }))
  yield* Effect.forkScoped(Effect.forever(sweep))

  return calls
})

/** Waits for calls, serves them at one endpoint until that fails, and moves to the next endpoint. */
const serve = Effect.fnUntraced(
  function*(calls: Calls, connections: BatchConnections, greeter: Greeter): Effect.fn.Return<never> {
    const failover = new Failover(connections.health)
    while (true) {
      connections.route()
      yield* until(() => calls.hasQueued(connections.homeLanes), connections.queued)
      yield* until(() => connections.hasRoom, connections.ended)
      const endpoint = failover.next
      connections.home = yield* connections.open(endpoint, (error, why) => {
        const isRefused = failover.isRefusedByAll(endpoint, error)
        if (error !== undefined && (isRefused || greeter.isDenied(error))) calls.failQueued(at(endpoint, error))
        else calls.unreachable({ message: why, reason: error?.detail })
      })
      yield* Deferred.await(connections.home.left)
      if (connections.home.hasAnswered) failover.reset()
      connections.home = undefined
      yield* failover.failed(endpoint)
    }
  }
)
