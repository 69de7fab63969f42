import { App } from "@dkv/runtime/internal"
import { Effect, Schema } from "effect"
import { Rpc } from "effect/rpc"
import { once } from "node:events"
import { expect, expectTypeOf, it } from "vitest"
import { z } from "zod"
import { Actor, Actors } from "../../src/index.ts"
import { Failure, PayloadError, workflow } from "../../src/promise.ts"
import { Box, flowOf, Go, leaked, open } from "./Programs.ts"

it("a value is kept, or refused by name", async () => {
  const box = (await open({ actors: [Box] })).call(Box, "a")
  for (const value of [null, undefined, NaN, [undefined], { $date: 1 }, new Map([[1n, new Set([new Date(7)])]])]) {
    expect(await box.put(value)).toStrictEqual(value)
  }
  await expect(box.put({ a: [/x/] })).rejects.toThrow("a.0: an instance of RegExp cannot be stored")
})

it("each library names the bad field, and a transform runs once, also over HTTP", async () => {
  const app = await open({ actors: [Box], expose: [{ actor: Box, calls: ["zod"] }] })
  const box = app.call(Box, "a")
  expectTypeOf(box.zod).returns.resolves.toEqualTypeOf<number>()
  for (const call of [box.zod, box.valibot, box.effect]) {
    // @ts-expect-error n is a number
    const error = await call({ n: "1" }).catch((error: unknown) => error)
    expect(error instanceof PayloadError && error.issues[0]!.path).toEqual(["n"])
  }
  const post = async (body: string) =>
    (await app.fetch(new Request("http://localhost/call/Box/a/zod", { method: "POST", body }), { authorize: "public" }))
      .json()
  expect([await box.zod({ n: 2 }), await post(`{"n":2}`)]).toEqual([200, 200])
  expect(await post(`{"n":"2"}`)).toMatchObject({ issues: [{ path: ["n"] }] })
})

it("state, sends and timers commit together, and only while the handler runs", async () => {
  const app = await open({ actors: [Box] })
  const box = app.call(Box, "a")
  await box.put("first")
  leaked.state.items.push("late")
  await expect(box.spread(true)).rejects.toMatchObject({ name: "Failure", data: { at: new Date(5) } })
  expect(leaked.signal.aborted).toBe(true)
  await expect(leaked.send(Box, "a").put("late")).rejects.toThrow("has ended")
  await box.spread(false)
  await app.skip("2 days")
  expect((await app.state(Box, "a")).items).toEqual(["first", "own", "sent", "timer"])
})

it("both styles call each other", async () => {
  const Front = Actor.make("Front", {
    state: Schema.Int,
    initial: 0,
    calls: [Rpc.make("Ask", { success: Schema.Int })]
  })
  const layer = Front.toLayer(() => ({ Ask: () => Effect.orDie(Box.effect.call("a").zod({ n: 1 })) }))
  expect(await (await open({ actors: [Box], layer })).call(Front, "a").Ask()).toBe(100)
})

it("a race and a catch have the same outcome in each replay, and finally runs once", async () => {
  const [winners, ends] = [[] as Array<unknown>, [] as Array<unknown>]
  const Flow = flowOf(async (run) => {
    const refuse = () => run.step("refuse", () => Promise.reject(new Failure("no"))).catch(String)
    try {
      winners.push(await Promise.race([run.sleep("long", "2 days"), run.wait(Go)]))
      return await Promise.all([refuse(), run.sleep("more", "3 days").then(refuse)])
    } finally {
      await run.step("end", () => ends.push("end"))
    }
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 day")
  await app.emit(Flow, "a", Go)
  for (let day = 0; day < 2; day++) {
    await app.skip("1 day")
    await app.deploy({ workflows: [Flow] })
  }
  expect(await app.execute(Flow, { id: "a" })).toEqual(["Failure: no", "Failure: no"])
  expect([winners.length > 1, new Set(winners), ends]).toEqual([true, new Set([true]), ["end"]])
})

it("an interrupt undoes steps and calls, the last one first", async () => {
  const Flow = flowOf(async (run) => {
    const box = run.call(Box, "a")
    await run.step("charge", () => 5n, { undo: (cents) => box.put(cents) })
    await box.put("reserved")
    run.undo(() => run.sleep("first", "1 day").then(() => box.put("released")))
    await run.wait(Go)
  })
  const app = await open({ actors: [Box], workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 day")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("2 days")
  expect((await app.state(Box, "a")).items).toEqual(["reserved", "released", 5n])
})

it("a child that pays beside a failure is refunded, also if that depends on its result", async () => {
  const Pay = workflow("Pay", {
    key: () => "a",
    run: (run) => run.step("pay", () => run.emit(Flow, "a", Go).then(() => failed.promise))
  })
  const failed = Promise.withResolvers<string>()
  const Flow = flowOf(async (run): Promise<unknown> =>
    Promise.all([
      run.execute(Pay, {}).then((result) => result === "paid" && run.undo(() => run.send(Box, "a").put("refund"))),
      run.wait(Go).then(() => {
        failed.resolve("paid")
        throw new Failure("no")
      })
    ])
  )
  const app = await open({ actors: [Box], workflows: [Flow, Pay] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("no")
  await app.skip(0)
  expect((await app.state(Box, "a")).items).toEqual(["refund"])
})

it("the timeout of a step aborts its signal, and its later calls change nothing", async () => {
  const errors: Array<unknown> = []
  const Flow = flowOf((run) =>
    run.step("slow", async ({ attempt, ...rest }) => {
      if (attempt > 1) return attempt
      await once(rest.signal, "abort")
      return await run.send(Box, "a").put("late").catch((error) => errors.push(error))
    }, { timeout: "1 second" })
  )
  const app = await open({ actors: [Box], workflows: [Flow], patience: 50 })
  expect([await app.execute(Flow, { id: "a" }), await app.state(Box, "a")]).toEqual([2, { items: [] }])
  expect(String(errors)).toMatch("has ended")
})

it("a default is the same in each replay, and a send before continueWith takes effect", async () => {
  const drawn = new Set<number>()
  const Flow = workflow("Flow", {
    payload: z.object({ lot: z.number().default(Math.random), isLast: z.boolean() }),
    key: () => "a",
    async run(run, { isLast, lot }) {
      drawn.add(lot)
      await run.sleep("replay", "1 day")
      void run.send(Box, "a").put(isLast)
      if (!isLast) await run.continueWith({ lot, isLast: true })
    }
  })
  const app = await open({ actors: [Box], workflows: [Flow] })
  await app.execute(Flow, { isLast: false })
  await app.skip(0)
  expect([drawn.size, await app.state(Box, "a")]).toEqual([1, { items: [false, true] }])
})

it("a cleared actor has no stored state", async () => {
  const app = await open({ actors: [Box] })
  for (const id of ["a", "b"]) await app.call(Box, id).put(id)
  await app.call(Box, "a").empty()
  expect(await Array.fromAsync(app.list(Box))).toEqual([{ id: "b", state: { items: ["b"] } }])
})

it("a call fails if the application closes before or during it", async () => {
  const Flow = flowOf((run) => run.wait(Go))
  const { app } = await App.open({ workflows: [Flow] }, Actors.layerMemory)
  const waiting = app.execute(Flow, { id: "a" }).catch(String)
  await app.start(Flow, { id: "a" })
  await app.close()
  expect(await waiting).toMatch("is closed")
  await expect(app.start(Flow, { id: "b" })).rejects.toThrow("is closed")
})
