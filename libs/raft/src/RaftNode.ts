/** One member of a Raft cluster: the interface for the rest of a program. */
import { Layer } from "effect"
import type { RoleName } from "./core/Core.ts"
import type { Event } from "./Events.ts"
import type { LogStore, LogStoreError } from "./LogStore.ts"
import * as Node from "./node/Node.ts"
import type { MemberStopped } from "./RaftError.ts"
import { RaftNode, type Options } from "./RaftService.ts"
import type { SessionId, Stamp } from "./Session.ts"
import { ProposalLatency } from "./ProposalLatency.ts"
import type { Latency } from "./ProposalLatency.ts"
import type { StateMachine, StateMachineError } from "./StateMachine.ts"
import type { Transport, TransportError } from "./Transport.ts"

export { untilCutOff } from "./node/CutOff.ts"
export * from "./RaftService.ts"
export type { Event, Latency, RoleName, SessionId, Stamp }

/** The latencies of a member that has not led yet. */
export const noLatency: Latency = new ProposalLatency().latency

/**
 * A running member. Its log, its state machine and its connections are layers: `LogStore`, `StateMachine` and
 * `Transport`.
 *
 * **Example** (A member of three, with a state machine in memory, a log on disk, and TCP)
 *
 * ```ts
 * import { Configuration, RaftNode, VolatileStateMachine } from "dkv/raft"
 * import { SegmentLog, SnapshotFile } from "dkv/storage"
 * import { NodeDisk } from "dkv/storage/node"
 * import { PeerTransport } from "dkv/transport"
 * import { PeerPortTcp } from "dkv/transport/node"
 * import { Layer } from "effect"
 *
 * const id = "0000000000000001"
 * const configuration = Configuration.founding([
 *   { id, peerAddress: "a:7000" },
 *   { id: "0000000000000002", peerAddress: "b:7000" },
 *   { id: "0000000000000003", peerAddress: "c:7000" }
 * ])
 *
 * // needs `VolatileStateMachine`: your code that applies commands
 * const member = RaftNode.layer({ id, configuration }).pipe(
 *   Layer.provide([SegmentLog.layer({ directory: "data/log" }), VolatileStateMachine.layer]),
 *   Layer.provide(SnapshotFile.layer({ directory: "data/state" })),
 *   Layer.provide(PeerTransport.layer({ clusterId: "00000000000000c1", memberId: id })),
 *   Layer.provide([PeerPortTcp.layer({ host: "", port: 7000 }), NodeDisk.layer])
 * )
 * ```
 *
 * Fails with reason `Corrupt` if log and state do not fit together. The message says what to do.
 */
export const layer = (
  options: Options
): Layer.Layer<
  RaftNode,
  LogStoreError | StateMachineError | TransportError | MemberStopped,
  LogStore | StateMachine | Transport
> => Layer.effect(RaftNode, Node.make(options))
