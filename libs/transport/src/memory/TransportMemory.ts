/**
 * Raft's `Transport` directly on a `MemoryNetwork`. Frames are passed to the peer in one batch per turn of the event
 * loop, without connections, headers or checksums. For clusters inside one program, and for simulations.
 *
 * A lane is up while both members serve and each has the other in its list of peers. A blocked link loses frames, but
 * the lane stays up. `reset` takes the lane down and up again.
 */
import { ClusterLevel, Transport } from "@dkv/raft"
import type { MemberId } from "@dkv/raft"
import * as Bytes from "@dkv/raft/codec/Bytes"
import { Effect, Layer, Scope } from "effect"
import type { Identity } from "../peers/Incoming.ts"
import { frameBytesMax, queueBytesMax, queueFramesMax } from "../Limits.ts"
import { MemoryNetwork } from "./MemoryNetwork.ts"
import { MemoryPipe } from "./MemoryPipe.ts"

/** `address` is any string that is unique in the network. `serve` fails with `TransportError` if it is in use. */
export const layer = (
  options: Identity & { readonly address: string }
): Layer.Layer<Transport.Transport, never, MemoryNetwork> =>
  Layer.effect(Transport.Transport, Effect.map(MemoryNetwork, (network) => make(network, options)))

interface Delivery {
  readonly lane: Transport.Lane
  readonly frame: Uint8Array
}

/** A serving member, registered in the network for the others. */
class Endpoint {
  readonly identity: Identity
  readonly address: string
  readonly handlers: Transport.Handlers
  readonly scope: Scope.Scope
  peers: ReadonlyMap<MemberId, Transport.Peer>
  /** The lanes on which this member sends, by receiver. */
  readonly lanes = new Map<MemberId, Lane>()

  constructor(
    options: Identity & { readonly address: string },
    serving: Pick<Endpoint, "handlers" | "scope" | "peers">
  ) {
    this.identity = options
    this.address = options.address
    this.handlers = serving.handlers
    this.scope = serving.scope
    this.peers = serving.peers
  }
}

interface Lane {
  readonly to: Endpoint
  readonly pipe: MemoryPipe<Delivery>
}

const make = (
  network: MemoryNetwork["Service"],
  options: Identity & { readonly address: string }
): Transport.Transport["Service"] => {
  let peers: ReadonlyMap<MemberId, Transport.Peer> = new Map()
  let self: Endpoint | undefined = undefined

  const others = (): ReadonlyArray<Endpoint> =>
    [...network.listeners.values()].filter((one): one is Endpoint => one instanceof Endpoint && one !== self)

  /**
   * Connects `self` with each serving member if both have each other in their configuration, and disconnects it from
   * all others.
   */
  const reconcile = Effect.suspend(() =>
    self === undefined
      ? Effect.void
      : Effect.forEach(others(), (other) => Effect.andThen(join(network, self!, other), join(network, other, self!)), {
        discard: true
      })
  )

  const serve: Transport.Transport["Service"]["serve"] = Effect.fnUntraced(function*(handlers) {
    if (network.listeners.has(options.address)) {
      return yield* new Transport.TransportError({ message: `Peer address ${options.address} is already in use` })
    }
    const scope = yield* Scope.make()
    const endpoint = new Endpoint(options, { handlers, scope, peers })
    self = endpoint
    network.listeners.set(options.address, endpoint)
    yield* Effect.addFinalizer((exit) =>
      Effect.suspend(() => {
        self = undefined
        network.listeners.delete(options.address)
        for (const other of others()) part(other, endpoint)
        for (const { pipe, to } of endpoint.lanes.values()) {
          pipe.break()
          to.handlers.onAnnounced?.(options.memberId, undefined)
        }
        endpoint.lanes.clear()
        return Scope.close(scope, exit)
      })
    )
    yield* reconcile
  })

  return Transport.Transport.of({
    serve,
    setPeers: (all) =>
      Effect.suspend(() => {
        peers = new Map(
          all.filter(({ id }) => id !== options.memberId).map((peer) => [peer.id, peer])
        )
        if (self !== undefined) self.peers = peers
        return reconcile
      }),
    sendUnsafe: (peer, lane, chunks) => {
      const found = self?.lanes.get(peer)
      return found === undefined ? false : send(found, lane, chunks)
    }
  })
}

const send = ({ pipe }: Lane, lane: Transport.Lane, chunks: ReadonlyArray<Uint8Array>): boolean => {
  const frame = chunks.length === 1 ? chunks[0]! : Bytes.concat(chunks)
  const isFull = pipe.count >= queueFramesMax || pipe.bytes + frame.length > queueBytesMax[lane]
  if (frame.length > frameBytesMax || pipe.isClosed || isFull) return false
  if (!pipe.link.blocked && !pipe.link.drawDrop()) pipe.offer({ lane, frame }, frame.length)
  return true
}

const arePeers = (one: Endpoint, other: Endpoint): boolean =>
  one.identity.clusterId === other.identity.clusterId &&
  one.peers.get(other.identity.memberId)?.address === other.address &&
  other.peers.has(one.identity.memberId)

/** Opens the lane `from` → `to` if the two members are peers, and closes it if they are not. */
const join = (network: MemoryNetwork["Service"], from: Endpoint, to: Endpoint): Effect.Effect<void> =>
  Effect.suspend(() => {
    const id = to.identity.memberId
    const present = from.lanes.get(id)
    if (!arePeers(from, to)) {
      if (present?.to === to) part(from, to)
      return Effect.void
    }
    if (present?.to === to) return Effect.void
    return Effect.flatMap(MemoryPipe.make<Delivery>(network.link(from.address, to.address)), (pipe) => {
      const lane: Lane = { to, pipe }
      from.lanes.set(id, lane)
      from.handlers.onUp(id)
      to.handlers.onAnnounced?.(
        from.identity.memberId,
        from.identity.keepLevel === true ? 0 : ClusterLevel.known
      )
      return Effect.forkIn(deliver(network, from, lane), to.scope)
    })
  })

const part = (from: Endpoint, to: Endpoint): void => {
  const id = to.identity.memberId
  const lane = from.lanes.get(id)
  if (lane?.to !== to) return
  from.lanes.delete(id)
  lane.pipe.break()
  from.handlers.onDown(id)
  to.handlers.onAnnounced?.(from.identity.memberId, undefined)
}

const deliver = Effect.fnUntraced(function*(network: MemoryNetwork["Service"], from: Endpoint, { pipe, to }: Lane) {
  const id = from.identity.memberId
  while (true) {
    const deliveries = yield* pipe.pull
    if (deliveries === undefined) break
    for (let i = 0; i < deliveries.length && to.peers.has(id); i++) {
      to.handlers.onFrame(id, deliveries[i]!.lane, deliveries[i]!.frame)
    }
  }
  if (from.lanes.get(to.identity.memberId)?.pipe !== pipe) return
  // The network broke the lane, and both members may still be there: open it again.
  part(from, to)
  if (network.listeners.get(from.address) === from) yield* join(network, from, to)
})
