/**
 * The gateways of a member that still opens its data. It cannot check a login yet, so it serves only probes.
 *
 * HTTP/2 has no gateway, because a gRPC client sends a share of its calls to each member that completes the handshake.
 */
import { Effect, Layer } from "effect"
import { Gateways } from "../Gateways.ts"
import * as Handshake from "../native/Handshake.ts"

/** Takes the gateway of HTTP/1.1 from the provided ones. `why` is the reason that all other requests get. */
export const layer = (why: string): Layer.Layer<Gateways, never, Gateways> =>
  Layer.effect(
    Gateways,
    Effect.map(Gateways, (all) =>
      Gateways.of({
        ...all,
        find: (protocol) => {
          if (protocol === "http2" || protocol === "tls") return undefined
          if (protocol !== "http1") return (connection) => Handshake.sendAway(connection, protocol, why)
          const http = all.find(protocol)
          return http && ((connection) => http({ ...connection, onlyHealth: true, notYet: why }))
        }
      }))
  )
