/**
 * Keeps one connection to one of the endpoints as long as there are calls. Changes to the next endpoint when the member
 * fails, asks its clients to leave, or does not answer. The old connection stays open until all its calls have replies.
 *
 * A client that keeps writing through a follower gets a second connection, to the leader, if that is among the
 * endpoints. This saves its writes a hop. Its reads stay on the first connection, so that the reads of many clients are
 * spread over the members.
 */
import { Signal } from "@dkv/protocol"
import { Cause, Deferred, Effect, Exit, Random } from "effect"
import type { Scope } from "effect"
import type { AdminCalls } from "../admin/AdminCalls.ts"
import { BatchSession } from "./BatchSession.ts"
import type { Call } from "./Call.ts"
import { lanes } from "./Call.ts"
import { Calls } from "./Calls.ts"
import { ClientError } from "../ClientError.ts"
import type { Greeter } from "../connection/Greeter.ts"
import * as Limits from "../Limits.ts"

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

const writes = ["write"] as const
const reads = ["linearizable", "bounded", "stale"] as const

export const make = Effect.fnUntraced(function*(
  endpoints: ReadonlyArray<string>,
  { admin, greeter, nowUnsafe, withSession }: Needs
): Effect.fn.Return<Dispatcher, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const calls = new Calls(nowUnsafe, { withSession, hasOthers: endpoints.length > 1 })
  const sessions = new Set<BatchSession>()
  const queued = new Signal()
  const ended = new Signal()
  const leaderWanted = new Signal()
  const leaderChanged = new Signal()
  /** The connection in use, and the one to the leader, which takes the writes while there is one. */
  let home: BatchSession | undefined
  let leader: BatchSession | undefined
  let position = 0
  /** Failed connections in a row, and those of them that the member refused as incompatible. */
  let failures = 0
  let refusals = 0

  const homeLanes = () => leader === undefined ? lanes : reads

  /** Assigns each lane to a connection. */
  const route = (): void => {
    if (home?.isReady === true) home.serve(homeLanes())
    else {
      for (const lane of homeLanes()) calls.filled[lane] = queued
      queued.raise()
    }
    leader?.serve(writes)
  }

  const changed = (session: BatchSession): void => {
    const isNews = session === home && (home.isLeading || home.leadershipReports > 1)
    if (isNews) leaderChanged.raise()
    if (leader !== undefined && (isNews || (session === leader && !leader.isLeading))) {
      leader.leave()
      leader = undefined
    }
    route()
  }

  /** Opens a connection, which serves nothing before `route`. `onEnd` gets the error that ended it. */
  const open = (endpoint: string, onEnd: (error: ClientError | undefined, why: string) => void) => {
    const session = new BatchSession(endpoint, calls, nowUnsafe, changed)
    sessions.add(session)
    const end = (error: ClientError | undefined): void => {
      const why = `${endpoint}: ${error?.message ?? "the member asked its clients to leave"}`
      sessions.delete(session)
      for (const batch of session.callsOut()) calls.lost(batch, why, nowUnsafe())
      onEnd(error, why)
      session.leave()
      ended.raise()
    }
    const serve = Effect.flatMap(greeter.open(endpoint, "batch"), session.run).pipe(
      Effect.scoped,
      // A defect ends this connection, and the next one serves the calls.
      Effect.catchDefect((defect) =>
        Effect.fail(new ClientError({ reason: "Unavailable", message: `the connection broke: ${String(defect)}` }))
      ),
      Effect.match({ onFailure: end, onSuccess: () => end(undefined) })
    )
    return Effect.as(Effect.forkIn(serve, scope), session)
  }

  const until = (condition: () => boolean, signal: Signal): Effect.Effect<void> =>
    Effect.suspend(() => condition() ? Effect.void : Effect.andThen(signal.wait, until(condition, signal)))

  const backoff = Effect.fnUntraced(function*(doublings: number, maxMillis: number) {
    const waitMillis = Math.min(Limits.backoffMinMillis * 2 ** doublings, maxMillis)
    yield* Effect.sleep(Math.ceil(waitMillis * (0.5 + 0.5 * (yield* Random.next))))
  })

  const next = Effect.gen(function*() {
    route()
    yield* until(() => calls.hasQueued(homeLanes()), queued)
    yield* until(() => sessions.size < Limits.connectionsMax, ended)
    home = yield* open(endpoints[position]!, (error, why) => {
      refusals = error?.reason === "Incompatible" ? refusals + 1 : 0
      // All members have the same users.
      const isDenied = greeter.hasLogin && error?.detail === "Untrusted"
      if (error !== undefined && (isDenied || refusals >= endpoints.length)) {
        const { detail, reason } = error
        calls.failQueued(new ClientError({ reason, message: why, ...detail !== undefined && { detail } }))
      } else calls.unreachable(why)
    })
    yield* Deferred.await(home.left)
    failures = home.hasAnswered ? 0 : failures + 1
    home = undefined
    position = (position + 1) % endpoints.length
    yield* backoff(Math.floor(failures / endpoints.length), Limits.backoffMaxMillis)
  })

  const wantsLeader = () =>
    endpoints.length > 1 && leader === undefined && home !== undefined && home.leadershipReports > 0 &&
    !home.isLeading &&
    home.detours >= Limits.detoursMax

  /** Connects to the other endpoints one by one. */
  const findLeader = Effect.gen(function*() {
    for (
      let offset = 1;
      offset < endpoints.length && sessions.size < Limits.connectionsMax && wantsLeader();
      offset++
    ) {
      const session = yield* open(endpoints[(position + offset) % endpoints.length]!, () => {})
      yield* Effect.timeoutOption(Deferred.await(session.reported), greeter.connectMillis)
      if (session.isLeading && !session.hasLeft && wantsLeader()) return session
      session.leave()
    }
    return undefined
  })

  const follow = Effect.gen(function*() {
    let attempts = 0
    while (true) {
      yield* until(wantsLeader, leaderWanted)
      const found = yield* findLeader
      if (found !== undefined) {
        attempts = 0
        leader = found
        route()
        yield* Deferred.await(found.left)
        if (leader === found) leader = undefined
        route()
      }
      if (home !== undefined) home.detours = 0
      const hasNews = yield* Effect.raceFirst(
        Effect.as(backoff(attempts++, Limits.searchMaxMillis), false),
        Effect.as(leaderChanged.wait, true)
      )
      if (hasNews) attempts = 0
    }
  })

  const openSession = Effect.gen(function*() {
    let attempts = 0
    let at = 0
    while (true) {
      yield* until(() => calls.needsSession, calls.sessionWanted)
      at = attempts === 0 ? position : (at + 1) % endpoints.length
      const opened = yield* Effect.result(admin.call([endpoints[at]!], {
        // if a session opens and the reply is lost, the session does no harm
        kind: "question",
        timeoutMillis: Limits.attemptMillis + (greeter.hasLogin ? Limits.loginMillis : 0),
        // Most clients make no other admin call, and should not take a second place at the port.
        keepMillis: 0,
        isOnce: true,
        use: (client, timeoutMillis) => client.SessionOpen({ timeoutMillis })
      }))
      if (opened._tag === "Success") {
        attempts = 0
        const { index, term } = opened.success
        calls.sessionOpened({ index, term })
      } else {
        const { detail, message } = opened.failure
        if (detail === "PermissionDenied" || (detail === "Untrusted" && greeter.hasLogin)) {
          calls.failQueued(opened.failure)
        } else calls.unreachable(message)
        yield* backoff(Math.floor(attempts++ / endpoints.length), Limits.backoffMaxMillis)
      }
    }
  })

  const callsOut = function*(): Iterable<ReadonlyArray<Call>> {
    for (const session of sessions) yield* session.callsOut()
  }
  const isWaiting = () => {
    for (const session of sessions) if (session.isWaiting) return true
    return false
  }
  const sweep = Effect.suspend(() =>
    calls.size === 0 && !isWaiting()
      ? calls.started.wait
      : Effect.map(Effect.sleep(Limits.sweepMillis), () => {
        const now = nowUnsafe()
        const mayLeave = endpoints.length > 1 && sessions.size < Limits.connectionsMax
        for (const session of sessions) session.check(now, mayLeave)
        calls.sweep(now, callsOut())
        if (wantsLeader()) leaderWanted.raise()
      })
  )

  // runs after the fibers below and their connections have ended
  yield* Effect.addFinalizer((exit) =>
    Effect.sync(() => {
      for (const batch of callsOut()) calls.lost(batch, "the client was closed", nowUnsafe())
      const error = Exit.isFailure(exit) ? Cause.squash(exit.cause) : undefined
      calls.close(error instanceof ClientError ? error.message : undefined)
    })
  )
  yield* Effect.forkScoped(Effect.forever(next))
  yield* Effect.forkScoped(follow)
  yield* Effect.forkScoped(openSession)
  yield* Effect.forkScoped(Effect.forever(sweep))

  return { calls, endpoint: () => endpoints[position]! }
})
