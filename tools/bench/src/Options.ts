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
  /** Number of dkv clients in the load generator. */
  readonly dkvClients: number
  readonly etcdClient: EtcdClient
  /** Connections per etcd member. 0 means that the best number is searched for. */
  readonly etcdConnections: number
  /** Directory for the data of the clusters. It must be on the disk that you want to measure. */
  readonly dataDirectory: string
  /** Another checkout of dkv, which the rows `cluster`, `etcd-api` and `keys` compare with. */
  readonly baseline: string | undefined
  /** Factor for sizes and warm-ups. Below 1 it gives a quick trial of a row. */
  readonly scale: number
}

export const scaled = ({ scale }: Pick<Options, "scale">, size: number): number => Math.ceil(scale * size)

/**
 * - `core`: only the pure Raft core.
 * - `memory-cluster`: three members in one process on memory layers.
 * - `cluster`: a real dkv cluster, etcd and the ceiling, in turn.
 * - `generator`: CPU time of the load generator for etcd, with a server that answers at once.
 * - `transactions`: transactions as Kubernetes makes them, and with a new range each, over puts.
 * - `pages`: a page of a long list with its count, over one without and over etcd's.
 * - `failover`: time from the death of the leader to the next acknowledged write.
 * - `memory`: memory of each member during a million puts. One follower is down for half of them.
 * - `keys`: memory, start and lists of members with a million keys.
 * - `growth`: what a put costs with ten million keys.
 * - `leases`: what a hundred thousand leases cost while they are renewed.
 * - `watches`: how soon watchers see a put, and what watchers of other keys cost.
 * - `locks`: locks without rivals, and the time until the next in line has one when its holder and the leader die.
 * - `lock-queue`: what a turn of a lock costs with many waiters, and after many turns.
 * - `leased-puts`: what a put with a large lease costs for a user who is not root.
 * - `etcd-api`: puts, ranges and transactions through the etcd API of dkv, beside etcd.
 * - `kubernetes`: a real `kube-apiserver` on dkv and on etcd.
 * - `actors`: messages, actors with state and workflows on dkv, beside Effect's SQL storage on PostgreSQL.
 * - `actor-calls`: calls and messages of actors, beside Restate and the baseline.
 * - `actor-http`: calls of actors over HTTP, beside Restate.
 * - `actor-async`: calls and steps with `async` functions, over those with Effect.
 * - `actor-failover`: the time until the entities of a killed runner answer, for both.
 * - `actor-memory`: the memory of a runner with a million stored actors and timers.
 * - `workflows`: short and long workflows, beside Restate.
 * - `workflow-memory`: the memory of a runner with 100 000 waiting runs.
 * - `skip`: a test of actors that skips 30 days, over one that skips a minute.
 * - `console`: its size, the time to open a folder among a million keys, and puts while it is open.
 * - `security`: puts with TLS, with SSH and with authorization, over those without, and while others guess passwords.
 * - `grpc`: the CPU time of a call beside grpc-js, and `Set` of dkv.v1 beside the puts of etcd.
 * - `idle-watches`: the memory of 1000 watches on 1000 TLS connections.
 * - `disk`: disk space after a million overwrites and a compaction.
 * - `churn`: disk space while a store gets ten times its size in changes.
 * - `large-list`: CPU time for a list of 200 000 values of 4 kB, over etcd's.
 * - `lease-end`: CPU time for the end of a lease of 70 000 watched keys, over etcd's.
 * - `watchers-return`: CPU time for 100 watchers from an old revision, over one.
 * - `small-index`: CPU time for a page when the index holds 80 % of the keys, over 100 %.
 * - `gossip`: simulated gossip clusters, and the writes, memory and pauses of one real member.
 */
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
  "skip",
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
