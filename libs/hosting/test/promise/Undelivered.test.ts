/** An event or a start that no run can take is listed as failed, unless its sender can get a refusal. */
import { MessageRepairs, Purging } from "@dkv/runtime/internal/admin"
import { randomUUID } from "node:crypto"
import { beforeEach, describe, expect, it, vi } from "vitest"
import { z } from "zod"
import { actor, type ActorSelf, event, workflow } from "../../src/promise.ts"
import { flowOf, open, operatorOf } from "./Programs.ts"

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

const Paid = event<number>("Paid")
const Item = event<number>("Item", { repeats: true })
const Order = workflow("Order", {
  payload: z.object({
    id: z.string(),
    cents: z.number().default(1),
    meta: z.object({ ref: z.string().default(randomUUID) }).prefault({})
  }),
  key: ({ id }) => id,
  run: async (run, { cents }) => cents + await Promise.race([run.wait(Paid), run.wait(Item)])
})

type Work = (sender: Pick<ActorSelf<unknown>, "emit" | "start">) => Promise<unknown>

/** The first attempt of the step fails after its work. */
const start = async (place: string, work: Work) => {
  let attempts = 0
  const Cart = actor("Cart", { initial: 0, calls: { run: async (self) => void await work(self) } })
  const Flow = flowOf(async (run) => {
    if (place === "a body") return void await work(run)
    await run.step("work", async () => {
      await work(place === "a step" ? run : app)
      if (attempts++ === 0) throw new Error("503")
    })
  })
  const operator = operatorOf()
  const app = await open({ actors: [Cart], workflows: [Flow, Order], layer: operator.layer })
  const send = async (id = "a"): Promise<void> => {
    await (place === "a handler" ? app.call(Cart, id).run() : app.execute(Flow, { id }))
  }
  const failed = async () => (await app.skip("1 second"), await operator.failed())
  const retry = (message: string) => operator.repair((store) => MessageRepairs.retry(store, message))
  return { ...operator, app, failed, retry, send }
}

const because = (text: string) => ({ id: "Order/a", defect: { message: expect.stringContaining(text) } })

describe.each(["a handler", "a body", "a step", "a step with app"])("from %s", (place) => {
  it.each([Paid, Item])("a late event is listed once, outlasts its run, and a retry delivers it", async (Late) => {
    const { app, failed, retry, send } = await start(place, ({ emit }) => emit(Order, "a", Late, 900))
    await app.emit(Order, "a", Late, 100)
    await app.execute(Order, { id: "a" })
    await send()
    expect(await failed()).toMatchObject([because("has finished")])
    await retry((await failed())[0]!.message)
    expect(await failed()).toMatchObject([because("has finished")])
    await app.skip("60 days")
    await app.start(Order, { id: "a" })
    await retry((await failed())[0]!.message)
    expect([await app.execute(Order, { id: "a" }), await failed()]).toEqual([901, []])
  })

  it("of two single events, the second is listed, and can be discarded", async () => {
    const { app, failed, repair, send } = await start(place, async ({ emit }) => {
      for (const cents of [100, 900]) await emit(Order, "a", Paid, cents)
    })
    await send()
    const listed = await failed()
    expect(listed).toMatchObject([{ ...because("already"), payload: { exit: { value: 900 } } }])
    await repair((store) => Purging.message(store, listed[0]!.message))
    expect([await app.execute(Order, { id: "a" }), await failed()]).toEqual([101, []])
  })

  it("of single events that come at once, all but one are listed", async () => {
    const { failed, send } = await start(place, ({ emit }) => emit(Order, "a", Paid, 1))
    await Promise.all(["a", "b", "c"].map(send))
    expect(await failed()).toHaveLength(2)
  })
})

it("an event whose run never starts is listed", async () => {
  const { app, failed } = await start("a handler", async () => {})
  await app.emit(Order, "typo", Paid, 1)
  await app.skip("31 days")
  expect(await failed()).toMatchObject([{ defect: { message: expect.stringContaining("Check the key") } }])
})

it.each([undefined, "k"])("a handler's start with another payload is listed, with the key %s", async (key) => {
  let cents = 100
  const { app, failed, retry, send } = await start("a handler", async ({ start }) => {
    await start(Order, { id: "a", cents, meta: {} }, { idempotencyKey: key })
    await start(Order, { id: "a", cents: 5 }, { ifExists: "keep" })
  })
  for (const _ of ["first", "repeat"]) await send()
  expect(await failed()).toEqual([])
  cents = 900
  await send()
  expect(await failed()).toMatchObject([{ ...because("another payload"), name: "start" }])
  await app.emit(Order, "a", Paid, 0)
  await app.skip("60 days")
  await retry((await failed())[0]!.message)
  expect(await failed()).toEqual([])
  await app.emit(Order, "a", Paid, 1)
  expect(await app.execute(Order, { id: "a" }, { ifExists: "keep" })).toBe(901)
})
