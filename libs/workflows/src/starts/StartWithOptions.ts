/** `Workflows.start`: a start that says what happens if its key has a run. */
import { Context, Effect, type Schema } from "effect"
import type { DurableDeferred, Workflow, WorkflowEngine } from "effect/workflow"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as OptionChecks from "@dkv/shards/base/OptionChecks"
import * as ValueText from "@dkv/shards/base/ValueText"
import { persistently } from "@dkv/shards/base/Retries"
import * as Changes from "@dkv/shards/storage/Changes"
import { orPersistenceError } from "@dkv/shards/storage/Commits"
import type { StepOfRun } from "@dkv/shards/storage/Records"
import { repeaterOf, Within } from "../body/Task.ts"
import * as RunIds from "../body/RunIds.ts"
import * as Exits from "../journal/Exits.ts"
import * as Format from "../journal/Format.ts"
import * as IdempotencyReceipts from "../requests/IdempotencyReceipts.ts"
import * as Emitting from "../steps/Emitting.ts"
import { match, once } from "../steps/ActorSteps.ts"
import { repeats } from "../steps/WaitSteps.ts"
import type * as PreviousRun from "./PreviousRun.ts"
import * as StartRequests from "./StartRequests.ts"
import * as NextRun from "./NextRun.ts"

export interface StartOptions<Event = never, Value = never> {
  /**
   * What happens if the key has a run. `keep` leaves it. So does the default, but it refuses another payload.
   * `rerun` begins anew if it has finished. `replace` also
   * does so if it has not, after an interrupt has undone it.
   */
  readonly ifExists?: "keep" | "rerun" | "replace" | undefined
  /** An event that repeats, for the run of the key. If that run finishes without it, or has finished, this start begins anew. */
  readonly event?: Event | undefined
  /** That of the event. */
  readonly value?: Value
  /** Of the starts for one key with this idempotency key, only the first counts. */
  readonly idempotencyKey?: string | undefined
}

/** Effect's engine has no such options, so they reach it as a service. */
export const Current: Context.Reference<StartRequests.Options | undefined> = Context.Reference<
  StartRequests.Options | undefined
>("@dkv/actors/StartOptions", { defaultValue: () => undefined })

/**
 * Starts a run, and returns its key. In a handler, it is part of the commit. In a body, it is a step.
 *
 * It fails with `ActorError` if the run has too many unread events, if a runner is older than version 0.3.0, or if the cluster does not
 * answer. With an idempotency key it is safe to repeat.
 */
export const start = <Name extends string, Payload extends Workflow.AnyStructSchema, Result extends Schema.Top,
  Error extends Schema.Top, Success extends Schema.Top = Schema.Void>(
  workflow: Workflow.Workflow<Name, Payload, Result, Error>,
  payload: Payload["~type.make.in"],
  options: StartOptions<DurableDeferred.DurableDeferred<Success>, NoInfer<Success["Type"]>> = {}
): Effect.Effect<string, ActorError, WorkflowEngine.WorkflowEngine | (Payload | Success)["EncodingServices"]> =>
  Effect.gen(function*() {
    const { event, idempotencyKey, ifExists = "keep", value } = options
    const mistake = mistakeOf(options)
    if (mistake !== undefined) return yield* Effect.die(new Error(mistake))
    const carried = event &&
      { name: event.name, exit: Exits.success(yield* Exits.codecOf(event.successSchema).encode(value)) }
    const whole = workflow.payloadSchema.make(payload)
    const started = workflow.execute(whole, { discard: true }) as Effect.Effect<string>
    // The starts and the events of one handler keep the order of their calls.
    const ordered = Effect.updateContext<string, never, never, never>(started, RunIds.inOrder)
    yield* Effect.provideService(ordered, Current, {
      ifExists,
      mayDiffer: options.ifExists !== undefined,
      event: carried,
      idempotencyKey
    })
    return String(workflow.idempotencyKey(whole))
  }).pipe(Effect.catchDefect((defect) => defect instanceof ActorError ? Effect.fail(defect) : Effect.die(defect)))

/** Waits for the result of the run with the key of this payload, even if that has begun with another one. It starts the run if there is none. */
export const join = <Name extends string, Payload extends Workflow.AnyStructSchema, Result extends Schema.Top,
  Error extends Schema.Top>(
  workflow: Workflow.Workflow<Name, Payload, Result, Error>,
  payload: Payload["~type.make.in"]
): Effect.Effect<
  Result["Type"],
  Error["Type"],
  WorkflowEngine.WorkflowEngine | Payload["EncodingServices"] | (Result | Error)["DecodingServices"]
> => Effect.provideService(workflow.execute(payload), Current, { ifExists: "keep", mayDiffer: true, event: undefined })

const mistakeOf = (options: StartOptions<DurableDeferred.Any, unknown>): string | undefined => {
  const { event, idempotencyKey, ifExists = "keep", value } = options
  const [other] = OptionChecks.surplusOf(options, fields)
  if (other !== undefined) return `${other} is no option of start: give ${fields.join(", ")}`
  if (!StartRequests.choices.includes(ifExists)) {
    return `ifExists is ${ValueText.shown(ifExists)}: give one of ${StartRequests.choices.join(", ")}`
  }
  if (idempotencyKey !== undefined && (typeof idempotencyKey !== "string" || idempotencyKey === "")) {
    return "an idempotencyKey must be a string that is not empty: convert a number with String()"
  }
  if (event === undefined) return value === undefined ? undefined : "a start has a value, but no event: give both"
  return repeats(event as DurableDeferred.DurableDeferred<Schema.Top>)
    ? undefined
    : `a start carries only an event that repeats, and ${event.name} does not: define it with { repeats: true }`
}

export const fields: ReadonlyArray<string> = ["ifExists", "event", "value", "idempotencyKey"]

export type Parts = Emitting.Parts & PreviousRun.Access

export const isRequest = ({ event, ifExists }: StartRequests.Options): boolean =>
  ifExists !== "keep" || event !== undefined

/** Stores a request. Outside of a commit it also acts on it, so the key has its new run afterwards. In a body, it is a step. */
export const request = (parts: Parts, row: Format.Row, options: StartRequests.Options): Effect.Effect<void> => {
  const { address } = row.envelope
  const title = `the start of ${Format.titleOf(row)}`
  const write = Effect.fnUntraced(function*(idempotencyKey: string | undefined, step: StepOfRun | undefined) {
    // A body may come here long before the attempt of its step.
    const requestId = parts.nextId()
    yield* StartRequests.send(
      parts,
      { ...row, envelope: { ...row.envelope, requestId } },
      { ...options, idempotencyKey, step }
    )
    if ((yield* Changes.current) === undefined) yield* NextRun.advance(parts, address, [requestId])
  })
  const store = (write: Parameters<typeof Emitting.store>[3]) => Emitting.store(parts, title, [row, options], write)
  // A step outlasts an outage, and its key makes it safe to repeat.
  const inStep = Within.use((job) =>
    store((step) =>
      write(options.idempotencyKey ?? job!.key, step).pipe(
        Effect.catchTag("Refused", Effect.succeed),
        persistently("start a workflow"),
        Effect.flatMap((refusal) => refusal ?? Effect.void)
      )
    )
  )
  return match(
    () => parts.withWarnings(Effect.asVoid(store((step) => write(options.idempotencyKey, step)))),
    (body) => {
      const { executionId, workflowName } = Format.referenceOf(address)
      return once(body, { name: body.numbered("send", `${workflowName}/${executionId}/start`) }, inStep, "plain")
    }
  )
}

/** Runs a plain start, unless its idempotency key has been used. A crash before the receipt does no harm, because the run has its key. */
export const unlessRepeated = Effect.fnUntraced(function*<E>(
  { commits, store }: Parts,
  { envelope: { address, requestId } }: Format.Row,
  idempotencyKey: string | undefined,
  begin: Effect.Effect<unknown, E>,
  repeat: Effect.Effect<void, E>
) {
  const step = repeaterOf(yield* Effect.fiber)
  const receipt = yield* orPersistenceError(
    IdempotencyReceipts.read(store, address, Format.startPrefix, { idempotencyKey, step })
  )
  if (receipt.exists) return yield* repeat
  yield* begin
  const transaction = yield* Changes.current
  if (transaction !== undefined) receipt.put(transaction, requestId)
  else yield* commits.attempt((changes) => receipt.put(changes, requestId))
})
