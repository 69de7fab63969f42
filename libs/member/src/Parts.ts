/**
 * The exchangeable parts of a member: where it keeps its record, log and state, and how others connect to it.
 * `MemoryParts` and `@dkv/member/node` have the usual choices. Any layer that meets the contract of its service works.
 */
import type { Archive } from "./archive/Archive.ts"
import type { LogStore, SnapshotStore, StateMachine } from "@dkv/raft"
import type { KvReader } from "@dkv/kv"
import type { Gateways, MemberInfo } from "@dkv/server"
import type { LogRepair } from "@dkv/storage"
import type { PeerPort } from "@dkv/transport"
import type { Effect, Layer } from "effect"
import type { MemberRecord, MemberRecordError, Record } from "./identity/MemberRecord.ts"

/** `E` is the errors while the parts are built. `R` is the services that they need. */
export interface Parts<E, R> {
  readonly record: Layer.Layer<MemberRecord, E, R>
  readonly peerPort: Layer.Layer<PeerPort.PeerPort, E, R>
  /**
   * Built once the member belongs to a cluster, and again when it continues after damage. Two builds must share nothing
   * except the stored data. `record.hasLog` says that the log must exist already.
   */
  readonly log: (record: Record) => Layer.Layer<LogStore.LogStore, E, R>
  readonly state: Layer.Layer<StateMachine.StateMachine | KvReader, E, R>
  /** For a witness, in place of the state. */
  readonly snapshots: Layer.Layer<SnapshotStore.SnapshotStore, E, R>
  /** Repairs a damaged log if that is certain to lose nothing. Log and state are closed meanwhile. */
  readonly mend: (entries: LogRepair.Sources<never, never>["entries"]) => Effect.Effect<LogRepair.Outcome, E, R>
  /**
   * Moves the closed log and state away, as those of the member id `owner`, so that the next build finds none. After a
   * crash half way, it is called again with the same id.
   */
  readonly setAside: (owner: string) => Effect.Effect<void, E, R>
  /**
   * Moves only the state away. The log is sound, and the member continues under its id with a new state. Without this
   * part, a member whose state cannot be opened returns under a new id.
   */
  readonly setStateAside?: (owner: string) => Effect.Effect<void, E, R>
  /**
   * Moves only the log away, when an operator continues with the state (`TakeOver`). Without this part, such a
   * take-over is refused.
   */
  readonly setLogAside?: (owner: string) => Effect.Effect<void, E, R>
  /** Deletes all that was moved away, for an erasure. */
  readonly removeSetAside?: Effect.Effect<void, { readonly message: string }>
  /**
   * Runs while log and state are open, and fails if their data is taken away. The member then stops. `saveRecord` writes
   * the present record again.
   */
  readonly watchData?: (saveRecord: Effect.Effect<Record, MemberRecordError>) => Effect.Effect<never, E, R>
  /** Where the cluster keeps its continuous backup. Default: it has none. */
  readonly archive?: Archive | undefined
  /** Opened last, when all gateways are registered. */
  readonly clientPort: Layer.Layer<never, E, R | Gateways.Gateways>
  /**
   * Whether the client port opens at the start instead. It then answers probes while the member waits for its cluster
   * and opens its data. Default false.
   */
  readonly opensWhileWaiting?: boolean
  /** Whether the peer port admits anyone who reaches it: it asks for no certificate, SSH key or token. Default false. */
  readonly hasPlainPeers?: boolean
  /** The address of the peer port, for messages. Default: none. */
  readonly listenPeerAddress?: string
  /** What the two ports use, for the URLs of the etcd API. Default: plain connections between members. */
  readonly schemes?: MemberInfo.Schemes
}
