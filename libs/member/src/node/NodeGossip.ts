/** Gossip beside Raft in one process. It starts first and does not wait for Raft. No failure of its storage stops Raft. */
import type { Gossip, Members } from "@dkv/gossip"
import { GossipClient } from "@dkv/gossip/client"
import { GossipNode } from "@dkv/gossip/node"
import { Gateways, OpenFiles, type PortSecurity, UserGate } from "@dkv/server"
import { RestSection } from "@dkv/server/internal"
import { NodeDisk } from "@dkv/storage/node"
import { Context, Effect, Layer, Option } from "effect"
import * as GossipAuthorization from "./GossipAuthorization.ts"
import * as Limits from "../Limits.ts"
import type { MemberOptions } from "../config/MemberOptions.ts"
import { MemberRecord, MemberRecordError } from "../identity/MemberRecord.ts"
import type { Parts } from "../Parts.ts"
import * as GossipSection from "../rest/GossipSection.ts"

export interface Options
  extends Pick<GossipNode.Options, "root" | "listenAddress" | "advertiseAddress" | "join" | "keyRingFile">
{
  /** Default `127.0.0.1:9022`. It uses `clientTls`. Off loopback it needs that, and admits only users of the cluster. */
  readonly controlAddress?: string | undefined
  /** Applies that rule on loopback too, for example behind a proxy. */
  readonly isControlOpen?: boolean | undefined
}

export type Services = Gossip.Services | Members.Members

interface Member extends Pick<MemberOptions, "name" | "join" | "initialClusterState"> {
  readonly dataDirectory: string
  readonly clientTls?: PortSecurity.Options | undefined
  readonly gossip: Options
}

export const around = <A, E>(
  member: (parts: Parts<E, never>) => Layer.Layer<A, E>,
  parts: Parts<E, never>,
  { clientTls, dataDirectory, gossip, initialClusterState, join, name }: Member
): Layer.Layer<A | Services, E | MemberRecordError> =>
  Layer.unwrap(Effect.gen(function*() {
    // This checks and locks the data directory.
    const records = yield* Layer.build(parts.record)
    const record = Layer.succeedContext(records)
    const clusterId = Option.flatMap(yield* Context.get(records, MemberRecord).load, ({ clusterId }) => clusterId)
    const filesMax = Math.ceil((OpenFiles.limit() ?? Infinity) * Limits.gossipFilesShare)
    let gateways: Gateways.Gateways["Service"] | undefined
    const logins = () => gateways?.logins?.()
    const isAuthorizationOn = yield* GossipAuthorization.make({
      path: `${dataDirectory}/gossip/authorization`,
      look: UserGate.isAuthorizationOn(logins),
      confirm: UserGate.hasCaughtUp(logins),
      // A cluster that exists already may have users.
      isOnAtFirst: Option.isSome(clusterId) || join !== undefined || initialClusterState === "existing"
    }).pipe(Effect.provide(NodeDisk.layer))
    const layer = GossipNode.layerSupervised({
      ...gossip,
      directory: `${dataDirectory}/gossip`,
      namePrefix: name,
      openFilesMax: filesMax,
      control: {
        address: gossip.controlAddress,
        isOpen: gossip.isControlOpen,
        tls: clientTls,
        connectionsMax: filesMax,
        logins: (client) => UserGate.make(logins, isAuthorizationOn, client)
      }
    }, (message) => Effect.logError(`Raft goes on without gossip: ${message}`))
    const services = yield* Effect.mapError(
      Layer.build(layer),
      (cause) => new MemberRecordError({ message: cause.message, cause })
    )
    const noted = Layer.effectDiscard(Effect.map(Gateways.Gateways, (present) => gateways = present))
    const clientPort = Layer.provide(parts.clientPort, noted)
    const client = Context.get(services, GossipClient.GossipClient)
    const rest = RestSection.layer({
      load: Effect.sync(() => GossipSection.make(client, { isOpen: gossip.isControlOpen === true, isAuthorizationOn }))
    })
    return Layer.merge(Layer.provide(member({ ...parts, record, clientPort }), rest), Layer.succeedContext(services))
  }))
