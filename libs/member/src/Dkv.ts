/**
 * One member of a dkv cluster as a layer. It finds or founds its cluster, runs raft on a log and a state, serves
 * clients, and keeps its membership up to date. `Parts` supplies storage and connections, so the same layer runs as a
 * process with disks and sockets, or as one of three members in a test.
 */
import * as Continuation from "./backup/Continuation.ts"
import type { Client } from "@dkv/client"
import { Kv } from "@dkv/kv"
import { Loopback } from "@dkv/protocol"
import { RaftNode } from "@dkv/raft"
import { Metrics } from "@dkv/telemetry"
import { Control, MemoryNetwork } from "@dkv/transport"
import { Deferred, Effect, Layer, Option } from "effect"
import * as ControlHandlers from "./run/ControlHandlers.ts"
import * as Bootstrap from "./membership/Bootstrap.ts"
import * as FormerCluster from "./membership/FormerCluster.ts"
import * as Successor from "./membership/Successor.ts"
import * as JoinRight from "./membership/JoinRight.ts"
import * as ClientSide from "./run/ClientSide.ts"
import type { DkvError } from "./DkvError.ts"
import { Dkv } from "./DkvService.ts"
import * as StartupPort from "./run/StartupPort.ts"
import * as MemberSupervisor from "./run/MemberSupervisor.ts"
import * as Limits from "./Limits.ts"
import type { Parts } from "./Parts.ts"
import * as DisableAuth from "./repair/DisableAuth.ts"
import * as LeaseForwarding from "./run/LeaseForwarding.ts"
import * as MemberIdentity from "./identity/MemberIdentity.ts"
import * as MemberMetrics from "./run/MemberMetrics.ts"
import * as MemberNames from "./control/MemberNames.ts"
import * as MemberOptions from "./config/MemberOptions.ts"
import * as MemoryParts from "./MemoryParts.ts"
import * as RestoreStart from "./backup/RestoreStart.ts"
import * as TakeOver from "./repair/TakeOver.ts"
import * as WaitingMember from "./run/WaitingMember.ts"

export { Dkv }
export type { DkvError }

export type Options = MemberOptions.MemberOptions

/** The services that a member provides. */
export type Services = Dkv | Client.Client | RaftNode.RaftNode | Kv.Kv

/**
 * A member as a layer. The layer is ready once the member belongs to a cluster and serves clients. That can take as
 * long as the other members need to start; the log says what the member waits for.
 *
 * Damaged data does not make the layer fail, neither at the start nor later: the member is `fenced` until it is
 * repaired or rebuilt. When the layer closes, the member hands leadership over, lets clients finish, and stops.
 */
export const layer = <E, R>(
  options: Options,
  parts: Parts<E, R>
): Layer.Layer<Services, E | DkvError, R> =>
  Layer.unwrap(Effect.gen(function*() {
    const full = yield* Effect.fromResult(MemberOptions.fill(options))
    yield* TakeOver.settle(parts)
    const self = yield* MemberIdentity.make({ ...full, hasPlainPeers: parts.hasPlainPeers })
    yield* FormerCluster.check(self)
    yield* Successor.check(self)
    yield* MemberMetrics.publish(self, full.version)
    const { clientPort, during } = yield* StartupPort.open(full, parts)
    yield* ControlHandlers.serve(self)
    const listens = (options.listensFirst ?? !MemberOptions.isAlone(options)) && FormerCluster.beginsAlone(self)
    const listening = Effect.raceFirst(FormerCluster.listen(self), Deferred.await(self.initialised))
    const joining = (listens ? listening : Effect.void).pipe(
      Effect.andThen(RestoreStart.settle(self, parts)),
      Effect.andThen(Continuation.settle(self, parts)),
      Effect.andThen(Bootstrap.run(self, parts.listenPeerAddress, Continuation.whyNotFound(parts.archive)))
    )
    // Clients wait while the member listens. A refusal would fail a script that calls right after the start.
    const usualMillis = listens ? Limits.formerPeersMillis : 0
    yield* during(
      Bootstrap.within(self, joining, options.joinTimeout),
      WaitingMember.withoutCluster(full, self),
      usualMillis
    )
    const hasFounded = Option.isSome(self.record().founding) && !self.record().hasLog
    const store = yield* during(Layer.build(layerStore(full, parts, self)), WaitingMember.opening(full, self))
    return Layer.effect(Dkv, run(full, self, hasFounded)).pipe(
      Layer.provideMerge(ClientSide.layer(full, self, { ...parts, clientPort })),
      Layer.provideMerge(Layer.succeedContext(store))
    )
  })).pipe(
    Layer.provide(Layer.mergeAll(parts.record, Layer.provideMerge(Control.Control.layer, parts.peerPort))),
    Layer.provide(MemberNames.layer()),
    Layer.provide(Metrics.layerOwn())
  )

/**
 * A member in memory that is a cluster of one, for tests and first steps. Its data is lost when the layer closes. For
 * several members that reach each other, use `layer` with the parts of `MemoryParts`.
 *
 * **Example** (A client without a server)
 *
 * ```ts
 * import { Client } from "dkv/client"
 * import { Dkv } from "dkv/member"
 * import { Effect } from "effect"
 *
 * const program = Effect.gen(function*() {
 *   const client = yield* Client.Client
 *   yield* client.put("greeting", "hello")
 *   return yield* client.getString("greeting") // Option.some("hello")
 * }).pipe(Effect.provide(Dkv.layerMemory()))
 * ```
 */
export const layerMemory = (options: Partial<Options> = {}): Layer.Layer<Services, DkvError> => {
  const { clientAddress = "localhost:3000", name = "dkv-0", peerAddress = "localhost:2380" } = options
  const addresses = { clientAddress, peerAddress }
  return layer({ ...options, ...addresses, name }, MemoryParts.make(addresses)).pipe(
    Layer.provide([MemoryNetwork.MemoryNetwork.layer, Loopback.Loopback.layer])
  )
}

const layerStore = <E, R>(
  options: MemberOptions.FullOptions,
  parts: Parts<E, R>,
  self: MemberIdentity.MemberIdentity
) => {
  const kv = self.record().witness
    ? Kv.layerWitness
    : Layer.provideMerge(
      Layer.merge(LeaseForwarding.served(self), JoinRight.served(self)),
      Layer.provide(Kv.layer, LeaseForwarding.layer(self))
    )
  return Layer.provideMerge(kv, MemberSupervisor.layer(options, parts, self))
}

const run = Effect.fnUntraced(function*(
  options: MemberOptions.FullOptions,
  self: MemberIdentity.MemberIdentity,
  hasFounded: boolean
) {
  const node = yield* RaftNode.RaftNode
  yield* Effect.addFinalizer(() => handOver(node, options.electionTimeoutMillis))
  yield* DisableAuth.start(self, options.disableAuth === true)
  return Dkv.of({
    name: options.name,
    get memberId() {
      return node.id
    },
    clusterId: Option.getOrElse(self.record().clusterId, () => ""),
    hasFounded,
    status: node.status,
    fenced: Effect.sync(() => Option.fromUndefinedOr(self.fenced())),
    stopped: node.stopped
  })
})

/**
 * Hands leadership to the best follower when a leader stops. Clients then wait for one round of messages instead of an
 * election timeout.
 */
const handOver = Effect.fnUntraced(function*(node: RaftNode.RaftNode["Service"], electionTimeoutMillis: number) {
  const { configuration, role } = yield* node.status
  if (role !== "Leader" || configuration.voters.length < 2) return
  const timeout = Limits.handoverElectionTimeouts * electionTimeoutMillis
  yield* node.transferLeadership(Option.none(), { timeout }).pipe(
    Effect.matchEffect({
      onSuccess: (id) => Effect.logInfo(`leadership handed over to member ${id}`),
      onFailure: (error) => Effect.logWarning(`leadership could not be handed over: ${error.message}`)
    })
  )
})
