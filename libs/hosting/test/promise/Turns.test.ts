/** What a body reads of its process is the same in each replay. What cannot be so pauses its run. */
import { AsyncLocalStorage } from "node:async_hooks"
import { randomBytes, randomInt, randomUUID } from "node:crypto"
import { readFileSync } from "node:fs"
import { stat } from "node:fs/promises"
import pLimit from "p-limit"
import { setTimeout as delay } from "node:timers/promises"
import { beforeEach, expect, it, onTestFinished, vi } from "vitest"
import { z } from "zod"
import { actor, event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

type Code = (run: WorkflowRun) => Promise<unknown>

const source = readFileSync(import.meta.filename, "utf8").split("\n")
const lineOf = (error: unknown): string => source[Number(/Turns\.test\.ts:(\d+)/.exec(String(error))?.[1]) - 1] ?? ""

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

it("the clock and chance are the same in each replay, and differ between turns and runs", async () => {
  const passes: Record<string, Array<Array<unknown>>> = { a: [], b: [] }
  const read = () => [Date.now(), new Date().toISOString(), Math.random(), randomUUID(), crypto.randomUUID()]
  const Flow = flowOf(async (run) => {
    const first = read()
    await run.sleep("night", "8 hours")
    const second = read()
    await run.sleep("day", "16 hours")
    passes[run.key]!.push([...first, ...second])
  })
  const app = await open({ workflows: [Flow] })
  for (const id of ["a", "b"]) await app.execute(Flow, { id })
  for (const [first, ...replays] of Object.values(passes)) expect(replays).toEqual([first])
  expect(new Set([...passes.a![0]!, ...passes.b![0]!]).size).toBe(20)
  expect(passes.a![0]![3]).toMatch(/^[\da-f]{8}-[\da-f]{4}-4[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/)
})

it("a step and other code keep real chance", async () => {
  const drawn = new Set<string>()
  const draw = ({ attempt }: { attempt: number }) => {
    drawn.add(randomUUID()).add(randomBytes(8).toString("hex"))
    if (attempt < 3) throw new Error("down")
  }
  const Flow = flowOf((run) => run.step("draw", draw))
  await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })
  expect(drawn.size).toBe(6)
  expect(new Date(5)).toBeInstanceOf(Date)
  expect(new (class extends Date {})(5).getTime()).toBe(5)
})

it("a deploy that adds a draw blocks a run, because its later values would shift", async () => {
  const release = (draws: number) => flowOf((run) => (Array.from({ length: draws }, Math.random), run.wait(Go)))
  const app = await open({ workflows: [release(1)] })
  await app.start(release(1), { id: "a" })
  await app.skip("1 minute")
  await app.deploy({ workflows: [release(2)] })
  await app.emit(release(2), "a", Go)
  await expect(app.execute(release(2), { id: "a" })).rejects.toThrow(/is blocked: its code draws 2 random values/)
})

it.each<[string, Code]>([
  ["await stat", async () => {
    await stat(".")
  }],
  ["setTimeout", async () => {
    await new Promise((done) => setTimeout(done, 1))
  }],
  ["await delay", async (run) => {
    const answer = run.wait(Go)
    await delay(1)
    await Promise.race([answer, run.step("pay", () => {})])
  }],
  ["subtle", async () => {
    await crypto.subtle.digest("SHA-256", new Uint8Array())
  }],
  ["randomBytes", async () => {
    randomBytes(4)
  }],
  ["randomInt", async () => {
    randomInt(4)
  }],
  ["getRandomValues", async () => {
    crypto.getRandomValues(new Uint8Array(4))
  }],
  ["while", async () => {
    const end = Date.now() + 1
    while (Date.now() < end);
  }]
])("%s pauses a run at its line, before any further step, and a resume continues after the fix", async (part, code) => {
  const [book, pay] = [vi.fn(), vi.fn()]
  const release = (middle: Code) =>
    flowOf(async (run) => (await run.step("book", () => book()), await middle(run), run.step("pay", () => pay())))
  const app = await open({ workflows: [release(code)], now: 0 })
  const error = await app.execute(release(code), { id: "a" }).catch(String)
  expect(error).toContain("is paused")
  expect(lineOf(error)).toContain(part)
  expect(pay).not.toHaveBeenCalled()

  const Fixed = release(
    part === "await delay" ? (run) => Promise.race([run.wait(Go), run.sleep("pause", 1)]) : async () => {}
  )
  await app.deploy({ workflows: [Fixed] })
  await app.workflows.repair(Fixed, "a", { action: "resume" })
  await app.execute(Fixed, { id: "a" })
  expect([book, pay].map(({ mock }) => mock.calls.length)).toEqual([1, 1])
})

it("a sort may read the clock more than a million times", async () => {
  const Flow = flowOf(async () => {
    const age = (sent: number): number => Date.now() - sent
    return Array.from({ length: 40_000 }, (_, id) => id * 7919 % 40_000).sort((one, other) => age(other) - age(one))[0]
  })
  expect(await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).toBe(0)
})

it("a step that only forEach awaits pauses its run", async () => {
  const mail = vi.fn()
  const Flow = flowOf(async (run) => ["ann", "bob"].forEach(async () => await run.step("mail", () => mail())))
  await expect((await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).rejects.toThrow(/is paused: .*forEach/)
  expect(mail).not.toHaveBeenCalled()
})

it("an event that an async function has swallowed after its race is kept for the fixed code", async () => {
  const Note = event<string>("Note", { repeats: true })
  const release = (wrap: (wait: Promise<string>) => Promise<string>) =>
    flowOf(async (run) => {
      await Promise.race([wrap(run.wait(Note)), run.sleep("first", "1 hour")])
      await run.sleep("second", "2 hours")
      return await run.wait(Note)
    })
  const [Broken, Fixed] = [release(async (wait) => await wait), release((wait) => wait)]
  const app = await open({ workflows: [Broken] })
  await app.start(Broken, { id: "a" })
  await app.skip("2 hours")
  await app.emit(Broken, "a", Note, "hello")
  const error = await app.execute(Broken, { id: "a" }).catch(String)
  expect([error, lineOf(error)]).toEqual([
    expect.stringContaining("is paused"),
    expect.stringContaining("Promise.race")
  ])
  await app.deploy({ workflows: [Fixed] })
  await app.workflows.repair(Fixed, "a", { action: "resume" })
  expect(await app.execute(Fixed, { id: "a" })).toBe("hello")
})

it("each attempt has the context of its call, and no run or handler has that of its caller", async () => {
  const tenant = new AsyncLocalStorage<string>()
  const seen: Array<string> = []
  const note = (place: string) => void seen.push(`${place} ${tenant.getStore()}`)
  const Log = actor("Log", { initial: 0, calls: { note: () => note("handler") } })
  const Flow = flowOf(async (run) => {
    if (tenant.getStore() !== undefined) note("body")
    await tenant.run(run.key, async () => {
      await run.step("pay", ({ attempt }) => (note(run.key), attempt > 1 || Promise.reject(new Error("down"))))
      await run.call(Log, "one").note()
    })
  })
  const app = await tenant.run("server", () => open({ actors: [Log], workflows: [Flow] }))
  await Promise.all(["a", "b"].map((id) => tenant.run("caller", () => app.execute(Flow, { id }))))
  expect(seen.sort()).toEqual(["a a", "a a", "b b", "b b", "handler undefined", "handler undefined"])
})

it("a payload is parsed once at the caller, and once in each pass", async () => {
  let [parses, passes] = [0, 0]
  const Order = workflow("Order", {
    payload: z.object({ id: z.string() }).refine(() => ++parses),
    key: ({ id }) => id,
    run: (run) => (passes++, run.sleep("night", "8 hours"))
  })
  await (await open({ workflows: [Order] })).execute(Order, { id: "a" })
  expect([passes, parses]).toEqual([3, 4])
})

it("a name works up to its limit, and a longer one pauses its run with the reason", async () => {
  const Flow = flowOf((run) => run.step("x".repeat(Number(run.key)), () => "done"))
  const app = await open({ workflows: [Flow] })
  expect(await app.execute(Flow, { id: "4096" })).toBe("done")
  await expect(app.execute(Flow, { id: "4097" })).rejects.toThrow(/is paused: .*4096/)
})

it("code that a body wakes keeps real chance", async () => {
  const [woken, drawn] = [Promise.withResolvers<void>(), [] as Array<string>]
  const Flow = flowOf(async (run) => {
    woken.resolve()
    await run.sleep("day", "1 day")
  })
  void woken.promise.then(() => drawn.push(randomUUID(), randomBytes(4).toString("hex")))
  await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })
  expect(drawn).toHaveLength(2)
})

it("Date is the original class again after the turns, and a copy of Math.random is seeded", async () => {
  const [Original, { random }] = [Date, Math]
  const drawn = new Set<number>()
  const Flow = flowOf(async (run) => {
    drawn.add(random())
    await run.sleep("day", "1 day")
  })
  const app = await open({ workflows: [Flow] })
  await app.execute(Flow, { id: "a" })
  await app.close()
  expect([Date, new Date().constructor, drawn.size]).toEqual([Original, Original, 1])
})

it("a new guard that lets another branch go first blocks its run, and no item is charged twice", async () => {
  const charged: Array<string> = []
  const versionOf = (isNew: boolean) =>
    flowOf((run) =>
      Promise.all(["tv", "pen"].map(async (item) => {
        if (isNew && item === "tv" && await run.since("check")) await run.step("check", () => {})
        await run.step("charge", () => {
          if (item === "tv" && !isNew) throw new Error("down")
          charged.push(item)
        })
      }))
    )
  const app = await open({ workflows: [versionOf(false)] })
  await app.start(versionOf(false), { id: "a" })
  await app.skip("1 minute")
  await app.deploy({ workflows: [versionOf(true)] })
  await expect(app.execute(versionOf(true), { id: "a" })).rejects.toThrow(
    `its new guard "check" may have changed the order`
  )
  expect(charged).toEqual(["pen"])
})

it("a run that has gone on after a pause is guarded against deploys again", async () => {
  const versionOf = (version: number) =>
    flowOf(async (run) => {
      await Promise.all([run.step("charge", () => {}), version === 3 && run.step("added", () => {})])
      await run.step("ship", () => {})
      if (version === 1) randomBytes(4)
      await run.wait(Go)
    })
  const app = await open({ workflows: [versionOf(1)] })
  await expect(app.execute(versionOf(1), { id: "a" })).rejects.toThrow("is paused")
  await app.deploy({ workflows: [versionOf(2)] })
  await app.workflows.repair(versionOf(2), "a", { action: "resume" })
  await app.skip("1 day")
  await app.deploy({ workflows: [versionOf(3)] })
  await app.emit(versionOf(3), "a", Go)
  await expect(app.execute(versionOf(3), { id: "a" })).rejects.toThrow("at a point that this run has passed")
})

it("a skip is refused if it would change a random value", async () => {
  const versionOf = (hasMail: boolean) =>
    flowOf(async (run) => {
      if (hasMail) await run.step("mail", () => {})
      const id = randomUUID()
      await run.wait(Go)
      return id
    })
  const app = await open({ workflows: [versionOf(true)], strict: false })
  await app.start(versionOf(true), { id: "a" })
  await app.skip("1 day")
  await app.deploy({ workflows: [versionOf(false)] })
  await app.emit(versionOf(false), "a", Go)
  await expect(app.execute(versionOf(false), { id: "a" })).rejects.toThrow("is blocked")
  await expect(app.workflows.repair(versionOf(false), "a", { action: "skip", step: "mail" })).rejects.toThrow(
    "a skip would change them"
  )
})

it.each<[string, Code]>([
  ["alone", (run) => run.wait(Go)],
  ["in Promise.all", (run) => Promise.all([run.wait(Go), run.wait(Go)])],
  ["in an async function", async (run) => await run.wait(Go)]
])("an event before a deadline wins a later race, with its wait %s", async (_, waitFor) => {
  const Flow = flowOf(async (run) => {
    const deadline = run.sleep("deadline", "1 hour")
    await run.sleep("work", "2 hours")
    return await Promise.race([waitFor(run), deadline]) !== undefined
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.emit(Flow, "a", Go)
  expect(await app.execute(Flow, { id: "a" })).toBe(true)
})

it("a forgotten branch pauses its run also beside an async function that has lost", async () => {
  const Flow = flowOf(async (run) => {
    await Promise.race([(async () => await run.sleep("slow", "1 day"))(), run.step("fast", () => {})])
    await run.step("list", () => {})
    void (async () => await run.step("mail", () => {}))()
  })
  await expect((await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).rejects.toThrow(/is paused: .*"mail"/)
})

it.each([1, 2])("the losers in a queue of %i pause nothing", async (places) => {
  const Flow = flowOf(async (run) => {
    const limit = pLimit(places)
    return await Promise.any(["a", "b", "c", "d"].map((name) => limit(async () => await run.step(name, () => name))))
  })
  expect(await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).toBe("a")
})

it.each([false, true])("a branch has thrown, and the body awaits it later: %s", async (isAwaited) => {
  // The listener of Vitest would report the rejection too.
  const listeners = process.listeners("unhandledRejection").filter((one) => one.name !== "listener")
  for (const one of listeners) process.off("unhandledRejection", one)
  onTestFinished(() => listeners.forEach((one) => process.on("unhandledRejection", one)))
  const Flow = flowOf(async (run) => {
    const check = async (): Promise<never> => Promise.reject(new Failure(await run.step("stock", () => "sold out")))
    const checked = check()
    await run.sleep("pack", "1 hour")
    return isAwaited ? await checked.catch(() => "kept") : "shipped"
  })
  const result = await (await open({ workflows: [Flow], strict: false })).execute(Flow, { id: "a" }).catch(String)
  expect(result).toMatch(isAwaited ? /^kept$/ : /is paused: .*Turns.test.ts:\d+: .* has thrown "sold out"/)
})
