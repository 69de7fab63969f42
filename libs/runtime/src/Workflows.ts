/**
 * Steps for the body of a workflow, which are safe by default. `docs/guides/effect/workflows.md` is the manual.
 *
 * **Example** (Charge for each item, and refund all if the order fails)
 *
 * ```ts
 * import { Workflows } from "dkv/actors"
 * import { Effect, Schema } from "effect"
 *
 * const charge = (item: string) =>
 *   Workflows.step("charge", ({ key }) => Effect.succeed(`receipt ${key} for ${item}`), {
 *     success: Schema.String,
 *     undo: (receipt) => Effect.log(`refunded ${receipt}`)
 *   })
 *
 * const body = Effect.forEach(["tea", "cup"], charge)
 * ```
 */
import * as Events from "@dkv/workflows/Events"
import * as DefinedEvents from "./actors/DefinedEvents.ts"
import * as Values from "@dkv/workflows/large/Values"
import {
  Clock,
  Context,
  type DateTime,
  type Duration,
  Effect,
  Exit,
  Fiber,
  type Option,
  Predicate,
  Random,
  Schema,
  type Scope
} from "effect"
import type { DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { dateOf, delayOf } from "./actors/ActorClient.ts"
import { isDate } from "@dkv/shards/base/time/Dates"
import * as Limits from "@dkv/shards/base/Limits"
import { type Body, nothing } from "@dkv/workflows/body/Body"
import * as Task from "@dkv/workflows/body/Task"
import * as Exits from "@dkv/workflows/journal/Exits"
import { inRun } from "@dkv/workflows/steps/ActorSteps"
import * as SourceLines from "@dkv/workflows/pass/SourceLines"
import * as StepDefaults from "@dkv/workflows/steps/StepDefaults"
import * as Steps from "@dkv/workflows/steps/Steps"
import * as WaitSteps from "@dkv/workflows/steps/WaitSteps"
import { TurnRandom } from "@dkv/workflows/body/TurnServices"
import { fractionOf, uuidOf } from "@dkv/workflows/turns/Globals"
import { hash, randomUUID } from "node:crypto"
import type { Limit, Retry } from "./WorkflowSettings.ts"
import { unlessRecorded } from "@dkv/workflows/body/InvalidTime"

export { emit } from "@dkv/workflows/Events"

/**
 * Defines an event. With `repeats`, each wait takes the next one of this name. With `repeats: false`, it is a flag that
 * each wait gets. Without the option, a run that has got it pauses at a further wait.
 *
 * **Example** (Answer each message)
 *
 * ```ts
 * import { Workflows } from "dkv/actors"
 * import { Effect, Schema } from "effect"
 *
 * const Message = Workflows.event("Message", { success: Schema.String, repeats: true })
 *
 * const body = Effect.forever(Effect.flatMap(Workflows.wait(Message), (text) => Workflows.step("answer", Effect.log(text))))
 * ```
 */
export const event: typeof Events.event = (name, options) => DefinedEvents.note(Events.event(name, options))
export { join, start, type StartOptions } from "@dkv/workflows/starts/StartWithOptions"
export { label, log } from "@dkv/workflows/steps/LabelsAndLog"
export * from "./admin/runs/RunAdmin.ts"
export { changes } from "./admin/Subscriptions.ts"
export { configure, type Limit, type Retry } from "./WorkflowSettings.ts"

type InWorkflow = WorkflowEngine.WorkflowInstance

export interface Attempt {
  /** The same for all attempts of this step, and for no other step. Give it to the service as its idempotency key. */
  readonly key: string
  /** From 1. */
  readonly attempt: number
}

export interface StepOptions<Success extends Schema.Top, Error extends Schema.Top, R> {
  /** The schema of the result. Without it, the step returns nothing. */
  readonly success?: Success | undefined
  /** The errors that are a result too. They are stored, and not tried again. */
  readonly error?: Error | undefined
  /** The time for one attempt. Default: that in `steps` of the workflow, or 10 minutes. */
  readonly timeout?: Duration.Input | undefined
  /** It replaces that in `steps` of the workflow as a whole. */
  readonly retry?: Retry | undefined
  readonly limit?: Limit | undefined
  /** When the run is interrupted or ends, this step is aborted. By default the run waits for its result. */
  readonly interruptible?: boolean | undefined
  /** Other names that this step has had, the oldest first. A run that has recorded one of them keeps it. */
  readonly formerly?: string | ReadonlyArray<string> | undefined
  /** Runs as a step of its own if this one has succeeded, and the workflow fails, is interrupted, or has stopped waiting for it. */
  readonly undo?: ((result: Success["Type"], attempt: Attempt) => Effect.Effect<unknown, unknown, R>) | undefined
}

/**
 * Does some work, and stores its result. A replay returns that result. A repeated name is a new step, so it works in a loop.
 *
 * A defect, a timeout, and an error that does not fit `error` lead to another attempt.
 */
export const step = <R, Success extends Schema.Top = Schema.Void, Error extends Schema.Top = Schema.Never, R2 = never>(
  name: string,
  work:
    | Effect.Effect<NoInfer<Success["Type"]>, unknown, R>
    | ((attempt: Attempt) => Effect.Effect<NoInfer<Success["Type"]>, unknown, R>),
  options: Omit<StepOptions<Success, Error, R2>, "limit"> & {
    readonly limit?: Limit | ReadonlyArray<Limit> | undefined
  } = {}
): Effect.Effect<
  Success["Type"],
  Error["Type"],
  InWorkflow | Exclude<R | R2, Scope.Scope> | (Success | Error)["DecodingServices" | "EncodingServices"]
> =>
  inBody("step", name, (body, context) => {
    const { error: errorSchema = Schema.Never, success: successSchema = Schema.Void, undo } = options
    const fiber = Fiber.getCurrent()!
    let isKept = false
    const task = Steps.plan(body, name, options, {
      context,
      successSchema,
      errorSchema,
      source: work,
      work: workOf({ successSchema, errorSchema }, Effect.isEffect(work) ? () => work : work),
      undo: undo && {
        ...nothing,
        workOf: (result) => workOf(nothing, (attempt) => undo(result, attempt)),
        // A result with a schema may be a number, for which nothing can stand.
        standIn: (name, stored) => undo.length > 0 ? body.onUnstored(name, stored) : undefined
      },
      fate: () => isKept ? "kept" : body.watch?.hasLostRace(fiber) === true ? "lost" : "left"
    })
    return Effect.map(Effect.flatten(body.perform(task)), (result) => (isKept = true, result))
  })

/** Sleeps for a time or until a date, without taking memory. A repeated name is a new sleep. */
export const sleep = (
  name: string,
  duration: Duration.Input | Date | DateTime.DateTime
): Effect.Effect<void, never, InWorkflow> =>
  inBody(
    "sleep",
    name,
    (body) => {
      const step = { kind: "sleep", name: body.numbered("sleep", name) } as const
      return sleepMillisOf(duration).pipe(
        Effect.catchDefect((defect) =>
          Effect.sync(() => (unlessRecorded(body.state.journal.entries, step, defect), 0))
        ),
        Effect.flatMap((time) =>
          WaitSteps.sleep(body, step.name, time, {
            until: isDate(duration) ? Math.ceil(body.state.turn.at + time) : undefined
          })
        )
      )
    }
  )

/** Waits for an event. Returns none if it was not sent within the timeout. The workflow can then wait for it again. */
export const wait = <Success extends Schema.Top, Error extends Schema.Top>(
  event: DurableDeferred.DurableDeferred<Success, Error>,
  options: WaitSteps.Options<Success["Type"]> = {}
): Effect.Effect<Option.Option<Success["Type"]>, Error["Type"], InWorkflow | (Success | Error)["DecodingServices"]> =>
  inBody(
    "wait",
    event.name,
    (body) => Effect.flatMap(WaitSteps.next(body, event, options), Effect.transposeOption)
  )

/** A number from 0 to below 1, as a step. So a replay gets the same one. */
export const random: Effect.Effect<number, never, InWorkflow> = Effect.withFiber(({ context }) =>
  step("random", drawn(context, fractionOf, Random.next), { ...StepDefaults.none, success: Schema.Finite })
)

/** A UUID of version 4, as a step. It cannot be guessed. */
export const uuid: Effect.Effect<string, never, InWorkflow> = Effect.withFiber(({ context }) =>
  step("uuid", drawn(context, uuidOf, newUuid), { ...StepDefaults.none, success: Schema.String })
)

/** False in a run that has passed this point with code that lacked the marker, and otherwise true. The answer of a run never changes. */
export const since = (marker: string): Effect.Effect<boolean, never, InWorkflow> =>
  inBody("since", marker, ({ host, state }) =>
    Effect.sync(() => {
      host.input({ _tag: "Mark", marker })
      return state.answers.get(marker) === true
    }))

/**
 * Starts the body again with another payload and an empty journal. The run keeps its key, its callers, and the events that it has not
 * taken. Its steps so far are not undone, now or later.
 */
export const continueWith = <Payload extends Workflow.AnyStructSchema>(
  workflow: { readonly _tag: string; readonly payloadSchema: Payload },
  payload: Payload["~type.make.in"]
): Effect.Effect<never, never, InWorkflow | Payload["EncodingServices"]> =>
  inBody(
    "continueWith",
    workflow._tag,
    Effect.fnUntraced(function*(body) {
      const { _tag, payloadSchema } = body.instance.workflow
      if (workflow._tag !== _tag || body.state.isUndoing) {
        return yield* mistake(`only the body of ${workflow._tag} can continue it`)
      }
      const encoded = yield* Exits.codecOf(payloadSchema).encode(payloadSchema.make(payload))
      const bytes = Buffer.byteLength(JSON.stringify(encoded))
      const excess = Values.excessOf(bytes, "the payload", "send", Limits.messageOverheadBytes / 2)
      if (excess !== undefined) return yield* Effect.die(Task.unstorable(new Error(excess)))
      return yield* body.continueWith(encoded as object)
    })
  )

const mistake = (message: string): Effect.Effect<never> => Effect.die(new Error(message))

/** The value comes from the seed of the run, so it is the same after a restore. A generator that the body has provided goes first. */
const drawn = <A>(
  body: Context.Context<never>,
  ofBytes: (bytes: Buffer) => A,
  otherwise: Effect.Effect<A>
): Effect.Effect<A> =>
  Task.Within.use((job) => {
    const { seed } = job!.state.journal
    return seed !== undefined && Context.get(body, Random.Random) instanceof TurnRandom
      ? Effect.succeed(ofBytes(hash("sha256", `${seed}/${job!.key}`, "buffer")))
      : otherwise
  })

/** A simulation has its own generator, and needs the same ids in each run of a seed. */
const newUuid: Effect.Effect<string> = Effect.map(
  Effect.service(Random.Random),
  (random) =>
    random === Context.get(Context.empty(), Random.Random)
      ? randomUUID()
      : "xxxxxxxx-xxxx-4xxx-8xxx-xxxxxxxxxxxx".replaceAll(
        "x",
        () => Math.floor(16 * random.nextDoubleUnsafe()).toString(16)
      )
)

const sleepMillisOf = (time: Parameters<typeof sleep>[1]): Effect.Effect<number> => {
  if (time === undefined) return mistake(`it needs a name and a time: write sleep("name", "1 day")`)
  if (!isDate(time)) return delayOf(time as Duration.Input)
  return Effect.flatMap(
    dateOf("its end", time),
    (at) => Effect.flatMap(Clock.currentTimeMillis, (now) => delayOf({ milliseconds: at - now }))
  )
}

const inBody = <A, E, R>(
  what: string,
  name: string,
  use: (body: Body, context: Context.Context<never>) => Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> =>
  SourceLines.mark(Effect.withFiber(({ context }) =>
    inRun((body) =>
      body.guard(() => {
        Steps.check(what, name, context)
        if (body.style === "plain") body.style = "effect"
        return use(body, context)
      })
    )
  ))

const workOf = (
  schemas: Exits.Schemas,
  work: (attempt: Attempt) => Effect.Effect<unknown, unknown, unknown>
): Task.Work =>
  Task.attempting(({ attempt, key, step }) =>
    Effect.suspend(() => {
      const returned: unknown = work({ key, attempt })
      if (Effect.isEffect(returned)) return Effect.scoped(returned as Effect.Effect<unknown, unknown>)
      return Predicate.isPromise(returned) ? Effect.promise(() => returned) : mistake("its work has returned no Effect")
    }).pipe(
      Effect.matchEffect({
        onSuccess: (value) =>
          schemas.successSchema === Schema.Void
            ? Effect.succeed(Exits.success())
            : Steps.encode(schemas, Exit.succeed(value), step),
        onFailure: (error) =>
          Schema.is(schemas.errorSchema)(error) ? Steps.encode(schemas, Exit.fail(error), step) : Effect.fail(error)
      }),
      Effect.withSpan(step.request.name, { captureStackTrace: false })
    )
  )
