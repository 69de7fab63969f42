/** Runs of the workflows `Shipment` and `Crate`, which an operator holds at the end of deploy 2. Deploy 3 releases them. */
import { Effect } from "effect"
import { go, startAndWait } from "../../ae2da538/Scenario.ts"
import type { Command } from "../../serve/Scenario.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"

export const heldWorkflows: ReadonlyArray<string> = ["Crate", "Shipment"]

const release: Command = async (app) => {
  for (const name of heldWorkflows) await app.workflows.release(name)
}

const inAsync: Pick<Scenario, "workflow" | "body"> = {
  workflow: "Shipment",
  body: async ({ step, wait }) =>
    `${await step("pay")} ${await wait("go", "1 hour") ?? "timeout"} ${await step("ship")}`
}

const inEffect: Pick<Scenario, "workflow" | "effect"> = {
  workflow: "Crate",
  effect: ({ step, wait }) => Effect.map(Effect.all([step("pay"), wait("go"), step("ship")]), (all) => all.join(" "))
}

export const held: Scenarios = {
  // Its timeout is due during the hold, and the event comes after that.
  "held while it waits": {
    ...inAsync,
    script: { 2: startAndWait, 3: [go, release] },
    stored: ["suspended", "pay"],
    work: "ship",
    outcome: `completed: "pay@2 yes ship@3"`
  },
  "held since its start": {
    ...inAsync,
    script: { crash: ["start", go] },
    stored: ["running", ""],
    work: "pay, ship",
    outcome: `completed: "pay@3 yes ship@3"`
  },
  "Effect: held with an event": {
    ...inEffect,
    script: { 2: startAndWait, crash: [go] },
    stored: ["suspended", "pay"],
    work: "ship",
    outcome: `completed: "pay@2 yes ship@3 0"`
  },
  "Effect: held since its start": {
    ...inEffect,
    script: { crash: ["start", go] },
    stored: ["running", ""],
    work: "pay, ship",
    outcome: `completed: "pay@3 yes ship@3 0"`
  }
}
