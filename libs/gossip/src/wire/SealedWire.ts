/** The wire on a network and a key ring. */
import { Monotonic } from "@dkv/base"
import { Clock, Deferred, Effect, Fiber, Layer } from "effect"
import * as Channels from "./Channels.ts"
import * as Cipher from "./Cipher.ts"
import { KeyRing } from "./KeyRing.ts"
import * as Limits from "./Limits.ts"
import { register } from "./Maps.ts"
import * as Names from "./Names.ts"
import { type Connection, Network, type Port } from "./Network.ts"
import { Packets } from "./Packets.ts"
import * as Warn from "./Warn.ts"
import { type Channel, type Peer, type Topic, Wire, WireError } from "./Wire.ts"

export interface Options {
  /** The name of this member. It must be unique in the cluster. */
  readonly name: string
  /** The id of the root key. Members with different ids cannot talk to each other. */
  readonly cluster: Uint8Array
}

/** Opens the port. Fails if the name is not valid, or the network refuses the address. */
export const layer = (options: Options): Layer.Layer<Wire, WireError, Network | KeyRing> =>
  Layer.effect(Wire, make(options))

const make = Effect.fnUntraced(function*({ cluster, name }: Options) {
  if (!Names.isName(name)) {
    return yield* new WireError({ message: `${JSON.stringify(name)} is not a valid member name: ${Names.nameRule}` })
  }
  const clock = yield* Clock.Clock
  const ring = yield* KeyRing
  const identity = { name, secrets: Cipher.secrets(ring.keys, cluster) }
  const packetHandlers = new Map<Topic, (from: Peer, payload: Uint8Array) => void>()
  const channelHandlers = new Map<Topic | undefined, (channel: Channel) => Effect.Effect<void>>()
  const accept = acceptor(identity)
  // A datagram may arrive before `open` has returned.
  let transmit: Port["send"] = () => {}
  const packets = new Packets({
    ...identity,
    nowMillis: () => Monotonic.millis(clock),
    transmit: (address, bytes) => transmit(address, bytes),
    deliver: (from, topic, payload) => packetHandlers.get(topic)?.(from, payload),
    warn: yield* Warn.make
  })
  const port = yield* (yield* Network).open({
    isLoopbackOnly: ring.keys().length === 0,
    onDatagram: (from, bytes) => packets.receive(from, bytes),
    onConnection: (connection) =>
      Effect.flatMap(accept(connection), ({ channel, topic }) => channelHandlers.get(topic)?.(channel) ?? Effect.void)
  })
  transmit = port.send
  return Wire.of({
    self: { name, address: port.address },
    send: (address, topic, payload) => packets.send(address, topic, payload),
    onPacket: (topic, handle) => register(packetHandlers, topic, handle),
    dial: (address, topic) =>
      inTime(Effect.flatMap(port.dial(address), (connection) => Channels.dial(connection, identity, topic)), address),
    onChannel: (topic, handle) => Effect.flatMap(server(handle), (serve) => register(channelHandlers, topic, serve))
  })
})

/** The oldest handshake makes room for a new one, so that idle connections cannot lock members out. */
const acceptor = (identity: Channels.Identity) => {
  const handshakes = new Set<Deferred.Deferred<never, WireError>>()
  return (connection: Connection) =>
    Effect.suspend(() => {
      const evicted = Deferred.makeUnsafe<never, WireError>()
      if (handshakes.add(evicted).size > Limits.handshakesMax) {
        const oldest = handshakes.values().next().value!
        handshakes.delete(oldest)
        Deferred.doneUnsafe(oldest, Effect.fail(new WireError({ message: "There are too many handshakes" })))
      }
      return inTime(Channels.accept(connection, identity), connection.remote).pipe(
        Effect.raceFirst(Deferred.await(evicted)),
        Effect.ensuring(Effect.sync(() => handshakes.delete(evicted)))
      )
    })
}

/** Runs `handle` for a limited number of channels, in the present scope. */
const server = Effect.fnUntraced(function*(handle: (channel: Channel) => Effect.Effect<void, WireError>) {
  const scope = yield* Effect.scope
  let count = 0
  return (channel: Channel): Effect.Effect<void> =>
    Effect.suspend(() => {
      if (count === Limits.channelsMax) return Effect.logDebug(`There is no room for a channel of ${channel.peer}`)
      count++
      return Effect.suspend(() => handle(channel)).pipe(
        Effect.catch(({ message }) => Effect.logDebug(message)),
        Effect.catchDefect((defect) => Effect.logError(`A gossip channel of ${channel.peer} failed`, defect)),
        Effect.forkIn(scope),
        Effect.flatMap(Fiber.await),
        Effect.ensuring(Effect.sync(() => count--)),
        Effect.asVoid
      )
    })
})

const inTime = <A, R>(handshake: Effect.Effect<A, WireError, R>, address: string) =>
  Effect.timeoutOrElse(handshake, {
    duration: Limits.handshakeMillisMax,
    orElse: () =>
      Effect.fail(new WireError({ message: `${address} did not answer in time: check the address and the firewall` }))
  })
