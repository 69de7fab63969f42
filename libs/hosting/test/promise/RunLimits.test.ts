/** Limits on whole runs, lists of limits, and priorities. */
import { expect, it } from "vitest"
import type { Workflows } from "../../src/index.ts"
import { workflow, type WorkflowRun } from "../../src/promise.ts"
import { keysOf, open } from "./Programs.ts"

type Job = { id: string; isAgain?: boolean }

const start = async (
  ids: string,
  limit: (job: Job) => Workflows.Limit | Array<Workflows.Limit>,
  work: (run: WorkflowRun<Job>, job: Job) => Promise<unknown> = (run) => run.sleep("work", "1 hour")
) => {
  const { keys, layer } = keysOf()
  const begun: Array<string> = []
  const Flow = workflow("Flow", {
    key: ({ id }: Job) => id,
    limit,
    async run(run, job) {
      await run.step("begin", () => void begun.push(job.id))
      await work(run, job)
    }
  })
  const app = await open({ workflows: [Flow], layer, workflowCacheBytes: 0 })
  for (const id of ids.split(" ")) {
    await app.start(Flow, { id })
    await app.skip("1 second")
  }
  /** The order of all runs. No place may be left. */
  const ends = async (expected: string) => {
    await app.skip("1 day")
    expect([begun.join(" "), ...await keys("limit/")]).toEqual([expected])
  }
  return { app, begun, ends }
}

const alone = { key: "all", concurrent: 1 }

it("one tenant does not hold up the others, and lists show what waits for which limit", async () => {
  const { app, ends } = await start("a1 a2 a3 b1 b2", ({ id }) => [{ key: id[0]!, concurrent: 1 }, alone])
  const { items } = await app.workflows.list()
  expect(items.map(({ waitsFor }) => waitsFor).reverse()).toEqual([undefined, "a", "a", "all", "b"])
  expect(await app.workflows.count({ waitsFor: "a" })).toMatchObject([{ count: 2 }])
  await ends("a1 b1 a2 b2 a3")
})

it("a higher priority leaves the queue first", async () => {
  const { ends } = await start("1 -2 0 -1 9 10", ({ id }) => ({ ...alone, priority: Number(id) }))
  await ends("1 10 9 0 -1 -2")
})

it.each(["interrupt", "kill"] as const)(
  "a run that gets the action %s gives up its place, or leaves the queue",
  async (action) => {
    const { app, ends } = await start("a b c", () => alone)
    for (const id of ["b", "a"]) await app.workflows.repair("Flow", id, { action })
    await ends("a c")
  }
)

it("a run keeps its place while it is paused, and when it continues", async () => {
  let isBroken = true
  const { app, begun, ends } = await start("a b", () => alone, async (run, { id, isAgain }) => {
    await run.step("work", () => isBroken && Promise.reject(new Error("broken")), { retry: { attempts: 1 } })
    if (!isAgain) await run.continueWith({ id, isAgain: true })
  })
  expect(begun).toEqual(["a"])
  isBroken = false
  await app.workflows.repair("Flow", "a", { action: "resume" })
  await ends("a a b b")
})

it("a finished run that is restarted queues again", async () => {
  const { app, begun, ends } = await start("a b", () => alone)
  await app.skip("90 minutes")
  await app.workflows.repair("Flow", "a", { action: "restart" })
  await app.skip("1 minute")
  expect(begun).toEqual(["a", "b"])
  await ends("a b a")
})

it("a rate spaces the starts", async () => {
  const { app, begun } = await start("a b c", () => ({ key: "all", perMinute: 1 }))
  for (const count of [1, 2, 3]) {
    expect(begun).toHaveLength(count)
    await app.skip("1 minute")
  }
})

it("a step takes a list, and gives all its places up when it is stopped", async () => {
  const worked: Array<string> = []
  const { app, ends } = await start(
    "holder stopped next",
    ({ id }) => id === "holder" ? alone : [],
    (run, { id }) =>
      id === "holder" ? run.sleep("hold", "1 hour") : run.step("work", () => worked.push(id), {
        limit: [{ key: "tenant", concurrent: 1 }, { ...alone, priority: 1 }],
        until: id === "stopped" ? run.sleep("most", "1 minute") : undefined
      })
  )
  expect((await app.workflows.list()).items.map(({ waitsFor }) => waitsFor)).toEqual(["tenant", "all", undefined])
  await ends("holder stopped next")
  expect(worked).toEqual(["next"])
})

it("a wrong limit blocks its run, and says why", async () => {
  const { app } = await start("a", () => ({ key: "all", concurrency: 2 }))
  expect(await app.workflows.show("Flow", "a")).toMatchObject({
    status: "blocked",
    error: expect.stringContaining("concurrency")
  })
})

it("a run that is interrupted in its queue runs no compensation beside the holder", async () => {
  const cleaned: Array<string> = []
  const Flow = workflow("Flow", {
    key: ({ id }: Job) => id,
    limit: alone,
    async run(run) {
      run.undo(() => run.step("clean up", () => cleaned.push(run.key)))
      await run.sleep("work", "1 day")
    }
  })
  const { keys, layer } = keysOf()
  const app = await open({ workflows: [Flow], layer })
  for (const id of ["holder", "queued"]) {
    await app.start(Flow, { id })
    await app.skip("1 second")
  }
  for (const id of ["queued", "holder"]) {
    await app.workflows.repair(Flow, id, { action: "interrupt" })
    await expect(app.execute(Flow, { id })).rejects.toThrow("interrupted")
  }
  expect([...cleaned, ...await keys("limit/")]).toEqual(["holder"])
})

it.each(["step", "child"])("a run is paused, and not undone, if its %s needs a limit that it holds", async (kind) => {
  const limit = { key: "tenant", concurrent: 1 }
  const undone: Array<string> = []
  const Part = workflow("Part", { key: ({ id }: Job) => id, limit, run: async () => {} })
  const Whole = workflow("Whole", {
    key: ({ id }: Job) => id,
    limit,
    async run(run, job) {
      await run.step("charge", () => {}, { undo: () => void undone.push("charge") })
      await (kind === "step" ? run.step("part", () => {}, { limit }) : run.execute(Part, job))
    }
  })
  const app = await open({ workflows: [Part, Whole] })
  await app.start(Whole, { id: "a" })
  await app.skip("1 minute")
  expect(await app.workflows.show(Whole, "a"))
    .toMatchObject({ status: "paused", error: expect.stringContaining("which this run holds itself") })
  expect(undone).toEqual([])
})

it("a run and its step can share a rate", async () => {
  const limit = { key: "api", perMinute: 60 }
  const Whole = workflow("Whole", {
    key: ({ id }: Job) => id,
    limit,
    run: (run) => run.step("part", () => 1, { limit })
  })
  const app = await open({ workflows: [Whole] })
  await app.start(Whole, { id: "a" })
  await app.skip("1 minute")
  expect((await app.workflows.show(Whole, "a")).status).toBe("completed")
})
