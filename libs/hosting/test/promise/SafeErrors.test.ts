/** Only a `Failure` is final. Any other error is a bug or an outage, and undoes nothing. */
import { beforeEach, expect, it, vi } from "vitest"
import { actor, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

type Code = (run: WorkflowRun) => Promise<unknown>

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

let isDown = true
const fail = (): never => {
  throw new Error("504")
}
const refuse = () => Promise.reject(new Failure("no"))
const Points = actor("Points", { initial: 0, calls: { add: (self) => isDown ? fail() : ++self.state } })
const Child = workflow("Child", { key: () => "a", onError: "fail", run: async () => fail() })

/** It charges, and then runs the code. */
const order = async (code: Code) => {
  const done: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("charge", () => {}, { undo: () => void done.push("refund") })
    await code(run)
  })
  const app = await open({ actors: [Points], workflows: [Flow, Child] })
  const after = async (time: "1 minute" | "2 days") => (await app.skip(time), await app.workflows.show(Flow, "a"))
  const repair = (action: "resume" | "interrupt") => app.workflows.repair(Flow, "a", { action })
  isDown = true
  await app.start(Flow, { id: "a" })
  return { app, after, done, repair }
}

it("a bug in a body pauses its run, and an interrupt still undoes it", async () => {
  const { after, done, repair } = await order(async () => fail())
  expect([(await after("1 minute")).status, done]).toEqual(["paused", []])
  await repair("interrupt")
  expect([(await after("1 minute")).status, done]).toEqual(["failed", ["refund"]])
})

it.each<[string, Code]>([
  [`a step with then: "fail"`, (run) => run.step("ship", fail, { retry: { attempts: 2, then: "fail" } })],
  ["a child that has failed", (run) => run.execute(Child, {})],
  ["Promise.any of Failures", (run) => Promise.any([run.step("a", refuse), run.step("b", refuse)])]
])("%s counts as a Failure", async (_, code) => {
  const { after, done } = await order(code)
  expect([(await after("1 minute")).status, done]).toEqual(["failed", ["refund"]])
})

it("a call whose handler dies is tried again", async () => {
  const { after, app, done } = await order((run) => run.call(Points, "ann").add())
  expect((await after("1 minute")).status).toBe("suspended")
  isDown = false
  await after("1 minute")
  expect([(await after("1 minute")).status, done, await app.state(Points, "ann")]).toEqual(["completed", [], 1])
})

it("an interrupt does not wait for a call whose handler dies", async () => {
  const { after, done, repair } = await order((run) => run.call(Points, "ann").add())
  await after("1 minute")
  await repair("interrupt")
  expect([(await after("1 minute")).status, done]).toEqual(["failed", ["refund"]])
})

it.each<[string, Code]>([
  [`the undo of "ship"`, (run) => run.step("ship", () => {}, { undo: refuse })],
  ["a compensation", async (run) => run.undo(() => run.step("recall", refuse))]
])("a Failure in %s pauses the run before its next undo", async (what, code) => {
  const { after, done, repair } = await order((run) => code(run).then(refuse))
  expect(await after("2 days")).toMatchObject({
    status: "paused",
    error: expect.stringContaining(`${what} has failed: no`)
  })
  expect(done).toEqual([])
  await repair("resume")
  expect([(await after("1 minute")).status, done]).toEqual(["failed", ["refund"]])
})

it("an interrupt waits for a step with an undo until its service is back", async () => {
  let isUndone = false
  const { after, repair } = await order((run) =>
    run.step("book", () => isDown && fail(), { undo: () => isUndone = true }).then(() => run.sleep("pack", "1 day"))
  )
  await after("1 minute")
  await repair("interrupt")
  expect((await after("1 minute")).status).toBe("suspended")
  isDown = false
  expect([(await after("2 days")).status, isUndone]).toEqual(["failed", true])
})

it("an interrupt pauses at such a step after its last attempt, and makes no further one", async () => {
  let attempts = 0
  const { after, done, repair } = await order((run) =>
    run.step("book", () => (attempts++, fail()), { undo: () => {}, retry: { attempts: 2 } })
  )
  await after("1 minute")
  await repair("interrupt")
  expect(await after("2 days")).toMatchObject({
    status: "paused",
    error: expect.stringMatching(/"book" has no result.*undo it by hand/)
  })
  await repair("resume")
  expect([(await after("1 minute")).status, done, attempts]).toEqual(["failed", ["refund"], 2])
})

it("a fallback does not wait for a retryAfter beyond the time of its step", async () => {
  const limited = () => Promise.reject(Object.assign(new Error("429"), { retryAfter: "86400" }))
  const { after } = await order((run) =>
    run.step("ask", limited, { retry: { for: "30 seconds", then: "fail" } }).catch(() => {})
  )
  expect((await after("1 minute")).status).toBe("completed")
})

it("a step whose result has come after its race is undone, also in a run that completes", async () => {
  let isUndone = false
  const { after, done } = await order(async (run) => {
    const book = run.step("book", ({ attempt }) => attempt < 2 && fail(), {
      undo: () => isUndone = true,
      retry: { delay: "10 seconds" }
    })
    await Promise.race([book, run.sleep("deadline", "1 second")])
    await run.sleep("mail", "30 seconds")
  })
  expect([(await after("1 minute")).status, isUndone, done]).toEqual(["completed", true, []])
})
