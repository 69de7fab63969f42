/** Each wait takes the next event, in order and once. */
import { describe, expect, it } from "vitest"
import { actor, event, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

const Message = event<string>("Message", { repeats: true })
const Other = event<string>("Other", { repeats: true })
const one = { id: "one" }

describe.each([["in the cache", undefined], ["in replays", 0]])("%s", (_, workflowCacheBytes) => {
  const start = async <A>(body: (run: WorkflowRun) => Promise<A>) => {
    const Flow = flowOf(body)
    const app = await open({ workflows: [Flow], workflowCacheBytes })
    await app.start(Flow, one)
    const emit = async (...texts: Array<string>) => {
      for (const text of texts) await app.emit(Flow, "one", text.startsWith("other") ? Other : Message, text)
    }
    return { app, emit, Flow, result: () => app.execute(Flow, one) }
  }

  const losers: Record<string, (run: WorkflowRun) => Promise<unknown>> = {
    "times out": (run) => run.wait(Message, { timeout: "1 minute" }),
    "loses a race": (run) => Promise.race([run.wait(Message), run.sleep("short", "1 minute")]),
    "loses against a function": (run) =>
      Promise.any([run.wait(Message), (async () => await run.sleep("short", "1 minute"))()]),
    "loses behind then": (run) =>
      Promise.race([run.wait(Message).then((text) => ({ text })), run.sleep("short", "1 minute")]),
    "outlasts the step that it would stop": (run) => run.step("quick", () => 1, { until: run.wait(Message) }),
    "is in a race that loses": (run) =>
      Promise.race([Promise.any([run.wait(Message), run.wait(Other)]), run.sleep("short", "1 minute")]),
    "is in a race that would stop a step": (run) =>
      run.step("quick", () => 1, { until: Promise.race([run.wait(Message), run.sleep("most", "1 day")]) }),
    "loses within Promise.all": (run) =>
      Promise.race([Promise.all([run.wait(Message), run.wait(Other)]), run.sleep("short", "1 minute")])
  }
  it.each(Object.keys(losers))("a wait that %s takes no event", async (name) => {
    const { app, emit, result } = await start(async (run) => {
      await losers[name]!(run)
      await run.sleep("long", "1 day")
      return await Promise.all([run.wait(Message), run.wait(Message)])
    })
    await app.skip("1 hour")
    await emit("a", "b")
    expect(await result()).toEqual(["a", "b"])
  })

  it("a race that has lost goes on when the body awaits it again", async () => {
    const { app, emit, result } = await start(async (run) => {
      const next = Promise.race([run.wait(Message), run.wait(Other)])
      await Promise.race([next, run.sleep("short", "1 minute")])
      await run.sleep("long", "1 day")
      return [await next, await next, await run.wait(Other)]
    })
    await app.skip("1 hour")
    await emit("a", "other")
    expect(await result()).toEqual(["a", "a", "other"])
  })

  it("a race of two waits takes one event at a time, in the order of their commits", async () => {
    const texts = ["other 1", "a", "b", "other 2", "c"]
    const { emit, result } = await start(async (run) => {
      const got = []
      while (got.length < texts.length) {
        await run.sleep("busy", "1 hour")
        got.push(await Promise.race([run.wait(Message), run.wait(Other)]))
      }
      return got
    })
    await emit(...texts)
    expect(await result()).toEqual(texts)
  })

  it("a wait that has lost can enter another race", async () => {
    const { app, emit, result } = await start(async (run) => {
      const next = run.wait(Message)
      while (await Promise.race([next, run.sleep("remind", "1 hour")]) === undefined) await run.step("mail", () => {})
      await run.sleep("replay", "1 hour")
      return [await next, await run.wait(Message)]
    })
    await app.skip("150 minutes")
    await emit("a", "b")
    expect(await result()).toEqual(["a", "b"])
  })

  it("a wait drops stale events, which do not extend its timeout", async () => {
    const { app, emit, result } = await start(async (run) => {
      const options = { timeout: "3 hours", drop: (text: string) => text === "stale" } as const
      return [await run.wait(Message, options), await run.wait(Message, options), await run.wait(Message)]
    })
    for (const texts of [["stale"], ["stale", "a", "b"]]) {
      await app.skip("2 hours")
      await emit(...texts)
    }
    expect(await result()).toEqual([undefined, "a", "b"])
  })

  it("a restart gives the taken events back, before the unread ones", async () => {
    const { app, emit, Flow, result } = await start(async (run) => {
      await run.sleep("first", "1 hour")
      return [await run.wait(Message), await run.wait(Message)]
    })
    await emit("a", "b", "c")
    await result()
    await app.workflows.repair(Flow, "one", { action: "restart" })
    expect(await result()).toEqual(["a", "b"])
    expect((await app.workflows.show(Flow, "one")).unread).toMatchObject({ count: 1, first: [{ value: "c" }] })
  })

  it("an operator's events arrive, also before the run has shown that they repeat", async () => {
    const { app, Flow, result } = await start(async (run) => {
      await run.sleep("first", "1 hour")
      return [await run.wait(Message), await run.wait(Message), await run.wait(Message)]
    })
    for (const value of ["a", "b", "c"]) {
      await app.workflows.repair(Flow, "one", { action: "signal", event: "Message", value })
      await app.skip("2 hours")
    }
    expect(await result()).toEqual(["a", "b", "c"])
  })
})

it("unread events and idempotency keys outlast continueWith, and those of one handler keep their order", async () => {
  const got: Array<string> = []
  const Chat = workflow("Chat", {
    key: ({ id }: { id: string }) => id,
    async run(run, payload): Promise<void> {
      const text = await run.wait(Message)
      await run.step("answer", () => void got.push(text))
      await run.continueWith(payload)
    }
  })
  const texts = Array.from({ length: 40 }, (_, at) => String(at))
  const Sender = actor("Sender", {
    initial: 0,
    calls: {
      all: (self) =>
        [...texts, "3"].forEach((text) => void self.emit(Chat, "one", Message, text, { idempotencyKey: text }))
    }
  })
  const app = await open({ workflows: [Chat], actors: [Sender] })
  await app.call(Sender, "one").all()
  await app.start(Chat, one)
  await app.emit(Chat, "one", Message, "last")
  await app.skip("1 minute")
  await app.emit(Chat, "one", Message, "again", { idempotencyKey: "7" })
  await app.skip("1 minute")
  expect(got).toEqual([...texts, "last"])
})

it("a sender is refused at the limit, and after the end of the run", async () => {
  const Flow = flowOf((run) => run.sleep("busy", "1 day"))
  const app = await open({ workflows: [Flow] })
  const emit = (length: number) => app.emit(Flow, "one", Message, "x".repeat(length))
  await app.start(Flow, one)
  for (let count = 0; count < 32; count++) await emit(40_000)
  await expect(emit(40_000)).rejects.toThrow("has 32 unread events")
  await expect(emit(17_000_000)).rejects.toThrow("store the data elsewhere")
  await emit(1)
  await app.execute(Flow, one)
  await expect(emit(1)).rejects.toThrow("that run has finished")
})

it("an idempotency key of a removed run drops no event of the next one", async () => {
  const Flow = flowOf((run) => run.wait(Message, { timeout: "1 hour" }))
  const app = await open({ workflows: [Flow] })
  for (const text of ["early", "second", "third"]) {
    if (text !== "early") await app.start(Flow, one)
    await app.emit(Flow, "one", Message, text, { idempotencyKey: "first message" })
    expect(await app.execute(Flow, one)).toBe(text)
    await app.workflows.repair(Flow, "one", { action: "purge" })
  }
})

it("a body waits for a receiver with too many unread events, and then sends the rest in order", async () => {
  const count = 40
  const Sink = workflow("Sink", {
    key: ({ id }: { id: string }) => id,
    async run(run) {
      await run.sleep("busy", "1 hour")
      const numbers: Array<number> = []
      while (numbers.length < count) numbers.push(parseInt(await run.wait(Message)))
      return numbers
    }
  })
  const Flow = flowOf(async (run) => {
    for (let at = 0; at < count; at++) await run.emit(Sink, "one", Message, String(at).padEnd(40_000))
  })
  const app = await open({ workflows: [Flow, Sink] })
  await app.start(Sink, one)
  await app.start(Flow, one)
  await app.skip("30 minutes")
  expect((await app.workflows.show(Flow, "one")).status).toBe("suspended")
  expect(await app.execute(Sink, one)).toEqual(Array.from({ length: count }, (_, at) => at))
  await app.execute(Flow, one)
})

it("an async drop pauses its run, and loses no event", async () => {
  const flowWith = (drop: (text: string) => boolean) => flowOf((run) => run.wait(Message, { drop }))
  const Flow = flowWith((async (text: string) => text === "stale") as never)
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, one)
  for (const text of ["stale", "fresh"]) await app.emit(Flow, "one", Message, text)
  await app.skip("1 minute")
  expect(await app.workflows.show(Flow, "one"))
    .toMatchObject({ status: "paused", error: expect.stringContaining("has returned a promise") })
  await app.deploy({ workflows: [flowWith((text) => text === "stale")] })
  await app.workflows.repair(Flow, "one", { action: "resume" })
  expect(await app.execute(Flow, one)).toBe("fresh")
})
