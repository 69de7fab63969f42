/** A mistake that does no harm gets a warning with its line, and a strict test fails with it. */
import { ProcessWarnings } from "@dkv/runtime/internal"

import { readFileSync } from "node:fs"
import { stat } from "node:fs/promises"
import { gzipSync } from "node:zlib"
import { beforeEach, expect, it, vi } from "vitest"
import { event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { serveTest } from "../../src/testing.ts"
import { Box, flowOf, Go, open } from "./Programs.ts"

const Note = event<string>("Note", { repeats: true })
const source = readFileSync(import.meta.filename, "utf8").split("\n")

let warnings: Array<string>
beforeEach(() => {
  ProcessWarnings.warned.clear()
  warnings = []
  const spy = vi.spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)))
  return () => spy.mockRestore()
})

/** The kind of each warning, and the source of the line that it names. */
const named = (): Array<string> =>
  warnings.map((text) =>
    `${/#([\w-]+)$/.exec(text)![1]}: ${source[Number(/Contract\.test\.ts:(\d+)/.exec(text)?.[1]) - 1]?.trim()}`
  )

type Code = (run: WorkflowRun) => Promise<unknown>

/** Only the first operations of a workflow have their lines, so no other file has this name. */
const carelessOf = (run: Code) => workflow("Careless", { key: ({ id }: { id: string }) => id, run })

const runTwice = async (code: Code, strict = false): Promise<void> => {
  const Flow = carelessOf(code)
  const app = await open({ actors: [Box], workflows: [Flow], strict })
  for (const id of ["a", "b"]) await app.execute(Flow, { id })
}

it.each<[string, string, Code]>([
  ["missing-await", "run.sleep", async (run) => {
    void run.sleep("cooling-off", "3 days")
  }],
  ["missing-await", "run.wait(Go)", async (run) => {
    void run.wait(Go)
  }],
  ["missing-await", "run.wait(Note)", async (run) => {
    void run.wait(Note)
  }],
  ["missing-await", `"mail"`, async (run) => {
    void run.step("mail", () => {})
    await run.step("ship", () => {})
  }],
  ["invalid-label", "run.label", async (run) => {
    run.label({ stage: "x".repeat(5000) })
  }]
])("%s at %s is named once, and fails a strict test", async (kind, part, code) => {
  await runTwice(code)
  expect(named()).toEqual([expect.stringMatching(`^${kind}: `)])
  expect(named()[0]).toContain(part)
  await expect(runTwice(code, true)).rejects.toThrow(`warnings.md#${kind}`)
})

it.each<[RegExp, Code]>([
  [
    /Contract.test.ts:\d+: .* ends while the step "mail"/,
    async (run) => ["ann"].forEach(async () => await run.step("mail", () => {}))
  ],
  [/is paused: .* needs a name and a time/, (run) => Reflect.apply(run.sleep, run, ["1 day"])],
  [/is paused: .* cannot be stored/, async (run) => (await run.step("fetch", () => new Response())).ok],
  [/is paused: .* two open waits with drop/, (run) => {
    const wait = (own: string) => run.wait(Note, { timeout: "1 day", drop: (text) => text !== own })
    return Promise.all([wait("mail"), wait("refund")])
  }],
  [/repeats: true/, async (run) => {
    await run.emit(carelessOf(async () => {}), run.key, Go)
    while (await run.wait(Go));
  }]
])("a strict test fails with %s", async (reason, code) => {
  await expect(runTwice(code, true)).rejects.toThrow(reason)
})

it("a body within the contract gets no warning, also in a strict test", async () => {
  const Child = workflow("Child", { key: ({ id }: { id: string }) => id, run: (run) => run.sleep("nap", "1 hour") })
  const Flow = flowOf(async (run) => {
    console.log("begun")
    run.log("begun")
    run.undo(async () => void await run.step("take back", () => Date.now()))
    const deadline = run.sleep("deadline", "30 days")
    await run.step("work", async () => [Date.now(), Math.random(), (await stat(".")).size], { until: run.wait(Note) })
    const [at] = await Promise.all([run.now(), run.uuid(), run.random(), run.since("new"), run.call(Box, "a").put(1)])
    for (let tick = 0; tick < 5000; tick++) await Promise.resolve()
    void run.send(Box, "a").put(gzipSync("text").length + new Date(+at + 1).getDay())
    await run.execute(Child, { id: run.key })
    await Promise.race([run.wait(Go).then(() => {}), run.wait(Note), deadline])
    throw new Failure("no")
  })
  using _ = vi.spyOn(console, "info").mockReturnValue()
  const app = await open({ actors: [Box], workflows: [Flow, Child], strict: true })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/^no$/)
  expect(warnings).toEqual([])
})

it("a strict test replays a run at a wait whose event follows at once", async () => {
  const Flow = flowOf(async (run) => {
    let user = "lost"
    await run.step("load", () => void (user = "ann"))
    await run.wait(Go)
    return user
  })
  const results = []
  for (const strict of [false, true]) {
    const app = await open({ workflows: [Flow], strict })
    await app.start(Flow, { id: "a" })
    await app.emit(Flow, "a", Go)
    results.push(await app.execute(Flow, { id: "a" }))
  }
  expect(results).toEqual(["ann", "lost"])
})

it.each([[["ab", "ba"], 1], [["ab", "ab", "bc"], 0]])(
  "the limits of the transfers %s get %i warnings",
  async (all, count) => {
    const Transfer = workflow("Transfer", {
      key: ({ id }: { id: string; keys: string }) => id,
      limit: ({ keys }) => Array.from(keys, (key) => ({ key, concurrent: 1 })),
      run: (run) => run.sleep("clearing", "1 minute")
    })
    const app = await open({ workflows: [Transfer], strict: false })
    for (const [at, keys] of all.entries()) await app.start(Transfer, { id: String(at), keys })
    await app.skip("1 hour")
    expect(warnings.filter((text) => text.endsWith("#crossed-limits"))).toHaveLength(count)
  }
)

it("a strict test replays the steps after the last wait, so it shows a branch on a variable that a step has set", async () => {
  const code: Code = async (run) => {
    let isPaid = false
    await run.step("charge", () => void (isPaid = true))
    if (isPaid) await run.step("ship", () => {})
  }
  await runTwice(code)
  await expect(runTwice(code, true)).rejects.toThrow(/does not take the recorded step "ship"/)
})

it("a strict test fails at its close if nothing has waited", async () => {
  const Flow = flowOf(async (run) => void run.wait(Go))
  const app = await serveTest({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await vi.waitFor(() => expect(warnings).toHaveLength(1))
  await expect(app.close()).rejects.toThrow("#missing-await")
})
