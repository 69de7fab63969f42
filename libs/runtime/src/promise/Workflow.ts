/** Workflows whose bodies are async functions. `docs/guides/workflows/workflows.md` is the manual. */
// @effect-diagnostics asyncFunction:off
import { DateTime, type Duration, Effect, Option, Predicate, Schema } from "effect"
import { DurableDeferred, Workflow } from "effect/workflow"
import * as Workflows from "../Workflows.ts"
import { inRun } from "../workflows/Engine.ts"
import * as Attempts from "../workflows/steps/Attempts.ts"
import * as Bridge from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as Fields from "./Fields.ts"
import * as Schemas from "./Schemas.ts"

interface Attempt extends Workflows.Attempt {
  /** Aborted at the timeout of the attempt, and at its end. */
  readonly signal: AbortSignal
}

interface StepOptions<A> extends Omit<Workflows.StepOptions<never, never, never>, "success" | "error" | "undo"> {
  readonly undo?: ((result: A, attempt: Attempt) => unknown) | undefined
}

type Received<A> = A extends void ? true : A

export interface Run<Payload = never> extends Caller.Caller {
  readonly key: string
  /** Does some work, and stores its result. Any error but a `Failure` leads to another attempt. */
  readonly step: <A>(
    name: string,
    work: (attempt: Attempt) => A | PromiseLike<A>,
    options?: StepOptions<NoInfer<A>>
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
  readonly run: (run: Run<NoInfer<Input>>, payload: Payload) => Promise<Result>
}

type Struct<A> = Schema.Codec<A, unknown> & { readonly "~type.make.in": A; readonly fields: Schema.Struct.Fields }

const checkFields = Fields.known("payload", "key", "events", "run")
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
  const effect = Workflow.make(name, {
    payload: base.check(hasKey) as Struct<unknown>,
    success: Schemas.any,
    error: failureSchema,
    idempotencyKey: keyOf
  })
  const layer = effect.toLayer((input) =>
    body(effect, keyOf(input), (run) => definition.run(run, Schemas.parse(definition.payload, input)))
  )
  return { effect: effect as never, layer, events: definition.events ?? [] }
}

const body = (
  type: Parameters<typeof Workflows.continueWith>[0],
  key: string,
  code: (run: Run<unknown>) => unknown
): Effect.Effect<unknown, Failure> => {
  const owner = { name: type._tag, id: key }
  let first!: Bridge.Bridge
  /** A body, its steps and its compensations use one `Run`. This is the one of them that is calling it. */
  const caller = (): Bridge.Bridge => Bridge.current()?.owner === owner ? Bridge.current()! : first
  const perform: Bridge.Perform = (effect, kind) => caller().perform(effect, kind)
  const attempt = (given: Workflows.Attempt, work: (attempt: Attempt) => unknown): Effect.Effect<unknown, Failure> =>
    Bridge.run(owner, (bridge) => work(new OwnAttempt(given, bridge)))
  const run: Run<unknown> = {
    ...Caller.make(perform),
    key,
    step: (name, work, options = {}) => {
      if (typeof work !== "function") {
        throw new Error(`a step needs a name and a function: write step("name", () => work())`)
      }
      checkStep(`the step "${name}"`, options)
      const { undo } = options
      return perform(Workflows.step(name, (given) => attempt(given, work), {
        ...options,
        success: Schemas.any,
        error: failureSchema,
        undo: undo && ((result, given) => attempt(given, (next) => undo(result as never, next)))
      })) as Promise<never>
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
      if (caller() !== first) throw new Attempts.Mistake("run.undo belongs in the body: give a step the option undo")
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
  return inRun((replay) => {
    replay.isPlainEffect = false
    return Bridge.run(owner, async (bridge) => {
      first = bridge
      try {
        return await code(run)
      } finally {
        // The losers of a race have yet to add their compensations.
        if (replay.isDoomed) await bridge.settle()
      }
    })
  })
}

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

/** Most work takes no signal, so it is made on demand. */
class OwnAttempt implements Attempt {
  readonly key: string
  readonly attempt: number
  declare readonly signal: AbortSignal
  readonly #bridge: Bridge.Bridge

  constructor({ attempt, key }: Workflows.Attempt, bridge: Bridge.Bridge) {
    this.key = key
    this.attempt = attempt
    this.#bridge = bridge
    Object.defineProperty(this, "signal", OwnAttempt.signal)
  }

  /** `{ ...attempt }` would lose a getter of the class, and one in an object literal is slow to make. */
  private static readonly signal: PropertyDescriptor = {
    enumerable: true,
    get(this: OwnAttempt): AbortSignal {
      return this.#bridge.signal
    }
  }
}
