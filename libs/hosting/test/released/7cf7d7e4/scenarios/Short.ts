/** Runs that complete in their youth. They begin together, so that one commit completes several, and one shared list has those. */
import { Effect } from "effect"
import { execute } from "../../d3e69b15/Scenario.ts"
import type { Scenario, Scenarios } from "../Scenario.ts"

const completed = { stored: ["completed", "pay, ship"], work: "", outcome: `completed: "pay@2 ship@2"` } as const

const inAsync: Scenario = {
  ...completed,
  body: async ({ step }) => `${await step("pay")} ${await step("ship")}`,
  script: { 2: [execute()] }
}

const inEffect: Scenario = {
  ...completed,
  workflow: "Parcel",
  effect: ({ activity, step }) => Effect.map(Effect.all([step("pay"), activity("ship")]), (all) => all.join(" ")),
  script: { 2: [execute("Parcel")] }
}

const several = (name: string, scenario: Scenario): Scenarios =>
  Object.fromEntries([1, 2, 3, 4, 5, 6].map((number) => [`${name} ${number}`, scenario]))

export const short: Scenarios = {
  ...several("short", inAsync),
  ...several("Effect: short", inEffect),
  "short, and restarted": {
    ...inAsync,
    script: { 2: [execute()], 3: [{ action: "restart", from: "ship" }] },
    work: "ship",
    outcome: `completed: "pay@2 ship@3"`
  }
}
