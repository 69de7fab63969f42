/**
 * The client port of a member that belongs to no cluster yet. It answers `/livez` and `/version`. `/readyz` and the
 * status say what the member waits for. Everything else is refused in a way that makes clients try again or use another
 * member.
 */
import { Kv } from "@dkv/kv"
import { Configuration, MembershipError, RaftError, RaftNode } from "@dkv/raft"
import { Apis, Backend, Gateways, HttpGateway, MemberInfo, NotReadyGateway, RpcGateway } from "@dkv/server"
import type { Control } from "@dkv/transport"
import { Effect, Layer, Option, Stream } from "effect"
import type { Scope } from "effect"
import * as Admission from "../membership/Admission.ts"
import { layerOrigins } from "./ClientSide.ts"
import * as Limits from "../Limits.ts"
import type { MemberIdentity } from "../identity/MemberIdentity.ts"
import type { FullOptions } from "../config/MemberOptions.ts"
import type { Parts } from "../Parts.ts"

/**
 * Serves until the scope closes. Starts after a short delay, because most members have their cluster by then. Fails if
 * the port cannot be opened.
 */
export const serve = Effect.fnUntraced(function*<E, R>(
  options: FullOptions,
  self: MemberIdentity,
  clientPort: Parts<E, R>["clientPort"]
): Effect.fn.Return<never, E, Exclude<R, Gateways.Gateways> | Control.Control | Scope.Scope> {
  yield* Effect.sleep(Limits.waitingPortMillis)
  const why = () => `${options.name} is in no cluster yet: ${self.waiting() ?? "it has just started"}`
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
    Admission.layer(self)
  )
  const gateways = Layer.mergeAll(Apis.layer, HttpGateway.layer, RpcGateway.layer, NotReadyGateway.layer(why)).pipe(
    Layer.provide(Backend.layer),
    Layer.provide(services),
    Layer.provideMerge(Gateways.Gateways.layer)
  )
  // The member opens the same port again when it has its cluster.
  yield* Layer.build(Layer.fresh(Layer.provide(clientPort, gateways)))
  return yield* Effect.never
})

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
