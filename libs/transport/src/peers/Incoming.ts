/**
 * The connections that other members have opened to this one, one per peer and lane. A connection is accepted if the
 * peer belongs to the same cluster, is in the configuration, and names this member as the receiver.
 *
 * A new connection of the same peer and lane ends the previous one. The peer has already closed that one, and its last
 * frames must not be delivered after frames of the new connection.
 */
import type { MemberId, Transport } from "@dkv/raft"
import { Deferred, Effect, Exit } from "effect"
import { ConnectionError } from "../wire/Connection.ts"
import type { Connection } from "../wire/Connection.ts"
import { FrameType } from "../wire/Frame.ts"
import type { Hello, Refused } from "../wire/Handshake.ts"
import { frameBytesMax, hastyConnectionsMax, pingMillis, removedMax, silentPingsMax, steadyPings } from "../Limits.ts"
import type { LogLimit } from "../LogLimit.ts"

/** The identity of this member. */
export interface Identity {
  /** 16 hexadecimal digits, like the member id. */
  readonly clusterId: string
  readonly memberId: MemberId
  /** Default false: this member announces the highest level that it knows. If true, the cluster stays at its level. */
  readonly keepLevel?: boolean
}

interface Entry {
  readonly peer: MemberId
  readonly takesTraces: boolean
  readonly ended: Deferred.Deferred<never, ConnectionError>
  /** Number of connections in a row, including this one, that replaced a connection younger than `steadyPings`. */
  readonly hasty: number
  /** Ping intervals since the connection was opened. */
  pings: number
  /** The connection has ended: frames that still arrive are dropped. */
  dead: boolean
  /** Ping intervals since the last bytes arrived. */
  silentPings: number
  /** Ping intervals since this member sent its last pong. */
  unanswered: number
}

/** All incoming connections. Mutable, owned by the transport. */
export class Incoming {
  readonly #identity: Identity
  readonly #log: LogLimit
  readonly #entries = new Map<string, Entry>()
  readonly #removed = new Set<MemberId>()
  #peers: ReadonlySet<MemberId> = new Set()

  constructor(identity: Identity, log: LogLimit) {
    this.#identity = identity
    this.#log = log
  }

  /** Accepts connections only from these members from now on, and ends those of all others. */
  setPeers(peers: ReadonlySet<MemberId>): void {
    for (const id of this.#peers) if (!peers.has(id)) this.#removed.add(id)
    for (const id of peers) this.#removed.delete(id)
    for (const id of this.#removed) {
      if (this.#removed.size <= removedMax) break
      this.#removed.delete(id)
    }
    this.#peers = peers
    for (const entry of this.#entries.values()) if (!peers.has(entry.peer)) end(entry, unwelcome)
  }

  takesTraces(peer: MemberId): boolean {
    return this.#entries.get(`raft ${peer}`)?.takesTraces === true
  }

  admit(hello: Hello): Refused | undefined {
    const { clusterId, memberId } = this.#identity
    if (hello.clusterId !== clusterId) {
      return { reason: "WrongCluster", message: `this member belongs to cluster ${clusterId}, not ${hello.clusterId}` }
    }
    if (hello.to !== memberId) {
      return { reason: "WrongMember", message: `this is member ${memberId}, not ${hello.to}` }
    }
    if (this.#peers.has(hello.from)) return undefined
    return this.#removed.has(hello.from)
      ? { reason: "Removed", message: `member ${hello.from} has been removed from the cluster` }
      : { reason: "Unknown", message: `member ${hello.from} is not in this member's configuration` }
  }

  /** Delivers the frames of one connection until it ends. */
  run(
    lane: Transport.Lane,
    hello: Hello,
    connection: Connection,
    { onAnnounced, onFrame }: Pick<Transport.Handlers, "onFrame" | "onAnnounced">
  ): Effect.Effect<void, ConnectionError> {
    return Effect.suspend(() => {
      if (this.admit(hello) !== undefined) return Effect.fail(unwelcome)
      const key = `${lane} ${hello.from}`
      const before = this.#entries.get(key)
      if (before !== undefined) end(before, replaced)
      const entry: Entry = {
        peer: hello.from,
        takesTraces: hello.takesTraces === true,
        ended: Deferred.makeUnsafe(),
        hasty: before !== undefined && before.pings < steadyPings ? before.hasty + 1 : 0,
        pings: 0,
        dead: false,
        silentPings: 0,
        unanswered: 0
      }
      this.#entries.set(key, entry)
      if (lane === "raft") onAnnounced?.(hello.from, hello.keepsLevel === true ? 0 : hello.versions.max)
      connection.frames.bytesMax = frameBytesMax

      // A ping arrives after all frames that were sent before it, which takes long on a slow link. So when no ping has
      // come for two intervals, any received bytes are answered with a pong. The peer then keeps the connection.
      let pinged = false
      const afterChunk = Effect.suspend(() => {
        entry.silentPings = 0
        if (!pinged && entry.unanswered <= 1) return Effect.void
        pinged = false
        entry.unanswered = 0
        return connection.send(FrameType.Pong, [])
      })
      const receive = connection.receiveAll((type, message) => {
        if (type === FrameType.Ping) pinged = true
        else if (type !== FrameType.Message) return false
        else if (!entry.dead) onFrame(hello.from, lane, message)
        return true
      }, afterChunk)
      const suspicion = entry.hasty < hastyConnectionsMax ? Effect.void : this.#log(
        `Member ${hello.from} keeps opening new connections while its last one is still open. Two processes may run on ` +
          "copies of one data directory: stop one of them"
      )
      return Effect.andThen(suspicion, receive).pipe(
        Effect.raceFirst(Deferred.await(entry.ended)),
        Effect.ensuring(Effect.sync(() => {
          entry.dead = true
          if (this.#entries.get(key) !== entry) return
          this.#entries.delete(key)
          if (lane === "raft") onAnnounced?.(hello.from, undefined)
        }))
      )
    })
  }

  /** The transport calls this once per ping interval. It ends connections on which nothing has arrived for too long. */
  tick(): void {
    for (const entry of this.#entries.values()) {
      entry.pings++
      entry.unanswered++
      if (++entry.silentPings > silentPingsMax) end(entry, silent)
    }
  }

  closeAll(): void {
    for (const entry of this.#entries.values()) end(entry, closing)
  }
}

const end = (entry: Entry, reason: ConnectionError): void => {
  entry.dead = true
  Deferred.doneUnsafe(entry.ended, Exit.fail(reason))
}

const unwelcome = new ConnectionError({ reason: "Closed", message: "the peer was removed" })
const replaced = new ConnectionError({ reason: "Closed", message: "the peer has opened another connection" })
const closing = new ConnectionError({ reason: "Closed", message: "this member is stopping" })
const silent = new ConnectionError({
  reason: "Silent",
  message: `sent nothing for ${silentPingsMax * pingMillis} ms`
})
