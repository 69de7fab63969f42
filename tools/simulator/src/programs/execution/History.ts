/** What one program has done, as its own code and its callers have seen it. The model gets nothing else, except for the log. */
import type { DurableStream, Workflows } from "@dkv/hosting"
import type { Action, Fault, Op, Program, Scenario, Step } from "../language/Program.ts"
import type { Release } from "../language/Releases.ts"
import type * as Series from "../language/Series.ts"

export interface Moment {
  /** Virtual, and free of the jumps of the clocks. */
  readonly millis: number
  /** Counts all moments of a scenario. */
  readonly order: number
}

export interface Ending extends Moment {
  readonly isOk: boolean
  /** The values or the error. */
  readonly text: string
}

/** One execution of a body, from its top. Mutable. */
export interface Pass {
  readonly run: number
  /** How often the run has continued. */
  readonly round: number
  readonly release: Release
  /** It runs on the older release of dkv. */
  readonly isOlder: boolean
  /** The generated default of its payload. */
  readonly token: string | undefined
  readonly begun: Moment
  readonly visits: Array<Visit>
  last: Moment
  ended?: Ending
}

/** A pass has reached an operation. Mutable. */
export interface Visit {
  readonly pass: Pass
  readonly op: Op
  /** The id of the operation, and the turns of the loops around it: `7.0.2`. */
  readonly path: string
  /** The run, the round and the path. It names one piece of work, in all passes. */
  readonly address: string
  readonly parent: Visit | undefined
  /** It is part of a compensation. */
  readonly isUndo: boolean
  /** What the body has read of the clock and of chance for this step. */
  readonly drawn: string | undefined
  readonly begun: Moment

  ended?: Ending
}

/** One attempt of a step or of its undo, at the outside service. Mutable. */
export interface Work {
  readonly visit: Visit
  readonly step: Step
  readonly key: string
  /** The receipt that an undo has got. */
  readonly undoes: string | undefined
  /** Unique in its scenario. It is the value of its label, and its entries begin with it. */
  readonly id: string
  readonly hasEffect: boolean
  readonly begun: Moment
  ended?: Moment & { readonly how: "returned" | "declined" | "threw" | "aborted" }
}

/** An action of the operator. `ended` is set when its answer arrives. */
export interface Request {
  readonly action: Action
  /** That of an event. */
  readonly value: string
  readonly begun: Moment
  ended?: Ending
}

/**
 * After the schedule, an operator works in three stages. In each, days pass, and then the runs are inspected.
 *
 * - `rested`: all outside services work again, and paused runs are resumed.
 * - `rolled back`: the runners have the first release.
 * - `interrupted`: all unfinished runs are interrupted.
 */
export type Stage = "rested" | "rolled back" | "interrupted"

export interface Inspection {
  readonly at: Moment
  readonly release: Release
  /** By the index of the run. Undefined if it does not exist. */
  readonly runs: ReadonlyArray<Workflows.Details | undefined>
  /** What lists by labels have returned at that time. */
  readonly lists: ReadonlyArray<List>
}

export interface List {
  readonly labels: Readonly<Record<string, string>>
  readonly items: ReadonlyArray<Workflows.Run>
}

/** What the readers of a run or of the actor have got. Mutable. */
export interface Reading {
  /** By a reader that often stops, and resumes from its position. */
  readonly followed: Array<DurableStream.Entry<string>>
  /** By one read at the end. */
  entries: ReadonlyArray<DurableStream.Entry<string>>
  /** The label `stage`, after each change of it. */
  readonly stages: Array<string | undefined>
  /** The readers that still wait. */
  open: number
  error?: string
}

/** The record of one program. Its code and the operator add to it while the scenario runs. */
export interface History {
  readonly program: Program
  readonly passes: Array<Pass>
  readonly works: Array<Work>
  readonly requests: Array<Request>
  /** When the actor has first got the message with this address. */
  readonly deliveries: Map<string, Moment>
  /** The operations whose `fetch` has got through. */
  readonly fetched: Array<Visit>
  /** The attempts of the step that follows the interrupt of its first run. */
  readonly cleanups: Array<Moment>
  /** What `show` has returned for paused runs. */
  readonly pauses: Array<{ readonly run: number; readonly at: Moment; readonly details: Workflows.Details }>
  readonly inspections: Partial<Record<Stage, Inspection>>
  /** By the index of the run. */
  readonly readings: Map<number | "actor", Reading>
  /** The addresses in the state of the actor, at the end. */
  tally: ReadonlyArray<string>
  /** What the `execute` of an awaited program has returned. */
  answer?: Pick<Ending, "isOk" | "text">
}

/** One attempt of a step or an undo in a series. */
export interface SeriesWork extends Moment {
  /** The id of the request that has begun its run. */
  readonly run: number
  readonly round: number
  readonly name: "open" | "undo" | "note" | "close"
  readonly key: string
  /** For a note, the id of the request whose event the run has taken. */
  readonly event?: number | undefined
}

/** A request of a series, with its beginning and, once it is answered, its end. */
export interface SeriesRequest extends Series.Request {
  readonly begun: Moment
  /** For a handler or a body, some time after its commit. The text of an execute names the run that has answered. */
  ended?: Ending
}

/** The record of one series. It grows while the scenario runs. */
export interface SeriesHistory {
  readonly series: Series.Series
  readonly requests: Array<SeriesRequest>
  readonly works: Array<SeriesWork>
  /** The events that waits have returned. An interrupt may come before their note. */
  readonly seen: Set<number>
  /** The status of its last run, and its keys in the store, at the end. */
  status?: string | undefined
  keys: ReadonlyArray<string>
}

/** A fault or a join, and how long it lasted. `toMillis` is infinite until `Cluster` notes its end. */
export interface Disturbance {
  readonly kind: Fault["kind"] | "join" | "a step ends its process"
  readonly fromMillis: number
  toMillis: number
}

/** All that has happened in a scenario. Mutable. */
export interface Chronicle {
  readonly scenario: Scenario
  /** What the wall clocks show at the first moment. */
  readonly epochMillis: number
  readonly histories: ReadonlyArray<History>
  readonly series: ReadonlyArray<SeriesHistory>
  readonly disturbances: Array<Disturbance>
  /** Warnings and errors. */
  readonly log: Array<{ readonly isError: boolean; readonly text: string }>
  /** The warnings of mistakes in a program. */
  readonly mistakes: Set<string>
  /** Why the scenario has not come to its end. */
  breakdown?: string | undefined
}

export const of = (scenario: Scenario, epochMillis: number): Chronicle => ({
  scenario,
  epochMillis,
  disturbances: [],
  log: [],
  mistakes: new Set(),
  series: (scenario.series ?? []).map((series) => ({ series, requests: [], works: [], seen: new Set(), keys: [] })),
  histories: scenario.programs.map((program) => ({
    program,
    passes: [],
    works: [],
    requests: [],
    deliveries: new Map(),
    fetched: [],
    cleanups: [],
    pauses: [],
    inspections: {},
    readings: new Map(),
    tally: []
  }))
})

export const isFinished = (run: Workflows.Details | undefined): boolean =>
  run?.status === "completed" || run?.status === "failed"

export const asksForMode = (run: Workflows.Details | undefined): boolean =>
  run?.status === "paused" && String(run.error).includes("onInterrupt")
