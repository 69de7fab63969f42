/** Labels, and what else a replay must leave as it is. */
import { expect, it, onTestFinished, vi } from "vitest"
import { Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const one = { id: "one" }

it("a caller follows the labels, and a replay takes none back", async () => {
  const Flow = flowOf(async (run) => {
    run.label({ stage: "new" })
    await run.sleep("first", "1 hour")
    run.label({ stage: "packing" })
    await run.step("pack", () => run.label({ stage: "packed" }))
    await run.sleep("second", "1 hour")
    await run.sleep("third", "1 hour")
    run.label({ stage: undefined, parcels: 2 })
  })
  const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
  await app.start(Flow, one)
  await app.skip("1 minute")
  const [all] = await Promise.all([Array.fromAsync(app.changes(Flow, "one")), app.execute(Flow, one)])
  const stages = all.map(({ labels }) => labels.stage ?? "none").filter((stage, at, all) => stage !== all[at - 1])
  expect(stages.join()).toMatch(/^new,(packing,)?packed,none$/)
  expect(all.at(-1)).toEqual({ key: "one", status: "completed", labels: { parcels: "2" } })
})

const Child = workflow("Child", { key: ({ id }: typeof one) => id, run: async () => {} })

const lastLabels: Record<string, (run: WorkflowRun, finish: () => Promise<void>) => Promise<void>> = {
  "restores an earlier one": async (run, finish) => {
    run.label({ stage: "idle" })
    await run.sleep("first", "1 hour")
    run.label({ stage: "busy" })
    await finish()
  },
  "comes from a compensation": async (run, finish) => {
    run.undo(finish)
    await run.sleep("first", "1 hour")
    run.label({ stage: "busy" })
    throw new Failure("no")
  }
}

it.each(Object.keys(lastLabels))("a replay keeps the label of a step that %s", async (name) => {
  const Flow = flowOf((run) =>
    lastLabels[name]!(run, async () => {
      await run.step("finish", () => run.label({ stage: "idle" }))
      await run.sleep("replay", "1 hour")
    })
  )
  const app = await open({ workflows: [Flow, Child], workflowCacheBytes: 0 })
  await app.start(Flow, one)
  await app.skip("1 day")
  expect((await app.workflows.show(Flow, "one")).labels).toEqual({ stage: "idle" })
})

it("lists, counts and bulk repairs take the runs that have all labels", async () => {
  const Order = workflow("Order", {
    key: ({ id }: { id: number }) => String(id),
    labels: ({ id }) => ({ shop: "a/b", isEven: id % 2 === 0, third: id % 3 }),
    run: (run) => run.wait(Go)
  })
  const app = await open({ workflows: [Order] })
  await Promise.all(Array.from({ length: 300 }, (_, id) => app.start(Order, { id })))
  await app.skip("1 minute")
  const labels = { shop: "a/b", isEven: true, third: 0 }
  const first = await app.workflows.list({ labels, limit: 30 })
  const second = await app.workflows.list({ labels, after: first.next })
  expect(new Set([...first.items, ...second.items].map(({ key }) => Number(key) / 6))).toEqual(
    new Set(Array(50).keys())
  )
  expect(await app.workflows.repairAll({ labels }, { action: "interrupt" })).toMatchObject({ runs: 50 })
  await app.skip("1 minute")
  for (const some of [{ third: 0 }, { shop: "a/b", third: 0 }]) {
    expect(await app.workflows.count({ labels: some })).toMatchObject([
      { status: "suspended", count: 50 },
      { status: "failed", count: 50 }
    ])
  }
  await expect(app.workflows.list({ labels: { shop: undefined as never } })).rejects.toThrow("has no value")
})

it("a replay repeats random values and the date of a sleep, and no line of the log", async () => {
  const log = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const seen = new Set<unknown>()
  const date = new Date("2040-01-01")
  const Flow = flowOf(async (run) => {
    run.log("line one")
    seen.add(await run.uuid()).add(await run.uuid()).add(await run.random())
    run.log.warn("line two")
    await run.sleep("new year", date)
    run.log("line three")
    return await run.now()
  })
  const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
  expect(await app.execute(Flow, one)).toEqual(date)
  expect(seen.size).toBe(3)
  expect(log.mock.calls.join().match(/line \w+/g)).toEqual(["line one", "line two", "line three"])
})

it("a label of 512 characters works, and a longer one is left out", async () => {
  const undone: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("charge", () => {}, { undo: () => void undone.push("charge") })
    run.label({ note: "x".repeat(Number(run.key)), stage: "paid" })
  })
  const app = await open({ workflows: [Flow], strict: false })
  await app.execute(Flow, { id: "512" })
  await app.start(Flow, { id: "513" })
  await app.skip("1 minute")
  expect((await app.workflows.show(Flow, "512")).labels!.note).toHaveLength(512)
  const { labels, status } = await app.workflows.show(Flow, "513")
  expect([status, labels]).toEqual(["completed", { stage: "paid" }])
  expect(undone).toEqual([])
})
