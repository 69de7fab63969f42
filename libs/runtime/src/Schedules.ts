/**
 * Starts a workflow by a cron expression or an interval. `docs/guides/workflows/schedules.md` is the manual.
 *
 * **Example** (Bill each night)
 *
 * ```ts
 * import { Schedules } from "dkv/actors"
 * import { Effect, Layer, Schema } from "effect"
 * import { Workflow } from "effect/workflow"
 *
 * const Billing = Workflow.make("Billing", {
 *   payload: { key: Schema.String, due: Schema.String },
 *   idempotencyKey: ({ key }) => key
 * })
 *
 * const BillingLive = Layer.merge(
 *   Billing.toLayer(({ due }) => Effect.log(`billing ${due}`)),
 *   Schedules.layer("nightly", { workflow: Billing, cron: "0 2 * * *", timeZone: "Europe/Zurich" })
 * )
 * ```
 */
import type { Layer, Schema } from "effect"
import type { Sharding } from "effect/cluster"
import type { Workflow } from "effect/workflow"
import type { Actors } from "./actors/ActorsService.ts"
import * as Definition from "./schedules/Definition.ts"
import * as Layers from "./schedules/Layers.ts"

export * from "./admin/schedules/ScheduleAdmin.ts"
export type { Scheduled, Settings } from "./schedules/Definition.ts"

/** Declares a schedule on this runner. It throws at a wrong option. A workflow whose payload or key does not fit is a defect. */
export const layer = <Name extends string, Payload extends Workflow.AnyStructSchema, Success extends Schema.Top,
  Error extends Schema.Top>(
  name: string,
  options:
    & Definition.Settings
    & { readonly workflow: Workflow.Workflow<Name, Payload, Success, Error> }
    & NoInfer<Definition.WithPayload<Payload["~type.make.in"]>>
): Layer.Layer<never, never, Actors | Sharding.Sharding | Payload["EncodingServices"]> =>
  Layers.ofOne(Definition.make(name, options as Definition.Options))
