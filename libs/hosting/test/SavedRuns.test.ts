/** One app stands for production and saves a run. Another one, with the same or other code, replays or loads the file. */
import { SavedRun } from "@dkv/runtime/internal/admin"
import { it as withEffect } from "@effect/vitest"
import { Effect, Layer, Schema, Stream } from "effect"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { afterAll, describe, expect, it } from "vitest"
import { Actors, Workflows } from "../src/index.ts"
import { actor, event, Failure, workflow, type WorkflowRun } from "../src/promise.ts"
import { ActorsTest, type TestOptions } from "../src/testing.ts"
import { flowOf, Go, open } from "./promise/Programs.ts"

const folder = mkdtempSync(`${tmpdir()}/dkv-saved-`)
afterAll(() => rmSync(folder, { recursive: true }))
let files = 0

const write = (text: string): string => {
  const file = `${folder}/${files++}.json`
  writeFileSync(file, text)
  return file
}

/** Its shards and its date differ from those of a test. */
const production = async (program: TestOptions) => {
  let store: Actors.Actors["Service"]["store"]
  const layer = Layer.merge(
    program.layer ?? Layer.empty,
    Layer.effectDiscard(Actors.Actors.useSync((parts) => store = parts.store))
  )
  const app = await open({ ...program, layer, now: "2026-03-01", sharding: { shardsPerGroup: 7 } })
  const save = async (name = "Flow", id = "a"): Promise<string> => {
    await app.skip(0)
    const saved = await Effect.runPromise(SavedRun.save(store, { name, id }))
    // The save has read the real clock.
    const stoppedMillis = Math.min(saved.stoppedMillis, app.now())
    return write(JSON.stringify({ ...saved, savedMillis: app.now(), stoppedMillis }))
  }
  return { app, save, store: store! }
}

type Body = (run: WorkflowRun) => Promise<unknown>

const savedAfter = async (time: string, body: Body): Promise<string> => {
  const Flow = flowOf(body)
  const { app, save } = await production({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip(time)
  return await save()
}

const replayOn = async (file: string, body: Body) => (await open({ workflows: [flowOf(body)] })).replay(file)

const stackOf = (error: unknown): string => String((error as Error).stack)

describe("a replay", () => {
  it("gives the body of a finished run its results and its time, and runs no step", async () => {
    const Counter = actor("Counter", { initial: 0, calls: { add: (self) => ++self.state } })
    const Child = workflow("Child", { key: ({ id }: { id: string }) => id, run: async () => "packed" })
    let steps = 0
    const Flow = flowOf(async (run) => {
      const prices = []
      for (let at = 0; at < 30; at++) prices.push(await run.step("price", () => ++steps))
      await run.sleep("rest", "1 day")
      const [date, count] = [await run.now(), await run.call(Counter, "c").add()]
      return {
        sum: prices.reduce((sum, price) => sum + price),
        date,
        count,
        box: await run.execute(Child, { id: "b" })
      }
    })
    const { app, save } = await production({ actors: [Counter], workflows: [Flow, Child] })
    const result = await app.execute(Flow, { id: "a" })
    const file = await save()
    expect(JSON.parse(readFileSync(file, "utf8")).steps[29]).toMatchObject({ name: "price#30", exit: { value: 30 } })

    const test = await open({ workflows: [Flow], strict: true })
    const before = test.now()
    expect(await test.replay(file)).toEqual({ status: "completed", result, waits: [] })
    expect([steps, test.now(), await test.workflows.count()]).toEqual([30, before, []])
  })

  it("has the error of a body with its line, and shows how far the mended code comes", async () => {
    const addUpTheInvoice = (invoice: { lines?: Array<number> }) => invoice.lines!.length
    const broken: Body = async (run) => addUpTheInvoice(await run.step("load", () => ({})))
    const file = await savedAfter("1 second", broken)
    const { difference, error, status } = await replayOn(file, broken)
    expect([status, difference]).toEqual(["paused", undefined])
    expect(stackOf(error)).toMatch(/^TypeError.*\n +at addUpTheInvoice .*SavedRuns.test.ts.*:\d+/)
    expect(
      await replayOn(file, async (run) => {
        await run.step("load", () => ({}))
        await run.step("mail", () => expect.unreachable())
      })
    ).toEqual({
      status: "running",
      waits: [{ kind: "step", name: "mail" }],
      difference: expect.stringMatching(
        /^the saved run is paused: Cannot read.*, but the replay waits for the step "mail"$/
      )
    })
  })

  it("follows the undoing of a failed run without repeating it", async () => {
    const done: Array<string> = []
    const body: Body = async (run) => {
      await run.step("pay", () => done.push("pay"), { undo: () => done.push("refund") })
      run.undo(() => run.step("release", () => done.push("release")))
      await Promise.all([
        run.step("pack", () => done.push("pack")),
        run.step("ship", () => Promise.reject(new Failure("no")))
      ])
    }
    const { difference, error, status } = await replayOn(await savedAfter("1 second", body), body)
    expect([status, error, difference]).toEqual(["failed", new Failure("no"), undefined])
    expect(done).toEqual(["pay", "pack", "release", "refund"])
  })

  it("has the line of a bug in a compensation", async () => {
    const releaseTheSeat = (): never => {
      throw new TypeError("no seat")
    }
    const body: Body = async (run) => {
      await run.step("book", () => 1)
      run.undo(releaseTheSeat)
      throw new Failure("no")
    }
    const { error, status } = await replayOn(await savedAfter("1 second", body), body)
    expect(status).toBe("blocked")
    expect(stackOf(error)).toMatch(/^TypeError: no seat\n +at releaseTheSeat/)
  })

  it.each([["suspended", 100], ["paused", 2]])("stops at the failing step of a %s run", async (status, attempts) => {
    let tried = 0
    const chargeTheCard = () => Promise.reject(new Error(`no bank ${++tried}`))
    const limit = { key: "bank", concurrent: 1 }
    const body: Body = (run) => run.step("charge", chargeTheCard, { retry: { attempts }, limit })
    const file = await savedAfter("1 minute", body)
    const before = tried
    const replayed = await replayOn(file, body)
    expect(replayed).toEqual({
      status,
      error: new Error(`no bank ${before}`),
      waits: [{ kind: "step", name: "charge" }]
    })
    expect(tried).toBe(before)
    expect(stackOf(replayed.error)).toContain("at chargeTheCard")
  })

  it("shows where a run waits, also long after its timeout", async () => {
    const body: Body = async (run) => {
      await run.step("ask", () => 1)
      await Promise.race([run.wait(Go), run.sleep("deadline", "1 hour")])
    }
    expect(await replayOn(await savedAfter("1 minute", body), body)).toEqual({
      status: "suspended",
      waits: expect.arrayContaining([{ kind: "event", name: "Go" }, { kind: "sleep", name: "deadline" }])
    })
  })

  it("does not take an attempt that works during the save for a failed one", async () => {
    const body: Body = (run) => run.step("pay", () => new Promise(() => {}), { undo: () => {} })
    const Flow = flowOf(body)
    const { app, save } = await production({ workflows: [Flow], patience: 20 })
    await app.start(Flow, { id: "a" })
    expect(await replayOn(await save(), body)).toEqual({ status: "running", waits: [{ kind: "step", name: "pay" }] })
  })

  it("says where the code differs from the journal", async () => {
    const file = await savedAfter(
      "1 second",
      async (run) => await run.step("a", () => 1) + await run.step("b", () => 2)
    )
    const renamed = await replayOn(file, async (run) => await run.step("a", () => 1) + await run.step("c", () => 2))
    expect(renamed.status).toBe("blocked")
    expect(renamed.difference).toContain(`does not take the recorded step "b", and asks for the step "c"`)
    const changed = await replayOn(file, async (run) => await run.step("a", () => 1) * await run.step("b", () => 2))
    expect(changed.difference).toBe("the saved run has the result 3, but the replay has the result 2")
  })

  it("can be that of an earlier round", async () => {
    const Word = event<string>("Word", { repeats: true })
    let answers = 0
    const Chat = workflow("Chat", {
      key: ({ id }: { id: string; said: Array<string> }) => id,
      async run(run, { id, said }): Promise<never> {
        const word = await run.wait(Word)
        if (word === "go") await run.wait(Go)
        const answer = await run.step("answer", () => `${word} ${++answers}`.repeat(word === "long" ? 20_000 : 1))
        return await run.continueWith({ id, said: [...said, answer.slice(0, 6)] })
      }
    })
    const { app, save } = await production({ workflows: [Chat] })
    await app.start(Chat, { id: "a", said: [] })
    for (const word of ["hi", "bye", "long", "go"]) await app.emit(Chat, "a", Word, word)
    await app.emit(Chat, "a", Go)
    const file = await save("Chat")
    const test = await open({ workflows: [Chat] })
    expect(await test.replay(file)).toEqual({ status: "suspended", waits: [{ kind: "event", name: "Word" }] })
    const result = { id: "a", said: ["hi 1", "bye 2"] }
    expect(await test.replay(file, { round: 2 })).toEqual({ status: "running", result, waits: [] })
    await expect(test.replay(file, { round: 3 })).rejects.toThrow("it was too long")
    expect(await test.replay(file, { round: 4 })).toMatchObject({ result: { said: { 3: "go 4" } }, waits: [] })
    await expect(test.replay(file, { round: 9 })).rejects.toThrow("has no round 9: give one of 5, 4, 3, 2, 1")
    expect((await test.load(file, { round: 2, from: "answer" })).payload).toEqual({ id: "a", said: ["hi 1", "bye 5"] })
  })

  it("ends if the body hangs outside of its steps", async () => {
    const file = await savedAfter("1 second", (run) => run.step("a", () => 1))
    const app = await open({ workflows: [flowOf(() => new Promise(() => {}))], patience: 20 })
    expect((await app.replay(file)).difference).toContain("does not come from the run")
  })

  it("is not spoiled by a breakpoint that outlasts the patience", async () => {
    let pauseMillis = 0
    const rest = () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMillis)
    const Flow = flowOf(async (run) => {
      const branch = async (name: string) => (rest(), await run.step(name, () => name) + rest())
      return await Promise.all([branch("a"), branch("b")])
    })
    const { app, save } = await production({ workflows: [Flow] })
    const result = await app.execute(Flow, { id: "a" })
    const test = await open({ workflows: [Flow], patience: 20 })
    pauseMillis = 300
    expect(await test.replay(await save())).toEqual({ status: "completed", result, waits: [] })
  })
})

describe("a loaded run", () => {
  it("goes on from a chosen step with the mocks of the test, also after its undoing", async () => {
    const done: Array<string> = []
    let ship = (): string => {
      throw new Failure("no truck")
    }
    const Flow = flowOf(async (run) => {
      run.label({ customer: "acme" })
      const paid = await run.step("pay", () => done.push("pay"), { undo: () => done.push("refund") })
      await run.step("pack", () => done.push("pack"))
      return [paid, await run.step("ship", ship)]
    })
    const { app, save } = await production({ workflows: [Flow] })
    await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("no truck")
    const file = await save()
    ship = () => "shipped"
    const test = await open({ workflows: [Flow], strict: true })
    await expect(test.load(file, { from: "shop" })).rejects.toThrow(
      `has no step "shop": give one of "pay", "pack", "ship"`
    )
    await expect(test.load(file, { form: "pack" } as never)).rejects.toThrow("from")
    expect(await test.load(file, { from: "pack" })).toMatchObject({ status: "completed", result: [1, "shipped"] })
    expect(done).toEqual(["pay", "pack", "refund", "pack"])
    expect((await test.workflows.list({ labels: { customer: "acme" } })).items).toHaveLength(1)
    await expect(test.load(file)).rejects.toThrow("already")
  })

  it("keeps its unread events in their order, and the rest of its sleep", async () => {
    const Word = event<string>("Word", { repeats: true })
    const Flow = flowOf(async (run) => {
      const first = await run.wait(Word)
      await run.sleep("rest", "1 hour")
      return [first, await run.wait(Word), await run.wait(Word), await run.wait(Word)]
    })
    const { app, save } = await production({ workflows: [Flow] })
    await app.start(Flow, { id: "a" })
    for (const word of ["a", "b", "c"]) await app.emit(Flow, "a", Word, word)
    await app.skip("10 minutes")
    const test = await open({ workflows: [Flow], now: "2030-01-01" })
    await test.load(await save())
    await test.emit(Flow, "a", Word, "d")
    await test.skip("49 minutes")
    expect((await test.workflows.show(Flow, "a")).status).toBe("suspended")
    await test.skip("2 minutes")
    expect((await test.workflows.show(Flow, "a")).result).toEqual(["a", "b", "c", "d"])
  })

  it("repeats a paused step with its idempotency key", async () => {
    const keys: Array<string> = []
    const options = { retry: { attempts: 1 }, limit: { key: "bank", concurrent: 1 } }
    const body: Body = (run) =>
      run.step("pay", ({ key }) => keys.push(key) > 1 || Promise.reject(new Error("no bank")), options)
    const file = await savedAfter("1 second", body)
    expect(await (await open({ workflows: [flowOf(body)] })).load(file)).toMatchObject({ status: "completed" })
    expect(keys).toEqual([keys[0], keys[0]])
  })
})

describe("with Effect", () => {
  const Order = Workflow.make("Order", {
    payload: { id: Schema.String },
    success: Schema.BigInt,
    error: Schema.String,
    idempotencyKey: ({ id }) => id
  })
  const Approved = DurableDeferred.make("Approved")
  const programOf = (done: Array<string>) =>
    Order.toLayer(Effect.fnUntraced(function*({ id }) {
      const work = (name: string) => Effect.sync(() => BigInt(done.push(name)))
      const pay = Activity.make({ name: "pay", success: Schema.BigInt, execute: work("pay") })
      const paid = yield* Order.withCompensation(pay, () => Workflows.step("refund", Effect.asVoid(work("refund"))))
      yield* DurableClock.sleep({ name: "rest", duration: "1 hour" })
      if (id === "waits") yield* Effect.race(DurableDeferred.await(Approved), Effect.sleep("1 day"))
      if (id === "fails") return yield* Effect.fail("no stock")
      return paid + (yield* Workflows.step("ship", work("ship"), { success: Schema.BigInt }))
    }))

  withEffect.effect.each([
    { id: "ends", outcome: { status: "completed", result: 3n, waits: [] }, again: "completed" },
    { id: "fails", outcome: { status: "failed", error: "no stock", waits: [] }, again: "failed" },
    {
      id: "waits",
      outcome: { status: "suspended", waits: expect.arrayContaining([{ kind: "event", name: "Approved" }]) },
      again: "suspended"
    }
  ])("a run that $id is replayed and loaded", ({ again, id, outcome }) =>
    Effect.gen(function*() {
      const file = yield* Effect.promise(async () => {
        const { app, save } = await production({ layer: programOf([]) })
        await app.start(Order, { id })
        await app.skip("2 hours")
        return await save("Order", id)
      })
      const done: Array<string> = []
      yield* Effect.gen(function*() {
        expect(yield* ActorsTest.replay(file)).toEqual(outcome)
        expect(done).toEqual([])
        yield* ActorsTest.load(file, { from: "pay" })
        yield* ActorsTest.skip("2 hours")
        expect([done[0], (yield* Workflows.show(Order, id)).status]).toEqual(["pay", again])
      }).pipe(Effect.provide(Layer.provideMerge(programOf(done), ActorsTest.layer())))
    }))
})

it("a run that goes on during its save is saved as it was at one revision", async () => {
  const Flow = flowOf(async (run) => [await run.wait(Go), await run.step("ship", () => 1)])
  const { app, store } = await production({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  const finish = Effect.promise(() => app.emit(Flow, "a", Go).then(() => app.skip(0)))
  const stream: typeof store.client.stream = (range) => Stream.unwrap(Effect.as(finish, store.client.stream(range)))
  const slow = { ...store, client: { ...store.client, stream } }
  const { rows, status, steps } = await Effect.runPromise(SavedRun.save(slow, { name: "Flow", id: "a" }))
  expect((await app.workflows.show(Flow, "a")).status).toBe("completed")
  expect([status, steps.length, rows.map(({ envelope }) => envelope.tag)]).toEqual(["suspended", 2, ["head", "run"]])
})

it("a wrong file is refused with its name and the remedy", async () => {
  const body: Body = (run) => run.step("a", () => 1)
  const good = await savedAfter("1 second", body)
  const text = readFileSync(good, "utf8")
  const changed = (fields: object) => write(JSON.stringify({ ...JSON.parse(text), ...fields }))
  const app = await open({ workflows: [flowOf(body)] })
  for (
    const [file, why] of [
      [`${folder}/missing.json`, /cannot be read: ENOENT/],
      [write(text.slice(0, -20)), /is damaged: it is no JSON .*Save the run again/],
      [write("null"), /is no saved run: make one with dkvctl workflows save/],
      [changed({ version: 3, steps: 5 }), /has version 3 .* up to version 2: upgrade dkv/],
      [changed({ rows: [] }), /is damaged: it lacks the start/],
      [changed({ steps: [{ kind: "step" }] }), /is damaged: .*steps.*name/]
    ] as const
  ) {
    await expect(app.replay(file)).rejects.toThrow(why)
    await expect(app.load(file)).rejects.toThrow(file)
  }
  expect((await app.replay(write(`\uFEFF${JSON.stringify(JSON.parse(text), null, 2)}`))).result).toBe(1)
  await app.deploy({})
  await expect(app.replay(good)).rejects.toThrow("has a run of the workflow Flow, which this test lacks")
})

it("a file of version 1 is replayed", async () => {
  const body: Body = async (run) => [await run.step("pay", () => 0), await run.wait(Go)]
  const app = await open({ workflows: [flowOf(body)] })
  expect(await app.replay(new URL("savedRun1.json", import.meta.url))).toEqual({
    status: "completed",
    result: [7, true],
    waits: []
  })
})

it("a file still works after the key of its run and of a child was replaced", async () => {
  const Mail = workflow("Mail", { key: ({ to }: { to: string }) => to, run: async () => "sent" })
  const Flow = flowOf(async (run) => [await run.execute(Mail, { to: run.key }), await run.wait(Go)])
  const workflows = [Flow, Mail]
  const { app, save } = await production({ workflows })
  await app.start(Flow, { id: "ann@example.org" })
  const file = write(readFileSync(await save("Flow", "ann@example.org"), "utf8").replaceAll("ann@", "user@"))
  const test = await open({ workflows })
  expect(await test.replay(file)).toMatchObject({ status: "suspended" })
  const { key } = await test.load(file)
  await test.emit(Flow, key!, Go)
  await test.skip(0)
  expect(await test.workflows.show(Flow, "user@example.org")).toMatchObject({ result: ["sent", true] })
})

it("a finished run replays the catch that has got its interrupt", async () => {
  const Flow = flowOf((run) => run.wait(Go).catch(() => run.step("refund", () => {})))
  const { app, save } = await production({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 minute")
  await app.workflows.repair(Flow, "a", { action: "interrupt", mode: "throw" })
  await app.skip("1 minute")
  const { difference, status } = await (await open({ workflows: [Flow] })).replay(await save())
  expect([status, difference]).toEqual(["failed", undefined])
})

it("a run of an older layout that has relied on a foreign promise pauses with its line, until that is gone", async () => {
  const { result: _, rows, steps: [pay], ...saved } = JSON.parse(
    readFileSync(new URL("savedRun1.json", import.meta.url), "utf8")
  )
  const start = rows.filter(({ key }: { key: string }) => key !== "Go")
  const file = write(JSON.stringify({ ...saved, status: "suspended", steps: [pay], rows: start }))
  const release = (isBroken: boolean) =>
    flowOf(async (run) => {
      const paid = await run.step("pay", () => 0)
      if (isBroken) await new Promise((resolve) => setTimeout(resolve, 1))
      return [paid, await run.wait(Go)]
    })
  const [Broken, Fixed] = [release(true), release(false)]
  const app = await open({ workflows: [Broken] })
  await app.load(file)
  await app.emit(Broken, "a", Go)
  await expect(app.execute(Broken, { id: "a" })).rejects.toThrow(/is paused: .*SavedRuns.test.ts:\d+: its body/)
  await app.deploy({ workflows: [Fixed] })
  await app.workflows.repair(Fixed, "a", { action: "resume" })
  expect(await app.execute(Fixed, { id: "a" })).toEqual([7, true])
})
