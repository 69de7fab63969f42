/**
 * Raft's `Transport` on a `PeerPort`. For each peer it has one outgoing connection per lane (`Outgoing`), and the
 * connections that the peer has opened (`Incoming`). One timer serves all of them.
 */
import { Monotonic } from "@dkv/base"
import { Transport } from "@dkv/raft"
import type { MemberId } from "@dkv/raft"
import { Metrics, Traces } from "@dkv/telemetry"
import { Clock, Context, Effect, Fiber, Layer, Scope } from "effect"
import { Incoming } from "./Incoming.ts"
import { lingerMillisMax, pingMillis } from "../Limits.ts"
import * as LogLimit from "../LogLimit.ts"
import * as Outgoing from "./Outgoing.ts"
import { PeerPort } from "../port/PeerPort.ts"
import { PeerTraffic } from "./PeerTraffic.ts"

import type { Identity } from "./Incoming.ts"

export type { Identity }

export interface LinkStatus {
  readonly peer: MemberId
  readonly lane: Transport.Lane
  readonly state: Outgoing.State
  /** Why the last attempt failed; undefined while the link is up. */
  readonly failure: string | undefined
  readonly queuedBytes: number
}

/** The state of the connections to the other members, for operators. */
export class Links extends Context.Service<Links, {
  readonly status: Effect.Effect<ReadonlyArray<LinkStatus>>
}>()("@dkv/transport/Links") {}

/** Raft's transport for one member, and the state of its links. */
export const layer = (identity: Identity): Layer.Layer<Transport.Transport | Links, never, PeerPort> =>
  Layer.effectContext(make(identity))

interface Serving {
  readonly handlers: Transport.Handlers
  readonly scope: Scope.Scope
}

interface Lanes {
  readonly peer: Transport.Peer
  readonly links: Readonly<Record<Transport.Lane, Outgoing.Outgoing>>
  readonly fibers: ReadonlyArray<Fiber.Fiber<void>>
  readonly traffic: PeerTraffic
  /** The peer was removed from the configuration, so `onUp` and `onDown` are no longer called for it. */
  retired: boolean
}

const make = Effect.fnUntraced(function*(identity: Identity) {
  const port = yield* PeerPort
  const log = yield* LogLimit.make
  const clock = yield* Clock.Clock
  const publish = yield* Metrics.publisher
  const takesTraces = (yield* Traces.spans) !== undefined
  const incoming = new Incoming(identity, log)
  const lanes = new Map<MemberId, Lanes>()
  let peers: ReadonlyMap<MemberId, Transport.Peer> = new Map()
  let serving: Serving | undefined = undefined

  const start = Effect.fnUntraced(function*(peer: Transport.Peer, { handlers, scope }: Serving) {
    const traffic = new PeerTraffic(publish, identity.memberId, peer.id)
    const launch = (link: Outgoing.Outgoing, up: (isUp: boolean) => void) =>
      Outgoing.run(
        link,
        port,
        {
          kind: link.lane,
          clusterId: identity.clusterId,
          from: identity.memberId,
          to: peer.id,
          ...(identity.keepLevel === true ? { keepsLevel: true } : {}),
          ...(takesTraces ? { takesTraces } : {})
        },
        {
          onUp: () => up(true),
          onDown: () => up(false),
          onRoundTrip: (pingedAt) => traffic.roundTrips.add(Monotonic.millis(clock) - pingedAt),
          log,
          isLeaving: () => peers.get(peer.id)?.isLeaving === true
        }
      ).pipe(
        Effect.tapDefect((defect) => Effect.logError(`The ${link.lane} link to member ${peer.id} has failed`, defect)),
        Effect.forkIn(scope)
      )
    const links = { raft: yield* Outgoing.make(peer, "raft"), bulk: yield* Outgoing.make(peer, "bulk") }
    const fibers: Array<Fiber.Fiber<void>> = []
    const entry: Lanes = { peer, links, fibers, traffic, retired: false }
    lanes.set(peer.id, entry)
    fibers.push(
      yield* launch(links.raft, (isUp) => {
        traffic.isUp = isUp
        if (entry.retired || serving === undefined) return
        if (isUp) handlers.onUp(peer.id)
        else handlers.onDown(peer.id)
      }),
      yield* launch(links.bulk, () => {})
    )
  })

  /** Queued frames are still sent, for at most `lingerMillisMax`, so that a removed member can receive its removal. */
  const retire = Effect.fnUntraced(function*(entry: Lanes, { handlers, scope }: Serving) {
    lanes.delete(entry.peer.id)
    entry.retired = true
    entry.links.raft.close()
    entry.links.bulk.close()
    entry.traffic.close()
    if (entry.traffic.isUp) handlers.onDown(entry.peer.id)
    yield* Fiber.awaitAll(entry.fibers).pipe(
      Effect.timeoutOption(lingerMillisMax),
      Effect.andThen(Fiber.interruptAll(entry.fibers)),
      Effect.forkIn(scope)
    )
  })

  const reconcile = Effect.fnUntraced(function*(to: Serving) {
    for (const entry of [...lanes.values()]) {
      if (peers.get(entry.peer.id)?.address !== entry.peer.address) yield* retire(entry, to)
    }
    for (const peer of peers.values()) if (!lanes.has(peer.id)) yield* start(peer, to)
  })

  const setPeers: Transport.Transport["Service"]["setPeers"] = Effect.fnUntraced(function*(all) {
    peers = new Map(all.filter(({ id }) => id !== identity.memberId).map((peer) => [peer.id, peer]))
    incoming.setPeers(new Set(peers.keys()))
    if (serving !== undefined) yield* reconcile(serving)
  }, Effect.uninterruptible)

  const serve: Transport.Transport["Service"]["serve"] = Effect.fnUntraced(function*(handlers) {
    if (serving !== undefined) {
      return yield* new Transport.TransportError({ message: "serve was called twice on the transport of this member" })
    }
    const scope = yield* Scope.make()
    yield* Effect.addFinalizer((exit) =>
      Effect.suspend(() => {
        serving = undefined
        for (const { traffic } of lanes.values()) traffic.close()
        lanes.clear()
        incoming.closeAll()
        return Scope.close(scope, exit)
      })
    )
    serving = { handlers, scope }
    const counting: Transport.Handlers = {
      ...handlers,
      onFrame: (peer, lane, frame) => {
        const traffic = lanes.get(peer)?.traffic
        if (traffic !== undefined) traffic.receivedBytes += frame.length
        handlers.onFrame(peer, lane, frame)
      }
    }
    yield* Scope.provide(
      port.accept(["raft", "bulk"], {
        admit: (hello) => incoming.admit(hello),
        run: (hello, connection) =>
          Effect.suspend(() => {
            lanes.get(hello.from)?.links.raft.kick()
            return incoming.run(hello.kind === "bulk" ? "bulk" : "raft", hello, connection, counting)
          })
      }),
      scope
    )
    yield* reconcile(serving)
    yield* Effect.sync(() => {
      incoming.tick()
      for (const { links } of lanes.values()) {
        links.raft.tick(Monotonic.millis(clock))
        links.bulk.tick()
      }
    }).pipe(Effect.delay(pingMillis), Effect.forever, Effect.forkIn(scope))
  })

  const transport = Transport.Transport.of({
    serve,
    setPeers,
    setLevel: (level) => port.setLevel?.(level) ?? Effect.void,
    takesTraces: (peer) => incoming.takesTraces(peer),
    sendUnsafe: (peer, lane, chunks) => {
      const entry = lanes.get(peer)
      const isQueued = entry?.links[lane].send(chunks) ?? false
      entry?.traffic.sent(chunks, isQueued)
      return isQueued
    }
  })
  const status = Effect.sync(() =>
    [...lanes.values()].flatMap(({ links, peer }) =>
      [links.raft, links.bulk].map((link): LinkStatus => ({
        peer: peer.id,
        lane: link.lane,
        state: link.state,
        failure: link.failure,
        queuedBytes: link.outbox.bytes
      }))
    )
  )
  return Context.make(Transport.Transport, transport).pipe(Context.add(Links, Links.of({ status })))
})
