/**
 * Measures a real dkv cluster, etcd, the ceiling and a baseline with the same load. In each round, every system is started
 * with no data, filled, warmed up, measured and stopped before the next one starts. Each round starts with another system.
 */
import { Effect, Option } from "effect"
import type { FileSystem, Scope } from "effect"
import type { ChildProcessSpawner } from "effect/process"
import { BenchError } from "../../BenchError.ts"
import * as CeilingCluster from "../../clusters/CeilingCluster.ts"
import type { Cluster } from "../../clusters/Cluster.ts"
import { temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { connectionsPerMemberMax, generatorCoresMax, restMillis, warmupCallers, warmupMillis } from "../../Limits.ts"
import * as Generator from "../../load/Generator.ts"
import type { Command, Target } from "../../load/Protocol.ts"
import type { Operation } from "../../load/Workload.ts"
import type { Options } from "../../Options.ts"
import * as Processes from "../../Processes.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Table from "../../Table.ts"
import * as ClusterSummary from "./ClusterSummary.ts"
import type { Sample, System } from "./ClusterSummary.ts"

type Requirements = FileSystem.FileSystem | ChildProcessSpawner.ChildProcessSpawner | Scope.Scope

const starters: Record<Target["system"], (directory: string) => Effect.Effect<Cluster, BenchError, Requirements>> = {
  dkv: DkvCluster.start,
  etcd: EtcdCluster.start,
  ceiling: CeilingCluster.start
}

/** The ceiling can only put. */
const operationsOf = (system: System, { operations }: Options): ReadonlyArray<Operation> =>
  operations.filter((operation) => operation === "put" || system !== "ceiling")

/** Starts a cluster in a new directory, and a generator that has written each key. */
const prepared = Effect.fnUntraced(function*(system: System, options: Options) {
  const directory = yield* temporaryDirectory(options.dataDirectory, system)
  const checkout = system === "baseline" ? options.baseline : undefined
  const cluster: Cluster = system === "baseline"
    ? yield* DkvCluster.start(directory, undefined, checkout)
    : yield* starters[system](directory)
  const generator = yield* Generator.start(
    {
      system: cluster.system,
      endpoints: cluster.endpoints,
      dkvClients: options.dkvClients,
      etcdClient: options.etcdClient
    },
    `${directory}/generator.log`,
    checkout
  )
  yield* generator.fill
  return { cluster, generator }
})

/**
 * Finds, for each number of callers, the number of connections per member with which etcd is fastest. With a wrong
 * number, the measurement would show the limits of the generator.
 */
export const bestConnections = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const best = new Map<number, number>()
  if (options.etcdConnections > 0) {
    for (const callers of options.callers) best.set(callers, options.etcdConnections)
    return best
  }
  const { cluster, generator } = yield* prepared("etcd", options)
  for (const callers of options.callers) {
    let most = 0
    for (let connections = 1; connections <= connectionsPerMemberMax; connections *= 2) {
      if (connections > 1 && connections * cluster.members.length > callers) break
      const { perSecond } = yield* generator.measure({
        operation: "put",
        callers,
        connections,
        warmupMillis: 300,
        measureMillis: 1000,
        pids: []
      })
      if (perSecond > most) {
        most = perSecond
        best.set(callers, connections)
      }
    }
    yield* progress.say(
      `etcd, ${callers} callers: ${best.get(callers)} connection(s) per member serve best (${
        Table.figure(most)
      } puts/s)`
    )
  }
  return best
}, Effect.scoped)

/** Makes all measurements of one system in one round. */
export const measureSystem = Effect.fnUntraced(function*(
  system: System,
  round: number,
  connections: ReadonlyMap<number, number>,
  options: Options
) {
  const progress = yield* Progress
  const { cluster, generator } = yield* prepared(system, options)
  for (const operation of new Set<Operation>(["put", ...operationsOf(system, options)])) {
    yield* generator.measure({
      operation,
      callers: warmupCallers,
      connections: connections.get(warmupCallers) ?? 1,
      warmupMillis: 0,
      measureMillis: warmupMillis[operation],
      pids: []
    })
  }
  yield* Effect.sleep(restMillis)
  const samples: Array<Sample> = []
  const before = yield* revisionOf(cluster)
  let writes = 0
  for (const operation of operationsOf(system, options)) {
    for (const callers of options.callers) {
      const command: Command = {
        operation,
        callers,
        connections: system === "etcd" ? connections.get(callers) ?? 1 : 1,
        warmupMillis: options.warmupSeconds * 1000,
        measureMillis: options.seconds * 1000,
        pids: cluster.members.map((member) => member.pid)
      }
      const measurement = yield* generator.measure(command)
      if (operation !== "get") writes += measurement.answered
      const peaks = cluster.members.map((member) => Processes.usage(member.pid).peakRssBytes)
      samples.push({
        system,
        operation,
        callers,
        connections: command.connections,
        round,
        measurement,
        peakRssBytes: peaks.map((peak) => Number.isNaN(peak) ? null : peak)
      })
      yield* progress.say(
        `round ${round + 1}/${options.rounds} · ${system} · ${operation} · ${callers} callers: ${
          Table.figure(measurement.perSecond)
        }/s, p99 ${Table.figure(measurement.p99Millis)} ms`
      )
    }
  }
  const changes = (yield* revisionOf(cluster)) - before
  if (Option.isSome(cluster.revision) && changes !== writes) {
    return yield* new BenchError({
      message: `${system} answered ${writes} writes, but its store counted ${changes} changes`
    })
  }
  return samples
}, Effect.scoped)

/** Returns the number of changes that the store has counted, or NaN if it does not count them. */
const revisionOf = (cluster: Cluster): Effect.Effect<number, BenchError> =>
  Option.getOrElse(cluster.revision, () => Effect.succeed(Number.NaN))

/** Returns the systems in the order of a round. Each round starts with another system. */
const orderOf = (systems: ReadonlyArray<System>, round: number): ReadonlyArray<System> => {
  const first = round % systems.length
  return [...systems.slice(first), ...systems.slice(0, first)]
}

/**
 * Measures the whole row. If a system fails in a round, that round is skipped for it, with a remark. A system that is
 * not installed is skipped in all rounds.
 */
export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const remarks: Array<string> = []
  const systems: Array<System> = [...options.systems, ...options.baseline === undefined ? [] : ["baseline" as const]]
  let connections: ReadonlyMap<number, number> = new Map()
  const remark = Effect.fnUntraced(function*(text: string) {
    remarks.push(text)
    yield* progress.say(text)
  })

  if (systems.includes("etcd")) {
    yield* EtcdCluster.version.pipe(
      Effect.andThen(bestConnections(options)),
      Effect.matchEffect({
        onSuccess: (found) =>
          Effect.sync(() => {
            connections = found
          }),
        onFailure: (error) => {
          systems.splice(systems.indexOf("etcd"), 1)
          return remark(`etcd left out: ${error.message}`)
        }
      })
    )
  }

  const samples: Array<Sample> = []
  for (let round = 0; round < options.rounds; round++) {
    for (const system of orderOf(systems, round)) {
      yield* measureSystem(system, round, connections, options).pipe(
        Effect.matchEffect({
          onSuccess: (measured) => Effect.sync(() => samples.push(...measured)),
          onFailure: (error) => remark(`${system} left out of round ${round + 1}: ${error.message}`)
        })
      )
    }
  }

  const cells = ClusterSummary.cells(samples)
  for (const { callers, operation } of cells.filter(ClusterSummary.isGeneratorAtFault)) {
    yield* remark(
      `generator at fault: it used more than ${generatorCoresMax} cores for etcd's ${operation} at ${callers} callers, ` +
        "so there is no ratio for that load. Try --etcd-client raw."
    )
  }
  return { _tag: "Cluster", cells, ratios: ClusterSummary.ratios(cells), remarks } satisfies Row
})
