/** Both ports of a member on a listener and a dial function that the program supplies. */
import { Connector } from "@dkv/client"
import type { Store } from "@dkv/client"
import { ClientPort } from "@dkv/server"
import { PeerPort } from "@dkv/transport"
import { PeerPortTcp, SharedPort } from "@dkv/transport/node"
import { Effect, Layer } from "effect"
import type { SocketServer } from "effect/socket/SocketServer"
import * as NodeParts from "../node/NodeParts.ts"
import type { Parts } from "../Parts.ts"

export const make = (
  listener: SocketServer["Service"],
  dial: Store.Dial,
  address: string
): Pick<Parts<never, never>, "clientPort" | "peerPort"> => {
  const shared = SharedPort.makeSockets(NodeParts.silentMax())
  const peerPort = Effect.flatMap(Connector, ({ connect }) =>
    PeerPort.make({
      addresses: [address],
      servers: [shared.members(listener)],
      dial: (to) =>
        Effect.mapError(
          connect(to),
          ({ message }) => new PeerPort.DialError({ reason: "Unreachable", refusal: undefined, message })
        ),
      checksum: PeerPortTcp.checksum
    }))
  return {
    peerPort: Layer.provide(Layer.effect(PeerPort.PeerPort, peerPort), Connector.layerDial(dial)),
    clientPort: ClientPort.layerSockets(shared.clients)
  }
}
