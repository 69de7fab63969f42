/**
 * The protocol between the benchmark and its generator process. Each line is a JSON value. The generator reads a
 * command, and writes the measurement before it reads the next one.
 */
import { Schema } from "effect"
import { dkvOperations } from "./Workload.ts"

/** The client for etcd: `http2` is Node's, and `raw` is the lighter one of `@dkv/http2`. */
export const EtcdClient = Schema.Literals(["http2", "raw"])
export type EtcdClient = typeof EtcdClient.Type

/** The cluster that gets the load. It is the only argument of the generator process. */
export const Target = Schema.Struct({
  system: Schema.Literals(["dkv", "etcd", "ceiling"]),
  /** `host:port` of the client ports. The leader is the first. */
  endpoints: Schema.Array(Schema.String),
  dkvClients: Schema.Int,
  etcdClient: EtcdClient
})
export type Target = typeof Target.Type

export const Command = Schema.Struct({
  operation: Schema.Literals(dkvOperations),
  callers: Schema.Int,
  /** Connections per member, if the driver supports several. */
  connections: Schema.Int,
  warmupMillis: Schema.Number,
  measureMillis: Schema.Number,
  /** Ends the measurement after this number of calls. Used to write each key once. */
  callsMax: Schema.optional(Schema.Int),
  /** Processes whose CPU time is read at the start and the end of the measurement. */
  pids: Schema.Array(Schema.Int)
})
export type Command = typeof Command.Type

/** An unknown figure is null, because JSON has no `NaN`. */
const Figure = Schema.NullOr(Schema.Number)

export const Measurement = Schema.Struct({
  /** Calls that were answered during the measurement. */
  calls: Schema.Number,
  /** All answered calls, including warm-up and the last ones. */
  answered: Schema.Number,
  seconds: Schema.Number,
  perSecond: Schema.Number,
  p50Millis: Figure,
  p99Millis: Figure,
  p999Millis: Figure,
  maxMillis: Schema.Number,
  /** CPU time of the generator during the measurement. */
  generatorCpuSeconds: Figure,
  /** CPU time of each process, in the order of `pids`. */
  cpuSeconds: Schema.Array(Figure),
  /** CPU time of all other programs, and of the host of a virtual machine, during the measurement. */
  otherCpuSeconds: Figure
})
export type Measurement = typeof Measurement.Type

/** An answer to a command. */
export const Answer = Schema.Union([
  Schema.TaggedStruct("Measured", { measurement: Measurement }),
  Schema.TaggedStruct("Failed", { message: Schema.String })
])
export type Answer = typeof Answer.Type

export const CommandLine = Schema.fromJsonString(Command)
export const AnswerLine = Schema.fromJsonString(Answer)
export const TargetLine = Schema.fromJsonString(Target)
