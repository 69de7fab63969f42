/**
 * The gateways of a member that does not run yet. They answer `/livez` and `/version`, and `/readyz` says what the member
 * waits for. Calls are refused in a way that makes clients try again or use another member.
 */
import { Kv } from "@dkv/kv"
import { Configuration, MembershipError, RaftError, RaftNode } from "@dkv/raft"
import { Apis, Backend, Gateways, HttpGateway, MemberInfo, NotReadyGateway, RpcGateway } from "@dkv/server"
import { ProbeGateways } from "@dkv/server/internal"
import type { Control } from "@dkv/transport"
import { Effect, Layer, Option, Stream } from "effect"
import * as Admission from "../membership/Admission.ts"
import { layerOrigins } from "./ClientSide.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { FullOptions } from "../config/MemberOptions.ts"

type StandIn = Layer.Layer<Gateways.Gateways, never, Control.Control>

/** While the member belongs to no cluster. It also gives its status. */
export const withoutCluster = (options: FullOptions, self: MemberIdentity): StandIn => {
  const why = () => `${options.name} is in no cluster yet: ${self.waiting() ?? "it has just started"}`
  const gateways = Layer.mergeAll(Apis.layer, HttpGateway.layer, RpcGateway.layer, NotReadyGateway.layer(why))
  return Layer.provideMerge(gateways, backendOf(options, self, why))
}

/** While the member opens its data. That takes long if it has to complete a large delete. */
export const opening = (options: FullOptions, self: MemberIdentity): StandIn => {
  const why = `${options.name} is starting, and opens its data: try again, or use another member`
  return ProbeGateways.layer(why).pipe(
    Layer.provide(HttpGateway.layer),
    Layer.provide(backendOf(options, self, () => why))
  )
}

const backendOf = (options: FullOptions, self: MemberIdentity, why: () => string) => {
  const refuse = () => Effect.fail(new RaftError({ reason: "Stopped", message: why() }))
  const services = Layer.mergeAll(
    Layer.succeed(RaftNode.RaftNode, nodeOf(self, why)),
    Layer.succeed(MemberInfo.MemberInfo, {
      name: options.name,
      version: options.version,
      clientAddress: options.clientAddress,
      peerAddress: options.peerAddress,
      fenced: Effect.succeedNone,
      waiting: Effect.sync(() => Option.fromUndefinedOr(self.waiting()))
    }),
    Layer.succeed(Kv.Kv, { read: refuse, write: refuse, transact: refuse }),
    layerOrigins(options),
    Admission.layer(self),
    Gateways.Gateways.layer
  )
  return Layer.provideMerge(Backend.layer, services)
}

/** The raft node of a member without a cluster: no leader, no members, and every call is refused. */
const nodeOf = (self: MemberIdentity, why: () => string): RaftNode.RaftNode["Service"] => {
  const refused = Effect.suspend(() => Effect.fail(new RaftError({ reason: "NoLeader", message: why() })))
  const unchanged = Effect.suspend(() => Effect.fail(new MembershipError({ reason: "NoLeader", message: why() })))
  return {
    get id() {
      return self.record().memberId
    },
    propose: () => refused,
    proposeEach: () => refused,
    openSession: () => refused,
    configuration: () => refused,
    readBarrier: () => refused,
    changeMembership: () => unchanged,
    transferLeadership: () => unchanged,
    status: Effect.sync(() => ({
      id: self.record().memberId,
      role: "Learner",
      term: 0,
      leader: Option.none(),
      commitIndex: 0,
      appliedIndex: 0,
      lastIndex: 0,
      previousIndex: 0,
      configuration: Configuration.empty,
      copies: 0,
      peers: [],
      hasLease: false,
      removed: false
    })),
    gauges: Effect.succeed([]),
    leader: Stream.succeed(Option.none()),
    events: Stream.never,
    latency: Effect.succeed(RaftNode.noLatency),
    stopped: Effect.never
  }
}
