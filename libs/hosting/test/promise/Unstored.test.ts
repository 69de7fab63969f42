/** A step whose result cannot be stored has succeeded. Only a use of that result stops its run. */
import { expect, it } from "vitest"
import { z } from "zod"
import { Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

class Rows extends Array<number> {
  readonly count = 1
}

class Answer {
  readonly id: number = 7
  readonly password = "secret"
}

type Use = (run: WorkflowRun, saved: Answer) => unknown

/** `deploy` gives the step another result, and the body another use of it. */
const saving = async (use: Use, options: Parameters<WorkflowRun["step"]>[2] = {}) => {
  const keys: Array<string> = []
  const release = (result: () => unknown, use: Use) =>
    flowOf(async (run) => {
      const saved = await run.step("save", ({ key }) => (keys.push(key), result()), options)
      await run.sleep("between", "1 minute")
      return await use(run, saved as Answer)
    })
  const first = release(() => new Answer(), use)
  const app = await open({ workflows: [first] })
  const show = async () => (await app.skip("1 hour"), app.workflows.show(first, "a"))
  await app.start(first, { id: "a" })
  return {
    app,
    keys,
    show,
    deploy: (result: () => unknown, next: Use = use) => app.deploy({ workflows: [release(result, next)] }),
    resume: async () => (await app.workflows.repair(first, "a", { action: "resume" }), show())
  }
}

it.each<[string, () => unknown]>([
  ["a response", () => new Response("ok")],
  ["a list with fields", () => Rows.of(1)],
  ["an object above the limit", () => ({ text: "x".repeat(17_000_000) })]
])("%s that nothing reads stops nothing, and no catch sees it", async (_, result) => {
  let saves = 0
  const Flow = flowOf(async (run) => {
    const saved = await run.step("save", () => (saves++, result()), { retry: { then: "fail" } }).catch(() => "caught")
    await run.sleep("replay", "1 minute")
    return [typeof saved, Array.isArray(saved)]
  })
  const app = await open({ workflows: [Flow] })
  expect([await app.execute(Flow, { id: "a" }), saves]).toEqual([["object", Array.isArray(result())], 1])
})

const attempt = (read: () => unknown): unknown => {
  try {
    return read()
  } catch {
    return "caught"
  }
}

it.each<[string, Use]>([
  ["the body", (_, saved) => attempt(() => saved.id)],
  ["a step", (run, saved) => run.step("mail", () => attempt(() => saved.id), { retry: { attempts: 1, then: "fail" } })],
  ["the result of a step", async (run, saved) => (await run.step("pass", () => ({ saved }))).saved.id]
])("a use in %s pauses the run, and a resume repeats the step with its key", async (_, use) => {
  const { deploy, keys, resume, show } = await saving(use, { limit: { key: "database", concurrent: 1 } })
  const paused = await show()
  expect([paused.status, keys.length]).toEqual(["paused", 1])
  expect(JSON.stringify(paused)).toMatch(/needs a result that is not stored.*save.*Answer cannot be stored/)
  expect(JSON.stringify(paused)).not.toContain("secret")
  expect([(await resume()).status, keys.length]).toEqual(["paused", 2])
  await deploy(() => ({ id: 7 }))
  expect(await resume()).toMatchObject({ status: "completed", result: 7 })
  expect(keys).toEqual([keys[0], keys[0], keys[0]])
})

it("one resume repeats each step with that name whose result is used", async () => {
  const saved: Array<number> = []
  const release = (result: () => Answer) =>
    flowOf(async (run) => {
      const all = await Promise.all([1, 2, 3].map((at) => run.step("save", () => (saved.push(at), result()))))
      run.log("saved", all[0])
      return all[1]!.id + all[2]!.id
    })
  const Flow = release(() => new Answer())
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is paused/)
  await app.deploy({ workflows: [release(() => ({ id: 7, password: "secret" }))] })
  await app.workflows.repair(Flow, "a", { action: "resume" })
  expect([await app.execute(Flow, { id: "a" }), saved]).toEqual([14, [1, 2, 3, 2, 3]])
})

it("a resume repeats nothing if the code no longer uses the result", async () => {
  const { deploy, keys, resume, show } = await saving((_, saved) => saved.id)
  await show()
  await deploy(() => new Answer(), () => "done")
  expect([(await resume()).status, keys.length]).toEqual(["completed", 1])
})

it("a step whose repeat fails still counts as done, and is undone", async () => {
  let undos = 0
  const { deploy, resume, show } = await saving((_, saved) => saved.id, { undo: () => void undos++ })
  await show()
  await deploy(() => Promise.reject(new Error("duplicate key")))
  expect((await resume()).error).toContain("Its repeat has failed: duplicate key")
  await deploy(() => {}, () => Promise.reject(new Failure("no")))
  expect([(await resume()).status, undos]).toEqual(["failed", 1])
})

it("a use in an undo pauses the run, and no resume repeats the step", async () => {
  const { keys, resume, show } = await saving(() => Promise.reject(new Failure("no")), {
    undo: (saved) => attempt(() => (saved as Answer).id)
  })
  expect((await show()).error).toContain("repeats no step")
  expect([(await resume()).status, keys.length]).toEqual(["paused", 1])
})

it("a string above the limit pauses the run at once", async () => {
  let text = "x".repeat(17_000_000)
  const Flow = flowOf(async (run) =>
    typeof await run.step("load", () => text) === "string" && run.wait(Go, { timeout: 0 })
  )
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is paused: .*the step "load" has \d+ bytes/)
  text = "short"
  await app.workflows.repair(Flow, "a", { action: "resume" })
  expect(await app.execute(Flow, { id: "a" })).toBeUndefined()
})

it("a body that returns a stand-in completes, and only a reader gets an error", async () => {
  const Child = workflow("Child", {
    payload: z.object({ id: z.string() }),
    key: ({ id }) => id,
    run: (run) => run.step("save", () => new Answer())
  })
  const Flow = flowOf(async (run) => {
    const saved = await run.execute(Child, { id: run.key })
    return run.key === "reads" ? attempt(() => saved.id) : { id: 1, saved }
  })
  const app = await open({ workflows: [Flow, Child], expose: [Child] })
  const passed = await app.execute(Flow, { id: "passes" }) as { id: number; saved: Answer }
  expect(passed.id).toBe(1)
  expect(() => passed.saved.id).toThrow("Answer cannot be stored")
  await expect(app.execute(Flow, { id: "reads" })).rejects.toThrow(/is paused: .*Answer cannot be stored/)
  const response = await app.fetch(new Request("http://localhost/result/Child/passes"), { authorize: "public" })
  expect(response.status).toBe(500)
})

it("a resume repeats a step that has changed, because no stand-in sees a comparison", async () => {
  const Old = flowOf(async (run) => (await run.step("expire", () => new Answer())).id === 0)
  const Fixed = flowOf(async (run) => await run.step("expire", () => 0) === 0)
  const app = await open({ workflows: [Old] })
  await expect(app.execute(Old, { id: "a" })).rejects.toThrow("is paused")
  await app.deploy({ workflows: [Fixed] })
  await app.workflows.repair(Fixed, "a", { action: "resume" })
  expect(await app.execute(Fixed, { id: "a" })).toBe(true)
})

it("a deploy repeats no step of a run that has gone on after its resume", async () => {
  let saves = 0
  const save = () => (saves++, new Answer())
  const release = (work: () => Answer, isRead: boolean) =>
    flowOf(async (run) => {
      const saved = await run.step("save", work)
      return isRead ? saved.id : await run.wait(Go)
    })
  const Flow = release(save, true)
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("is paused")
  await app.deploy({ workflows: [release(save, false)] })
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await app.skip("1 minute")
  await app.deploy({ workflows: [release(() => save(), false)] })
  await app.emit(Flow, "a", Go)
  expect([await app.execute(Flow, { id: "a" }), saves]).toEqual([true, 1])
})
