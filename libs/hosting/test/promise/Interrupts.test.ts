/** What an interrupt does with the `catch` and `finally` blocks of a body. */
import pLimit from "p-limit"
import { beforeEach, expect, it, vi } from "vitest"
import { event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { Go, open } from "./Programs.ts"

type Mode = "throw" | "undo" | undefined
type Code = (run: WorkflowRun, step: (name: string) => Promise<void>) => Promise<unknown>

let lines: Array<string>
beforeEach(() => {
  lines = []
  const spy = vi.spyOn(console, "log").mockImplementation((...all) => void lines.push(all.join(" ")))
  return () => spy.mockRestore()
})

/** It books, runs the code, and is interrupted. */
const interrupted = async (code: Code, onInterrupt?: Mode, mode?: Mode) => {
  const done: Array<string> = []
  const Flow = workflow("Flow", {
    key: () => "a",
    onInterrupt,
    async run(run) {
      await run.step("book", () => {}, { undo: () => void done.push("unbook") })
      await code(run, (name) => run.step(name, () => void done.push(name)))
    }
  })
  const app = await open({ workflows: [Flow] })
  const after = async (action: Parameters<typeof app.workflows.repair>[2]) => {
    await app.workflows.repair(Flow, "a", action)
    await app.skip("1 day")
    const { error, status } = await app.workflows.show(Flow, "a")
    return { done: done.join(" "), error: String(error), status }
  }
  await app.start(Flow, {})
  await app.skip("1 minute")
  return { ...await after({ action: "interrupt", mode }), after }
}

const saga: Code = async (run, step) => {
  try {
    await run.wait(Go)
  } catch (error) {
    await step("refund")
    await run.sleep("settle", "1 hour")
    await step("mail")
    throw error
  }
}

const refused = (): Promise<never> => Promise.reject(new Failure("no"))

it.each<[string, Code]>([
  ["a catch", saga],
  ["a finally", (run, step) => run.wait(Go).finally(() => step("release"))],
  ["a catch that sleeps first", (run, step) => run.wait(Go).catch(() => run.sleep("a", "1s").then(() => step("a")))],
  ["a catch that adds a compensation", (run, step) => run.wait(Go).catch(() => run.undo(() => step("a")))],
  ["a catch in a branch", (run, step) => Promise.all([saga(run, step), run.sleep("beside", "1 week")])],
  ["a catch with a bug", (run, step) => run.wait(Go).catch((error) => step(error.data.code))]
])("%s pauses the run before any undo, and names its line", async (_, code) => {
  const { done, error, status } = await interrupted(code)
  expect([status, done]).toEqual(["paused", ""])
  expect(error).toMatch(/Interrupts.test.ts:\d+: its body .* onInterrupt: "throw"/)
})

it.each(
  [
    ["throw", "refund mail unbook"],
    ["undo", "unbook"]
  ] as const
)("the workflow or an operator chooses %s", async (mode, done) => {
  const other = mode === "throw" ? "undo" : "throw"
  expect(await interrupted(saga, mode)).toMatchObject({ done, status: "failed" })
  expect(await interrupted(saga, other, mode)).toMatchObject({ done, status: "failed" })
  const { after } = await interrupted(saga)
  expect(await after({ action: "resume" })).toMatchObject({ done: "", status: "paused" })
  expect(await after({ action: "interrupt", mode })).toMatchObject({ done, status: "failed" })
})

it.each<[string, Code]>([
  [
    "a catch for Failures",
    (run, step) => run.wait(Go).catch((error) => error instanceof Failure ? step("fallback") : Promise.reject(error))
  ],
  ["a catch that wraps the error", (run) => run.wait(Go).catch((cause) => Promise.reject(new Error("no", { cause })))],
  ["a catch that returns", (run) => run.wait(Go).catch(() => "nothing")],
  ["a deadline that nothing awaits", (run) => (void run.sleep("end", "1 week").then(() => {}), run.wait(Go))],
  ["Promise.any", (run) => Promise.any([run.wait(Go), run.sleep("end", "1 week")])]
])("%s needs no choice, and gets no warning", async (_, code) => {
  expect(await interrupted(code)).toMatchObject({ done: "unbook", status: "failed" })
  expect(lines).toEqual([])
})

it.each([undefined, "throw"] as const)("the jobs in a queue do not begin, with the mode %s", async (mode) => {
  for (const join of ["all", "allSettled"] as const) {
    const code: Code = (run) => {
      const limit = pLimit(2)
      const ship = (name: string) =>
        run.step(name, () => Promise.reject(new Error("down")), { retry: { delay: "1 hour" }, interruptible: true })
      return Promise[join as "all"](["a", "b", "c", "d", "e"].map((name) => limit(() => ship(name))))
    }
    // A function that has not ended may await a cleanup in that queue.
    const expected = join === "all" ? { done: "unbook", status: "failed" } : { done: "", status: "paused" }
    expect(await interrupted(code, mode)).toMatchObject(expected)
    expect(lines.filter((line) => line.includes("has failed")).join()).not.toMatch(/"(undo: )?[cde]"/)
  }
})

it.each(
  [
    [undefined, "paused", ""],
    ["throw", "failed", "refund unbook"]
  ] as const
)("a cleanup in a queue is no job, with the mode %s", async (mode, status, done) => {
  const code: Code = (run, step) =>
    Promise.all([run.sleep("beside", "1 week"), run.wait(Go).catch(() => pLimit(1)(() => step("refund")))])
  expect(await interrupted(code, mode)).toMatchObject({ done, status })
})

it.each(
  [
    ["a step", undefined, "paused", "work"],
    ["a step", "throw", "failed", "work unlock log unwork"],
    ["a step", "undo", "failed", "work unwork"],
    ["a child", "throw", "failed", "work unlock log unwork"],
    ["a step after run.undo", "throw", "failed", "work unlock log back unwork"]
  ] as const
)("an interrupt during a step, whose finally has %s, with the mode %s", async (kind, onInterrupt, status, expected) => {
  const done: Array<string> = []
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const Unlock = workflow("Unlock", {
    key: () => "a",
    run: (run) => run.step("unlock", () => void done.push("unlock"))
  })
  const Flow = workflow("Flow", {
    key: () => "a",
    onInterrupt,
    async run(run) {
      try {
        await run.step("work", () => (done.push("work"), begun.resolve(), released.promise), {
          undo: () => void done.push("unwork")
        })
        if (kind === "a step after run.undo") run.undo(() => run.step("back", () => void done.push("back")))
      } finally {
        await (kind === "a child" ? run.execute(Unlock, {}) : run.step("unlock", () => void done.push("unlock")))
        await run.step("log", () => void done.push("log"))
      }
      await run.step("ship", () => void done.push("ship"))
    }
  })
  const app = await open({ workflows: [Flow, Unlock], patience: 100 })
  await app.start(Flow, {})
  await begun.promise
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 second")
  released.resolve()
  await app.skip("1 minute")
  expect([(await app.workflows.show(Flow, "a")).status, done.join(" ")]).toEqual([status, expected])
})

it("a loop that catches gets the result of a step that works at the interrupt, and pays nobody twice", async () => {
  const paid: Array<string> = []
  const [begun, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  const Flow = workflow("Flow", {
    key: () => "a",
    onInterrupt: "throw",
    async run(run) {
      for (const open = ["ann", "bob"]; open.length > 0;) {
        const pay = () => (paid.push(open[0]!), begun.resolve(), released.promise)
        await run.step("pay", pay).then(() => open.shift(), () => {})
      }
    }
  })
  const app = await open({ workflows: [Flow], patience: 100 })
  await app.start(Flow, {})
  await begun.promise
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 second")
  released.resolve()
  await app.skip("1 minute")
  expect(paid).toEqual(["ann", "bob"])
})

it("an operator ends a catch that goes on for ever", async () => {
  const code: Code = async (run, step) => {
    for (;;) await run.sleep("month", "18 hours").then(() => step("bill"), () => {})
  }
  const { after, done } = await interrupted(code, "throw")
  expect(done).toBe("bill")
  expect(await after({ action: "interrupt", mode: "undo" })).toMatchObject({ done: "bill unbook", status: "failed" })
})

it("a step in its backoff may have taken effect, so the undos wait for a resume", async () => {
  const { after, done, error } = await interrupted((run) =>
    run.step("payout", () => Promise.reject(new Error("no answer")))
  )
  expect([done, error]).toEqual(["", expect.stringContaining(`the step "payout" has no result`)])
  expect(await after({ action: "resume" })).toMatchObject({ done: "unbook", status: "failed" })
})

it("a body that goes on after its interrupt is still undone, with its later steps", async () => {
  const code: Code = async (run, step) => {
    await run.wait(Go).catch(() => {})
    await run.step("hotel", () => {}, { undo: () => void lines.push("no hotel") })
    run.undo(() => step("no car"))
  }
  expect(await interrupted(code, "throw")).toMatchObject({ done: "no car unbook", status: "failed" })
  expect(lines).toEqual(["no hotel"])
})

it.each<[string, Code]>([
  ["alone", (run) => run.wait(Go).catch(() => run.step("refund", refused))],
  [
    "before a finally",
    (run) => run.wait(Go).catch(() => run.step("refund", refused)).finally(() => run.step("log", () => {}))
  ],
  [
    "in a branch",
    (run) => Promise.all([run.sleep("beside", "1 week"), run.wait(Go).catch(() => run.step("refund", refused))])
  ]
])("a cleanup that fails %s pauses the run until a resume", async (_, code) => {
  const { after, done, error } = await interrupted(code, "throw")
  expect([done, error]).toEqual(["", expect.stringContaining("the cleanup after its interrupt has failed")])
  expect(await after({ action: "resume" })).toMatchObject({ done: "unbook", status: "failed" })
})

it("a run whose catch has taken a step restarts only from its beginning", async () => {
  const Flow = workflow("Flow", {
    key: () => "a",
    onInterrupt: "throw",
    async run(run) {
      await run.step("charge", () => {})
      await run.step("pack", () => {})
      await saga(run, (name) => run.step(name, () => {}))
    }
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, {})
  await app.skip("1 minute")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 day")
  await expect(app.workflows.repair(Flow, "a", { action: "restart", from: "pack" })).rejects.toThrow("has undone")
})

it.each([
  ["has lost a race in", false, "book cancel"],
  ["is awaited again by", true, "book"]
])("an interrupt and a child that %s another run", async (_, awaitsAgain, expected) => {
  const done: Array<string> = []
  const key = () => "a"
  const Hotel = workflow("Hotel", {
    key,
    async run(run) {
      await run.step("book", () => void done.push("book"), { undo: () => void done.push("cancel") })
      await run.sleep("confirm", "1 day")
    }
  })
  const Trip = workflow("Trip", { key, run: (run) => run.execute(Hotel, {}) })
  const Digest = workflow("Digest", {
    key,
    async run(run) {
      const hotel = run.execute(Hotel, {})
      await Promise.race([hotel, run.sleep("patience", "1 minute")])
      await run.sleep("soon", "1 minute")
      await (awaitsAgain ? hotel : run.sleep("later", "3 days"))
    }
  })
  const app = await open({ workflows: [Hotel, Trip, Digest] })
  for (const flow of [Trip, Digest]) await app.start(flow, {}).then(() => app.skip("10 minutes"))
  await app.workflows.repair(Trip, "a", { action: "interrupt" })
  await app.skip("2 days")
  expect(done.join(" ")).toBe(expected)
})

it("a replacement gets the events with which the replaced runs have begun", async () => {
  const Message = event<string>("Message", { repeats: true })
  const answered: Array<string> = []
  const Session = workflow("Session", {
    key: ({ id }: { id: string; model: number }) => id,
    async run(run, { model }) {
      await run.sleep("warm up", "1 hour")
      for (let text; (text = await run.wait(Message, { timeout: "1 hour" }));) {
        await run.step("answer", () => void answered.push(`${model} ${text}`))
      }
    }
  })
  const app = await open({ workflows: [Session] })
  await app.start(Session, { id: "a", model: 1 }, { event: Message, value: "hello" })
  await app.skip("1 minute")
  await app.start(Session, { id: "a", model: 2 }, { ifExists: "replace", event: Message, value: "again" })
  await app.skip("1 minute")
  await app.start(Session, { id: "a", model: 3 }, { ifExists: "replace" })
  await app.skip("1 day")
  expect([answered, lines]).toEqual([["3 hello", "3 again"], []])
})
