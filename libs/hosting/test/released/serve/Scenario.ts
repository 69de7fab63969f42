/** The form of one stored run: its code, what is done to it from outside, and what must come of it. */
import type { Workflows } from "@dkv/hosting"
import type { Application, Program, WorkflowRun } from "@dkv/hosting/promise"
import type { Work } from "./Work.ts"

/** The versions of the application. The release has stopped 1 in order, and has crashed in 2. The test runs 3. */
export type Deploy = 0 | 1 | 2 | 3

/**
 * A release may also have crashed in a deploy 0. `first crash` is its last moment, and `crash` that of deploy 2. In the `outage` after that, the
 * release has run a member and a caller, and no runner.
 */
export type Phase = Deploy | "first crash" | "crash" | "outage"

/** The stored application of a release. */
export interface Fixture {
  /** By the keys of their runs. Their scripts run in this order. */
  readonly scenarios: Scenarios
  /** The code of one deploy. Its steps append to `log`. */
  readonly program: (deploy: Deploy, log: Array<Work>) => Program
}

export type Scenarios = Readonly<Record<string, Scenario>>

export interface Payload {
  /** The key of the run, and the name of its scenario. */
  readonly id: string
  readonly round?: number
}

export interface StepOptions extends Pick<Workflows.StepOptions<never, never, never>, "retry" | "formerly"> {
  readonly limit?: Workflows.Limit | ReadonlyArray<Workflows.Limit>
  /** The undo is logged with the result that it gets, as in `undo pay@2`. */
  readonly undo?: true
  /** This part does not end in deploy 2, so it is open at the crash. */
  readonly stalls?: "work" | "undo"
  /** Runs in each attempt, after the attempt is logged. */
  readonly also?: (attempt: number) => unknown
  /** Gives the result, in place of the name with the deploy. */
  readonly returns?: () => unknown
}

/** What a body works with. */
export interface Tools {
  readonly run: WorkflowRun<Payload>
  readonly deploy: Deploy
  readonly round: number
  /** Logs its work, and returns its name with the deploy that has done it: `pay@2`. */
  readonly step: (name: string, options?: StepOptions) => Promise<string>
  /** Waits for the event of this name. */
  readonly wait: (event: string, timeout?: `${number} ${"hour" | "days"}`) => Promise<string | undefined>
  readonly emit: (id: string, event: string, value: string) => Promise<void>
  readonly execute: (id: string) => Promise<unknown>
  readonly start: (id: string) => Promise<string>
}

export type Command =
  | "start"
  | { readonly until: Workflows.Status }
  /** Waits until this step or undo has begun. */
  | { readonly untilWork: string }
  | { readonly emit: string; readonly value: string }
  | Workflows.Action
  | ((app: Application, id: string) => Promise<unknown>)

export interface Scenario {
  /** Default `Order`. Deploy 2 lacks `Report`. One without a `body` is written with Effect. */
  readonly workflow?: string
  readonly body?: (tools: Tools) => Promise<unknown>
  /** The commands in each phase. By default, deploy 2 starts the run. */
  readonly script?: Readonly<Partial<Record<Phase, ReadonlyArray<Command>>>>
  /** Its status in the stored data, and its work until then. */
  readonly stored: readonly [status: Workflows.Status | "absent", work: string]
  /** `checkStored` may take it for a problem. */
  readonly mayBeReported?: true
  /** Its work in deploy 3, two hours after the crash. */
  readonly work: string
  /** Its status then, with its result or error. */
  readonly outcome: string
  /** The result that a caller gets, if it is too large for `outcome`. */
  readonly answer?: string
  /** For a run that has not ended then: its work and its outcome a week later. */
  readonly later?: readonly [work: string, outcome: string]
}
