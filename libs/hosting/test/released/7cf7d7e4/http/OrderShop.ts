/** An application with exposed names. `record.ts` has run it on the release 7cf7d7e4, so it uses only the API of that release. */
import { actor, event, Failure, workflow } from "@dkv/hosting/promise"
import { z } from "zod"
import type { Definition } from "../../http/Shop.ts"

const Cart = actor("Cart", {
  initial: { count: 0 },
  attempts: 1,
  deadLetters: true,
  payloads: { add: z.object({ count: z.number() }) },
  calls: {
    add: (self, { count }) => self.state.count += count,
    touch() {},
    refuse(): void {
      throw new Failure("sold out", { left: 0 })
    },
    crash(): void {
      throw new Error("a bug")
    },
    secret() {}
  }
})

/** A later version of `Cart`. The runner lacks its call, so such a message is blocked. */
const NextCart = actor("Cart", { initial: {}, calls: { wrap() {} } })

const Vault = actor("Vault", { initial: 0, calls: { open: () => true } })

const Approved = event("Approved", z.object({ by: z.string() }))

const Parcel = workflow("Parcel", { key: ({ id }: { id: string }) => id, run: async () => "delivered" })

const Order = workflow("Order", {
  payload: z.object({ id: z.string(), kind: z.enum(["quick", "refused", "buggy", "paused", "waiting"]) }),
  key: ({ id }) => id,
  events: [Approved],
  onError: "fail",
  async run(run, { id, kind }) {
    const pay = (): string => {
      if (kind === "paused") throw new Error("no answer")
      return "receipt"
    }
    await run.step("pay", pay, { retry: { attempts: 1 }, undo: () => {} })
    if (kind === "refused") throw new Failure("sold out", { left: 0 })
    if (kind === "buggy") throw new Error("a bug")
    if (kind === "quick") return { by: "a rule" }
    await run.execute(Parcel, { id })
    return await run.wait(Approved, { timeout: "1 day" })
  }
})

export const shop: Definition = {
  program: {
    actors: [Cart, Vault],
    workflows: [Order, Parcel],
    expose: [
      { actor: Cart, calls: ["add", "touch", "refuse", "crash"], state: true },
      { actor: Vault, calls: ["open"], state: false },
      { workflow: Order, events: [Approved] }
    ]
  },
  prepare: (app) => app.send(NextCart, "blocked").wrap()
}
