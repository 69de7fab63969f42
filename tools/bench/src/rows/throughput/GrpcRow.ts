/** Measures gRPC: the CPU time of our server beside grpc-js, and `Set` of dkv.v1 beside the puts of etcd. */
import { Effect, Option, Schedule } from "effect"
import { fileURLToPath } from "node:url"
import { BenchError } from "../../BenchError.ts"
import { spawn, temporaryDirectory } from "../../clusters/Cluster.ts"
import * as DkvCluster from "../../clusters/DkvCluster.ts"
import * as EtcdCluster from "../../clusters/EtcdCluster.ts"
import { startMillis, warmupCallers, warmupMillis } from "../../Limits.ts"
import type { Driver } from "../../load/Driver.ts"
import * as EtcdHttp2Driver from "../../load/EtcdHttp2Driver.ts"
import * as GrpcDriver from "../../load/GrpcDriver.ts"
import { measure } from "../../load/Measure.ts"
import type { Command } from "../../load/Protocol.ts"
import type { Options } from "../../Options.ts"
import * as Ports from "../../Ports.ts"
import { Progress } from "../../Progress.ts"
import type { Row } from "../../Report.ts"
import * as Statistics from "../../Statistics.ts"
import * as Table from "../../Table.ts"

const program = fileURLToPath(new URL("../../load/answering.ts", import.meta.url))
const paths = { dkv: "/dkv.v1.DkvAPI/Set", etcd: "/etcdserverpb.KV/Put" }

const load = (options: Options, driver: Driver, isFirst: boolean, more?: Partial<Omit<Command, "operation">>) =>
  measure(driver, {
    operation: "put",
    callers: warmupCallers,
    connections: 1,
    warmupMillis: (isFirst ? warmupMillis.put : 0) + 1000 * options.warmupSeconds,
    measureMillis: 1000 * options.seconds,
    pids: [],
    ...more
  }).pipe(Effect.mapError((cause) => new BenchError({ message: `a put failed: ${cause.message}`, cause })))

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
  const { calls, cpuSeconds: [seconds = null] } = yield* load(options, GrpcDriver.puts([address], paths.dkv), true, {
    pids: [pid]
  })
  return [{ name: `CPU for a call, ${name}`, unit: "µs", value: seconds === null ? null : 1e6 * seconds / calls }]
}, Effect.scoped)

const putsPerSecond = Effect.fnUntraced(function*(options: Options, system: "dkv" | "etcd") {
  const directory = yield* temporaryDirectory(options.dataDirectory, system)
  const { endpoints, revision } = system === "dkv"
    ? yield* DkvCluster.start(directory)
    : yield* EtcdCluster.start(directory)
  const drivers = {
    "to the leader": GrpcDriver.puts(endpoints.slice(0, 1), paths[system]),
    "to all members": GrpcDriver.puts(endpoints, paths[system]),
    ...system === "etcd" && { "from node:http2": EtcdHttp2Driver.make(endpoints) }
  }
  const connections = system === "etcd" ? options.etcdConnections || 1 : 1
  return yield* Effect.forEach(
    Object.entries(drivers),
    Effect.fnUntraced(function*([way, driver], at) {
      const before = yield* Option.getOrThrow(revision)
      const { answered, perSecond } = yield* load(options, driver, at === 0, { connections })
      const changes = (yield* Option.getOrThrow(revision)) - before
      return changes === answered
        ? { name: `${system} ${way}`, unit: "1/s", value: perSecond }
        : yield* new BenchError({ message: `${system} answered ${answered} puts, but its store counted ${changes}` })
    })
  )
}, Effect.scoped)

/** The last one has etcd with the client of the row `cluster`, which takes more of the machine. */
const comparisons = [
  ["CPU for a call, grpc-js", "CPU for a call, ours"],
  ["dkv to the leader", "etcd to the leader"],
  ["dkv to all members", "etcd to all members"],
  ["dkv to all members", "etcd from node:http2"]
] as const

export const run = Effect.fnUntraced(function*(options: Options) {
  const progress = yield* Progress
  const hasEtcd = options.systems.includes("etcd") && (yield* Effect.isSuccess(EtcdCluster.version))
  const parts = [
    microsPerCall(options, "grpc-js"),
    microsPerCall(options, "ours"),
    putsPerSecond(options, "dkv"),
    ...hasEtcd ? [putsPerSecond(options, "etcd")] : []
  ]
  const results = new Map<string, { readonly unit: string; readonly values: ReadonlyArray<number | null> }>()
  const valuesOf = (name: string) => results.get(name)?.values ?? []
  for (let round = 0; round < options.rounds; round++) {
    for (const part of round % 2 === 0 ? parts : parts.toReversed()) {
      for (const { name, unit, value } of yield* part) {
        results.set(name, { unit, values: [...valuesOf(name), value] })
        yield* progress.say(`round ${round + 1}: ${name}, ${Table.figure(value)} ${unit}`)
      }
    }
  }
  const series = [
    ...Array.from(results, ([name, { unit, values }]) => ({ name, unit, figure: Statistics.spread(values) })),
    ...comparisons.filter(([, under]) => results.has(under)).map(([over, under]) => ({
      name: `${over} over ${under}`,
      unit: "times",
      figure: Statistics.ratios(valuesOf(over), valuesOf(under))
    }))
  ]
  return { _tag: "Series", row: "grpc", series } satisfies Row
})
