/**
 * One lane from this member to one peer: a connection that this member dials, and dials again after it breaks. It is
 * used only for sending.
 *
 * Each member dials every peer. So two members have two connections per lane, one for each direction. The alternative
 * is one shared connection that the member with the lower id opens. It needs half the sockets, but the other member
 * could not send until it is dialled, and the dialling member may have an old address for it. It would also need rules
 * for two connections that are opened at the same time. Here a link depends only on this member's configuration, one
 * dial and one socket.
 *
 * The peer sends only pongs on this connection, and this member always reads it. When the peer's process is killed, the
 * operating system closes its sockets, and `onDown` follows at once.
 *
 * Pings detect a silent link (cable pulled, machine without power), see `Limits`. If a ping has to wait for long behind
 * other frames, the peer sends pongs while it receives those frames.
 */
import { Monotonic } from "@dkv/base"
import { type Transport, Wakeup } from "@dkv/raft"
import { Clock, Deferred, Effect, Exit, Option, Random } from "effect"
import type { Scope } from "effect"
import { ConnectionError } from "../wire/Connection.ts"
import type { Connection } from "../wire/Connection.ts"
import { FrameType } from "../wire/Frame.ts"
import { isUsual } from "../wire/Handshake.ts"
import type { Hello, Refusal } from "../wire/Handshake.ts"
import {
  bulkIdlePings,
  pingMillis,
  queueBytesMax,
  redialMillis,
  silentPingsMax,
  steadyPings,
  unreachableMillis,
  writeBytesMax
} from "../Limits.ts"
import type { LogLimit } from "../LogLimit.ts"
import { Outbox } from "./Outbox.ts"
import type { DialError, PeerPort } from "../port/PeerPort.ts"

/**
 * `Idle`: a bulk lane without frames to send. `Waiting`: the last attempt failed, and the next one follows after a
 * pause.
 */
export type State = "Idle" | "Dialling" | "Up" | "Waiting"

export interface Events {
  readonly onUp: () => void
  /** Once for each `onUp`. */
  readonly onDown: () => void
  /** A pong has answered the ping that was queued at this time. */
  readonly onRoundTrip: (pingedAt: number) => void
  readonly log: LogLimit
  /** Whether the peer is expected to be down. Then failures are not logged. */
  readonly isLeaving?: () => boolean
}

/** The state of one link. Mutable: `run` owns it, senders call `send`, the timer of the transport calls `tick`. */
export class Outgoing {
  readonly peer: Transport.Peer
  readonly lane: Transport.Lane
  readonly outbox: Outbox
  readonly work: Wakeup.Wakeup
  readonly kicked: Wakeup.Wakeup
  state: State
  /** Why the last attempt failed; undefined once the link is up. */
  failure: string | undefined = undefined
  /** Defined while a connection is up. Completing it ends the connection. */
  cut: Deferred.Deferred<never, ConnectionError> | undefined = undefined
  closing = false
  writing = false
  writes = 0
  silentPings = 0
  /** Ping intervals since the connection came up. */
  pings = 0
  /** When the first ping since the last pong was queued, if its time is measured. */
  pingedAt: number | undefined = undefined
  #idlePings = 0
  #blockedWrite = -1

  constructor(peer: Transport.Peer, lane: Transport.Lane, work: Wakeup.Wakeup, kicked: Wakeup.Wakeup) {
    this.peer = peer
    this.lane = lane
    this.outbox = new Outbox(queueBytesMax[lane], work)
    this.work = work
    this.kicked = kicked
    this.state = lane === "bulk" ? "Idle" : "Dialling"
  }

  /** Queues a frame if the link is up. A bulk lane also accepts frames while it is idle or dialling. */
  send(chunks: ReadonlyArray<Uint8Array>): boolean {
    if (this.closing || this.state === "Waiting" || (this.state === "Dialling" && this.lane === "raft")) return false
    this.#idlePings = 0
    return this.outbox.offer(FrameType.Message, chunks)
  }

  /** Ends the pause before the next attempt, because the peer has just dialled this member. */
  kick(): void {
    if (this.state === "Waiting") this.kicked.ringUnsafe()
  }

  /** Sends the queued frames and then ends the link. */
  close(): void {
    this.closing = true
    this.work.ringUnsafe()
    this.kicked.ringUnsafe()
  }

  up(): void {
    this.state = "Up"
    this.failure = undefined
    this.writing = false
    this.silentPings = 0
    this.pings = 0
    this.pingedAt = undefined
    this.#idlePings = 0
    this.#blockedWrite = -1
  }

  /**
   * The transport calls this once per ping interval. It sends a ping, or closes a connection that was silent for too
   * long or a bulk lane that is idle. A blocked write that continues also shows that the peer is alive, because pings
   * wait in the same queue. With `now`, the round trip is measured.
   */
  tick(now?: number): void {
    if (this.cut === undefined) return
    this.pings++
    if (this.#blockedWrite !== -1 && this.writes !== this.#blockedWrite) this.silentPings = 0
    this.#blockedWrite = this.writing ? this.writes : -1
    if (++this.silentPings > silentPingsMax) {
      Deferred.doneUnsafe(this.cut, Exit.fail(silent))
    } else if (this.lane === "bulk" && ++this.#idlePings > bulkIdlePings && this.outbox.isEmpty) {
      Deferred.doneUnsafe(this.cut, Exit.fail(idle))
    } else {
      this.pingedAt ??= now
      this.outbox.offer(FrameType.Ping, [])
    }
  }
}

/** A link that is not dialled yet. */
export const make = Effect.fnUntraced(function*(peer: Transport.Peer, lane: Transport.Lane) {
  return new Outgoing(peer, lane, yield* Wakeup.make, yield* Wakeup.make)
})

/** Dials the peer, and again after each failure, until `link` is closed or the fiber is interrupted. */
export const run = Effect.fnUntraced(function*(
  link: Outgoing,
  port: PeerPort["Service"],
  hello: Omit<Hello, "versions">,
  events: Events
) {
  const clock = yield* Clock.Clock
  let pauseMillis: number = redialMillis.first
  /** When to warn about the present outage, or `Infinity` after the warning. */
  let warnAt = Infinity
  while (!link.closing) {
    if (link.lane === "bulk" && link.outbox.isEmpty) {
      link.state = "Idle"
      yield* link.work.wait
      continue
    }
    link.state = "Dialling"
    const failed = link.failure !== undefined
    const error = yield* Effect.flip(Effect.scoped(session(link, port, hello, events, failed)))
    if (error === idle || link.closing) continue
    link.outbox.clear()
    if (error._tag === "ConnectionError" && link.pings >= steadyPings) pauseMillis = redialMillis.first
    link.state = "Waiting"
    const now = Monotonic.millis(clock)
    const isLeaving = events.isLeaving?.() === true
    const what = `No ${link.lane} connection to member ${link.peer.id}`
    if (link.failure === undefined) warnAt = now + unreachableMillis
    if (link.failure !== error.message) {
      link.failure = error.message
      if (!isLeaving) yield* events.log(`${what}: ${error.message}`, mayPass(error) ? "Info" : "Warn")
    }
    if (now >= warnAt && !isLeaving) {
      warnAt = Infinity
      yield* events.log(`${what} for ${unreachableMillis / 1000} s: ${error.message}`)
    }
    const spread = yield* Random.next
    const kicked = yield* Effect.timeoutOption(link.kicked.wait, pauseMillis * (1 - spread / 2))
    pauseMillis = Option.isSome(kicked) ? redialMillis.first : Math.min(pauseMillis * 2, longestPauseMillis(error))
  }
})

const session = Effect.fnUntraced(function*(
  link: Outgoing,
  port: PeerPort["Service"],
  hello: Omit<Hello, "versions">,
  events: Events,
  failedBefore: boolean
): Effect.fn.Return<never, DialError | ConnectionError, Scope.Scope> {
  const connection = yield* port.dial(link.peer.address, hello)
  const cut = Deferred.makeUnsafe<never, ConnectionError>()
  yield* Effect.acquireRelease(
    Effect.sync(() => {
      link.cut = cut
      link.up()
      events.onUp()
    }),
    () =>
      Effect.sync(() => {
        link.cut = undefined
        link.state = "Dialling"
        events.onDown()
      })
  )
  if (failedBefore) yield* events.log(`Reached member ${link.peer.id} at ${link.peer.address}`, "Info")
  const received = (type: number): boolean => {
    link.silentPings = 0
    if (link.pingedAt !== undefined) events.onRoundTrip(link.pingedAt)
    link.pingedAt = undefined
    return type === FrameType.Pong
  }
  return yield* Effect.raceAllFirst([
    connection.receiveAll(received, Effect.void),
    write(link, connection),
    Deferred.await(cut)
  ])
})

const write = Effect.fnUntraced(function*(
  link: Outgoing,
  connection: Connection
): Effect.fn.Return<never, ConnectionError> {
  while (true) {
    if (link.outbox.isEmpty) {
      if (link.closing) return yield* finished
      yield* link.work.wait
      continue
    }
    const frames = link.outbox.take(writeBytesMax)
    link.writing = true
    yield* connection.sendAll(frames)
    link.writing = false
    link.writes++
    link.outbox.release(frames)
  }
})

/** Whether a restart of the peer, or a change of members, explains the error. */
const mayPass = (error: DialError | ConnectionError): boolean =>
  error._tag === "DialError" ? error.reason === "Unreachable" || isUsual(error.refusal) : error.reason === "Closed"

const longestPauseMillis = (error: DialError | ConnectionError): number =>
  error._tag === "ConnectionError" || error.refusal === undefined || passing.has(error.refusal)
    ? redialMillis.max
    : redialMillis.refused

/**
 * Refusals that pass with time. `Unknown` is one: a peer may not have received the configuration with this new member
 * yet.
 */
const passing: ReadonlySet<string> = new Set<Refusal>(["Unknown", "NotReady", "Busy"])

const silent = new ConnectionError({
  reason: "Silent",
  message: `the peer sent nothing for ${silentPingsMax * pingMillis} ms`
})
const idle = new ConnectionError({ reason: "Closed", message: "the lane was idle" })
const finished = new ConnectionError({ reason: "Closed", message: "the peer was removed" })
