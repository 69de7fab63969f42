/** The replaceable parts of a simulated member: its log, state machine and transport. */
import type { LogStore, MemberId, RaftError, RaftNode, StateMachine, Transport } from "@dkv/raft"
import type { SimSockets } from "@dkv/world/SimSockets"
import type { Machine } from "@dkv/world/World"
import type { Context, Effect, Layer } from "effect"
import type { SimDisk } from "../devices/SimDisk.ts"
import type { SimNetwork } from "../devices/SimNetwork.ts"
import type { SimStorage } from "../devices/SimStorage.ts"
import type { Options } from "./Options.ts"

export interface Parts<Services> {
  readonly log: (place: Place) => Log
  readonly state: (place: Place) => State<Services>
  readonly transport: (port: Port) => Layer.Layer<Transport.Transport>
}

/** Storage that outlives the machines that use it. Its random numbers come from Effect's `Random`. */
export interface Medium {
  /** The machine has crashed. Data that was not made durable may be lost. Nothing uses the storage meanwhile. */
  readonly crash: Effect.Effect<void>
  /** Only the process has ended. */
  readonly kill: Effect.Effect<void>
}

export interface Log extends Medium {
  /** Built again at each start. */
  readonly layer: Layer.Layer<LogStore.LogStore, LogStore.LogStoreError>
  /**
   * The disk below the log. Without it, no disk fault strikes. The log must detect damage when it opens, as far as
   * `SimDisk` says that this is possible.
   */
  readonly disk?: SimDisk
}

/** The errors with which a member may fail to start. */
type BootError = Layer.Error<ReturnType<typeof RaftNode.layer>>

export interface State<Services> extends Medium {
  /**
   * Provides the state machine to raft, and adds the services that clients use. Built again at each start. Without such
   * services, it is `Layer.provide(stateMachine)`.
   */
  readonly layer: (
    raft: Layer.Layer<RaftNode.RaftNode, BootError, StateMachine.StateMachine>,
    port: Port
  ) => Layer.Layer<RaftNode.RaftNode | Services, BootError>
  /** The storage below the state. Without it, no storage fault strikes. */
  readonly storage?: SimStorage
  /**
   * Returns the content of the state machine as text. Members that applied the same entries must return the same text.
   */
  readonly contents?: (services: Context.Context<RaftNode.RaftNode | Services>) => Effect.Effect<string, RaftError>
}

/** The member that a part is created for. */
export interface Place extends Pick<Options, "segmentBytes" | "syncMillis"> {
  readonly id: MemberId
  /** Whether it is a witness. Only `kv` without replaced parts has witnesses. */
  readonly witness: boolean
  /** The member's own disk, for any part that needs one. */
  readonly disk: SimDisk
}

/** One boot of a member, with its connections: the network between members, and byte streams to clients. */
export interface Port {
  readonly id: MemberId
  /** The address for clients. */
  readonly address: string
  readonly machine: Machine
  /** The highest cluster level that the member's program knows. */
  readonly level: number
  readonly network: SimNetwork
  readonly sockets: SimSockets
}
