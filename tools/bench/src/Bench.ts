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
import * as ActorAsyncRow from "./rows/ActorAsyncRow.ts"
import * as ActorCallsRow from "./rows/ActorCallsRow.ts"
import * as ActorHttpRow from "./rows/ActorHttpRow.ts"
import * as ActorsRow from "./rows/ActorsRow.ts"
import * as ClusterRow from "./rows/ClusterRow.ts"
import * as ClusterSummary from "./rows/ClusterSummary.ts"
import * as CoreRow from "./rows/CoreRow.ts"
import * as DiskRow from "./rows/DiskRow.ts"
import * as EtcdApiRow from "./rows/EtcdApiRow.ts"
import * as FailoverRow from "./rows/FailoverRow.ts"
import * as GeneratorRow from "./rows/GeneratorRow.ts"
import * as GossipRow from "./rows/GossipRow.ts"
import * as GrowthRow from "./rows/GrowthRow.ts"
import * as GrpcRow from "./rows/GrpcRow.ts"
import * as IdleWatchesRow from "./rows/IdleWatchesRow.ts"
import * as KeysRow from "./rows/KeysRow.ts"
import * as KubernetesRow from "./rows/KubernetesRow.ts"
import * as LargeCallsRows from "./rows/LargeCallsRows.ts"
import * as LeasedPutsRow from "./rows/LeasedPutsRow.ts"
import * as LeasesRow from "./rows/LeasesRow.ts"
import * as LockQueueRow from "./rows/LockQueueRow.ts"
import * as LocksRow from "./rows/LocksRow.ts"
import * as MemoryClusterRow from "./rows/MemoryClusterRow.ts"
import * as MemoryRow from "./rows/MemoryRow.ts"
import * as PagesRow from "./rows/PagesRow.ts"
import * as SecurityRow from "./rows/SecurityRow.ts"
import * as SeriesTable from "./rows/SeriesTable.ts"
import * as SkipRow from "./rows/SkipRow.ts"
import * as SmallIndexRow from "./rows/SmallIndexRow.ts"
import * as TransactionsRow from "./rows/TransactionsRow.ts"
import * as WatchesRow from "./rows/WatchesRow.ts"
import * as WorkflowsRow from "./rows/WorkflowsRow.ts"

type Requirements = Progress | FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner

const rowOf = (name: RowName, options: Options): Effect.Effect<Row, BenchError | Missing, Requirements> => {
  switch (name) {
    case "core":
      return CoreRow.run(options)
    case "memory-cluster":
      return MemoryClusterRow.run(options)
    case "generator":
      return GeneratorRow.run(options)
    case "cluster":
      return ClusterRow.run(options)
    case "transactions":
      return TransactionsRow.run(options)
    case "pages":
      return PagesRow.run(options)
    case "failover":
      return FailoverRow.run(options)
    case "memory":
      return MemoryRow.run(options)
    case "keys":
      return KeysRow.run(options)
    case "growth":
      return GrowthRow.run(options)
    case "leases":
      return LeasesRow.run(options)
    case "watches":
      return WatchesRow.run(options)
    case "locks":
      return LocksRow.run(options)
    case "lock-queue":
      return LockQueueRow.run(options)
    case "etcd-api":
      return EtcdApiRow.run(options)
    case "kubernetes":
      return KubernetesRow.run(options)
    case "actors":
      return ActorsRow.run(options)
    case "actor-http":
      return ActorHttpRow.run(options)
    case "actor-async":
      return ActorAsyncRow.run(options)
    case "actor-calls":
      return ActorCallsRow.run(options)
    case "actor-failover":
      return ActorsRow.failover(options)
    case "actor-memory":
      return ActorsRow.memory(options)
    case "workflows":
      return WorkflowsRow.run(options)
    case "skip":
      return SkipRow.run(options)
    case "workflow-memory":
      return WorkflowsRow.memory(options)
    case "console":
      return ConsoleRow.run(options)
    case "leased-puts":
      return LeasedPutsRow.run(options)
    case "security":
      return SecurityRow.run(options)
    case "grpc":
      return GrpcRow.run(options)
    case "idle-watches":
      return IdleWatchesRow.run(options)
    case "disk":
      return DiskRow.run(options)
    case "churn":
      return DiskRow.churn(options)
    case "large-list":
      return LargeCallsRows.list(options)
    case "lease-end":
      return LargeCallsRows.leaseEnd(options)
    case "watchers-return":
      return LargeCallsRows.returningWatchers(options)
    case "small-index":
      return SmallIndexRow.run(options)
    case "gossip":
      return GossipRow.run(options)
  }
}

const render = (row: Row): string => {
  switch (row._tag) {
    case "Cluster":
      return ClusterSummary.render(row)
    case "Series":
      return SeriesTable.render(row)
    case "Skipped":
      return `${row.row}: skipped. ${row.reason}`
  }
}

const skipped = (row: RowName) => (error: BenchError | Missing): Row => ({
  _tag: "Skipped",
  row,
  reason: error.message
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
    const row = yield* rowOf(name, options).pipe(Effect.catch((error) => Effect.succeed(skipped(name)(error))))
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
