/** Children that outlast their retention, belong to others, or wait for their parents. */
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { expect, it } from "vitest"
import { actor, event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, keysOf, Go, open } from "./Programs.ts"

const key = ({ id }: { id: string }) => id
const interrupt = { action: "interrupt" } as const

const payments = () => {
  const paid: Array<string> = []
  return { paid, Pay: workflow("Pay", { key, run: (run) => run.step("pay", () => void paid.push(run.key)) }) }
}

it("a child that a later round has started is kept until that round has its result", async () => {
  const { paid, Pay } = payments()
  const Plan = workflow("Plan", {
    key: ({ id }: { id: string; month: number }) => id,
    async run(run, { id, month }): Promise<void> {
      await run.start(Pay, { id: `month ${month}` })
      await run.sleep("month", "30 days")
      await run.execute(Pay, { id: `month ${month}` })
      if (month < 3) await run.continueWith({ id, month: month + 1 })
    }
  })
  const app = await open({ workflows: [Plan, Pay] })
  await app.start(Plan, { id: "ann", month: 1 })
  await app.skip("75 days")
  expect(paid).toEqual(["month 1", "month 2", "month 3"])
  expect((await app.workflows.list({ name: "Pay" })).items.map(({ key }) => key)).toEqual(["month 3"])
})

it.for(["start", "execute"] as const)(
  "each round can %s a child with one key once its retention is over",
  async (way) => {
    const { paid, Pay } = payments()
    const Flow = flowOf(async (run): Promise<void> => {
      await run[way](Pay, { id: "a" }, { ifExists: "keep" })
      await run.sleep("period", "4 days")
      await run.continueWith({ id: "a" } as never)
    })
    const app = await open({ workflows: [Flow, Pay] })
    await app.start(Flow, { id: "a" })
    const counts: Array<number> = []
    for (const days of [1, 4, 4, 4, 4]) counts.push((await app.skip(`${days} days`), paid.length))
    expect(counts).toEqual([1, 1, 2, 2, 3])
  }
)

it("a child is kept while its restarted parent has yet to come to it again", async () => {
  const { paid, Pay } = payments()
  const Flow = flowOf(async (run) => {
    await run.step("ship", () => {})
    await run.sleep("transit", "3 days")
    await run.execute(Pay, { id: "a" })
    await run.wait(Go)
  })
  const app = await open({ workflows: [Flow, Pay] })
  await app.start(Flow, { id: "a" })
  await app.skip("9 days")
  await app.workflows.repair(Flow, "a", { action: "restart", from: "ship" })
  await app.skip("5 days")
  expect(paid).toEqual(["a"])
})

it("a child is kept as long as its failed parent, for a restart", async () => {
  const { paid, Pay } = payments()
  let isDown = true
  const Flow = flowOf(async (run) => {
    await run.execute(Pay, { id: "a" })
    await run.sleep("make", "6 days")
    if (isDown) throw new Failure("no carrier")
  })
  const app = await open({ workflows: [Flow, Pay] })
  await app.start(Flow, { id: "a" })
  await app.skip("8 days")
  isDown = false
  await app.workflows.repair(Flow, "a", { action: "restart" })
  await app.skip("30 days")
  expect([paid, (await app.workflows.list({})).items]).toEqual([["a"], []])
})

it.for(["start", "execute"] as const)(
  "an interrupt after a restart reaches the child of an earlier %s",
  async (way) => {
    const Book = workflow("Book", { key, run: (run) => run.wait(Go) })
    const Flow = flowOf(async (run) => {
      await run.sleep("first", "1 day")
      await run[way](Book, { id: "a" })
      await run.wait(Go)
    })
    const app = await open({ workflows: [Flow, Book] })
    await app.start(Flow, { id: "a" })
    for (const [time, action] of [["2 days", "restart"], ["2 days", "restart"], ["1 hour", "interrupt"]] as const) {
      await app.skip(time)
      await app.workflows.repair(Flow, "a", { action })
    }
    await app.skip("1 hour")
    expect((await app.workflows.show(Book, "a")).status).toBe("failed")
  }
)

it("a step of a grandchild that needs the place of its grandparent pauses its run", async () => {
  const limit = { key: "bank", concurrent: 1 }
  const Pay = workflow("Pay", { key, run: (run) => run.step("pay", () => {}, { limit }) })
  const Flow = flowOf((run) => run.execute(Pay, { id: "a" }))
  const Order = workflow("Order", { key, limit, run: (run) => run.execute(Flow, { id: "a" }) })
  const app = await open({ workflows: [Order, Flow, Pay] })
  await app.start(Order, { id: "a" })
  await app.skip("1 minute")
  const { error, status } = await app.workflows.show(Pay, "a")
  expect([status, error]).toEqual(["paused", expect.stringContaining("which a parent of this run has taken")])
})

it("an interrupt ends runs that await each other", async () => {
  const undone: Array<string> = []
  const needs: Record<string, string> = { a: "b", b: "c", c: "a" }
  const Flow = flowOf(async (run): Promise<void> => {
    await run.step("reserve", () => {}, { undo: () => void undone.push(run.key) })
    await run.execute(Flow, { id: needs[run.key]! })
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  await app.workflows.repair(Flow, "a", interrupt)
  await app.skip("1 hour")
  expect(undone.sort()).toEqual(["a", "b", "c"])
  expect((await app.workflows.list({})).items.map(({ status }) => status)).toEqual(["failed", "failed", "failed"])
})

const Import = workflow("Import", { key, run: (run) => run.sleep("index", "2 days") })
const shared = (run: WorkflowRun) => run.execute(Import, { id: "shared" })
const impatient = (run: WorkflowRun) => Promise.race([shared(run), run.sleep("patience", "1 hour")])

it.for(
  [
    ["has given up on the run of another caller", impatient, true, "completed"],
    [
      "has given up on such a run, and awaits it again",
      async (run: WorkflowRun) => (await impatient(run), await shared(run)),
      true,
      "failed"
    ],
    [
      "will await such a run later",
      (run: WorkflowRun) => {
        const later = shared(run)
        return run.sleep("first", "30 hours").then(() => later)
      },
      true,
      "failed"
    ],
    ["has given up on its own child", impatient, false, "failed"],
    ["awaits the run of another caller", shared, true, "failed"]
  ] as const
)("an interrupt of a run that %s", async ([, code, isForeign, status]) => {
  const Flow = flowOf(async (run) => (await code(run), await run.wait(Go)))
  const app = await open({ workflows: [Flow, Import] })
  if (isForeign) await app.start(Import, { id: "shared" })
  await app.start(Flow, { id: "a" })
  await app.skip("1 day")
  await app.workflows.repair(Flow, "a", interrupt)
  await app.skip("1 hour")
  expect((await app.workflows.show(Flow, "a")).status).toBe("failed")
  await app.skip("2 days")
  expect((await app.workflows.show(Import, "shared")).status).toBe(status)
})

it("a run that fails leaves the run of another caller alone, if that has lost its race", async () => {
  const Flow = flowOf(async (run) => {
    await impatient(run)
    throw new Failure("too slow")
  })
  const app = await open({ workflows: [Flow, Import] })
  await app.start(Import, { id: "shared" })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("too slow")
  await app.execute(Import, { id: "shared" })
})

it.for([true, false])("a handler starts a run and sends it an event after a removal, repeats: %s", async (repeats) => {
  const Item = event<string>("Item", { repeats })
  const Flow = flowOf((run) => run.wait(Item, { timeout: "1 hour" }))
  const Inbox = actor("Inbox", {
    initial: 0,
    calls: {
      async add(self, text: string) {
        await self.start(Flow, { id: "a" })
        await self.emit(Flow, "a", Item, text)
      }
    }
  })
  const app = await open({ actors: [Inbox], workflows: [Flow] })
  for (const text of ["first", "second"]) {
    await app.call(Inbox, "ann").add(text)
    expect(await app.execute(Flow, { id: "a" })).toBe(text)
    await app.skip("10 days")
  }
})

it("an interrupted child is an Error with its key for an async parent, and a text for one with Effect", async () => {
  const Child = workflow("Child", { key, run: (run) => run.sleep("work", "1 day") })
  const Flow = flowOf((run) => run.execute(Child, { id: "c" }))
  const Plain = Workflow.make("Plain", { payload: { id: Schema.String }, idempotencyKey: key })
  const layer = Plain.toLayer(() => Effect.orDie(Child.effect.execute({ id: "c" })))
  const app = await open({ workflows: [Flow, Child], layer, strict: false })
  const errors = Promise.all([Flow, Plain].map((parent) => app.execute(parent, { id: "p" }).catch((error) => error)))
  await app.skip("1 minute")
  await app.workflows.repair(Child, "c", interrupt)
  expect(await errors).toEqual([
    new Error(`the workflow Child "c" was interrupted, so it has no result`),
    expect.stringMatching(/^Child.execute: execution "\w+" was interrupted$/)
  ])
})

it.each(["finishes", "continues"])(
  "a kept child costs no commit while its parent waits, and goes when that %s",
  async (end) => {
    const Child = workflow("Child", { key: () => "one", retention: "1 minute", run: async () => {} })
    const Parent = workflow("Parent", {
      key: ({ id }: { id: string; isFirst: boolean }) => id,
      async run(run, { id, isFirst }): Promise<void> {
        if (isFirst) await run.execute(Child, {})
        await run.sleep("trial", "30 days")
        if (end === "continues") await run.continueWith({ id, isFirst: false })
      }
    })
    const { keys, layer } = keysOf()
    const app = await open({ workflows: [Parent, Child], layer })
    await app.start(Parent, { id: "a", isFirst: true })
    await app.skip("1 hour")
    const listed = await keys("ended/Child")
    await app.skip("6 days")
    expect([listed.length, await keys("ended/Child")]).toEqual([1, listed])
    await app.skip("574 hours")
    expect((await app.workflows.show(Child, "one")).status).toBe("completed")
    await app.skip("62 minutes")
    await expect(app.workflows.show(Child, "one")).rejects.toMatchObject({ reason: "NotFound" })
    expect((await keys("")).filter((key) => /kept|ended\/Child/.test(key))).toEqual([])
  }
)
