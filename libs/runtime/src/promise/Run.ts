/** What the body of an async workflow gets. */
import type { Duration } from "effect"
import type { Given } from "@dkv/workflows/journal/Labels"
import type { Log } from "@dkv/workflows/steps/LabelsAndLog"
import type * as Caller from "./Caller.ts"
import type * as Step from "./Step.ts"
import type { Append } from "./Stream.ts"
import type { Options as WaitOptions } from "@dkv/workflows/steps/WaitSteps"
import type { Instant } from "@dkv/shards/base/time/Dates"
import type { WithTexts } from "@dkv/shards/base/time/Durations"

type Received<A> = A extends void ? true : A

/** The basic part of a `WorkflowRun`. Programs implement it in mocks, so it gets no further members. */
export interface Run<Payload = never> extends Caller.Caller {
  /** A run keeps its first key. If the payload of `continueWith` has another one, reading this pauses the run. */
  readonly key: string
  /** Does some work, and stores its result. Any error but a `Failure` leads to another attempt. */
  readonly step: <A>(
    name: string,
    work: (attempt: Step.Attempt) => A | PromiseLike<A>,
    options?: Step.Options<NoInfer<A>>
  ) => Promise<A>
  /** Waits without taking memory, also across restarts. */
  readonly sleep: (name: string, time: Duration.Input) => Promise<void>
  /** Returns the value of an event, true if it has none, and undefined after the timeout. */
  readonly wait: {
    <A>(event: Caller.EventType<unknown, A>): Promise<Received<A>>
    <A>(
      event: Caller.EventType<unknown, A>,
      options: { readonly timeout?: Duration.Input | undefined }
    ): Promise<Received<A> | undefined>
  }
  /** Adds code that runs if the run fails or is interrupted. It is replayed like the body. */
  readonly undo: (compensation: () => unknown) => void
  /** False in a run that has passed this point with code that lacked the marker. */
  readonly since: (marker: string) => Promise<boolean>
  /** The time, as a step. */
  readonly now: () => Promise<Date>
  /** Starts the body again with an empty journal. */
  readonly continueWith: (payload: Payload) => Promise<never>
}

/** The first argument of a body. Later versions add members, so give a mock a `Pick` of it. */
export interface WorkflowRun<Payload = never> extends Run<Payload> {
  /** The user who has started the run. The name comes from `authorize`, from `app.as`, or from the login at a member. */
  readonly caller: string | undefined
  readonly step: {
    <A>(
      name: string,
      work: Work<A>,
      options: Step.StepOptions<NoInfer<A>> & Required<Step.Until>
    ): Promise<A | undefined>
    <A>(name: string, work: Work<A>, options?: Step.StepOptions<NoInfer<A>>): Promise<A>
  }
  /** With `match`, it takes only the repeated events for which that returns true. With `drop`, it takes and drops those, and goes on waiting. */
  readonly wait: {
    <A>(
      event: Caller.EventType<unknown, A>,
      options: {
        readonly match: (value: A) => boolean
        readonly drop?: (value: A) => boolean
        readonly timeout?: never
      }
    ): Promise<Received<A>>
    <A>(
      event: Caller.EventType<unknown, A>,
      options?: { readonly drop: (value: A) => boolean; readonly timeout?: never }
    ): Promise<Received<A>>
    <A>(
      event: Caller.EventType<unknown, A>,
      options: WithTexts<WaitOptions<NoInfer<A>>>
    ): Promise<Received<A> | undefined>
  }
  /** Waits for a time or until a date, without taking memory. */
  readonly sleep: (name: string, time: Duration.Input | string | Date | Instant) => Promise<void>
  /** Appends to a stream of the run, as a step. */
  readonly append: Append
  /** Sets labels, in the body or in a step. Undefined removes one. It is no step, so a deploy may add or remove it. */
  readonly label: (labels: Given) => void
  /** A number from 0 to below 1, as a step. */
  readonly random: () => Promise<number>
  /** A UUID of version 4, as a step. */
  readonly uuid: () => Promise<string>
  /** Logs a line, unless the body is replayed. `log.warn` and others choose a level. */
  readonly log: Log<void>
}

type Work<A> = (attempt: Step.StepAttempt) => A | PromiseLike<A>
