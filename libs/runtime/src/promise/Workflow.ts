/** Workflows whose bodies are async functions. `docs/guides/workflows/workflows.md` is the manual. */
// @effect-diagnostics asyncFunction:off
import { DateTime, type Duration, Effect, Layer, Predicate, Result, Schema, Exit } from "effect"
import { Workflow } from "effect/workflow"
import * as Getters from "@dkv/shards/base/Getters"
import * as Limits from "@dkv/shards/base/Limits"
import * as Workflows from "../Workflows.ts"
import { type Body, unfitPayload } from "@dkv/workflows/body/Body"
import { Mistake, unstorable } from "@dkv/workflows/body/Task"
import { inRun } from "@dkv/workflows/steps/ActorSteps"
import * as Bridge from "./Bridge.ts"
import * as Caller from "./Caller.ts"
import { type Failure, failureSchema } from "./Failure.ts"
import * as DefinitionChecks from "./checks/DefinitionChecks.ts"
import * as ReplayPayloads from "./ReplayPayloads.ts"
import * as Schemas from "./Schemas.ts"
import * as Step from "./Step.ts"
import * as Event from "./Event.ts"
import { type ForSteps, refuseStepOptions, type Settings } from "../WorkflowSettings.ts"
import * as StepDefaults from "@dkv/workflows/steps/StepDefaults"
import * as LabelsAndLog from "@dkv/workflows/steps/LabelsAndLog"
import type { WorkflowRun } from "./Run.ts"
import { appendWith, type StreamType } from "./Stream.ts"
import * as ErrorValues from "@dkv/shards/base/errors/ErrorValues"
import * as StandIns from "@dkv/shards/base/errors/StandIns"
import * as Spans from "@dkv/shards/base/Spans"
import { asOneValue, type WithTexts } from "@dkv/shards/base/time/Durations"
import { shown } from "@dkv/shards/base/ValueText"
import { refuseArgument } from "@dkv/shards/base/OptionChecks"
import * as DefinitionLists from "./checks/DefinitionLists.ts"
import * as CallSites from "@dkv/shards/base/CallSites"
import type { OperationPromise } from "./OperationPromise.ts"
import * as PromisePatches from "./races/PromisePatches.ts"
import * as AsyncContexts from "@dkv/shards/base/AsyncContexts"
import * as Slices from "@dkv/workflows/turns/Slices"
import { BodyBridge, skippedUndo } from "./BodyBridge.ts"
import * as Deadlines from "./races/Deadlines.ts"
import { isPlain } from "./races/LostEvents.ts"
import { GuardOrder } from "./checks/GuardOrder.ts"
import { type InterruptMode, interruptModes } from "@dkv/workflows/journal/Format"
import { isInterrupt } from "./Interrupt.ts"

interface Definition<Payload, Result, Input> extends Omit<Settings<NoInfer<Payload>>, "retention" | "steps"> {
  /** The default `timeout` and `retry` of its steps. */
  readonly steps?: WithTexts<ForSteps> | undefined
  /** How long its finished runs are kept. Default: `retention.workflows` of the application. */
  readonly retention?: Duration.Input | string | undefined
  readonly payload?: Schemas.Standard<Input, Payload> | undefined
  /** Each key has one run. */
  readonly key: (payload: Payload) => string
  /** Its events. If it is exposed, its entry in `expose` must say which of them may come over HTTP. */
  readonly events?: ReadonlyArray<Caller.EventType> | undefined
  /**
   * With `throw`, an interrupt rejects all that the body awaits, and the undos follow its `catch` and `finally`. With `undo`, only the undos
   * run. By default, the run pauses if such a block would ask for anything.
   */
  readonly onInterrupt?: "throw" | "undo" | undefined
  /** The streams that may be read over HTTP, if the workflow is exposed. */
  readonly streams?: ReadonlyArray<StreamType> | undefined
  readonly run: (run: WorkflowRun<NoInfer<Input>>, payload: Payload) => Promise<Result>
}

type Struct<A> = Schema.Codec<A, unknown> & { readonly "~type.make.in": A; readonly fields: Schema.Struct.Fields }

const checkFields = DefinitionChecks.known(
  "payload",
  "key",
  "events",
  "streams",
  "retention",
  "limit",
  "labels",
  "steps",
  "onError",
  "onInterrupt",
  "run"
)
const checkStep = DefinitionChecks.known("timeout", "retry", "limit", "formerly", "undo", "interruptible", "until")

/** Defines a workflow. Its `run` is replayed, so it awaits only what comes from its first argument. */
export const workflow = <Payload extends object, Result, Input = Payload>(
  name: string,
  definition: Definition<Payload, Result, Input>
): Caller.WorkflowType<
  Workflow.Workflow<string, Struct<Input>, Schema.Codec<Result, unknown>, Schema.Codec<Failure, unknown>>
> => {
  DefinitionChecks.needs("the name of a workflow", name, "string", `workflow("Order", { … })`)
  refuseStepOptions(name, definition)
  checkFields(`the workflow ${name}`, definition)
  DefinitionChecks.needs(`key of ${name}`, definition?.key, "function", "key: ({ id }) => id")
  DefinitionLists.check(`streams of ${name}`, definition.streams, "effect")
  observeRaces()
  const keyOf = (input: unknown): string => Schemas.keyOf(definition.payload, input, definition.key)
  const base = Schemas.of<unknown>(definition.payload, true)
  const hasKey = Schema.makeFilter((input: unknown) => {
    if (!Predicate.isObject(input)) return "it must be an object"
    const key: unknown = keyOf(input)
    return (typeof key === "string" && key !== "") ||
      `its key must be a string that is not empty, and is ${String(key)}`
  }, Schema.resolveAnnotations(base) as Schema.Annotations.Filter)
  const plain = Workflow.make(name, {
    payload: base.check(hasKey) as Struct<unknown>,
    success: Schemas.any,
    error: failureSchema,
    idempotencyKey: keyOf
  })
  const { events = [], labels, limit, onError, onInterrupt, retention, steps, streams } = definition
  if (onInterrupt !== undefined && !interruptModes.includes(onInterrupt)) {
    throw new Error(`onInterrupt of ${name} is ${shown(onInterrupt)}: write "throw" or "undo"`)
  }
  const parsing = <A>(use: (payload: Payload) => A) => (input: unknown): A =>
    use(Schemas.parse(definition.payload, input))
  const effect = Workflows.configure(plain, {
    onError,
    steps: steps as ForSteps | undefined,
    retention: retention as Duration.Input | undefined,
    limit: typeof limit === "function" ? parsing(limit) : limit,
    labels: typeof labels === "function" ? parsing(labels) : labels
  })
  const layer = effect.toLayer((stored) =>
    inRun((body) =>
      Effect.flatMap(
        body.orBlock(Effect.sync(() => ReplayPayloads.parse(body, definition.payload, stored)), unfitPayload),
        (payload) => {
          const key = ReplayPayloads.storedKey(body.state.journal) ?? definition.key(payload)
          return drive(body, effect, key, onInterrupt, (run) => definition.run(run, payload))
        }
      )
    )
  )
  return { effect: effect as never, layer: Layer.provide(layer, Layer.succeed(Spans.IsAsync, true)), events, streams }
}

const withKey = Getters.named("key")

const drive = (
  body: Body,
  type: Parameters<typeof Workflows.continueWith>[0],
  key: string,
  onInterrupt: InterruptMode | undefined,
  code: (run: WorkflowRun<unknown>) => unknown
): Effect.Effect<unknown, Failure> => {
  const owner: Step.Owner = { name: type._tag, id: key, body, attempts: new Set() }
  let first!: BodyBridge
  let guards: GuardOrder | undefined
  /** A body, its steps and its compensations use one `Run`. This is the one of them that is calling it. */
  const caller = (): Bridge.Bridge => Bridge.current()?.owner === owner ? Bridge.current()! : first
  const perform: Bridge.Perform = (effect, kind) => caller().perform(effect, kind)
  /**
   * A queue that the process shares starts a job in the asynchronous context of another one. Outside of a turn, such code can only belong
   * to a step.
   */
  const anywhere = (): Bridge.Bridge => {
    const [attempt] = owner.attempts
    return attempt === undefined || Bridge.current()?.owner === owner || body.surroundings.isOpen ? caller() : attempt
  }
  const performAnywhere: Bridge.Perform = (effect, kind) => anywhere().perform(effect, kind)
  const begun = <A>(title: string, promise: Promise<A>): Promise<A> => {
    if (caller() === first) first.onBegun(title, promise as OperationPromise<A>)
    return promise
  }
  const readKey = (): string => {
    const { ownKey } = body.state.journal.start!
    if (ownKey !== undefined && ownKey !== key.slice(0, Limits.namePartLengthMax)) {
      if (!body.surroundings.isOpen) throw new Mistake(`a step ${otherKey(ownKey)}`)
      body.pauseAtDoubt(otherKey(ownKey))
    }
    return key
  }
  const own: Omit<WorkflowRun<unknown>, "key" | keyof Caller.Caller> = {
    caller: body.state.journal.start!.caller,
    step: (name: string, work: Parameters<typeof Step.ask>[3], options: Step.StepOptions<never> & Step.Until = {}) => {
      if (typeof work !== "function") {
        throw new Error(`a step needs a name and a function: write step("name", () => work())`)
      }
      checkStep(`the step "${name}"`, options)
      if (options.until !== undefined && !Predicate.hasProperty(options.until, "then")) {
        throw new Error(
          `until of the step "${name}" must be a promise, and is ${shown(options.until)}: write until: run.wait(Stop)`
        )
      }
      guards?.onStep(name)
      return begun(`the step "${name}"`, Step.ask(owner, caller(), name, work, options))
    },
    sleep: (name, time, surplus?: unknown) => {
      refuseArgument("run.sleep", surplus, asOneValue)
      return begun(`the sleep "${name}"`, perform(Workflows.sleep(name, time as Duration.Input), "wait"))
    },
    wait: (event: Caller.EventType, options?: object) =>
      begun(`the wait for "${event?.effect?.name}"`, Event.wait(body, caller(), event, options) as Promise<never>),
    undo: (compensation) => {
      if (caller() !== first) throw new Mistake("run.undo belongs in the body: give a step the option undo")
      if (!first.mayUndo()) return
      const [context, asyncContext] = [first.context(), AsyncContexts.capture()]
      const code = (): unknown => {
        const bridge = Bridge.current()
        return AsyncContexts.within(asyncContext, bridge, compensation)
      }
      body.addUndo((exit) =>
        Exit.isSuccess(exit) || body.instance.abandoned
          ? Effect.void
          : Effect.provideContext(compensate(owner, code), context)
      )
    },
    append: appendWith(performAnywhere),
    label: (labels) => {
      const bridge = anywhere()
      if (!bridge.isOver) LabelsAndLog.setLabels(body, bridge.context(), labels)
    },
    log: LabelsAndLog.logOf((line) => anywhere().log(line)),
    random: (surplus?: unknown) => {
      refuseArgument("run.random", surplus, "multiply its result, which is from 0 to below 1")
      return perform(Workflows.random)
    },
    uuid: () => perform(Workflows.uuid),
    since: (marker) => {
      ;(guards ??= new GuardOrder(body)).onGuard(marker)
      return perform(Workflows.since(marker))
    },
    now: () => perform(Workflows.step("now", DateTime.nowAsDate, { ...StepDefaults.none, success: Schema.Date })),
    continueWith: (payload) => {
      if (caller() === first) first.onReturn()
      const accepted = Effect.mapError(Caller.accepted(type._tag, type.payloadSchema, payload), unstorable)
      return caller().complete().then(() =>
        perform(Effect.flatMap(accepted, (copy) => Workflows.continueWith(type, copy)))
      )
    }
  }
  const run = withKey(refusing(Object.assign(own, Caller.make(performAnywhere)), caller), readKey)
  return runInBody(owner, async (bridge) => {
    first = bridge
    bridge.onInterrupt = onInterrupt
    const result = await code(run)
    bridge.onReturn()
    // Only the reader of this result uses the stand-ins within it.
    const json = StandIns.passing(() => Result.getOrUndefined(Result.try(() => ErrorValues.encode(result))))
    return json === undefined ? result : new Schemas.Encoded(json)
  })
}

/** A method of a run throws only at a mistake. Its caller must not catch that. */
const refusing = <Methods extends object>(methods: Methods, caller: () => Bridge.Bridge): Methods => {
  for (const name of throwing) {
    const method = Reflect.get(methods, name) as (...given: Array<unknown>) => unknown
    Reflect.set(methods, name, (...given: Array<unknown>) => {
      try {
        return method(...given)
      } catch (error) {
        caller().refuse(error as Error)
        throw error
      }
    })
  }
  return methods
}

const throwing = "step sleep wait undo append random continueWith call send state start execute emit".split(" ")

const runInBody = <A>(owner: Step.Owner, code: (bridge: BodyBridge) => Promise<A>): Effect.Effect<A, Failure> =>
  Bridge.runWith((context, end) => new BodyBridge(owner, context, end, owner.body), code)

const otherKey = (first: string): string =>
  `reads run.key, which is the key of the payload of continueWith, but the run keeps its first key "${first}". So an event for ` +
  "run.key does not reach it: let continueWith pass on the fields of the key"

/** Only these show whether a wait or a step has lost. */
const observeRaces = (): void =>
  PromisePatches.observe(() => {
    const body = Slices.current() && AsyncContexts.current()?.body as Body | undefined
    const bridge = body?.surroundings.isOpen === true ? body.driver : undefined
    if (!(bridge instanceof BodyBridge)) return undefined
    return {
      beforeRace: (members) => Deadlines.inOrderOfTimes(body!, bridge.perform, members),
      onRace: (members, result, hasWinner, callee) => {
        if (members.some(isPlain)) bridge.lostEvents.onRace(members, result, hasWinner, CallSites.capture(callee, 3))
        if (!hasWinner) bridge.trails.onAll(members, result)
      }
    }
  })

/** A `Failure` pauses the run, and joins its error. As a defect, it would block the run. */
const compensate = (owner: Step.Owner, compensation: () => unknown): Effect.Effect<void> =>
  runInBody(owner, async (bridge) => {
    try {
      await compensation()
    } catch (error) {
      await bridge.settle()
      if (!isInterrupt(error)) throw error
      bridge.warn(skippedUndo(undefined), true)
    }
  }) as Effect.Effect<void>
