/** The peer port on a `MemoryNetwork`. It sends the same frames and bytes as the TCP one, inside one process. */
import { Transport } from "@dkv/raft"
import { Effect, Layer } from "effect"
import { crc32c } from "../wire/Checksum.ts"
import { MemoryNetwork } from "./MemoryNetwork.ts"
import * as MemorySocket from "./MemorySocket.ts"
import * as PeerPort from "../port/PeerPort.ts"

/**
 * Listens at `address`, which can be any string and is also the source address of connections that this port opens.
 * Fails with `TransportError` if the address is in use.
 */
export const layer = (
  options: { readonly address: string } & Pick<PeerPort.Options, "versions">
): Layer.Layer<PeerPort.PeerPort, Transport.TransportError, MemoryNetwork> =>
  Layer.effect(
    PeerPort.PeerPort,
    Effect.gen(function*() {
      const network = yield* MemoryNetwork
      const server = yield* MemorySocket.listen(network, options.address)
      if (server === undefined) {
        return yield* new Transport.TransportError({ message: `Peer address ${options.address} is already in use` })
      }
      return yield* PeerPort.make({
        addresses: [options.address],
        servers: [server],
        dial: (to) => MemorySocket.dial(network, options.address, to),
        checksum: crc32c,
        ...(options.versions !== undefined && { versions: options.versions })
      })
    })
  )
