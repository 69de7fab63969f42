/** An application of `async` functions, as the README shows it. */
import { actor, workflow } from "@dkv/actors/promise"
import { randomInt } from "node:crypto"

export const Counter = actor("Counter", { initial: { total: 0 }, calls: { add: async (self) => ++self.state.total } })

/** Returns the number of its steps. */
export const Steps = workflow("Steps", {
  key: ({ id }: { id: string; steps: number }) => id,
  async run(run, { steps }) {
    let sum = 0
    for (let step = 1; step <= steps; step++) sum += await run.step(`s${step}`, async () => 1)
    return sum
  }
})

const names = ["check address", "reserve", "price", "tax", "charge", "invoice", "pack", "label", "ship", "mail"]

export const orderSteps: number = names.length

/** Ten small steps, whose results cannot be guessed from each other. */
export const Order = workflow("Order", {
  key: ({ id }: { id: string }) => id,
  async run(run) {
    for (const name of names) await run.step(name, async () => ({ id: randomInt(1e9) }))
  }
})

/** A busy machine must not move shards. */
export const leaseTtl = "20 seconds"
