/** One key of a limit with different rules: in a run and in its parts, or before and after a deploy. */
import { describe, expect, it } from "vitest"
import { workflow } from "../../src/promise.ts"
import { Go, open } from "./Programs.ts"

const key = ({ id }: { id: string }) => id
const place = { key: "api", concurrent: 1 }
const rate = { key: "api", perMinute: 60 }

describe.each(["step", "child"])("a %s with the key of its run", (kind) => {
  it.each([
    ["pauses a run that holds a place, also if it has only a rate", place, rate, "paused"],
    ["gets a place if the run has only a rate", rate, place, "completed"]
  ])("%s", async (_, outer, limit, status) => {
    const Part = workflow("Part", { key, limit, run: async () => {} })
    const Whole = workflow("Whole", {
      key,
      limit: outer,
      run: (run, job) => kind === "step" ? run.step("part", () => {}, { limit }) : run.execute(Part, job)
    })
    const app = await open({ workflows: [Part, Whole] })
    await app.start(Whole, { id: "a" })
    await app.skip("1 minute")
    expect((await app.workflows.show(Whole, "a")).status).toBe(status)
  })
})

it("a run that raises a limit does not overtake a long queue", async () => {
  const begun = new Set<string>()
  const jobOf = (concurrent: number) =>
    workflow("Job", { key, limit: { key: "api", concurrent }, run: (run) => (begun.add(run.key), run.wait(Go)) })
  const ids = Array.from({ length: 50 }, (_, at) => String(at))
  const app = await open({ workflows: [jobOf(1)] })
  for (const id of ids) {
    await app.start(jobOf(1), { id })
    await app.skip(1)
  }
  await app.deploy({ workflows: [jobOf(40)] })
  await app.start(jobOf(40), { id: "late" })
  await app.skip("1 minute")
  expect(begun).toEqual(new Set(ids.slice(0, 40)))
})

it.each([
  ["a rate", place, rate, "completed"],
  ["a place", { ...rate, perMinute: 1 }, place, "paused"]
])("a queued run follows a deploy that turns its limit into %s", async (_, before, after, status) => {
  const jobOf = (limit: typeof place | typeof rate) =>
    workflow("Job", {
      key,
      limit,
      run: (run) => run.key === "a" ? run.sleep("hold", "1 minute") : run.step("part", () => {}, { limit: place })
    })
  const app = await open({ workflows: [jobOf(before)] })
  for (const id of ["a", "b"]) {
    await app.start(jobOf(before), { id })
    await app.skip("1 second")
  }
  await app.deploy({ workflows: [jobOf(after)] })
  await app.skip("3 minutes")
  expect((await app.workflows.show(jobOf(after), "b")).status).toBe(status)
})

it("a run that is interrupted in a queue does not wait for its limit while it undoes its steps", async () => {
  const undoing = Promise.withResolvers<void>()
  const undone = Promise.withResolvers<void>()
  const jobOf = (limit: Array<typeof place>) =>
    workflow("Job", {
      key,
      limit,
      async run(run) {
        await run.step("book", () => {}, { undo: () => (undoing.resolve(), undone.promise) })
        await run.sleep("pause", "1 minute")
        await run.wait(Go)
      }
    })
  const Job = jobOf([place])
  const app = await open({ workflows: [jobOf([])] })
  await app.start(Job, { id: "a" })
  await app.skip("10 seconds")
  await app.deploy({ workflows: [Job] })
  await app.start(Job, { id: "b" })
  await app.skip("2 minutes")
  expect((await app.workflows.show(Job, "a")).waitsFor).toBe("api")
  await app.workflows.repair(Job, "a", { action: "interrupt" })
  await undoing.promise
  const { waitsFor } = await app.workflows.show(Job, "a")
  undone.resolve()
  expect(waitsFor).toBeUndefined()
})

it("the limited steps of one moment keep their order", async () => {
  const [order, numbers] = [[] as Array<number>, [...Array(12).keys()]]
  const Batch = workflow("Batch", {
    key,
    run: (run) => Promise.all(numbers.map((at) => run.step(`item ${at}`, () => order.push(at), { limit: place })))
  })
  await (await open({ workflows: [Batch] })).execute(Batch, { id: "a" })
  expect(order).toEqual(numbers)
})
