/** The peer port over SSH. Everything between members goes over this one port. */
import type { Transport } from "@dkv/raft"
import type { Layer } from "effect"
import type * as PeerPort from "../port/PeerPort.ts"
import * as PeerPortTcp from "../tcp/PeerPortTcp.ts"
import * as PeerSsh from "./PeerSsh.ts"

/**
 * Listens on `host` and `port` as `PeerPortTcp.layer` does. Fails with `TransportError` if it cannot listen there, or
 * cannot use the keys.
 */
export const layer = (
  options: PeerPortTcp.Options & PeerSsh.Options
): Layer.Layer<PeerPort.PeerPort, Transport.TransportError> => PeerPortTcp.layerSecure(options, PeerSsh.make(options))
