/** The counter and the workflow of the benchmark as `async` functions. */
import { App } from "@dkv/runtime/internal"
import { actor, workflow } from "@dkv/runtime/promise"
import { Schema } from "effect"
import { randomUUID } from "node:crypto"
import { expectSteps, type Load } from "./Load.ts"

const Counter = actor("AsyncCounter", { initial: { total: 0 }, calls: { add: async (self) => ++self.state.total } })

/** It has no sleeps, so it equals `Flows.Steps` up to ten steps. */
const Steps = workflow("AsyncSteps", {
  payload: Schema.toStandardSchemaV1(Schema.Struct({ id: Schema.String, steps: Schema.Int })),
  key: ({ id }) => id,
  async run(run, { steps }) {
    let sum = 0
    for (let step = 0; step < steps; step++) sum += await run.step("one", async () => 1)
    return sum
  }
})

export const layer = App.layerOf({ actors: [Counter], workflows: [Steps] })

export const operationOf = (context: Parameters<typeof App.appOf>[0]): (id: string, load: Load) => Promise<unknown> => {
  const app = App.appOf(context)
  return (id, { kind, steps = 1 }) =>
    kind === "workflow"
      ? app.execute(Steps, { id: randomUUID(), steps }).then(expectSteps(steps))
      : app.call(Counter, id).add()
}
