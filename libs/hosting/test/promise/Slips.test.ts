/** Work that is done is not lost to a slip of the program, or to a repair. */
import { expect, it } from "vitest"
import { Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

class Money {
  readonly cents = 500
}

/** An order with a bug after its charge. `fix` deploys it without. */
const order = async (
  bug: (run: WorkflowRun<{ id: string; data?: unknown }>) => unknown,
  { hasUndo = true, onError = "fail" }: { hasUndo?: boolean; onError?: "pause" | "fail" } = {}
) => {
  const done: Array<string> = []
  const release = (isFixed: boolean) =>
    workflow("Order", {
      key: ({ id }: { id: string; data?: unknown }) => id,
      onError,
      async run(run): Promise<unknown> {
        await run.step("charge", () => void done.push("charge"), {
          undo: hasUndo ? () => void done.push("refund") : undefined
        })
        return isFixed ? run.step("ship", () => void done.push("ship")) : await bug(run)
      }
    })
  const app = await open({ workflows: [release(false)] })
  await app.start(release(false), { id: "a" })
  const status = async () => (await app.skip("1 minute"), (await app.workflows.show("Order", "a")).status)
  return { app, done, status, fix: () => app.deploy({ workflows: [release(true)] }) }
}

const typo = (): never => {
  throw new TypeError("a typo")
}

it.each<[string, Parameters<typeof order>[0], "pause" | undefined]>([
  ["a result that cannot be stored", () => new Money(), undefined],
  ["a result that is too large", () => "x".repeat(17_000_000), undefined],
  ["a next round that cannot be stored", (run) => run.continueWith({ id: "a", data: new Money() }), undefined],
  ["a next round that is too large", (run) => run.continueWith({ id: "a", data: "x".repeat(17_000_000) }), undefined],
  ["an error with onError", typo, "pause"]
])("%s pauses the run, which goes on after a fix", async (_, bug, onError) => {
  const { app, done, fix, status } = await order(bug, onError && { onError })
  expect(await status()).toBe("paused")
  await app.workflows.repair("Order", "a", { action: "resume" })
  expect(await status()).toBe("paused")
  await fix()
  await app.workflows.repair("Order", "a", { action: "resume" })
  expect([await status(), done]).toEqual(["completed", ["charge", "ship"]])
})

it("with onError, an interrupt and a Failure still undo the run", async () => {
  const paused = await order(typo, { onError: "pause" })
  await paused.status()
  await paused.app.workflows.repair("Order", "a", { action: "interrupt" })
  const failed = await order(() => Promise.reject(new Failure("no")), { onError: "pause" })
  for (const { done, status } of [paused, failed]) {
    expect([await status(), done]).toEqual(["failed", ["charge", "refund"]])
  }
})

it.each<[string, Parameters<typeof order>[0]]>([
  ["alone", typo],
  ["after a wait", (run) => run.wait(Go, { timeout: "10 millis" }).then(typo)]
])("a run that has died %s and undone nothing is resumed behind its steps", async (_, bug) => {
  let isFixed = false
  const { app, done, status } = await order((run) => isFixed ? run.wait(Go, { timeout: "10 millis" }) : bug(run), {
    hasUndo: false
  })
  expect(await status()).toBe("failed")
  isFixed = true
  expect(await app.workflows.repairAll({ name: "Order" }, { action: "resume" })).toMatchObject({ runs: 0, refused: 1 })
  expect(await app.workflows.repairAll({ status: "failed" }, { action: "resume" })).toMatchObject({ runs: 1 })
  expect([await status(), done]).toEqual(["completed", ["charge"]])
})

it("a resume after a failure beside other work repeats no step, and changes no key", async () => {
  const keys: Array<string> = []
  let isFixed = false
  const Flow = flowOf((run) =>
    Promise.all([
      run.step("quick", () => {}).then(() => isFixed || typo()),
      run.step("flaky", ({ key }) => keys.push(key) > 1 || typo(), { retry: { delay: "1 hour" } }),
      run.step("slow", () => new Promise((done) => setTimeout(done, 20, keys.length)))
    ])
  )
  const app = await open({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("a typo")
  isFixed = true
  await app.workflows.repair(Flow, "a", { action: "resume" })
  expect(await app.execute(Flow, { id: "a" })).toEqual([true, true, 1])
  expect(keys).toEqual([keys[0], keys[0]])
})

it.each<[string, Parameters<typeof order>, string]>([
  ["has undone its steps", [typo], "restart it from the beginning"],
  ["has failed on purpose", [() => Promise.reject(new Failure("no")), { hasUndo: false }], "has finished already"]
])("a run that %s is not resumed", async (_, given, why) => {
  const { app, status } = await order(...given)
  await status()
  await expect(app.workflows.repair("Order", "a", { action: "resume" })).rejects.toThrow(why)
})

it("a step with the name of an undo does not take its place", async () => {
  const done: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("first", () => {}, { undo: () => void done.push("first") })
    run.undo(() => run.sleep("replay", "1 hour"))
    await run.step("edit", () => {}, { undo: () => void done.push("edit") })
    await run.step("undo edit", () => {})
    throw new Failure("no")
  })
  const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("no")
  expect(done).toEqual(["edit", "first"])
})

it("a compensation that awaits work without a result ends, and the next one follows", async () => {
  const done: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("charge", () => {}, { undo: () => void done.push("refund") })
    const approval = run.wait(Go)
    run.undo(async () => void done.push(String(await approval)))
    await approval
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("interrupted")
  expect(done).toEqual(["refund"])
})

it.each(
  [
    [["ann"], "interrupt", "completed"],
    [["bob"], "interrupt", "completed"],
    [["ann"], "kill", "completed"],
    [["ann", "bob"], "interrupt", "failed"],
    [["bob", "ann"], "kill", "failed"]
  ] as const
)("after %s get %s, the child that two runs await is %s", async (ids, action, status) => {
  const Rates = workflow("Rates", { key: () => "monday", run: (run) => run.sleep("fetch", "1 hour") })
  const Flow = flowOf((run) => run.execute(Rates, {}))
  const app = await open({ workflows: [Flow, Rates] })
  for (const id of ["ann", "bob"]) await app.start(Flow, { id }).then(() => app.skip("1 minute"))
  await Promise.all(ids.map((id) => app.workflows.repair(Flow, id, { action })))
  await app.skip("1 minute")
  expect((await app.workflows.count({ name: "Flow", status: "failed" }))[0]!.count).toBe(ids.length)
  await app.skip("2 hours")
  expect((await app.workflows.show(Rates, "monday")).status).toBe(status)
})

it("two runs that fail together do not spare their child for each other", async () => {
  const Rates = workflow("Rates", { key: () => "monday", run: (run) => run.sleep("fetch", "1 day") })
  const Middle = workflow("Middle", { key: () => "one", run: (run) => run.execute(Rates, {}) })
  const Flow = workflow("Flow", {
    key: ({ id }: { id: string }) => id,
    onError: "fail",
    run: (run) => Promise.all([run.execute(Rates, {}), run.execute(Middle, {}), run.sleep("bug", "1 hour").then(typo)])
  })
  const app = await open({ workflows: [Flow, Middle, Rates] })
  await app.start(Flow, { id: "a" })
  await app.skip("2 days")
  expect((await app.workflows.show(Rates, "monday")).status).toBe("failed")
  await expect(app.workflows.repair(Flow, "a", { action: "resume" })).rejects.toThrow("has interrupted its child")
})

it.each([[true, false], [false, true]])(
  "with a sleep before the second charge, in parallel (%s), a restart is accepted: %s",
  async (isParallel, isAccepted) => {
    const Flow = flowOf(async (run) => {
      const charge = (fails: boolean) =>
        run.step("charge", () => fails && typo(), { retry: { attempts: 2, delay: "10 minutes" } })
      const first = run.step("price", () => {}).then(() => charge(isParallel))
      if (!isParallel) await first
      await Promise.all([first, run.sleep("later", "1 minute").then(() => charge(!isParallel))])
    })
    const app = await open({ workflows: [Flow] })
    await app.start(Flow, { id: "a" })
    await app.skip("1 hour")
    const restart = app.workflows.repair(Flow, "a", { action: "restart", from: "price" })
    await (isAccepted ? restart : expect(restart).rejects.toThrow(`could get the key of "charge"`))
  }
)

it.each([
  ["in parallel", true, "price", false],
  ["in parallel", true, undefined, false],
  ["in parallel", true, "charge", true],
  ["in turn", false, "price", true],
  ["in turn", false, undefined, true]
])("with items %s (%s), a restart from %s is accepted: %s", async (_, isParallel, from, isAccepted) => {
  const Flow = flowOf(async (run) => {
    const buy = async (item: number) => {
      await run.step("price", () => new Promise((done) => setTimeout(done, 10 + 30 * item)))
      await run.step("charge", () => item === (isParallel ? 0 : 1) && typo(), { retry: { attempts: 2 } })
    }
    if (isParallel) await Promise.all([0, 1, 2].map(buy))
    else for (const item of [0, 1, 2]) await buy(item)
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  const restart = app.workflows.repair(Flow, "a", { action: "restart", from })
  await (isAccepted ? restart : expect(restart).rejects.toThrow(`could get the key of "charge"`))
})

it.each([[0, false], [1, false], [2, false], [3, false], [4, true]])(
  "a since that a deploy puts at place %i of a waiting run is %s",
  async (place, expected) => {
    const release = (at: number) =>
      flowOf(async (run) => {
        let answer: boolean | undefined
        const charge = run.step("charge", () => {})
        if (at === 0) answer = await run.since("fee")
        await charge
        if (at === 1) answer = await run.since("fee")
        const deadline = run.sleep("deadline", "30 days")
        if (at === 2) answer = await run.since("fee")
        const approval = run.wait(Go)
        if (at === 3) answer = await run.since("fee")
        await Promise.race([approval, deadline])
        return at === 4 ? await run.since("fee") : answer
      })
    const app = await open({ workflows: [release(-1)] })
    await app.start(release(-1), { id: "old" })
    await app.skip("2 days")
    const New = release(place)
    await app.deploy({ workflows: [New] })
    await app.emit(New, "old", Go)
    expect([await app.execute(New, { id: "old" }), await app.execute(New, { id: "new" })]).toEqual([expected, true])
  }
)
