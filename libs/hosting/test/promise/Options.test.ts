/** An option is read as its writer meant it, or refused. */
import { expect, it, vi } from "vitest"
import { actor, event, workflow } from "../../src/promise.ts"
import { serveTest } from "../../src/testing.ts"
import { flowOf, Go, open } from "./Programs.ts"

const withOptions = (options: object) =>
  flowOf(async (run) => {
    const result = await run.step("work", () => "done", options)
    await run.sleep("rest", "1 day")
    return result
  })

it.each<[object, string]>([
  [{ retry: { maxAttempts: 1 } }, "maxAttempts.*write attempts"],
  [{ retry: 3 }, "retry is 3"],
  [{ limit: { key: "mail", concurrency: 1 } }, "concurrency.*write concurrent"],
  [{ retry: false }, "write retry: . attempts: 1"],
  [{ retry: { attempts: 2, jitter: true } }, `unknown field "jitter"`]
])("a step with %j pauses its run with the remedy, unless the run has passed it", async (options, message) => {
  const Flow = withOptions({})
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "old" })
  await app.skip("1 minute")
  await app.deploy({ workflows: [withOptions(options)] })
  expect(await app.execute(Flow, { id: "old" })).toBe("done")
  await app.start(Flow, { id: "new" })
  await app.skip("1 second")
  expect(await app.workflows.show(Flow, "new")).toMatchObject({
    status: "paused",
    error: expect.stringMatching(message)
  })
})

it("a sleep with a wrong time undoes nothing until its run is interrupted, and goes on after a deploy", async () => {
  const refund = vi.fn()
  const sleeping = (time: string) => flowOf(async (run) => {
    await run.step("charge", () => run.key, { undo: (key) => refund(key) })
    await run.sleep("trial", time)
  })
  const Flow = sleeping("1 month")
  const app = await open({ workflows: [Flow] })
  for (const id of ["a", "b"]) await app.start(Flow, { id })
  await app.skip("1 second")
  expect(await app.workflows.show(Flow, "a")).toMatchObject({ status: "paused" })
  await app.workflows.repair(Flow, "b", { action: "interrupt" })
  await app.skip("1 minute")
  expect(refund).toHaveBeenCalledWith("b")
  await app.deploy({ workflows: [sleeping("30 days")] })
  await app.workflows.repair(Flow, "a", { action: "resume" })
  await app.execute(Flow, { id: "a" })
  expect(refund).toHaveBeenCalledTimes(1)
})

it("timers, sleeps and options take texts, and calls refuse what would mean something else", async () => {
  const Job = actor("Job", {
    initial: 0,
    maxIdleTime: "5m",
    calls: {
      plan: (self): Promise<void> => self.timer(Job, "t").cron("@daily").work(),
      inSeconds: (self): Promise<void> => self.timer(Job, "t").at(+self.now() / 1000).work(),
      work: (self) => ++self.state
    }
  })
  const Flow = workflow("Flow", { key: () => "a", run: (run) => run.sleep("until", "2030-01-03T12:00Z") })
  await using app = await serveTest({
    actors: [Job],
    workflows: [Flow],
    now: "2030-01-01",
    sharding: { entityMaxIdleTime: "5m" as never }
  })
  await app.call(Job, "a").plan()
  await app.execute(Flow, {})
  expect(await app.state(Job, "a")).toBe(2)
  await expect(app.call(Job, "a").inSeconds()).rejects.toThrow("Multiply seconds")
  await expect(app.send(Job, "a").work(undefined, { delay: app.now() + 5 })).rejects.toThrow("is a date")
  await expect(app.emit(Flow, {} as never, Go)).rejects.toThrow("the key of a run")
  await expect(app.workflows.repairAll({ name: "Flow", until: "1h" } as never, { action: "kill" })).rejects.toThrow(
    "write untilMillis"
  )
  await expect(app.workflows.list({ labels: new Map() as never })).rejects.toThrow("a plain object")
})

const actorWith = (options: object) => actor("A", { initial: 0, calls: {}, ...options })

it.each<[string, () => unknown]>([
  [`version of A is "2"`, () => actorWith({ version: "2" })],
  [`key of W is "id"`, () => workflow("W", { key: "id" } as never)],
  [`unknown field "repeat"`, () => event("E", { repeat: true } as never)],
  ["attempts of A is NaN", () => open({ actors: [actorWith({ attempts: NaN })] })],
  [`exposed A is "hidden"`, () => open({ expose: [{ actor: actorWith({}), calls: [], state: "hidden" as never }] })],
  ["workflow in expose.*Actors.expose", () => open({ expose: [{ workflow: withOptions({}).effect as never }] })],
  ["workflow in expose", () => open({ expose: [{ workflow: actorWith({}) as never }] })],
  ["actor in expose", () => open({ expose: [{ actor: actorWith({}).effect as never, calls: [] }] })],
  ["entry 1 of events of Flow", () => open({ expose: [{ workflow: withOptions({}), events: ["Go" as never] }] })],
  [
    "entry 1 of streams of A",
    () => open({ expose: [{ actor: actorWith({}), calls: [], streams: [undefined as never] }] })
  ],
  ["has an empty entry", () => workflow("W", { key: () => "a", limit: [{ key: "a" }, undefined] } as never)],
  ["write workflows", () => open({ workflow: [] } as never)],
  [`retention is "1 day"`, () => open({ retention: "1 day" } as never)]
])(
  "a definition or a test is refused: %s",
  (message, make) => expect(async () => await make()).rejects.toThrow(new RegExp(message))
)

it.each(["sleep", "wait", "step"])(
  "a wrong time of a %s pauses only the runs that have not passed it",
  async (kind) => {
    const flowWith = (timeout: string) => flowOf(async (run) => {
      await (kind === "sleep"
        ? run.sleep("nap", timeout)
        : kind === "wait"
        ? run.wait(Go, { timeout })
        : run.step("work", () => {}, { timeout }))
      await run.sleep("later", "1 day")
    })
    const Flow = flowWith("1 second")
    const app = await open({ workflows: [Flow] })
    await app.start(Flow, { id: "old" })
    await app.skip("1 minute")
    await app.deploy({ workflows: [flowWith("1 month")] })
    await app.execute(Flow, { id: "old" })
    await app.start(Flow, { id: "new" })
    await app.skip("1 second")
    expect(await app.workflows.show(Flow, "new")).toMatchObject({ status: "paused" })
  }
)

it("an argument that would have no effect fails its call, or pauses its run", async () => {
  const untyped = <A>(use: (...given: Array<never>) => A) => use as (...given: Array<unknown>) => A
  const Job = actor("Job", {
    initial: 0,
    calls: {
      plan: (self, way: "after" | "at" | "every"): Promise<void> =>
        untyped(self.timer(Job, "a")[way])(2, "days").work(),
      work: (self) => ++self.state,
      echo: (_, payload: { delay: string }) => payload
    }
  })
  const Flow = flowOf((run): Promise<unknown> =>
    run.key === "sleep" ? untyped(run.sleep)("s", 2, "days") : untyped(run.random)(6)
  )
  const app = await open({ actors: [Job], workflows: [Flow] })
  for (const way of ["after", "at", "every"] as const) {
    await expect(app.call(Job, "a").plan(way)).rejects.toThrow(`timer.${way} does not take the argument "days"`)
  }
  expect(() => untyped(app.send)(Job, "a", { delay: "1h" })).toThrow("send does not take")
  await app.send(Job, "a").echo({ delay: "1h" })
  await expect(app.send(Job, "a").work({ delay: "1h" } as never)).rejects.toThrow("write work(undefined, {")
  for (const id of ["sleep", "random"]) {
    await app.start(Flow, { id })
    await app.skip("1 second")
    expect(await app.workflows.show(Flow, id)).toMatchObject({ status: "paused" })
  }
})

it("the stack of a PayloadError has the line of the program", async () => {
  const Flow = withOptions({})
  const app = await open({ workflows: [Flow] })
  const stack = await app.execute(Flow, "a" as never).catch(({ stack }) => stack)
  expect(stack).toMatch(/^PayloadError: the payload of Flow.*Options\.test\.ts/s)
})
