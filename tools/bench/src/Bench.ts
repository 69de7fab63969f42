/** Runs the selected rows one after the other, prints each result at once, and returns the report. */
import { Clock, Console, DateTime, Effect } from "effect"
import type { FileSystem } from "effect"
import type { ChildProcessSpawner } from "effect/process"
import type { BenchError, Missing } from "./BenchError.ts"
import * as ConsoleRow from "./console/ConsoleRow.ts"
import { keys, valueBytes } from "./Limits.ts"
import * as Machine from "./Machine.ts"
import type { Options, RowName } from "./Options.ts"
import { Progress } from "./Progress.ts"
import type { Report, Row } from "./Report.ts"
import * as ActorAsyncRow from "./rows/actors/ActorAsyncRow.ts"
import * as ActorCallsRow from "./rows/actors/ActorCallsRow.ts"
import * as ActorHttpRow from "./rows/actors/ActorHttpRow.ts"
import * as ActorsRow from "./rows/actors/ActorsRow.ts"
import * as BaselineRows from "./rows/actors/BaselineRows.ts"
import * as ClusterRow from "./rows/throughput/ClusterRow.ts"
import * as ClusterSummary from "./rows/throughput/ClusterSummary.ts"
import * as CoreRow from "./rows/raft/CoreRow.ts"
import * as DiskRow from "./rows/size/DiskRow.ts"
import * as EtcdApiRow from "./rows/throughput/EtcdApiRow.ts"
import * as FailoverRow from "./rows/raft/FailoverRow.ts"
import * as FootprintRow from "./rows/actors/FootprintRow.ts"
import * as GeneratorRow from "./rows/throughput/GeneratorRow.ts"
import * as BackupCostRow from "./rows/backup/CostRow.ts"
import * as BackupLossRow from "./rows/backup/LossRow.ts"
import * as BackupRestoreRow from "./rows/backup/RestoreRow.ts"
import * as GossipRow from "./rows/GossipRow.ts"
import * as GrowthRow from "./rows/size/GrowthRow.ts"
import * as GrpcRow from "./rows/throughput/GrpcRow.ts"
import * as IdleWatchesRow from "./rows/coordination/IdleWatchesRow.ts"
import * as KeysRow from "./rows/size/KeysRow.ts"
import * as KubernetesRow from "./rows/throughput/KubernetesRow.ts"
import * as LargeCallsRows from "./rows/size/LargeCallsRows.ts"
import * as LeasedPutsRow from "./rows/coordination/LeasedPutsRow.ts"
import * as LeasesRow from "./rows/coordination/LeasesRow.ts"
import * as LockQueueRow from "./rows/coordination/LockQueueRow.ts"
import * as LocksRow from "./rows/coordination/LocksRow.ts"
import * as MemoryClusterRow from "./rows/raft/MemoryClusterRow.ts"
import * as MemoryRow from "./rows/size/MemoryRow.ts"
import * as PagesRow from "./rows/size/PagesRow.ts"
import * as SecurityRow from "./rows/throughput/SecurityRow.ts"
import * as SeriesTable from "./rows/SeriesTable.ts"
import * as ServeLargeRow from "./rows/actors/ServeLargeRow.ts"
import * as ServeLabelsRow from "./rows/actors/ServeLabelsRow.ts"
import * as ServeLimitsRow from "./rows/actors/ServeLimitsRow.ts"
import * as ServeStreamsRow from "./rows/actors/ServeStreamsRow.ts"
import * as ServeRows from "./rows/actors/ServeRows.ts"
import * as ServeSpaceRows from "./rows/actors/ServeSpaceRows.ts"
import * as SkipRow from "./rows/actors/SkipRow.ts"
import * as SmallIndexRow from "./rows/size/SmallIndexRow.ts"
import * as TransactionsRow from "./rows/throughput/TransactionsRow.ts"
import * as WatchesRow from "./rows/coordination/WatchesRow.ts"
import * as WorkflowsRow from "./rows/actors/WorkflowsRow.ts"

type Requirements = Progress | FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner

const runners: Readonly<Record<RowName, (options: Options) => Effect.Effect<Row, BenchError | Missing, Requirements>>> =
  {
    "core": CoreRow.run,
    "memory-cluster": MemoryClusterRow.run,
    "generator": GeneratorRow.run,
    "cluster": ClusterRow.run,
    "transactions": TransactionsRow.run,
    "pages": PagesRow.run,
    "failover": FailoverRow.run,
    "memory": MemoryRow.run,
    "keys": KeysRow.run,
    "backup-cost": BackupCostRow.run,
    "backup-loss": BackupLossRow.run,
    "backup-restore": BackupRestoreRow.run,
    "growth": GrowthRow.run,
    "leases": LeasesRow.run,
    "watches": WatchesRow.run,
    "locks": LocksRow.run,
    "lock-queue": LockQueueRow.run,
    "etcd-api": EtcdApiRow.run,
    "kubernetes": KubernetesRow.run,
    "actors": ActorsRow.run,
    "actor-http": ActorHttpRow.run,
    "actor-async": ActorAsyncRow.run,
    "actor-calls": ActorCallsRow.run,
    "actor-failover": ActorsRow.failover,
    "actor-memory": ActorsRow.memory,
    "workflows": WorkflowsRow.run,
    "serve-workflows": ServeRows.workflows,
    "serve-one-node": ServeRows.oneNode,
    "serve-lone": ServeRows.lone,
    "serve-retention": ServeSpaceRows.retention,
    "serve-calls": ServeRows.calls,
    "serve-http": ServeRows.http,
    "serve-bytes": ServeSpaceRows.bytes,
    "serve-streams": ServeStreamsRow.run,
    "serve-large": ServeLargeRow.run,
    "serve-labels": ServeLabelsRow.run,
    "serve-limits": ServeLimitsRow.run,
    "serve-baseline": BaselineRows.usual,
    "serve-width": BaselineRows.wide,
    "skip": SkipRow.run,
    "workflow-memory": WorkflowsRow.memory,
    "serve-memory": FootprintRow.underLoad,
    "footprint": FootprintRow.run,
    "console": ConsoleRow.run,
    "leased-puts": LeasedPutsRow.run,
    "security": SecurityRow.run,
    "grpc": GrpcRow.run,
    "idle-schedules": FootprintRow.withSchedules,
    "idle-watches": IdleWatchesRow.run,
    "disk": DiskRow.run,
    "churn": DiskRow.churn,
    "large-list": LargeCallsRows.list,
    "lease-end": LargeCallsRows.leaseEnd,
    "watchers-return": LargeCallsRows.returningWatchers,
    "small-index": SmallIndexRow.run,
    "gossip": GossipRow.run
  }

const render = (row: Row): string => {
  switch (row._tag) {
    case "Cluster":
      return ClusterSummary.render(row)
    case "Series":
      return SeriesTable.render(row)
    case "Skipped":
      return `${row.row}: ${row.failed ? "failed" : "skipped"}. ${row.reason}`
  }
}

const skipped = (row: RowName) => (error: BenchError | Missing): Row => ({
  _tag: "Skipped",
  row,
  reason: error.message,
  failed: error._tag !== "Missing"
})

/** A row that cannot be measured is reported as skipped, with the reason. The other rows still run. */
export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const date = DateTime.formatIso(DateTime.makeUnsafe(yield* Clock.currentTimeMillis))
  const machine = yield* Machine.describe(options.dataDirectory)
  const versions = yield* Machine.versions(options.baseline)
  yield* Console.log(
    `dkv ${versions.dkv} (${versions.commit}), Node ${versions.node}, etcd ${
      versions.etcd ?? "not installed"
    }, ${date}\n` +
      (versions.baseline === undefined ? "" : `baseline ${versions.baseline}\n`) +
      `${machine.processor}, ${machine.cores} cores, ${
        Math.round(machine.memoryBytes / 2 ** 30)
      } GiB, ${machine.system}, data on ${machine.fileSystem}\n`
  )
  const rows: Array<Row> = []
  for (const name of options.only) {
    yield* progress.say(`row ${name}`)
    const row = yield* runners[name](options).pipe(Effect.catch((error) => Effect.succeed(skipped(name)(error))))
    rows.push(row)
    yield* Console.log(`\n## ${name}\n\n${render(row)}`)
  }
  return {
    format: "dkv-bench/1",
    date,
    machine,
    versions,
    options: {
      rounds: options.rounds,
      seconds: options.seconds,
      warmupSeconds: options.warmupSeconds,
      callers: options.callers,
      keys,
      valueBytes,
      dkvClients: options.dkvClients,
      etcdClient: options.etcdClient,
      etcdConnections: options.etcdConnections,
      scale: options.scale
    },
    rows
  } satisfies Report
})
