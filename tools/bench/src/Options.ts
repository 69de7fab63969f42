/** The options of a benchmark run. */
import type { EtcdClient, Target } from "./load/Protocol.ts"
import type { Operation } from "./load/Workload.ts"

export interface Options {
  /** Names of the rows to run. */
  readonly only: ReadonlyArray<RowName>
  readonly rounds: number
  /** Length of one measurement. */
  readonly seconds: number
  /** Duration of the same load before each measurement, which is not counted. */
  readonly warmupSeconds: number
  readonly callers: ReadonlyArray<number>
  /** The systems that the `cluster` row compares. */
  readonly systems: ReadonlyArray<Target["system"]>
  /** The operations of the `cluster` row. */
  readonly operations: ReadonlyArray<Operation>
  /** The loads of the rows `serve-baseline` and `serve-width`. */
  readonly loads: ReadonlyArray<string>
  /** Number of dkv clients in the load generator. */
  readonly dkvClients: number
  readonly etcdClient: EtcdClient
  /** Connections per etcd member. 0 means that the best number is searched for. */
  readonly etcdConnections: number
  /** Directory for the data of the clusters. It must be on the disk that you want to measure. */
  readonly dataDirectory: string
  /** Another checkout of dkv, which rows such as `cluster`, `keys` and `serve-baseline` compare with. */
  readonly baseline: string | undefined
  /** Factor for sizes and warm-ups. Below 1 it gives a quick trial of a row. */
  readonly scale: number
}

export const scaled = ({ scale }: Pick<Options, "scale">, size: number): number => Math.ceil(scale * size)

/** The README describes each row. */
export const rowNames = [
  "core",
  "memory-cluster",
  "generator",
  "cluster",
  "transactions",
  "pages",
  "failover",
  "memory",
  "keys",
  "growth",
  "leases",
  "watches",
  "locks",
  "lock-queue",
  "leased-puts",
  "etcd-api",
  "kubernetes",
  "actors",
  "actor-calls",
  "actor-http",
  "actor-async",
  "actor-failover",
  "actor-memory",
  "workflows",
  "workflow-memory",
  "serve-workflows",
  "serve-one-node",
  "serve-lone",
  "serve-retention",
  "serve-calls",
  "serve-http",
  "serve-bytes",
  "serve-streams",
  "serve-large",
  "serve-labels",
  "serve-limits",
  "serve-baseline",
  "serve-width",
  "backup-cost",
  "backup-loss",
  "backup-restore",
  "skip",
  "serve-memory",
  "footprint",
  "idle-schedules",
  "console",
  "security",
  "grpc",
  "idle-watches",
  "disk",
  "churn",
  "large-list",
  "lease-end",
  "watchers-return",
  "small-index",
  "gossip"
] as const
export type RowName = (typeof rowNames)[number]

export const systems: ReadonlyArray<Target["system"]> = ["dkv", "etcd", "ceiling"]
