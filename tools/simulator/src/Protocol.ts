/** The job of a worker process, which is its only argument, and its output: one line of JSON per seed. */
import { Options } from "@dkv/testkit/simulator"
import { Schema } from "effect"

export const Job = Schema.Struct({
  from: Schema.Int,
  /** The seeds are `from`, `from + step`, and so on. */
  step: Schema.Int,
  count: Schema.Int,
  without: Schema.Array(Schema.Literals(Options.parts)),
  /** What is simulated. Default: Raft members. */
  subject: Schema.optional(Schema.Literals(["gossip", "actors"]))
})
export type Job = typeof Job.Type

const Counts = Schema.Record(Schema.String, Schema.Number)

export const Outcome = Schema.Struct({
  seed: Schema.Int,
  failure: Schema.NullOr(Schema.String),
  virtualMillis: Schema.Number,
  /** The number of faults of each kind, of checks of each rule, and of calls with each outcome. */
  faults: Counts,
  rules: Counts,
  calls: Counts,
  /** The number of each event that is not a fault. */
  events: Counts,
  proven: Schema.String,
  hash: Schema.Number
})
export type Outcome = typeof Outcome.Type

/** The failure of a run that ended without a report. */
export const crash = (how: string): string => `crash: ${how}`

export const isCrash = (failure: string): boolean => failure.startsWith(crash(""))

/** Returns the part that failures of the same kind share: the broken rule, or the first line of an exception. */
export const ruleOf = (failure: string): string => failure.split(isCrash(failure) ? "\n" : ":")[0]!

export const crashed = (seed: number, how: string): Outcome => ({
  seed,
  failure: crash(how),
  virtualMillis: 0,
  faults: {},
  rules: {},
  calls: {},
  events: {},
  proven: "nothing",
  hash: 0
})

export const JobLine = Schema.fromJsonString(Job)
export const OutcomeLine = Schema.fromJsonString(Outcome)
