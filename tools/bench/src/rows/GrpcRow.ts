/** Measures gRPC: the CPU time of our server beside grpc-js, and `Set` of dkv.v1 beside the puts of etcd. */
import { Effect, Option, Schedule } from "effect"
import { fileURLToPath } from "node:url"
import { BenchError } from "../BenchError.ts"
import { spawn, temporaryDirectory } from "../clusters/Cluster.ts"
import * as DkvCluster from "../clusters/DkvCluster.ts"
import * as EtcdCluster from "../clusters/EtcdCluster.ts"
import { startMillis, warmupCallers, warmupMillis } from "../Limits.ts"
import * as GrpcDriver from "../load/GrpcDriver.ts"
import { measure } from "../load/Measure.ts"
import type { Options } from "../Options.ts"
import * as Ports from "../Ports.ts"
import { Progress } from "../Progress.ts"
import type { Row } from "../Report.ts"
import * as Statistics from "../Statistics.ts"
import * as Table from "../Table.ts"

const program = fileURLToPath(new URL("../load/answering.ts", import.meta.url))
const paths = { dkv: "/dkv.v1.DkvAPI/Set", etcd: "/etcdserverpb.KV/Put" }

const load = (
  options: Options,
  endpoints: ReadonlyArray<string>,
  path: string,
  connections: number,
  pids: Array<number> = []
) =>
  measure(GrpcDriver.make(endpoints, path), {
    operation: "put",
    callers: warmupCallers,
    connections,
    warmupMillis: warmupMillis.put + 1000 * options.warmupSeconds,
    measureMillis: 1000 * options.seconds,
    pids
  }).pipe(Effect.mapError((cause) => new BenchError({ message: `${path} failed: ${cause.message}`, cause })))

const microsPerCall = Effect.fnUntraced(function*(options: Options, name: "ours" | "grpc-js") {
  const directory = yield* temporaryDirectory(options.dataDirectory, "grpc")
  const address = (yield* Ports.freeAddresses(1))[0]!
  const { pid } = yield* spawn({
    name,
    command: process.execPath,
    args: [program, name, address],
    logFile: `${directory}/log`
  })
  yield* Effect.retry(Ports.listening(address), Schedule.spaced(50).pipe(Schedule.upTo({ duration: startMillis })))
  const { calls, cpuSeconds: [seconds = null] } = yield* load(options, [address], paths.dkv, 1, [pid])
  return seconds === null ? null : 1e6 * seconds / calls
}, Effect.scoped)

const putsPerSecond = Effect.fnUntraced(function*(options: Options, system: "dkv" | "etcd") {
  const directory = yield* temporaryDirectory(options.dataDirectory, system)
  const cluster = system === "dkv" ? yield* DkvCluster.start(directory) : yield* EtcdCluster.start(directory)
  const revision = Option.getOrThrow(cluster.revision)
  const before = yield* revision
  const connections = system === "etcd" ? options.etcdConnections || 1 : 1
  const { answered, perSecond } = yield* load(options, cluster.endpoints, paths[system], connections)
  const changes = (yield* revision) - before
  return changes === answered
    ? perSecond
    : yield* new BenchError({ message: `${system} answered ${answered} puts, but its store counted ${changes}` })
}, Effect.scoped)

export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const hasEtcd = options.systems.includes("etcd") && (yield* Effect.isSuccess(EtcdCluster.version))
  const kinds = [
    { name: "CPU for a unary call, grpc-js", unit: "µs", once: microsPerCall(options, "grpc-js") },
    { name: "CPU for a unary call, ours", unit: "µs", once: microsPerCall(options, "ours") },
    { name: "Set of dkv.v1 through three members", unit: "1/s", once: putsPerSecond(options, "dkv") },
    { name: "Put of etcd", unit: "1/s", once: hasEtcd ? putsPerSecond(options, "etcd") : Effect.succeed(null) }
  ].map((kind) => ({ ...kind, figures: new Array<number | null>() }))
  for (let round = 0; round < options.rounds; round++) {
    for (const { figures, name, once, unit } of round % 2 === 0 ? kinds : kinds.toReversed()) {
      figures.push(yield* once)
      yield* progress.say(`round ${round + 1}: ${name}, ${Table.figure(figures[round]!)} ${unit}`)
    }
  }
  const over = (name: string, at: number) => ({
    name,
    unit: "times",
    figure: Statistics.ratios(kinds[at]!.figures, kinds[at + 1]!.figures)
  })
  const series = kinds.map(({ figures, name, unit }) => ({ name, unit, figure: Statistics.spread(figures) }))
  return {
    _tag: "Series",
    row: "grpc",
    series: [...series, over("grpc-js over ours", 0), over("dkv over etcd", 2)]
  } satisfies Row
})
