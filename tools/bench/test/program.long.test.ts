import { need } from "@dkv/testing/Programs"
import { NodeServices } from "@effect/platform-node"
import { assert, describe, it } from "@effect/vitest"
import { Effect, FileSystem, Option, Schema } from "effect"
import { ChildProcess, ChildProcessSpawner } from "effect/process"
import { fileURLToPath } from "node:url"
import * as UsualLoads from "../src/baseline/UsualLoads.ts"
import * as WideLoads from "../src/baseline/WideLoads.ts"
import * as DkvCluster from "../src/clusters/DkvCluster.ts"
import * as EtcdCluster from "../src/clusters/EtcdCluster.ts"
import { keys } from "../src/Limits.ts"
import * as Generator from "../src/load/Generator.ts"
import * as Report from "../src/Report.ts"

const program = fileURLToPath(new URL("../src/main.ts", import.meta.url))

const bench = (...args: ReadonlyArray<string>) => ChildProcess.make(process.execPath, [program, ...args])

describe("npm run bench", () => {
  it.live("prints a table for each row and writes a valid report", () =>
    Effect.gen(function*() {
      const files = yield* FileSystem.FileSystem
      const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
      const directory = yield* files.makeTempDirectoryScoped({ prefix: "dkv-bench-test-" })
      const json = `${directory}/report.json`
      const output = yield* spawner.string(
        bench("--only", "core", "--rounds", "2", "--seconds", "0.05", "--warmup", "0", "--json", json)
      )
      assert.include(output, "three cores, 1000 in flight")
      const report = yield* Schema.decodeEffect(Report.Json)(yield* files.readFileString(json))
      const [row] = report.rows
      assert.isTrue(row?._tag === "Series" && row.series.every(({ figure }) => figure.values.length === 2))
      assert.strictEqual(report.versions.node, process.version)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))

  it.live("measures the rows with watchers on dkv and etcd", (test) =>
    Effect.gen(function*() {
      need(test, "etcd")
      const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
      const output = yield* spawner.string(
        bench("--only=watches,lease-end", "--scale=0.001", "--rounds=1", "--seconds=0.2", "--warmup=0")
      )
      assert.include(output, "the same through dkv's etcd API")
      assert.include(output, "CPU time of etcd")
    }).pipe(Effect.provide(NodeServices.layer)), 600_000)

  for (const [row, { loads }] of [["serve-baseline", UsualLoads], ["serve-width", WideLoads]] as const) {
    it.live(`measures each load of ${row}`, () =>
      Effect.gen(function*() {
        const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
        const output = yield* spawner.string(bench(`--only=${row}`, "--scale=0.0001", "--rounds=1", "--seconds=0.1"))
        for (const name of Object.keys(loads)) assert.include(output, `| ${name}: `)
      }).pipe(Effect.provide(NodeServices.layer)), 600_000)
  }

  it.live("refuses a chart without the cluster row, before it measures", () =>
    Effect.gen(function*() {
      const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
      const output = yield* spawner.string(bench("--only", "core", "--chart", "chart.svg"), { includeStderr: true })
      assert.include(output, "add cluster to --only")
      assert.notInclude(output, "three cores")
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))

  it.live("refuses an unknown row and names the existing ones", () =>
    Effect.gen(function*() {
      const spawner = yield* ChildProcessSpawner.ChildProcessSpawner
      const output = yield* spawner.string(bench("--only", "core,speed"), { includeStderr: true })
      assert.include(output, "memory-cluster")
      assert.include(output, "not speed")
      assert.notStrictEqual(yield* spawner.exitCode(bench("--only", "core,speed")), 0)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))
})

describe("a system that is not installed", () => {
  it.live("gives an error with the command that installs it", () =>
    Effect.gen(function*() {
      const path = process.env.PATH
      yield* Effect.acquireRelease(
        Effect.sync(() => process.env.PATH = "/nowhere"),
        () => Effect.sync(() => process.env.PATH = path)
      )
      const missing = yield* Effect.flip(EtcdCluster.version)
      assert.strictEqual(missing._tag, "Missing")
      assert.include(missing.message, "apt-get install etcd-server")
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)))
})

describe("the load on a dkv cluster", () => {
  it.live("makes as many changes as it has answered puts", () =>
    Effect.gen(function*() {
      const files = yield* FileSystem.FileSystem
      const directory = yield* files.makeTempDirectoryScoped({ prefix: "dkv-bench-test-" })
      const cluster = yield* DkvCluster.start(directory)
      const generator = yield* Generator.start(
        { system: "dkv", endpoints: cluster.endpoints, dkvClients: 1, etcdClient: "raw" },
        `${directory}/generator.log`
      )
      const revision = Option.getOrThrow(cluster.revision)
      const before = yield* revision
      yield* generator.fill
      assert.strictEqual(yield* revision, before + keys)
      const measured = generator.measure({
        operation: "get",
        callers: 10,
        connections: 1,
        warmupMillis: 0,
        measureMillis: 100,
        pids: cluster.members.map((member) => member.pid)
      })
      const read = yield* Effect.repeat(measured, { until: ({ calls }) => calls > 0 })
      assert.strictEqual(read.cpuSeconds.length, 3)
      assert.strictEqual(yield* revision, before + keys)
    }).pipe(Effect.scoped, Effect.provide(NodeServices.layer)), 120_000)
})
