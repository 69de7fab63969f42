/** A key names one request, and an event that no run can take is refused. */
import { Effect, Schema, Layer } from "effect"
import { Workflow } from "effect/workflow"
import { randomUUID } from "node:crypto"
import { beforeEach, expect, it, vi } from "vitest"
import { z } from "zod"
import { event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { checkedFlowOf, flowOf, open, Go } from "./Programs.ts"
import { Actors } from "../../src/index.ts"

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

const payouts = () => {
  const paid: Array<number> = []
  const Payout = workflow("Payout", {
    payload: z.object({
      user: z.string(),
      cents: z.number().default(100),
      meta: z.object({ ref: z.string().default(randomUUID) }).prefault({})
    }),
    key: ({ user }) => user,
    run: (run, { cents }) => run.step("pay", () => (paid.push(cents), cents))
  })
  return { paid, Payout }
}
const other = { reason: "OtherPayload", message: expect.stringContaining("ifExists") }

it("a start with another payload is refused, and generated defaults do not count", async () => {
  const { paid, Payout } = payouts()
  const app = await open({ workflows: [Payout] })
  const first = { user: "ann", cents: 900, meta: {} }
  const [one, two] = [app.execute(Payout, first), app.execute(Payout, { ...first, cents: 5 })]
  await expect(two).rejects.toMatchObject(other)
  expect([await one, await app.execute(Payout, { meta: { ref: undefined }, cents: 900, user: "ann" })]).toEqual([
    900,
    900
  ])
  await expect(app.execute(Payout, { user: "ann", meta: {} })).rejects.toMatchObject(other)
  await app.start(Payout, first, { idempotencyKey: "k" })
  await expect(app.start(Payout, { user: "ann" }, { idempotencyKey: "k" })).rejects.toMatchObject(other)
  await app.start(Payout, { user: "ann" }, { ifExists: "keep" })
  expect(await app.execute(Payout, { user: "ann" }, { ifExists: "keep" })).toBe(900)
  expect(paid).toEqual([900])
})

it("a run that has continued is compared with its first start", async () => {
  const Count = workflow("Count", {
    payload: z.object({ n: z.int() }),
    key: () => "a",
    run: async (run, { n }): Promise<number> => n < 2 ? await run.continueWith({ n: n + 1 }) : n
  })
  const app = await open({ workflows: [Count] })
  expect([await app.execute(Count, { n: 0 }), await app.execute(Count, { n: 0 })]).toEqual([2, 2])
  await expect(app.execute(Count, { n: 1 })).rejects.toMatchObject(other)
})

it("a workflow of Effect has the same rule, without the fields that have a default", async () => {
  const ref = Schema.String.pipe(Schema.withConstructorDefault(Effect.sync(randomUUID)))
  const Pay = Workflow.make("Pay", {
    payload: { cents: Schema.Int, ref },
    success: Schema.Int,
    idempotencyKey: () => "a"
  })
  const layer = Layer.provideMerge(Pay.toLayer(({ cents }) => Effect.succeed(cents)), Actors.layerMemory)
  const pay = (cents: number) => Effect.catchDefect(Pay.execute({ cents }), Effect.succeed)
  expect(await Effect.runPromise(Effect.provide(Effect.forEach([1, 1, 2], pay), layer))).toMatchObject([1, 1, other])
})

type Ask = (run: WorkflowRun, Payout: ReturnType<typeof payouts>["Payout"], month: number) => Promise<unknown>

it.each<[string, Ask]>([
  ["whose result it has", (run, Payout) => run.execute(Payout, { user: "ann" })],
  ["with another payload", (run, Payout, month) => run.start(Payout, { user: "ann", cents: 100 * month })]
])("a body that asks again for a child %s pauses", async (why, ask) => {
  const { paid, Payout } = payouts()
  const Flow = flowOf(async (run) => {
    for (const month of [1, 2]) await ask(run, Payout, month).then(() => run.sleep("month", "30 days"))
  })
  const app = await open({ workflows: [Flow, Payout] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(`asks again for the workflow Payout "ann", ${why}`)
  expect(paid).toEqual([100])
})

it("a body may race one child again and again", async () => {
  const Slow = workflow("Slow", { key: () => "a", run: (run) => run.sleep("work", "90 minutes").then(() => "done") })
  const Flow = flowOf(async (run) => {
    while (!await Promise.race([run.execute(Slow, {}), run.sleep("patience", "1 hour")])) {
      await run.sleep("pause", "1 hour")
    }
  })
  await (await open({ workflows: [Flow, Slow] })).execute(Flow, { id: "a" })
})

it("a child whose key has another payload pauses its parent", async () => {
  const { Payout } = payouts()
  const Flow = flowOf((run) => run.execute(Payout, { user: "ann", cents: 900 }))
  const app = await open({ workflows: [Flow, Payout] })
  await app.execute(Payout, { user: "ann" })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is paused: its child.*another payload/)
})

it("a rerun gets new children", async () => {
  const { paid, Payout } = payouts()
  const Flow = flowOf((run) => run.execute(Payout, { user: "ann" }).then(() => Promise.reject(new Failure("sold out"))))
  const app = await open({ workflows: [Flow, Payout] })
  for (const ifExists of ["keep", "rerun"] as const) {
    await app.start(Flow, { id: "a" }, { ifExists })
    await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("sold out")
  }
  expect(paid).toEqual([100, 100])
})

it("a second single event and a late one are refused, and a repeat with its key is not", async () => {
  const Paid = event("Paid", z.number())
  const Flow = flowOf(async (run) => [await run.wait(Paid), await run.sleep("clearing", "1 hour")][0])
  const app = await open({ workflows: [Flow] })
  const pay = (cents: number, idempotencyKey?: string) => app.emit(Flow, "a", Paid, cents, { idempotencyKey })
  await app.start(Flow, { id: "a" })
  await pay(30, "first")
  await pay(30, "first")
  await expect(pay(70)).rejects.toMatchObject({ reason: "Duplicate" })
  expect(await app.execute(Flow, { id: "a" })).toBe(30)
  await pay(30, "first")
  await expect(pay(70)).rejects.toMatchObject({ reason: "Ended" })
})

it.each([[undefined, "paused"], [false, "completed"], [true, "suspended"]] as const)(
  "with repeats: %s, a run that waits twice for one approval is %s",
  async (repeats, status) => {
    const Approved = event("Approved", { repeats })
    const Flow = flowOf(async (run) => {
      for (const cents of [1, 2]) await run.wait(Approved).then(() => run.step("pay", () => cents))
    })
    const app = await open({ workflows: [Flow] })
    await app.start(Flow, { id: "a" })
    await app.emit(Flow, "a", Approved)
    await app.skip("1 hour")
    expect((await app.workflows.show(Flow, "a")).status).toBe(status)
  }
)

it.each([
  ["has executed", "1 minute", "paused"],
  ["has left running", "3 days", "completed"]
])("a round asks for the child that an earlier one %s", async (_, time, status) => {
  const Charge = workflow("Charge", { key: () => "a", run: (run) => run.sleep("bank", time) })
  const Plan = workflow("Plan", {
    key: ({ id }: { id: string; month: number }) => id,
    async run(run, { month }) {
      await Promise.race([run.execute(Charge, {}), run.sleep("patience", "2 days")])
      if (month === 1) await run.continueWith({ id: "a", month: 2 })
    }
  })
  const app = await open({ workflows: [Charge, Plan] })
  await app.start(Plan, { id: "a", month: 1 })
  await app.skip("1 week")
  expect((await app.workflows.show(Plan, "a")).status).toBe(status)
})

it("a second event over HTTP is refused if it has another key, also with the same value", async () => {
  const Flow = checkedFlowOf((run) => run.wait(Go))
  const app = await open({ workflows: [Flow], expose: [{ workflow: Flow, events: [Go] }] })
  const post = async (key: string): Promise<number> => {
    const request = new Request("http://localhost/emit/Flow/a/Go", {
      method: "POST",
      headers: { "idempotency-key": key }
    })
    return (await app.fetch(request, { authorize: "public" })).status
  }
  await app.start(Flow, { id: "a" })
  const first = await post("one")
  await app.execute(Flow, { id: "a" })
  expect([first, await post("one"), await post("two")]).toEqual([202, 202, 409])
})
