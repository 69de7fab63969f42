/**
 * The open connections for batches of calls, and which lanes each of them serves. The home connection serves all lanes,
 * except that a connection to the leader takes the writes. Mutable, owned by `Dispatcher`.
 */
import { Signal } from "@dkv/protocol"
import { Effect } from "effect"
import type { Scope } from "effect"
import { ClientError } from "../ClientError.ts"
import type { EndpointHealth } from "../connection/EndpointHealth.ts"
import type { Greeter } from "../connection/Greeter.ts"
import * as Limits from "../Limits.ts"
import { BatchSession } from "./BatchSession.ts"
import { type Call, type Lane, lanes } from "./Call.ts"
import type { Calls } from "./Calls.ts"

const writes = ["write"] as const
const reads = ["linearizable", "bounded", "stale"] as const

export interface Needs {
  readonly calls: Calls
  readonly greeter: Greeter
  readonly nowUnsafe: () => number
  /** The connections end with it. */
  readonly scope: Scope.Scope
}

export class BatchConnections {
  readonly health: EndpointHealth
  home: BatchSession | undefined
  leader: BatchSession | undefined
  /** Raised when a call is queued while the home connection is not ready. */
  readonly queued = new Signal()
  /** Raised when a connection has ended. */
  readonly ended = new Signal()
  /** Raised when the home connection reports a change of the leader. */
  readonly leaderChanged = new Signal()

  private readonly needs: Needs
  private readonly sessions = new Set<BatchSession>()

  constructor(health: EndpointHealth, needs: Needs) {
    this.health = health
    this.needs = needs
  }

  get homeLanes(): ReadonlyArray<Lane> {
    return this.leader === undefined ? lanes : reads
  }

  /** Whether another connection may be opened. */
  get hasRoom(): boolean {
    return this.sessions.size < Limits.connectionsMax
  }

  /** Whether batches wait for an answer. */
  get isWaiting(): boolean {
    for (const session of this.sessions) if (session.isWaiting) return true
    return false
  }

  /** The batches that were sent and have no reply yet. */
  *callsOut(): Iterable<ReadonlyArray<Call>> {
    for (const session of this.sessions) yield* session.callsOut()
  }

  /** Lets each connection check whether its member still answers. */
  check(now: number): void {
    const mayLeave = this.health.order.length > 1 && this.hasRoom
    for (const session of this.sessions) session.check(now, mayLeave)
  }

  /** Assigns each lane to a connection. */
  route(): void {
    if (this.home?.isReady === true) this.home.serve(this.homeLanes)
    else {
      for (const lane of this.homeLanes) this.needs.calls.filled[lane] = this.queued
      this.queued.raise()
    }
    this.leader?.serve(writes)
  }

  /** Opens a connection, which serves nothing before `route`. `onEnd` gets the error that ended it. */
  open(endpoint: string, onEnd: (error: ClientError | undefined, why: string) => void): Effect.Effect<BatchSession> {
    const { calls, greeter, nowUnsafe, scope } = this.needs
    const session = new BatchSession(endpoint, calls, nowUnsafe, this.changed)
    this.sessions.add(session)
    const end = (error: ClientError | undefined): void => {
      const why = `${endpoint}: ${error?.message ?? "the member asked its clients to leave"}`
      this.sessions.delete(session)
      for (const batch of session.callsOut()) calls.lost(batch, why, nowUnsafe())
      onEnd(error, why)
      session.leave()
      this.ended.raise()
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

  private readonly changed = (session: BatchSession): void => {
    const isNews = session === this.home && (this.home.isLeading || this.home.leadershipReports > 1)
    if (isNews) this.leaderChanged.raise()
    if (this.leader !== undefined && (isNews || (session === this.leader && !this.leader.isLeading))) {
      this.leader.leave()
      this.leader = undefined
    }
    this.route()
  }
}
