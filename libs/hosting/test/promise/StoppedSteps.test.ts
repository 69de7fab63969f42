/** A body stops a step, and an interrupt aborts one. */
import { once } from "node:events"
import { expect, it, vi } from "vitest"
import { Failure } from "../../src/promise.ts"
import { flowOf, Go, open } from "./Programs.ts"

const one = { id: "one" }

const works: Array<[string, (signal: AbortSignal) => Promise<unknown>, unknown]> = [
  ["returns a part", (signal) => once(signal, "abort").then(() => "part"), "part"],
  ["throws", (signal) => once(signal, "abort").then(() => signal.throwIfAborted()), undefined],
  ["ignores its signal", () => new Promise(() => {}), undefined]
]

it.each(works)(
  "a stopped step that %s has one attempt, and the same outcome in a replay",
  async (_, work, expected) => {
    const begun = Promise.withResolvers<void>()
    const seen: Array<unknown> = []
    const Flow = flowOf(async (run) => {
      seen.push(
        await run.step("answer", ({ attempt, signal }) => (begun.resolve(), seen.push(attempt), work(signal)), {
          until: run.wait(Go)
        })
      )
      await run.sleep("replay", "1 hour")
    })
    const app = await open({ workflows: [Flow], workflowCacheBytes: 0, patience: 100 })
    await app.start(Flow, one)
    await begun.promise
    await app.emit(Flow, "one", Go)
    await app.execute(Flow, one)
    expect(seen).toEqual([1, expected, expected, expected])
  }
)

it.each(works)(
  "an interrupt aborts an interruptible step that %s, undoes what has a result, and pauses for what has none",
  async (_, work, expected) => {
    const begun = Promise.withResolvers<void>()
    const undone: Array<unknown> = []
    const undo = (result: unknown) => void undone.push(result)
    const Flow = flowOf(async (run) => {
      await run.step("pay", () => "paid", { undo, interruptible: true })
      await run.step("answer", ({ signal }) => (begun.resolve(), work(signal)), { undo, interruptible: true })
    })
    const app = await open({ workflows: [Flow], patience: 100 })
    const startedAt = app.now()
    await app.start(Flow, one)
    await begun.promise
    await app.workflows.repair(Flow, "one", { action: "interrupt" })
    if (!expected) {
      await expect(app.execute(Flow, one)).rejects.toThrow(/is paused: the step "answer" has no result/)
      expect(undone).toEqual([])
      await app.workflows.repair(Flow, "one", { action: "resume" })
    }
    await expect(app.execute(Flow, one)).rejects.toThrow("interrupted")
    expect(undone).toEqual([expected, "paid"].filter(Boolean))
    expect(app.now() - startedAt).toBeLessThan(10_000)
  }
)

it("a step that waits for its next attempt is stopped at once, and is not undone", async () => {
  const seen: Array<unknown> = []
  const Flow = flowOf(async (run) => {
    const options = {
      retry: { delay: "1 hour" },
      undo: () => seen.push("undo"),
      until: run.sleep("most", "1 minute")
    } as const
    throw new Error(String(await run.step("try", ({ attempt }) => Promise.reject(seen.push(attempt)), options)))
  })
  const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
  await expect(app.execute(Flow, one)).rejects.toThrow("undefined")
  expect(seen).toEqual([1])
})

it("seed 43280: a step that fails at its abort does not block a run that has failed beside it", async () => {
  const undone: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("charge", () => {}, { undo: () => void undone.push("charge") })
    const begun = Promise.withResolvers<void>()
    await Promise.all([
      run.step("check", () => begun.promise.then(() => Promise.reject(new Failure("declined")))),
      run.step("book", async ({ signal }) => {
        begun.resolve()
        await once(signal, "abort")
        throw new Failure("cancelled")
      }, { interruptible: true, undo: () => void undone.push("book") })
    ])
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, one)
  await app.skip("1 minute")
  expect(undone).toEqual(["charge"])
  await expect(app.execute(Flow, one)).rejects.toThrow("declined")
})

it("an interrupt aborts a step with until, also if interruptible is given as undefined", async () => {
  const begun = Promise.withResolvers<AbortSignal>()
  const Flow = flowOf((run) =>
    run.step("answer", async ({ signal }) => (begun.resolve(signal), void await once(signal, "abort")), {
      until: run.wait(Go),
      interruptible: undefined
    })
  )
  const app = await open({ workflows: [Flow], patience: 100 })
  await app.start(Flow, one)
  const signal = await begun.promise
  await app.workflows.repair(Flow, "one", { action: "interrupt" })
  await app.skip("1 minute")
  expect(signal.aborted).toBe(true)
})

it("a strict test can send the event that stops a working step", async () => {
  using log = vi.spyOn(console, "log")
  const begun = Promise.withResolvers<void>()
  const Flow = flowOf((run) =>
    run.step("answer", ({ signal }) => {
      begun.resolve()
      return new Promise<string>((resolve) => signal.addEventListener("abort", () => resolve("stopped")))
    }, { until: run.wait(Go) })
  )
  const app = await open({ workflows: [Flow], strict: true })
  await app.start(Flow, { id: "one" })
  await begun.promise
  await app.emit(Flow, "one", Go)
  expect(await app.execute(Flow, { id: "one" })).toBe("stopped")
  expect(log).not.toHaveBeenCalled()
})
