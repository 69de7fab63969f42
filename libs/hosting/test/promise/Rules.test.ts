/** Ordinary programs that need more than steps in a row. */
import { setTimeout } from "node:timers/promises"
import { expect, it, onTestFinished, vi } from "vitest"
import { event, type Run, workflow } from "../../src/promise.ts"
import { Box, flowOf, Go, open } from "./Programs.ts"

type Code = (run: Run<{ id: string; round: number }>, round: number) => Promise<unknown>

const otherOf = (code: Code) =>
  workflow("Other", { key: ({ id }: { id: string; round: number }) => id, run: (run, { round }) => code(run, round) })

const logOf = (): () => string => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.join("\n")
}

it.each<[string, (run: Run) => Promise<unknown>]>([
  ["has lost a race stays", (run) => Promise.race([run.wait(Go), run.sleep("month", "1 day")])],
  ["nothing awaits stays", (run) => (void run.wait(Go), run.sleep("month", "1 day"))]
])("the event of a wait that %s", async (_, first) => {
  const Other = otherOf(async (run, round) => {
    if (round === 2) return await run.wait(Go, { timeout: "1 day" }) ?? false
    await first(run)
    await run.sleep("settle", "2 days")
    return await run.continueWith({ id: "a", round: 2 })
  })
  const app = await open({ workflows: [Other], strict: false })
  await app.start(Other, { id: "a", round: 1 })
  await app.skip("2 days")
  await app.emit(Other, "a", Go)
  expect(await app.execute(Other, { id: "a", round: 1 })).toBe(true)
})

it("an event that the body reads after a lost race is taken", async () => {
  const Other = otherOf(async (run, round) => {
    if (round === 2) return await run.wait(Go, { timeout: "1 day" }) ?? "taken"
    const go = run.wait(Go)
    await Promise.race([go, run.sleep("month", "1 day")])
    await Promise.all([go, run.sleep("settle", "2 days")])
    return await run.continueWith({ id: "a", round: 2 })
  })
  const app = await open({ workflows: [Other] })
  await app.start(Other, { id: "a", round: 1 })
  await app.skip("2 days")
  await app.emit(Other, "a", Go)
  expect(await app.execute(Other, { id: "a", round: 1 })).toBe("taken")
})

it("each emit of a run is an event of its own, and one that no run takes is set aside", async () => {
  const logged = logOf()
  const Other = otherOf(async (
    run,
    round
  ) => (await run.wait(Go), round === 2 ? "both" : run.continueWith({ id: "a", round: 2 })))
  const Flow = flowOf(async (run) => {
    for (let count = 0; count < 3; count++) await Promise.all([run.emit(Other, "a", Go), run.sleep("pause", "1 hour")])
  })
  const app = await open({ workflows: [Flow, Other], workflowCacheBytes: 0 })
  await app.start(Other, { id: "a", round: 1 })
  await app.execute(Flow, { id: "a" })
  expect(await app.execute(Other, { id: "a", round: 1 })).toBe("both")
  expect(logged()).toContain("is set aside")
})

it.for([["one run", [["a", "b"]]], ["two runs", [["a"], ["b"]]]] as const)(
  "an event is set aside, if two come at once from %s (programs, seed 40520)",
  async ([, senders]) => {
    const logged = logOf()
    const Named = event<string>("Named")
    const Other = otherOf((run) => run.wait(Named))
    const Flow = flowOf(async (run) => {
      await run.sleep("pause", "1 hour")
      await Promise.all(senders[Number(run.key)]!.map((name) => run.emit(Other, "a", Named, name)))
    })
    const app = await open({ workflows: [Flow, Other] })
    for (const at of senders.keys()) await app.start(Flow, { id: String(at) })
    await app.skip("2 hours")
    expect(await app.execute(Other, { id: "a", round: 1 })).toMatch(/^[ab]$/)
    expect(logged()).toContain("is set aside")
  }
)

it("a branch with then goes on before one with await, as released journals have it", async () => {
  const Flow = flowOf(async (run) => {
    const order: Array<string> = []
    const first = run.step("first", () => {})
    const note = (name: string) => () => order.push(name)
    await Promise.all([
      (async () => (await first, order.push("await")))(),
      first.then(note("then")).then(note("second then")),
      Promise.all([first, 1]).then(note("all")),
      first.finally(note("finally"))
    ])
    return order
  })
  const app = await open({ workflows: [Flow] })
  expect(await app.execute(Flow, { id: "a" })).toEqual(["then", "finally", "second then", "await", "all"])
})

it("an interrupt ends a run that awaits a child within a step", async () => {
  logOf()
  const Other = otherOf((run) => run.wait(Go))
  const Flow = flowOf((run) => run.step("outer", () => run.execute(Other, { id: "a", round: 1 })))
  const app = await open({ workflows: [Flow, Other], patience: 20 })
  await app.start(Flow, { id: "a" })
  await app.skip("1 second")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 second")
  expect((await app.workflows.count()).map(({ status }) => status)).toEqual(["failed", "failed"])
})

it("an interrupt ends a run that polls a state", async () => {
  const Flow = flowOf(async (run) => {
    while ((await run.state(Box, "a")).items.length === 0);
  })
  const app = await open({ actors: [Box], workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow()
})

it("a step that uses its run through a shared queue does not block the replay", async () => {
  logOf()
  const jobs: Array<() => Promise<void>> = []
  const next = (): unknown => jobs[0]?.().finally(() => (void jobs.shift(), next()))
  const enqueue = (job: () => Promise<void>) =>
    new Promise((resolve) => jobs.push(() => job().then(resolve)) === 1 && next())
  const Flow = flowOf(async (run) => {
    await run.step("convert", ({ key }) =>
      enqueue(async () => {
        await setTimeout(20)
        await run.send(Box, run.key).put("half", { idempotencyKey: key })
        await run.call(Box, run.key).put("most")
      }))
    await run.sleep("review", "1 hour")
    await run.send(Box, run.key).put("all")
  })
  const app = await open({ actors: [Box], workflows: [Flow], workflowCacheBytes: 0 })
  await Promise.all(["a", "b", "c"].map((id) => app.start(Flow, { id })))
  await app.skip("2 hours")
  for (const id of ["a", "b", "c"]) expect(await app.state(Box, id)).toEqual({ items: ["half", "most", "all"] })
})

it("an interrupt reaches a run that this one has started, and none that was there before", async () => {
  const Other = otherOf((run) => run.wait(Go))
  const Flow = flowOf(async (run) => {
    for (const id of ["old", "new"]) await run.start(Other, { id, round: 1 })
    await run.wait(Go)
  })
  const app = await open({ workflows: [Flow, Other] })
  await app.start(Other, { id: "old", round: 1 })
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 hour")
  const statuses = await Promise.all(["old", "new"].map(async (id) => (await app.workflows.show(Other, id)).status))
  expect(statuses).toEqual(["suspended", "failed"])
})

it.each([[undefined, 1], [0, 6]])(
  "with a cache of %s bytes, five long sleeps take %i passes",
  async (workflowCacheBytes, wanted) => {
    let passes = 0
    const Flow = flowOf(async (run) => {
      passes++
      for (let round = 0; round < 5; round++) await run.sleep("pause", "1 hour")
    })
    const app = await open({ workflows: [Flow], workflowCacheBytes, strict: false })
    await app.execute(Flow, { id: "a" })
    expect(passes).toBe(wanted)
  }
)

it("the run that has waited longest leaves a full cache", async () => {
  const passes: Array<string> = []
  const Flow = flowOf(async (run) => (passes.push(run.key), await run.wait(Go)))
  const app = await open({ workflows: [Flow], workflowCacheBytes: 60_000, strict: false })
  for (const id of ["a", "b", "c"]) {
    await app.start(Flow, { id })
    await app.skip("1 minute")
  }
  for (const id of ["c", "b", "a"]) await app.emit(Flow, id, Go).then(() => app.execute(Flow, { id }))
  expect(passes).toEqual(["a", "b", "c", "a"])
})

const Ready = event("Ready")
const charge = (run: Run) => run.step("charge", () => {})

it.each<[string, (run: Run, result: any) => Promise<unknown>]>([
  ["falls back to the recorded one", async (run, isPaid) => isPaid || await charge(run)],
  ["falls back to it by a field", async (run, { hasFailed }) => hasFailed && await charge(run)],
  ["gives the stride of a loop", async (run, size) => {
    for (let at = 0; at < 3; at += size);
    await charge(run)
  }]
])("with an added step that %s, an old run is blocked", async (_, rest) => {
  logOf()
  let attempts = 0
  const Old = flowOf(async (run) => (await run.wait(Ready), await charge(run), await run.wait(Go)))
  const New = flowOf(async (
    run
  ) => (await run.wait(Ready), await rest(run, await run.step("new", () => ++attempts)), await run.wait(Go)))
  const app = await open({ workflows: [Old] })
  await app.start(Old, { id: "a" })
  await app.emit(Old, "a", Ready)
  await app.skip("1 hour")
  await app.deploy({ workflows: [New] })
  await app.emit(New, "a", Go)
  await app.skip("1 minute")
  expect([(await app.workflows.show(New, "a")).status, attempts]).toEqual(["blocked", 0])
})
