/** `npm run bench`: prints a table for each row. `--json` also writes all figures to a file, and `--chart` a chart. */
import { NodeRuntime, NodeServices } from "@effect/platform-node"
import { Effect, FileSystem, Layer, Option, Schema } from "effect"
import { Command, Flag } from "effect/cli"
import { createRequire } from "node:module"
import * as Os from "node:os"
import * as Loads from "./baseline/Loads.ts"
import * as Bench from "./Bench.ts"
import { BenchError } from "./BenchError.ts"
import * as Chart from "./Chart.ts"
import * as Checkout from "./Checkout.ts"
import { absolute, outputFile, positive, write } from "./CommandLine.ts"
import { callersMax } from "./Limits.ts"
import { operations } from "./load/Workload.ts"
import { rowNames, systems } from "./Options.ts"
import { Progress } from "./Progress.ts"
import * as Report from "./Report.ts"

const items = (text: string): ReadonlyArray<string> =>
  text.split(",").map((item) => item.trim()).filter((item) => item !== "")

/** A flag with some of `names`, separated by commas. The default is all names. */
const some = <const Name extends string>(flag: string, names: ReadonlyArray<Name>, description: string) => {
  const isName = (item: string): item is Name => names.some((name) => name === item)
  return Flag.String(flag).pipe(
    Flag.withDescription(`${description}, separated by commas: ${names.join(", ")}`),
    Flag.withDefault(names.join(",")),
    Flag.filterMap(
      (text) => items(text).every(isName) ? Option.some(items(text).filter(isName)) : Option.none(),
      (text) => `--${flag} takes ${names.join(", ")}, not ${items(text).find((item) => !isName(item))}`
    )
  )
}

const callers = Flag.String("callers").pipe(
  Flag.withDescription("Numbers of concurrent callers, separated by commas"),
  Flag.withDefault("1,10,100,1000"),
  Flag.filterMap(
    (text) => {
      const numbers = items(text).map(Number)
      const valid = numbers.length > 0 &&
        numbers.every((number) => Number.isInteger(number) && number >= 1 && number <= callersMax)
      return valid ? Option.some(numbers) : Option.none()
    },
    (text) => `"${text}" is not valid: write numbers of callers from 1 to ${callersMax}, separated by commas`
  )
)

const bench = Command.make(
  "bench",
  {
    only: some("only", rowNames, "Rows to run"),
    systems: some("systems", systems, "Systems that the cluster row compares"),
    operations: some("operations", operations, "Operations of the cluster row"),
    loads: some("loads", Object.keys(Loads.all), "Loads of the rows serve-baseline and serve-width"),
    callers,
    rounds: positive(
      Flag.Int("rounds").pipe(Flag.withDescription("Number of times that everything is measured"), Flag.withDefault(5)),
      "rounds"
    ),
    seconds: positive(
      Flag.Finite("seconds").pipe(Flag.withDescription("Length of one measurement"), Flag.withDefault(3)),
      "seconds"
    ),
    warmupSeconds: Flag.Finite("warmup").pipe(
      Flag.withDescription("Seconds of the same load before each measurement, not counted"),
      Flag.withDefault(1)
    ),
    dkvClients: positive(
      Flag.Int("dkv-clients").pipe(
        Flag.withDescription("Number of dkv clients in the load generator; each starts with another member"),
        Flag.withDefault(1)
      ),
      "dkv-clients"
    ),
    etcdClient: Flag.Literals("etcd-client", ["http2", "raw"]).pipe(
      Flag.withDescription(
        "Client for etcd: http2 is the HTTP/2 client of Node, raw is that of dkv, which needs much less CPU time"
      ),
      Flag.withDefault("raw")
    ),
    etcdConnections: Flag.Int("etcd-connections").pipe(
      Flag.withDescription("Connections per etcd member; 0 finds the best number"),
      Flag.withDefault(0)
    ),
    dataDirectory: Flag.Directory("data-dir", { mustExist: true }).pipe(
      Flag.withDescription("Directory for the data of the clusters, on the disk that you want to measure"),
      Flag.withDefault(Os.tmpdir())
    ),
    baseline: Flag.String("baseline").pipe(
      Flag.withDescription("Another installed checkout of dkv, for rows such as cluster, keys and serve-baseline"),
      Flag.optional
    ),
    scale: positive(
      Flag.Finite("scale").pipe(
        Flag.withDescription(
          "Factor for the sizes of most rows, such as 0.01 for a quick trial"
        ),
        Flag.withDefault(1)
      ),
      "scale"
    ),
    json: Flag.Path("json").pipe(Flag.withDescription("Also write all figures to this file"), Flag.optional),
    chart: Flag.Path("chart").pipe(Flag.withDescription("Also draw the cluster row into this SVG file"), Flag.optional)
  },
  Effect.fnUntraced(function*({ chart, json, ...options }) {
    if (Option.isSome(chart) && !options.only.includes("cluster")) {
      return yield* new BenchError({ message: "--chart draws the cluster row: add cluster to --only" })
    }
    const baseline = Option.getOrUndefined(Option.map(options.baseline, absolute))
    const files = yield* FileSystem.FileSystem
    if (baseline !== undefined && !(yield* files.exists(Checkout.memberOf(baseline)))) {
      return yield* new BenchError({
        message: `${baseline} is no checkout of dkv: give --baseline the root of a clone`
      })
    }
    const jsonFile = yield* outputFile(json)
    const chartFile = yield* outputFile(chart)
    const report = yield* Bench.run({ ...options, baseline })
    if (Option.isSome(jsonFile)) yield* write(jsonFile.value, `${yield* Schema.encodeEffect(Report.Json)(report)}\n`)
    if (report.rows.some((row) => row._tag === "Skipped" && row.failed)) process.exitCode = 1
    if (Option.isNone(chartFile)) return
    const bars = Chart.barsOf(report.rows.flatMap((row) => row._tag === "Cluster" ? row.cells : []))
    if (bars.length === 0) {
      return yield* new BenchError({
        message: "no chart was drawn, because the cluster row has no figures: the output above says why"
      })
    }
    yield* write(chartFile.value, Chart.render(bars))
  })
).pipe(
  Command.withDescription("Measures dkv, and compares it with etcd and with the limits of the machine"),
  Command.withExamples([
    {
      command: "bench --only cluster --callers 100,1000 --json bench.json",
      description: "The comparison, at two loads"
    },
    {
      command: "bench --only cluster --seconds 4 --chart docs/reference/benchmarks.svg",
      description: "The chart of the docs"
    },
    { command: "bench --only failover", description: "Time without a leader after its death" }
  ])
)

Command.run(bench, { version: createRequire(import.meta.url)("../package.json").version }).pipe(
  Effect.provide(Layer.mergeAll(Progress.layer, NodeServices.layer)),
  NodeRuntime.runMain
)
