/** A run keeps its key and its payload. */
import { randomUUID } from "node:crypto"
import { expect, it } from "vitest"
import { z } from "zod"
import { event, workflow } from "../../src/promise.ts"
import { open } from "./Programs.ts"

const token = z.string().default(() => randomUUID())
const amount = z.string().transform(Number)

it("each replay gets the generated values of a payload and an event, and the key of its start", async () => {
  const payload = z.object({
    id: token,
    at: z.date().default(() => new Date()),
    items: z.array(z.object({ token, amount, fee: amount.default(1) })),
    prefixed: token.transform((text) => `x-${text}`),
    url: z.string().transform((text) => new URL(text))
  }).transform((order) => ({ ...order, nonce: randomUUID() }))
  const Paid = event("Paid", z.object({ token, amount }))
  const passes: Array<{ readonly key: string }> = []
  const release = (prefix: string) =>
    workflow("Order", {
      payload,
      key: ({ id }) => prefix + id,
      async run(run, order) {
        passes.push({ key: run.key, ...order, ...{ paid: await run.wait(Paid) } })
        await run.sleep("pause", "1 hour")
      }
    })
  const Order = release("")
  const app = await open({ workflows: [Order] })
  const key = await app.start(Order, { items: [{ amount: "5" }], url: "http://localhost/" })
  await app.emit(Order, key, Paid, { amount: "5" })
  await app.skip("1 minute")
  await app.deploy({ workflows: [release("new-")] })
  await app.skip("2 hours")
  expect(passes).toEqual([passes[0], passes[0], passes[0]])
  expect(passes[0]).toMatchObject({
    key,
    id: key,
    items: [{ amount: 5, fee: 1 }],
    prefixed: expect.stringMatching(/^x-[^x]/)
  })
})

it("a transform still sees which fields were left out", async () => {
  const Order = workflow("Order", {
    payload: z.object({ amount, limit: z.number().optional() })
      .transform(({ limit }) => ({ isGiven: limit !== undefined, limit: limit ?? 10 })),
    key: () => "a",
    run: async (_, order) => order
  })
  const app = await open({ workflows: [Order] })
  expect(await app.execute(Order, { amount: "5" })).toEqual({ isGiven: false, limit: 10 })
})
