/** Tests without Effect that skip time. */
// @effect-diagnostics asyncFunction:off globalDate:off newPromise:off
import { actor, event, Failure, workflow } from "@dkv/runtime/promise"
import { expect, it, onTestFinished, vi } from "@effect/vitest"
import { readFile } from "node:fs/promises"
import { mock } from "node:test"
import { setTimeout } from "node:timers/promises"
import { simulate, type World } from "../src/simulation.ts"
import { serveTest, type TestApp, type TestOptions } from "../src/testing.ts"

const day = 86_400_000

const open = async (options: TestOptions): Promise<TestApp> => {
  const app = await serveTest({ now: 0, ...options })
  onTestFinished(() => app.close())
  return app
}

const diary = (work: () => unknown = () => {}) =>
  actor("Diary", {
    initial: [] as Array<number>,
    calls: {
      async note(self) {
        await work()
        self.state.push(Date.now() / day, new Date().getTime() / day)
      },
      async read(self) {
        return self.state
      }
    }
  })

const Approved = event("Approved")

const order = (ship: () => Promise<string> = async () => "shipped") =>
  workflow("Order", {
    key: ({ id }: { id: string }) => id,
    async run(run) {
      const isLate = await Promise.race([
        run.wait(Approved).then(() => false),
        run.sleep("deadline", "3 days").then(() => true)
      ])
      if (isLate) throw new Failure("not approved")
      await run.sleep("cool off", "20 days")
      return await run.step("ship", ship)
    }
  })

it("a skip waits for real work, and Date follows it only in the application", async () => {
  const Diary = diary(() => setTimeout(50).then(() => readFile(import.meta.filename)))
  const app = await open({ actors: [Diary] })
  await app.send(Diary, "ann").note(undefined, { delay: "10 days" })
  await app.skip("30 days")
  expect([await app.state(Diary, "ann"), app.now()]).toEqual([[10, 10], 30 * day])
  expect(Date.now()).not.toBe(app.now())
  await app.close()

  await expect(app.skip(1)).rejects.toThrow("closed")
})

it("a result skips time only while it is awaited", async () => {
  const Order = order()
  const app = await open({ workflows: [Order] })
  const [approved, late] = [app.execute(Order, { id: "a" }), app.execute(Order, { id: "b" })]
  await app.skip("2 days")
  await app.emit(Order, "a", Approved)
  expect([await approved, app.now()]).toEqual(["shipped", 22 * day])
  await expect(late).rejects.toThrow("not approved")
})

it("a result that cannot come fails the test, and can be awaited again after a repair", async () => {
  const Order = order()
  const app = await open({ patience: 50 })
  const result = app.execute(Order, { id: "a" })
  for (let twice = 0; twice < 2; twice++) await expect(result).rejects.toThrow(/^the workflow Order "a" is blocked/)
  await app.deploy({ workflows: [Order] })
  await expect(result).rejects.toThrow("not approved")
})

it("the timeout of a call names an actor that the program lacks", async () => {
  const app = await open({})
  await expect(app.call(diary(), "ann").note()).rejects.toThrow(/has no actor.* Diary/)
})

it("a call waits for the retry of an earlier message", async () => {
  const Diary = diary(vi.fn().mockRejectedValueOnce(new Error("down")))
  const app = await open({ actors: [Diary] })
  await app.send(Diary, "ann").note()
  expect([(await app.call(Diary, "ann").read()).length, app.now()]).toEqual([2, 100])
})

it("a run that waits goes on with the next release, and a step that hangs reaches its timeout", async () => {
  const Order = order()
  const app = await open({ workflows: [Order], actors: [diary()], patience: 50 })
  await app.start(Order, { id: "a" })
  await app.emit(Order, "a", Approved)
  const ship = vi.fn(async () => `on day ${Math.floor(Date.now() / day)}`).mockReturnValueOnce(new Promise(() => {}))
  const Diary = diary(() => Promise.reject(new Failure("next")))
  await app.deploy({ workflows: [order(ship)], actors: [Diary] })
  expect(await app.execute(Order, { id: "a" })).toBe("on day 20")
  expect(app.now()).toBeGreaterThan(20 * day + 600_000)
  await expect(app.call(Diary, "ann").note()).rejects.toThrow("next")
})

it.each([
  ["vitest", () => vi.useFakeTimers(), () => vi.useRealTimers()],
  ["node:test", () => mock.timers.enable(), () => mock.timers.reset()]
])("the fake timers of %s stop nothing", async (_, fake, restore) => {
  fake()
  onTestFinished(() => void restore())
  const [Diary, Order] = [diary(), order()]
  const app = await open({ actors: [Diary], workflows: [Order] })
  await expect(app.execute(Order, { id: "a" })).rejects.toThrow("not approved")
  await app.skip("1 day")
  await app.call(Diary, "ann").note()
  expect(await app.state(Diary, "ann")).toEqual([4, 4])
})

it("a wrong time or date is refused by name", async () => {
  await expect(serveTest({ now: "soon" })).rejects.toThrow("now \"soon\" is no date")
  const app = await open({})
  await expect(app.skip("1 month" as "1 day")).rejects.toThrow("skip \"1 month\" is no time")
  await expect(app.skip(-1)).rejects.toThrow("is no time")
})

it("a simulation with a mock skips 30 days, and its failure replays", async () => {
  const ship = (world: World) => async () => {
    await world.delay(world.random() * 1000)
    if (world.random() < 0.5) throw new Error("down")
    return new Date().toISOString()
  }
  const simulation = simulate((world) => {
    const Order = order(ship(world))
    return {
      workflows: [Order],
      async load(app) {
        await app.emit(Order, "a", Approved)
        throw new Error(`shipped on ${await app.execute(Order, { id: "a" })}`)
      }
    }
  }, { seed: 1, runners: 1, callers: 1, duration: 500, faults: [], skip: "30 days" })
  await expect(simulation).rejects.toThrow(/the load has failed: .*shipped on 2030-01-21T00:00[^]*To run it again/)
})
