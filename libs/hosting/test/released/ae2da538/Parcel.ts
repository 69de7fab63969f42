/** The workflows that are written with Effect. Their scenarios have the bodies. */
import { Actors, Workflows } from "@dkv/hosting"
import { DkvPersistedQueue } from "@dkv/hosting/persistence"
import { Client } from "@dkv/client"
import { Effect, Latch, Layer, Option, Schema, type Scope, Tracer } from "effect"
import { Activity, DurableDeferred, DurableQueue, Workflow, type WorkflowEngine } from "effect/workflow"
import type { PersistedQueue } from "effect/persistence"
import type { Deploy, StepOptions } from "../serve/Scenario.ts"
import { stall } from "../serve/Tools.ts"
import type { Work } from "../serve/Work.ts"

type Services =
  | WorkflowEngine.WorkflowEngine
  | WorkflowEngine.WorkflowInstance
  | Scope.Scope
  | Actors.Actors
  | PersistedQueue.PersistedQueueFactory

export type InBody<A> = Effect.Effect<A, string, Services>

export type EffectBody = (tools: EffectTools) => InBody<string>

/** `step` and `activity` log their work, run `rest`, and return their name with the deploy: `pay@2`. */
export interface EffectTools {
  readonly id: string
  readonly deploy: Deploy
  readonly round: number
  readonly step: (
    name: string,
    options?: Omit<StepOptions, "also" | "stalls">,
    rest?: InBody<unknown>,
    undoRest?: InBody<unknown>
  ) => InBody<string>
  readonly activity: (name: string, rest?: InBody<unknown>) => InBody<string>
  /** Its compensation is the activity `undo NAME`, which runs `undoRest`. */
  readonly compensated: (name: string, rest?: InBody<unknown>, undoRest?: InBody<unknown>) => InBody<string>
  /** It does not end in deploy 2. */
  readonly stall: Effect.Effect<void>
  readonly wait: (event: string) => InBody<string>
}

interface Scenario {
  readonly effect?: EffectBody
  readonly limit?: StepOptions["limit"]
}

const define = <Name extends string>(name: Name) =>
  Workflow.make(name, {
    payload: { id: Schema.String, round: Schema.optionalKey(Schema.Int) },
    success: Schema.String,
    error: Schema.String,
    idempotencyKey: ({ id }) => id
  })

export const Parcel = define("Parcel")

/** A failure suspends its runs. */
const Patient = define("Patient").annotate(Workflow.SuspendOnFailure, true)

export const deferred = (name: string) => DurableDeferred.make(name, { success: Schema.String })

/** The worker of `Printing` begins when this opens. It would otherwise also work during `checkStored`. */
export const printer = Latch.makeUnsafe()

export const Printing = DurableQueue.make({
  name: "Printing",
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const layerClient = Layer.effect(Client.Client, Actors.Actors.useSync(({ store }) => store.client))

export const layerQueues = Layer.provide(DkvPersistedQueue.layer({ prefix: "jobs/" }), layerClient)

/** With a tracer, the head of a run has its span. */
const layerTracer = Layer.succeed(Tracer.Tracer, Tracer.make({ span: (options) => new Tracer.NativeSpan(options) }))

export const layer = (scenarios: Readonly<Record<string, Scenario>>, deploy: Deploy, log: Array<Work>) => {
  const body = ({ id, round = 1 }: typeof Parcel.payloadSchema.Type): InBody<string> =>
    scenarios[id]!.effect!(toolsOf(id, round, deploy, log))
  const limited = Workflows.configure(Parcel, { limit: ({ id }) => scenarios[id]!.limit })
  const print = ({ id }: { readonly id: string }): Effect.Effect<string> =>
    Effect.sync(() => (log.push({ run: id, name: "print", attempt: 1, key: id }), `print@${deploy}`))
  const worker = Layer.effectDiscard(Effect.forkScoped(printer.whenOpen(DurableQueue.makeWorker(Printing, print))))
  return Layer.provide(Layer.mergeAll(limited.toLayer(body), Patient.toLayer(body), worker), [
    layerTracer,
    layerQueues
  ])
}

export const toolsOf = (id: string, round: number, deploy: Deploy, log: Array<Work>): EffectTools => {
  const note = (name: string, attempt: Workflows.Attempt, rest: InBody<unknown> = Effect.void): InBody<string> =>
    Effect.sync(() => log.push({ run: id, name, ...attempt })).pipe(
      Effect.andThen(rest),
      Effect.as(`${name}@${deploy}`)
    )
  const activity: EffectTools["activity"] = (name, rest) =>
    Activity.make({
      name,
      success: Schema.String,
      error: Schema.String,
      execute: Effect.flatMap(Activity.idempotencyKey(name), (key) => note(name, { key, attempt: 1 }, rest))
    })
  return {
    id,
    deploy,
    round,
    activity,
    step: (name, { undo, ...options } = {}, rest, undoRest) =>
      Workflows.step(name, (attempt) => note(name, attempt, rest), {
        ...options,
        success: Schema.String,
        error: Schema.String,
        undo: undo && ((result, attempt) => note(`undo ${result}`, attempt, undoRest))
      }),
    compensated: (name, rest, undoRest) =>
      Workflow.withCompensation(activity(name, rest), () => Effect.ignore(activity(`undo ${name}`, undoRest))),
    stall: Effect.promise(() => stall(deploy)),
    wait: (name) => Effect.map(Workflows.wait(deferred(name)), Option.getOrThrow)
  }
}
