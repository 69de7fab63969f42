/** Workflows whose bodies are async functions. `docs/guides/workflows/workflows.md` is the manual. */
// @effect-diagnostics asyncFunction:off
import { DateTime, type Duration, Effect, Option, Predicate, Schema } from "effect"
import { DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import * as Workflows from "../Workflows.ts"
import type { Body } from "../workflows/body/Body.ts"
import { Mistake } from "../workflows/body/Task.ts"
import { inRun } from "../workflows/steps/InBody.ts"
import * as Bridge from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as Fields from "./Fields.ts"
import * as Payloads from "./Payloads.ts"
import * as Schemas from "./Schemas.ts"
import * as Step from "./Step.ts"

type Received<A> = A extends void ? true : A

export interface Run<Payload = never> extends Caller.Caller {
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

/** Defines an event that runs can wait for. The schema checks its value. */
export const event = <Input = void, Output = Input>(
  name: string,
  schema?: Schemas.Standard<Input, Output>
): Caller.EventType<Input, Output> => ({
  effect: DurableDeferred.make(name, { success: Schemas.of<Input>(schema) }),
  parse: (input) => Schemas.parse(schema, input)
})

interface Definition<Payload, Result, Input> {
  readonly payload?: Schemas.Standard<Input, Payload> | undefined
  /** Each key has one run. */
  readonly key: (payload: Payload) => string
  /** The events that may come over HTTP, if the workflow is exposed. */
  readonly events?: ReadonlyArray<Caller.EventType> | undefined
  /** How long its finished runs are kept. Default: `retention.workflows` of the application. */
  readonly retention?: Duration.Input | undefined
  readonly run: (run: Run<NoInfer<Input>>, payload: Payload) => Promise<Result>
}

type Struct<A> = Schema.Codec<A, unknown> & { readonly "~type.make.in": A; readonly fields: Schema.Struct.Fields }

const checkFields = Fields.known("payload", "key", "events", "retention", "run")
const checkStep = Fields.known("timeout", "retry", "limit", "formerly", "undo")
const checkWait = Fields.known("timeout")

/** Defines a workflow. Its `run` is replayed, so it awaits only what comes from its first argument. */
export const workflow = <Payload extends object, Result, Input = Payload>(
  name: string,
  definition: Definition<Payload, Result, Input>
): Caller.WorkflowType<
  Workflow.Workflow<string, Struct<Input>, Schema.Codec<Result, unknown>, Schema.Codec<Failure, unknown>>
> => {
  checkFields(`the workflow ${name}`, definition)
  const keyOf = (input: unknown): string => definition.key(Schemas.parse(definition.payload, input))
  const base = Schemas.of<unknown>(definition.payload)
  const hasKey = Schema.makeFilter((input: unknown) => {
    if (!Predicate.isObject(input)) return "it must be an object"
    const key: unknown = keyOf(input)
    return (typeof key === "string" && key !== "") || `its key must be a text that is not empty, and is ${String(key)}`
  }, Schema.resolveAnnotations(base) as Schema.Annotations.Filter)
  const plain = Workflow.make(name, {
    payload: base.check(hasKey) as Struct<unknown>,
    success: Schemas.any,
    error: failureSchema,
    idempotencyKey: keyOf
  })
  const effect = Workflows.withRetention(plain, definition.retention)
  const layer = effect.toLayer((input) =>
    inRun((body) => {
      const key = Payloads.storedKey(body.state.journal) ?? keyOf(input)
      body.style = "async"
      return Effect.flatMap(
        Payloads.parse(body, definition.payload, input),
        (payload) => drive(body, effect, key, (run) => definition.run(run, payload))
      )
    })
  )
  return { effect: effect as never, layer, events: definition.events ?? [] }
}

const drive = (
  body: Body,
  type: Parameters<typeof Workflows.continueWith>[0],
  key: string,
  code: (run: Run<unknown>) => unknown
): Effect.Effect<unknown, Failure> => {
  const owner: Step.Owner = { name: type._tag, id: key, body, attempts: new Set() }
  let first!: Bridge.Bridge
  /** A body, its steps and its compensations use one `Run`. This is the one of them that is calling it. */
  const caller = (): Bridge.Bridge => Bridge.current()?.owner === owner ? Bridge.current()! : first
  const perform: Bridge.Perform = (effect, kind) => caller().perform(effect, kind)
  /**
   * A queue that the process shares starts a job in the asynchronous context of another one. While a step works, nothing shows
   * whether such code belongs to it or to the body. A message with an idempotency key is right as part of the step in both
   * cases. Anything else is recorded for the body, but a replay need not take it.
   */
  const performAnywhere: Bridge.Perform = (effect, kind, hasKey) => {
    const [attempt] = owner.attempts
    if (attempt === undefined || Bridge.current()?.owner === owner) return perform(effect, kind)
    if (kind === "message" && hasKey === true) return attempt.perform(effect, kind)
    const { WorkflowInstance } = WorkflowEngine
    first.warn(lostContext)
    return perform(
      Effect.provideService(
        effect,
        WorkflowInstance,
        WorkflowInstance.initial(body.instance.workflow, body.instance.executionId)
      ),
      kind
    )
  }
  const run: Run<unknown> = {
    ...Caller.make(performAnywhere),
    key,
    step: (name, work, options = {}) => {
      if (typeof work !== "function") {
        throw new Error(`a step needs a name and a function: write step("name", () => work())`)
      }
      checkStep(`the step "${name}"`, options)
      return Step.ask(owner, caller(), name, work, options)
    },
    sleep: (name, time) => perform(Workflows.sleep(name, time), "wait"),
    wait: ({ effect, parse }: Caller.EventType, options?: Parameters<typeof Workflows.wait>[1]) => {
      checkWait("wait", options)
      const received = (value: unknown = true): unknown => value
      return perform(
        Effect.map(
          Workflows.wait(effect, options),
          (sent) => Option.isNone(sent) ? undefined : received(parse(sent.value))
        ),
        "wait"
      ) as Promise<never>
    },
    undo: (compensation) => {
      if (caller() !== first) throw new Mistake("run.undo belongs in the body: give a step the option undo")
      void perform(Workflow.withCompensation(Effect.void, () => compensate(owner, compensation)))
    },
    since: (marker) => perform(Workflows.since(marker)),
    now: () => perform(Workflows.step("now", DateTime.nowAsDate, { success: Schema.Date })),
    continueWith: (payload) => caller().complete().then(() =>
      perform(
        Effect.flatMap(
          Caller.accepted(type._tag, type.payloadSchema, payload),
          (copy) => Workflows.continueWith(type, copy)
        )
      )
    )
  }
  return Bridge.run(owner, async (bridge) => {
    first = bridge
    try {
      return await code(run)
    } finally {
      // The losers of a race have yet to add their compensations.
      if (body.state.journal.heldFailure !== undefined) await bridge.settle()
    }
  })
}

const lostContext = "uses its run from code that has lost its asynchronous context, such as a job of a shared queue. " +
  "A replay may be blocked if that code belongs to a step: wrap the job in AsyncLocalStorage.bind"

/** A `Failure` joins that of the run, and the next compensation follows. As a defect, it would block the run. */
const compensate = (owner: Bridge.Owner, compensation: () => unknown): Effect.Effect<void> =>
  Effect.tapError(
    Bridge.run(owner, async (bridge) => {
      try {
        await compensation()
      } catch (error) {
        await bridge.settle()
        throw error
      }
    }),
    ({ message }) =>
      Effect.logError(`a compensation of the workflow ${owner.name} "${owner.id}" has failed: ${message}`)
  ) as Effect.Effect<void>
