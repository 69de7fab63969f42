/** Schedules for programs without Effect. `docs/guides/workflows/schedules.md` is the manual. */
import type { Layer } from "effect"
import type { Workflow } from "effect/workflow"
import type { WithTexts } from "@dkv/shards/base/time/Durations"
import type { Services } from "../actors/ActorsService.ts"
import * as Definition from "../schedules/Definition.ts"
import * as Layers from "../schedules/Layers.ts"
import * as Caller from "./Caller.ts"

export interface ScheduleType {
  readonly name: string
  /** The name of the workflow that it starts. */
  readonly workflow: string
  /** The same schedule, for programs with Effect. */
  readonly layer: Layer.Layer<never, never, Services>
}

/** Defines a schedule for the option `schedules` of `serve`. With another name, it is a new schedule, which has never run. */
export const schedule = <W extends Caller.Either<Workflow.Any>>(
  name: string,
  definition:
    & WithTexts<Definition.Settings>
    & { readonly workflow: W }
    & NoInfer<Definition.WithPayload<Caller.PayloadOf<W>>>
): ScheduleType => {
  const workflow = Caller.inner<Workflow.Any>(definition?.workflow)
  const declared = Definition.make(name, { ...definition, workflow } as Definition.Options)
  return { name, workflow: workflow._tag, layer: Layers.ofOne(declared) }
}
