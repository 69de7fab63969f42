/** Runs with values above 1 MiB, which lie beside them in parts. */
import { Workflows } from "@dkv/hosting"
import { Effect, Schema } from "effect"
import { go, startAndWait } from "../../ae2da538/Scenario.ts"
import type { Command } from "../../serve/Scenario.ts"
import { definitionOf } from "../../serve/Scripts.ts"
import type { Scenarios } from "../Scenario.ts"

/** No two of its parts are equal. */
const large = Array.from({ length: 11 }, (_, at) => at.toString(16).repeat(100_000)).join("")

const startLarge = (workflow: string): Command => (app, id) => {
  const payload = { id, text: large }
  return app.start(definitionOf(workflow), payload)
}

export const largeValues: Scenarios = {
  "a large result of a step, and of a child": {
    async body({ execute, step, wait }) {
      const text = await step("load", { returns: () => large })
      const ofChild = await execute("has a large result")
      return `${text === large} ${ofChild === large} ${await wait("go")}`
    },
    script: { 2: ["start"], 3: [go] },
    stored: ["suspended", "load"],
    work: "",
    outcome: `completed: "true true yes"`
  },
  "has a large result": {
    body: async () => large,
    script: {},
    stored: ["completed", ""],
    work: "",
    outcome: `completed: {"$large":{"bytes":1100002}}`,
    answer: large
  },
  "a large event that is unread": {
    body: async ({ wait }) => `${await wait("go")} ${await wait("file") === large}`,
    script: { 2: [...startAndWait, { emit: "file", value: large }], 3: [go] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "yes true"`
  },
  "Effect: a large payload, and a large result of a step": {
    workflow: "Crate",
    effect: Effect.fnUntraced(function*({ deploy, wait }) {
      const load = () => Effect.succeed(`${deploy}${large}`)
      const text = yield* Workflows.step("load", load, { success: Schema.String })
      return `${text === `2${large}`} ${yield* wait("go")}`
    }),
    script: { 2: [startLarge("Crate"), { until: "suspended" }], 3: [go] },
    stored: ["suspended", ""],
    work: "",
    outcome: `completed: "true yes 1100000"`
  }
}
