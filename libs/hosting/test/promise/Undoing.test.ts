/** An undoing that meets a promise, a bad handler or an interrupt. */
import { setImmediate } from "node:timers/promises"
import { expect, it, onTestFinished, vi } from "vitest"
import { actor, Failure, type WorkflowRun } from "../../src/promise.ts"
import { Box, flowOf, Go, open } from "./Programs.ts"

type Code = (run: WorkflowRun) => Promise<unknown>

const turns = async (count: number) => {
  for (let turn = 0; turn < count; turn++) await setImmediate()
}
const refuse = () => Promise.reject(new Failure("no"))

let defects = 0
const Stock = actor("Stock", {
  initial: 0,
  calls: {
    putBack(self) {
      if (defects-- > 0) throw new Error("ECONNRESET")
      self.state++
    }
  }
})

const start = async (code: Code) => {
  const log = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => log.mockRestore())
  const Flow = flowOf(code)
  const app = await open({ actors: [Box, Stock], workflows: [Flow], workflowCacheBytes: 0 })
  await app.start(Flow, { id: "a" })
  const fails = () => expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/^no$/)
  return { app, Flow, fails, logged: () => log.mock.calls.join("\n") }
}

it("an interrupt keeps the compensation that a catch has added beside a failure", async () => {
  const { app, fails, Flow } = await start((run) =>
    Promise.all([
      run.step("pay", () => turns(400).then(refuse)).catch(() =>
        run.undo(async () => {
          await run.call(Box, "log").put("ask")
          await run.wait(Go)
          await run.call(Box, "log").put("void")
        })
      ),
      run.step("ship", refuse)
    ])
  )
  await app.skip("5 minutes")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("5 minutes")
  await app.emit(Flow, "a", Go)
  await fails()
  expect((await app.state(Box, "log")).items).toEqual(["ask", "void"])
})

const putBack: Code = (run) => run.call(Stock, "lamp").putBack()

const failsAfter = (compensation: Code): Code => (run) => {
  run.undo(() => run.call(Box, "log").put("earlier"))
  run.undo(() => compensation(run))
  return refuse()
}

it.each<[string, Code]>([
  ["alone", putBack],
  ["beside a step", (run) => Promise.all([putBack(run), run.step("mail", () => turns(400))])],
  ["within another error", (run) => putBack(run).catch((cause) => Promise.reject(new Error("no stock", { cause })))]
])("a compensation repeats a call whose handler throws: %s", async (_, compensation) => {
  defects = 2
  const { app, fails } = await start(failsAfter(compensation))
  await app.skip("1 minute")
  await fails()
  expect([await app.state(Stock, "lamp"), (await app.state(Box, "log")).items]).toEqual([1, ["earlier"]])
})

it("a step that fails after its last attempt gets no further one for its undo", async () => {
  let charges = 0
  const charge = () => (charges++, turns(400).then(() => Promise.reject(new Error("504"))))
  const { app, fails, logged } = await start((run) =>
    Promise.all([
      run.step("charge", charge, { undo: () => {}, retry: { attempts: 1, then: "fail" } }),
      run.step("ship", refuse)
    ])
  )
  await app.skip("1 hour")
  await fails()
  expect(charges).toBe(1)
  expect(logged()).toMatch(/"charge".* has no result, so it is not undone/)
})
