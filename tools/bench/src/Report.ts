/** The result of a run, in the format of the JSON file. Unknown figures are null. */
import { Schema } from "effect"
import { EtcdClient, Measurement } from "./load/Protocol.ts"
import { operations } from "./load/Workload.ts"

const Figure = Schema.NullOr(Schema.Number)

/** A figure over several rounds: median, minimum, maximum, and the value of each round. */
export const Spread = Schema.Struct({
  median: Figure,
  min: Figure,
  max: Figure,
  values: Schema.Array(Figure)
})

export const Machine = Schema.Struct({
  processor: Schema.String,
  cores: Schema.Int,
  memoryBytes: Schema.Number,
  system: Schema.String,
  /** Type of the file system that contained the data of the clusters. */
  fileSystem: Schema.String,
  loadAverageBefore: Schema.Number
})

const Versions = Schema.Struct({
  dkv: Schema.String,
  commit: Schema.String,
  /** The commit of `--baseline`. */
  baseline: Schema.optional(Schema.String),
  node: Schema.String,
  effect: Schema.String,
  rocksdbNative: Schema.String,
  etcd: Schema.NullOr(Schema.String)
})

/** The measurements of one system, one operation and one number of callers, one per round. */
export const Cell = Schema.Struct({
  system: Schema.Literals(["dkv", "etcd", "ceiling", "baseline"]),
  operation: Schema.Literals(operations),
  callers: Schema.Int,
  /** Connections per member that the generator used. */
  connections: Schema.Int,
  /** Numbers of the rounds, from 0. Failed rounds are missing. */
  rounds: Schema.Array(Schema.Int),
  measurements: Schema.Array(Measurement),
  /** Peak memory of each member from its start to the end of this measurement, for each round. */
  peakRssBytes: Schema.Array(Schema.Array(Figure))
})
export type Cell = typeof Cell.Type

/** The ratio of dkv to another system, for each round. */
export const Ratio = Schema.Struct({
  over: Schema.Literals(["etcd", "ceiling", "baseline"]),
  /** `cpuPerCall` is the CPU time of all members. */
  measure: Schema.Literals(["perSecond", "p99Millis", "cpuPerCall"]),
  operation: Schema.Literals(operations),
  callers: Schema.Int,
  ratio: Spread
})
export type Ratio = typeof Ratio.Type

/** A row with one figure per round or repetition. */
export const Series = Schema.Struct({
  name: Schema.String,
  unit: Schema.String,
  figure: Spread
})
export type Series = typeof Series.Type

export const Row = Schema.Union([
  Schema.TaggedStruct("Cluster", {
    cells: Schema.Array(Cell),
    ratios: Schema.Array(Ratio),
    /** Problems that affect the figures, such as a slow generator or a missing program. */
    remarks: Schema.Array(Schema.String)
  }),
  Schema.TaggedStruct("Series", { row: Schema.String, series: Schema.Array(Series) }),
  Schema.TaggedStruct("Skipped", { row: Schema.String, reason: Schema.String, failed: Schema.Boolean })
])
export type Row = typeof Row.Type

export const Report = Schema.Struct({
  format: Schema.Literal("dkv-bench/1"),
  date: Schema.String,
  machine: Machine,
  versions: Versions,
  options: Schema.Struct({
    rounds: Schema.Int,
    seconds: Schema.Number,
    warmupSeconds: Schema.Number,
    callers: Schema.Array(Schema.Int),
    keys: Schema.Int,
    valueBytes: Schema.Int,
    dkvClients: Schema.Int,
    etcdClient: EtcdClient,
    etcdConnections: Schema.Int,
    scale: Schema.optional(Schema.Number)
  }),
  rows: Schema.Array(Row)
})
export type Report = typeof Report.Type

export const Json = Schema.fromJsonString(Report)
