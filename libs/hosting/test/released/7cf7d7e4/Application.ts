/**
 * A user's program. `write.ts` has run it on the release 7cf7d7e4, and the test runs it on the data of that run. So it uses
 * only the public API of that release, and its names must not change. It includes the program of ae2da538.
 */
import { Schedules } from "@dkv/hosting"
import { type Program, schedule, type Scheduled, workflow } from "@dkv/hosting/promise"
import { Effect, Layer, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as Earlier from "../ae2da538/Application.ts"
import * as Parcel from "../ae2da538/Parcel.ts"
import type { Deploy, Fixture, Payload } from "../serve/Scenario.ts"
import * as Tools from "../serve/Tools.ts"
import type { Work } from "../serve/Work.ts"
import { makeMailbox } from "./Mailbox.ts"
import type { Scenarios } from "./Scenario.ts"

export const fixtureOf = (scenarios: Scenarios): Fixture => ({
  scenarios,
  program: (deploy, log) => programOf(scenarios, deploy, log)
})

const Crate = Workflow.make("Crate", {
  payload: { id: Schema.String, text: Schema.optionalKey(Schema.String) },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})

const Audit = Workflow.make("Audit", {
  payload: { key: Schema.String, due: Schema.String },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ key }) => key
})

/** The data is written at midnight of New Year. So this is due between the crash and deploy 3. */
const newYear = "0 1 1 1 *"

const programOf = (all: Scenarios, deploy: Deploy, log: Array<Work>): Program => {
  const { actors = [], layer = Layer.empty, workflows = [] } = Earlier.programOf(all, deploy, log)
  const Shipment = workflow("Shipment", {
    key: ({ id }: Payload) => id,
    run: (run, payload) => all[payload.id]!.body!(Tools.make(run, payload, deploy, log))
  })
  const Billing = workflow("Billing", {
    key: ({ key }: Scheduled) => key,
    run: (run, { key: id }) => all[id]!.body!(Tools.make(run as never, { id }, deploy, log))
  })
  const effectOf = (id: string): Parcel.InBody<string> => all[id]!.effect!(Parcel.toolsOf(id, 1, deploy, log))
  const withEffect = Layer.mergeAll(
    Crate.toLayer(({ id, text = "" }) => Effect.map(effectOf(id), (result) => `${result} ${text.length}`)),
    Audit.toLayer(({ key }) => effectOf(key)),
    Schedules.layer("audit", { workflow: Audit, cron: newYear })
  )
  return {
    actors: [...actors, makeMailbox(deploy)],
    workflows: [...workflows, Shipment, Billing],
    schedules: [
      ...["yearly", "idle", "paused"].map((name) => schedule(name, { workflow: Billing, cron: newYear })),
      schedule("rare", { workflow: Billing, every: "3650 days", payload: { tenant: "acme" } })
    ],
    layer: Layer.merge(layer, Layer.provide(withEffect, Parcel.layerQueues))
  }
}
