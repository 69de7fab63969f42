/**
 * A client that keeps writing through a follower gets a second connection, to the leader, if that is among the
 * endpoints. This saves its writes a hop. Its reads stay on the home connection, so that the reads of many clients are
 * spread over the members.
 */
import type { Signal } from "@dkv/protocol"
import { Deferred, Effect } from "effect"
import * as Backoff from "../connection/Backoff.ts"
import type { Greeter } from "../connection/Greeter.ts"
import { until } from "../connection/Until.ts"
import * as Limits from "../Limits.ts"
import type { BatchConnections } from "./BatchConnections.ts"
import type { BatchSession } from "./BatchSession.ts"

/** Whether the client should look for the leader now. */
export const isWanted = ({ health, home, leader }: BatchConnections): boolean =>
  health.order.length > 1 && leader === undefined && home !== undefined && home.leadershipReports > 0 &&
  !home.isLeading && home.detours >= Limits.detoursMax

/** Keeps a connection to the leader while one is wanted. Raise `wanted` when `isWanted` has become true. */
export const run = Effect.fnUntraced(function*(
  connections: BatchConnections,
  greeter: Greeter,
  wanted: Signal
): Effect.fn.Return<never> {
  let attempts = 0
  while (true) {
    yield* until(() => isWanted(connections), wanted)
    const found = yield* find(connections, greeter)
    if (found !== undefined) {
      attempts = 0
      connections.leader = found
      connections.route()
      yield* Deferred.await(found.left)
      if (connections.leader === found) connections.leader = undefined
      connections.route()
    }
    if (connections.home !== undefined) connections.home.detours = 0
    const hasNews = yield* Effect.raceFirst(
      Effect.as(Backoff.exponential(attempts++, Limits.searchMaxMillis), false),
      Effect.as(connections.leaderChanged.wait, true)
    )
    if (hasNews) attempts = 0
  }
})

/** Connects to the other endpoints one by one. */
const find = Effect.fnUntraced(function*(
  connections: BatchConnections,
  greeter: Greeter
): Effect.fn.Return<BatchSession | undefined> {
  const { health, home } = connections
  for (const endpoint of health.without(home?.endpoint)) {
    if (!connections.hasRoom || !isWanted(connections)) break
    const session = yield* connections.open(endpoint, (error) => error && health.failed(endpoint))
    yield* Effect.timeoutOption(Deferred.await(session.reported), greeter.connectMillis)
    if (session.isLeading && !session.hasLeft && isWanted(connections)) return session
    session.leave()
  }
  return undefined
})
