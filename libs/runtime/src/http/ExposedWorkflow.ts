/** The schemas and the operations of an exposed workflow. */
import { Effect, Option, type Schema } from "effect"
import { ClusterError } from "effect/cluster"
import type { Workflow, WorkflowEngine } from "effect/workflow"
import type { Failure } from "../admin/Application.ts"
import * as RunQueries from "../admin/runs/RunQueries.ts"
import * as RunRepairs from "../admin/runs/RunRepairs.ts"
import * as Exits from "@dkv/workflows/journal/Exits"
import type * as Format from "@dkv/workflows/journal/Format"
import type * as Catalog from "@dkv/shards/delivery/relay/Catalog"
import { type RelayedOperation, type Prepared, preparedOf } from "@dkv/shards/delivery/relay/RelayedOperation"
import * as Problem from "@dkv/shards/delivery/relay/Problem"
import * as Limits from "@dkv/shards/base/Limits"
import { isFull } from "@dkv/shards/base/Retries"
import * as Reserve from "@dkv/shards/storage/space/Reserve"
import { Actors } from "../actors/ActorsService.ts"
import * as Records from "@dkv/shards/storage/Records"
import * as ErrorResponses from "./ErrorResponses.ts"
import type { Started } from "./RunRoutes.ts"
import * as HttpValues from "./HttpValues.ts"
import type { DurableStream } from "../DurableStream.ts"
import { ClientError } from "@dkv/client"
import * as EventQueue from "@dkv/workflows/requests/EventQueue"
import { repeats } from "@dkv/workflows/steps/WaitSteps"
import { firstPayload } from "./GeneratedKeys.ts"
import { ActorError } from "@dkv/shards/base/errors/ActorError"
import * as StartWithOptions from "@dkv/workflows/starts/StartWithOptions"
import type { Options } from "@dkv/workflows/starts/StartRequests"
import * as FirstPayload from "@dkv/workflows/requests/FirstPayload"
import * as IdempotencyReceipts from "@dkv/workflows/requests/IdempotencyReceipts"

export interface ExposedWorkflow {
  readonly entry: Catalog.Workflow
  readonly perform: (
    operation: RelayedOperation
  ) => Effect.Effect<unknown, Problem.Problem, Actors | WorkflowEngine.WorkflowEngine>
}

/** A `DurableDeferred`. */
export interface Event {
  readonly name: string
  readonly successSchema: Schema.Top
}

type Plain = Workflow.Workflow<string, Schema.Struct<{}>, Schema.Unknown, Schema.Never>

export const make = (
  workflow: Workflow.Any,
  events: ReadonlyArray<Event>,
  streams: ReadonlyArray<DurableStream> | undefined,
  ifExists: ReadonlyArray<string>
): ExposedWorkflow => {
  const validate = HttpValues.validatorOf(workflow._tag, workflow.payloadSchema)
  const prepare = HttpValues.preparerOf(workflow._tag, workflow.payloadSchema)
  const checks = new Map(events.map(({ name, successSchema }) => [name, {
    encode: Exits.codecOf(successSchema).encode,
    validate: HttpValues.validatorOfPart("event", workflow._tag, name, successSchema),
    prepare: HttpValues.preparerOf(name, successSchema)
  }]))
  const { encode } = Exits.codecOf(workflow.payloadSchema)
  const keyOf = (input: unknown): string => String(workflow.idempotencyKey(input))
  const unstableKey =
    `the key of ${workflow._tag} is another one at each reading, so a start cannot be checked or repeated: ` +
    "generate it as a default in the schema of the payload, and not in a transform or in key"
  const inputOf = Effect.fnUntraced(function*(operation: RelayedOperation) {
    const prepared = preparedOf(operation)
    const input = prepared === undefined ? yield* validate(operation.payload) : prepared.input
    // The routes of a run take no longer key.
    if ((prepared?.key ?? keyOf(input)).length > Limits.externalNameLengthMax) {
      const message = `the key of a run from outside may have ${Limits.externalNameLengthMax} characters`
      return yield* Effect.fail(Problem.make("invalid_argument", message))
    }
    if (operation.idempotencyKey === undefined || keyOf(input) === keyOf(yield* validate(operation.payload))) {
      return input
    }
    const encoded = yield* encode(input)
    // An async workflow computes one key for each copy of a payload.
    if (keyOf(yield* validate(encoded)) !== keyOf(input)) return yield* Effect.die(new Error(unstableKey))
    return yield* validate(yield* firstPayload(operation, encoded))
  })
  const preview = Effect.fnUntraced(
    function*(operation: RelayedOperation): Effect.fn.Return<Prepared, Problem.Problem, Actors> {
      if (operation.kind !== "start") {
        const event = checks.get(operation.name!)!
        return yield* event.prepare(yield* event.validate(operation.payload, operation.id))
      }
      const input = yield* inputOf(operation)
      const key = keyOf(input)
      if (key !== keyOf(input)) return yield* Effect.die(new Error(unstableKey))
      // An execution id is the hash of UTF-8, which has no lone surrogates.
      return { ...yield* prepare(input), key: key.toWellFormed() }
    }
  )
  const optionsOf = Effect.fnUntraced(
    function*(
      { event, id, idempotencyKey, ifExists }: RelayedOperation
    ): Effect.fn.Return<Options | undefined, Problem.Problem, Actors> {
      if (event === undefined) return ifExists && { ifExists, event, idempotencyKey }
      const { encode, validate } = checks.get(event.name)!
      const input = event.prepared === undefined ? yield* validate(event.value, id) : (event.prepared as Prepared).input
      return {
        ifExists: ifExists ?? "keep",
        event: { name: event.name, exit: Exits.success(yield* encode(input)) },
        idempotencyKey
      }
    }
  )
  return {
    entry: {
      ...HttpValues.describeCall(workflow),
      events: events.map((event) => ({
        name: event.name,
        payload: HttpValues.describe(event.successSchema, "input"),
        ...repeats(event) && { repeats: true }
      })),
      ...ifExists.length > 0 && { ifExists },
      ...HttpValues.describeStreams(streams)
    },
    perform: (operation) => {
      const { id, idempotencyKey, kind, name = "", payload, type } = operation
      if (operation.isPreview === true) return preview(operation)
      const prepared = preparedOf(operation)
      if (kind === "start") {
        return Effect.flatMap(optionsOf(operation), (options) =>
          prepared === undefined
            ? Effect.flatMap(inputOf(operation), (input) => start(workflow as Plain, input as object, options))
            : start(withKey(workflow, prepared.key!), prepared.input as object, options)).pipe(
            Effect.provideService(FirstPayload.Given, payload)
          )
      }
      const { encode, validate } = checks.get(name)!
      const checked = Effect.flatMap(prepared ? Effect.succeed(prepared.input) : validate(payload, id), encode)
      const send = events.some((event) => event.name === name && repeats(event)) ? queue : emit
      return kind === "check"
        ? checked
        : Effect.flatMap(
          checked,
          (value) => send({ name: type, id, by: prepared && "key" }, name, value, idempotencyKey)
        )
    }
  }
}

/** The function of the program may give another key by now, as when it reads the time. */
const withKey = (workflow: Workflow.Any, key: string): Plain =>
  Object.create(workflow, { idempotencyKey: { value: () => key } })

const start = (
  workflow: Plain,
  payload: object,
  options: Options | undefined
): Effect.Effect<Started, Problem.Problem, WorkflowEngine.WorkflowEngine> =>
  workflow.execute(payload, { discard: true }).pipe(
    Effect.map((id) => ({ id, key: String(workflow.idempotencyKey(payload)) })),
    Effect.provideService(StartWithOptions.Current, options),
    Effect.catchDefect((given) => {
      if (given instanceof ActorError && given.reason === "OtherPayload") {
        return Effect.fail(Problem.make("aborted", given.message))
      }
      const defect = given instanceof ActorError
        ? given.cause ?? new Reserve.NoRoom({ message: given.message })
        : given
      if (defect instanceof EventQueue.Refused) return Effect.fail(Problem.make(codes[defect.reason], defect.message))
      if (defect instanceof Reserve.NoRoom) return Effect.fail(Problem.make("unavailable", defect.message))
      if (!(defect instanceof ClusterError.PersistenceError)) return Effect.die(defect)
      const { cause, message } = defect
      return Effect.fail(
        isFull(cause) || cause instanceof Reserve.NoRoom
          ? Problem.make("unavailable", message)
          : Problem.unknown(message)
      )
    })
  )

const queue = Effect.fnUntraced(
  function*(
    run: RunQueries.Lookup,
    name: string,
    value: unknown,
    idempotencyKey?: string
  ): Effect.fn.Return<void, Problem.Problem, Actors> {
    const { commits, sender: { reserve, nextId }, store } = yield* Actors
    const { address } = (yield* Effect.mapError(RunQueries.find(store, run), ErrorResponses.ofAdmin)).start.envelope
    const sent = { name, exit: Exits.success(value), idempotencyKey }
    if (!(yield* reserve.forNewWork(2 * JSON.stringify(sent).length))) {
      return yield* Effect.fail(Problem.make("unavailable", yield* reserve.explain))
    }
    yield* Effect.mapError(
      EventQueue.send({ commits, nextId, store }, address, sent),
      (error) =>
        error._tag === "Refused"
          ? Problem.make(codes[error.reason], error.message)
          : error.cause instanceof ClientError
          ? Problem.ofClient(error.cause)
          : Problem.unknown(error.message)
    )
  }
)

const codes = { Ended: "aborted", Duplicate: "aborted", Full: "unavailable", TooLarge: "too_large" } as const

/** A sender can repeat an event: with its idempotency key, or without one with the same value. */
const emit = (
  run: RunQueries.Lookup,
  event: string,
  value: unknown,
  idempotencyKey?: string
): Effect.Effect<void, Problem.Problem, Actors> =>
  Actors.use(({ sender: { nextId }, store }) =>
    RunRepairs.one({ ...store, nextId }, run, { action: "signal", event, value, repeats: false, idempotencyKey })
  ).pipe(
    Effect.catchIf(
      ({ _tag, reason }) => _tag === "AdminError" && reason === "Refused",
      Effect.fnUntraced(function*(refusal: Failure) {
        const { store } = yield* Actors
        const { address } = (yield* RunQueries.find(store, run)).start.envelope
        if (idempotencyKey !== undefined) {
          const { exists } = yield* IdempotencyReceipts.read(store, address, event, { idempotencyKey })
          return exists ? undefined : yield* refusal
        }
        const stored = Option.getOrUndefined(yield* store.client.get(store.layout.keyed(address, "deferred", event)))
        const first = stored && Records.decode<Format.Row>(stored).envelope.payload as Format.Event
        if (!Exits.isSame(Exits.success(value), first?.exit)) return yield* refusal
      })
    ),
    Effect.mapError(ErrorResponses.ofAdmin)
  )
