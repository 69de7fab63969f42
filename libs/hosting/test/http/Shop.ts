/** The definitions of the tests for the web. */
import * as z from "zod"
import { actor, event, Failure, stream, workflow } from "../../src/promise.ts"

export const Notes = stream("Notes", z.string())
export const Item = event("Item", z.string(), { repeats: true })

export const Cart = actor("Cart", {
  initial: { total: 0 },
  payloads: { add: z.number(), echo: z.unknown() },
  calls: {
    add: (self, amount) => self.state.total += amount,
    who: (self) => self.caller,
    echo: (_, value: unknown) => value,
    refuse(): void {
      throw new Failure("sold out", { until: new Date(5) })
    }
  }
})

export const Order = workflow("Order", {
  payload: z.object({ id: z.string().default(() => crypto.randomUUID()), items: z.number() }),
  key: ({ id }) => id,
  events: [Item],
  streams: [Notes],
  async run(run, { items }) {
    for (let count = 0; count < items; count++) await run.append(Notes, await run.wait(Item))
    return run.caller
  }
})

export const exposedCart = { actor: Cart, calls: ["add", "who", "echo", "refuse"], state: true }

export const program = {
  actors: [Cart],
  workflows: [Order],
  expose: [exposedCart, { workflow: Order, events: [Item] }]
}
