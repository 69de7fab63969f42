/** Careless code does what its author expects, or gets a message that names the cause. */
import { spawnSync } from "node:child_process"
import { expect, it } from "vitest"
import { z } from "zod"
import { actor, Failure, type Run } from "../../src/promise.ts"
import { Box, flowOf, Go, open } from "./Programs.ts"

it.each<[string, (run: Run, work: () => number) => Promise<unknown>]>([
  ["paused .*belongs in the body", (run, work) => run.step("inner", () => work() && run.undo(work))],
  ["paused .*move it to the body", (run, work) => run.step("outer", async () => [work(), await run.now()])],
  [
    "paused .*fetch failed: refused",
    (run, work) =>
      run.step("a", () => work() && Promise.reject(new Error("fetch failed", { cause: new Error("refused") })), {
        retry: { attempts: 1 }
      })
  ],
  ["completed", async (run, work) => void run.step("mail", work).catch(String)],
  ["failed .*Failure", async (run, work) => {
    const late = run.wait(Go)
    run.undo(async () => await late)
    throw new Failure(String(await run.step("charge", work)))
  }]
])("careless code does its work once, and its run is %s", async (expected, code) => {
  let count = 0
  const Flow = flowOf((run) => code(run, () => ++count))
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  const { error, status } = await app.workflows.show(Flow, "a")
  expect(`${count} ${status} ${JSON.stringify(error)}`).toMatch(new RegExp(`^1 ${expected}`))
})

it("a send that a body does not await before it throws takes effect", async () => {
  const Flow = flowOf(async (run) => {
    void run.send(Box, "a").put("sorry")
    throw new Failure("no")
  })
  const app = await open({ actors: [Box], workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("no")
  await app.skip(0)
  expect((await app.state(Box, "a")).items).toEqual(["sorry"])
})

it("a run leaves the memory while Promise.any waits for the last of its members", async () => {
  const Flow = flowOf((run) => Promise.any([run.wait(Go), run.step("a", () => Promise.reject(new Failure("no")))]))
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("5 seconds")
  expect((await app.workflows.show(Flow, "a")).status).toBe("suspended")
})

const Careless = actor("Careless", {
  initial: { count: 0 } as { count: number; note?: string; cents?: number | undefined },
  state: z.object({ count: z.number(), cents: z.number().transform((euros) => 100 * euros).optional() }),
  calls: {
    merge: (self, fields: object) => void Object.assign(self.state, fields),
    loop: (self): Promise<void> => self.call(Careless, self.id).merge({}),
    notify(self) {
      const all = async () => {
        for (let item = 0; item < 20; item++) await self.send(Box, "a").put(item)
      }
      void all()
    }
  }
})

it("all sends of a helper that the handler does not await are in its commit", async () => {
  const app = await open({ actors: [Box, Careless] })
  await app.call(Careless, "a").notify()
  await app.skip(0)
  expect((await app.state(Box, "a")).items).toHaveLength(20)
})

it("a state that its schema would alter is refused, and so is a call of the own actor", async () => {
  const careless = (await open({ actors: [Careless] })).call(Careless, "a")
  await careless.merge({ count: 1 })
  await expect(careless.merge({ note: "lost" })).rejects.toThrow(/drops or changes.*note/s)
  await expect(careless.merge({ cents: 1 })).rejects.toThrow(/drops or changes.*cents/s)
  const stack = await careless.loop().catch((error: Error) => error.stack)
  expect(stack).toMatch(/^Error: a handler calls its own actor.*loop .*Careless.test.ts/s)
})

it("a branch that fails before it is awaited does not end the process, and a rejection elsewhere does", () => {
  const program = `
    import { Failure, workflow } from "../../src/promise.ts"
    import { serveTest } from "../../src/testing.ts"
    const Flow = workflow("Flow", { key: () => "a", async run(run) {
      const branch = (async () => await run.step("refuse", () => Promise.reject(new Failure("no"))))()
      await run.sleep("nap", "1 day")
      return await branch.catch(String)
    } })
    const app = await serveTest({ workflows: [Flow] })
    console.log("result:", await app.execute(Flow, {}))
    Promise.reject(new Error("elsewhere"))`
  const { status, stderr, stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: import.meta.dirname,
    encoding: "utf8",
    timeout: 60_000
  })
  expect(stdout).toMatch(/Flow "a" has not awaited.*result: Failure: no/s)
  expect([status, stderr]).toEqual([1, expect.stringContaining("Error: elsewhere")])
})

it("a wait loses its race although that race has defined the first repeated event of the process", () => {
  const program = `
    import { event, workflow } from "../../src/promise.ts"
    import { serveTest } from "../../src/testing.ts"
    const note = () => event("Note", { repeats: true })
    const Flow = workflow("Flow", { key: () => "a", async run(run) {
      await Promise.race([run.wait(note()), run.sleep("nap", "1 hour")])
      return await run.wait(note(), { timeout: "1 day" })
    } })
    const app = await serveTest({ workflows: [Flow] })
    await app.start(Flow, {})
    await app.skip("2 hours")
    await app.emit(Flow, "a", note(), "hello")
    console.log("result:", await app.execute(Flow, {}))
    await app.close()`
  const { stdout } = spawnSync(process.execPath, ["--input-type=module", "--eval", program], {
    cwd: import.meta.dirname,
    encoding: "utf8",
    timeout: 60_000
  })
  expect(stdout).toContain("result: hello")
})

it("a step that returns -0 has the result that a replay would have", async () => {
  const Flow = flowOf(async (run) => 1 / await run.step("round", () => Math.round(-0.1)))
  expect(await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).toBe(Infinity)
})
