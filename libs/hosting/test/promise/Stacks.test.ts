/** An error of the program keeps its file and its line. */
import { Effect, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { inspect } from "node:util"
import { expect, it, vi } from "vitest"
import { z } from "zod"
import { Workflows } from "../../src/index.ts"
import { actor, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { checkedFlowOf, flowOf, open } from "./Programs.ts"

const one = { id: "one" }
const once = { retry: { attempts: 1, then: "fail" } } as const

function addUp(invoice: { lines?: Array<number> } = {}): number {
  return invoice.lines!.length
}

function decline(): never {
  throw new Failure("declined")
}

const beginsAt = (name: string): RegExp => new RegExp(`^[^\\n]*\\n +at ${name} \\(.*Stacks\\.test\\.ts:\\d+:\\d+\\)`)

const bodies: Record<string, readonly [status: string, run: (run: WorkflowRun) => Promise<unknown>]> = {
  "a step that is tried again": ["suspended", (run) => run.step("total", () => addUp())],
  "a step that pauses its run": ["paused", (run) => run.step("total", () => addUp(), { retry: { attempts: 1 } })],
  "a step that fails its run": ["failed", (run) => run.step("total", () => addUp(), once)],
  "a body": ["paused", async () => addUp()],
  "an undo": ["suspended", async (run) => {
    await run.step("book", () => {}, { undo: () => addUp() })
    decline()
  }]
}

it.each(Object.entries(bodies))("show and the log begin at the line of a bug in %s", async (_, [status, body]) => {
  using log = vi.spyOn(console, "log").mockReturnValue()
  const Flow = flowOf(body)
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, one)
  await app.skip("1 minute")
  const shown = await app.workflows.show(Flow, "one")
  expect(shown).toMatchObject({ status, stack: expect.stringMatching(beginsAt("addUp")) })
  expect(shown.stack).not.toMatch(/node_modules.effect|runtime.src/)
  const logged = inspect(log.mock.calls)
  expect(logged).toMatch(/at addUp \(/)
  expect(logged).not.toMatch(/runtime.src/)
  expect((await app.workflows.list()).items[0]).not.toHaveProperty("stack")
})

it("a step keeps the stack of its last failure, also after it has succeeded", async () => {
  const Flow = flowOf((run) => run.step("total", ({ attempt }) => addUp(attempt > 1 ? { lines: [] } : {})))
  const app = await open({ workflows: [Flow] })
  await app.execute(Flow, one)
  const shown = await app.workflows.show(Flow, "one")
  expect(shown.steps).toMatchObject([{ status: "completed", stack: expect.stringMatching(beginsAt("addUp")) }])
  expect(shown).not.toHaveProperty("stack")
})

it("a run that a bug blocks shows the line", async () => {
  const bodyOf = (isBroken: boolean) => flowOf(async (run) => {
    if (isBroken) addUp()
    await run.step("first", () => {})
    await run.sleep("wait", "1 hour")
  })
  const app = await open({ workflows: [bodyOf(false)] })
  await app.start(bodyOf(false), one)
  await app.skip("1 minute")
  await app.deploy({ workflows: [bodyOf(true)] })
  await app.skip("2 hours")
  expect(await app.workflows.show("Flow", "one")).toMatchObject({
    status: "blocked",
    stack: expect.stringMatching(beginsAt("addUp"))
  })
})

const Till = actor("Till", { initial: {}, attempts: 1, deadLetters: true, calls: { total: () => addUp() } })

it("a caller gets the line of the error, and that of its own call", async () => {
  const Bug = flowOf((run) => run.step("total", () => addUp(), once))
  const Declined = workflow("Declined", { key: () => "one", run: (run) => run.step("pay", decline) })

  const app = await open({ actors: [Till], workflows: [Bug, Declined] })
  async function checkOut(call: () => Promise<unknown>): Promise<string> {
    try {
      return String(await call())
    } catch (error) {
      return inspect(error)
    }
  }
  for (
    const [name, call] of [
      ["addUp", () => app.execute(Bug, one)],
      ["decline", () => app.execute(Declined, {})],
      ["addUp", () => app.call(Till, "one").total()],

      ["async checkOut", () => app.workflows.show(Bug, "none")]
    ] as const
  ) {
    const printed = await checkOut(call)
    expect(printed).toMatch(beginsAt(name))
    expect(printed).toContain("at async checkOut")
  }
})

it("a step of Effect keeps its stack too", async () => {
  const Flow = Workflow.make("Flow", { payload: { id: Schema.String }, idempotencyKey: ({ id }) => id })
  const app = await open({ layer: Flow.toLayer(() => Workflows.step("total", Effect.sync(() => void addUp()))) })
  await app.start(Flow, one)
  await app.skip("1 minute")
  expect((await app.workflows.show(Flow, "one")).steps[0]!.stack).toMatch(beginsAt("addUp"))
})

it("a caller from outside gets no stack", async () => {
  const Bug = checkedFlowOf((run) => run.step("total", () => addUp(), once))
  const Declined = workflow("Declined", {
    payload: z.object({}),
    key: () => "one",
    run: (run) => run.step("pay", decline)
  })
  const app = await open({
    actors: [Till],
    workflows: [Bug, Declined],
    expose: [{ actor: Till, calls: ["total"] }, Bug, Declined]
  })
  for (const path of ["execute/Flow", "execute/Declined", "call/Till/one/total"]) {
    const headers = { "content-type": "application/json" }
    const response = await app.fetch(
      new Request(`http://localhost/${path}`, {
        method: "POST",
        headers,
        body: path.startsWith("call") ? null : `{"id":"one"}`
      }),
      { authorize: "public" }
    )
    const text = await response.text()
    expect(text).toMatch(/unexpected error|declined/)
    expect(text).not.toMatch(/Stacks\.test|"stack"/)
  }
})
