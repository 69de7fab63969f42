/** Payloads, results and events above 1 MiB. */
import { MessageRepairs, SavedRun } from "@dkv/runtime/internal/admin"
import { Effect, Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest"
import { z } from "zod"
import { actor, event, Failure, workflow } from "../../src/promise.ts"
import { ActorsTest } from "../../src/testing.ts"
import { flowOf, Go, keysOf, open, operatorOf } from "./Programs.ts"

beforeEach(() => {
  const spy = vi.spyOn(console, "log").mockImplementation(() => {})
  return () => spy.mockRestore()
})

const mebibyte = 1024 * 1024

/** Each letter gives another text of 1.5 MB. Its characters of three bytes lie across the ends of the parts. */
const textOf = (letter: string): string => `${letter}€`.repeat(375_000)
const sumOf = (text: string): string => `${text[0]}${text.length}${text.at(-1)}`

const Page = event<string>("Page", { repeats: true })
const Scan = event<string>("Scan")
const Echo = workflow("Echo", {
  payload: z.object({ id: z.string(), text: z.string() }),
  key: ({ id }) => id,
  run: async (run, { text }) => (await run.sleep("rest", "1 day"), text)
})

const start = async (program: Parameters<typeof open>[0]) => {
  const [keys, operator] = [keysOf(), operatorOf()]
  const app = await open({ ...program, layer: Layer.merge(keys.layer, operator.layer) })
  const headers = async (): Promise<Array<string>> => (await keys.keys("large/")).filter((key) => !/\/\d+$/.test(key))
  /** The sweep runs beside the program. */
  const untilValues = (count: number): Promise<void> =>
    vi.waitFor(async () => expect(await headers()).toHaveLength(count), { timeout: 30_000, interval: 100 })
  return { ...keys, ...operator, app, headers, untilValues }
}

it("a payload, the result of a step and that of a run may have 16 MiB", async () => {
  const text = "x".repeat(16 * mebibyte)
  let attempts = 0
  const Report = workflow("Report", {
    key: ({ id }: { id: string; text: string }) => id,
    async run(run, { text }) {
      const upper = await run.step("upper", () => (attempts++, text.toUpperCase()))
      await run.sleep("rest", "1 day")
      return upper
    }
  })
  const { app, headers } = await start({ workflows: [Report] })
  expect(await app.execute(Report, { id: "a", text }) === text.toUpperCase()).toBe(true)
  expect(attempts).toBe(1)
  // The run has returned the result of its step.
  expect(await headers()).toHaveLength(2)
}, 120_000)

it("above the limit, the message names the size", async () => {
  const text = "x".repeat(17 * mebibyte)
  const Flow = flowOf((run) => run.step("report", () => text))
  const { app, keys } = await start({ workflows: [Echo, Flow], strict: false })
  const refusal = /has 1782\d{4} bytes, and the limit is 16 MiB/
  await expect(app.start(Echo, { id: "a", text })).rejects.toThrow(refusal)
  for (const Event of [Page, Scan]) await expect(app.emit(Echo, "a", Event, text)).rejects.toThrow(refusal)
  await app.start(Flow, { id: "a" })
  await app.skip(0)
  expect(await app.workflows.show(Flow, "a")).toMatchObject({ status: "paused", error: expect.stringMatching(refusal) })
  expect(await keys("part/")).toEqual([])
}, 120_000)

describe.each([true, false])("with strict: %s", (strict) => {
  it("large and small events keep their order, also before the start", async () => {
    const Flow = flowOf(async (run) => {
      const texts = [await run.wait(Scan)]
      for (let at = 0; at < 4; at++) texts.push(await run.wait(Page))
      return texts.map(sumOf)
    })
    const { app } = await start({ workflows: [Flow], strict })
    const texts = [textOf("s"), textOf("a"), "b", textOf("c"), "d"]
    await app.emit(Flow, "a", Page, texts[1]!)
    await app.start(Flow, { id: "a" })
    await app.emit(Flow, "a", Scan, texts[0]!)
    for (const text of texts.slice(2)) await app.emit(Flow, "a", Page, text)
    expect(await app.execute(Flow, { id: "a" })).toEqual(texts.map(sumOf))
  })
})

it("a large event stops a step that works", async () => {
  const begun = Promise.withResolvers<void>()
  const Flow = flowOf(async (run) => {
    const scan = run.wait(Scan)
    const work = ({ signal }: { signal: AbortSignal }) =>
      new Promise((resolve) => (begun.resolve(), signal.addEventListener("abort", () => resolve(0))))
    await run.step("listen", work, { until: scan })
    return sumOf(await scan)
  })
  const { app } = await start({ workflows: [Flow], strict: false })
  await app.start(Flow, { id: "a" })
  await begun.promise
  await app.emit(Flow, "a", Scan, textOf("s"))
  expect(await app.execute(Flow, { id: "a" })).toBe(sumOf(textOf("s")))
})

it("a child, a handler and a start with an event pass them on", async () => {
  const Flow = flowOf(async (run) => {
    const [first, second] = [await run.wait(Page), await run.wait(Page)]
    return [first, second, await run.execute(Echo, { id: "child", text: textOf("c") })].map(sumOf)
  })
  const Desk = actor("Desk", {
    initial: 0,
    calls: {
      async send(self) {
        await self.emit(Flow, "a", Page, textOf("b"))
        await self.start(Echo, { id: "sent", text: textOf("e") })
      }
    }
  })
  const { app, keys } = await start({ actors: [Desk], workflows: [Flow, Echo] })
  await app.start(Flow, { id: "a" }, { event: Page, value: textOf("a") })
  await app.call(Desk, "one").send()
  expect(await app.execute(Flow, { id: "a" })).toEqual(["a", "b", "c"].map(textOf).map(sumOf))
  expect(sumOf(await app.execute(Echo, { id: "sent", text: textOf("e") }))).toBe(sumOf(textOf("e")))
  await vi.waitFor(async () => expect((await keys("large/")).filter((key) => /\/\d+$/.test(key))).toEqual([]))
})

it("an undo gets the large result of its step", async () => {
  const undone: Array<string> = []
  const Flow = flowOf(async (run) => {
    await run.step("write", () => textOf("a"), { undo: (text) => void undone.push(sumOf(text)) })
    await run.sleep("rest", "1 day")
    throw new Failure("no")
  })
  const { app } = await start({ workflows: [Flow] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow("no")
  expect(undone).toEqual([sumOf(textOf("a"))])
})

it("a start with another large payload is refused, and leaves nothing", async () => {
  const { app, untilValues } = await start({ workflows: [Echo] })
  await app.start(Echo, { id: "a", text: textOf("a") })
  await app.start(Echo, { id: "a", text: textOf("a") })
  await expect(app.start(Echo, { id: "a", text: textOf("b") })).rejects.toThrow("another payload")
  await untilValues(1)
  await app.start(Echo, { id: "a", text: textOf("b") }, { ifExists: "replace" })
  expect(sumOf(await app.execute(Echo, { id: "a", text: textOf("b") }))).toBe(sumOf(textOf("b")))
  await untilValues(2)
})

it("they go with a purge, and with retention", async () => {
  const { app, keys, untilValues } = await start({ workflows: [Echo] })
  await app.execute(Echo, { id: "a", text: textOf("a") })
  await app.workflows.repair(Echo, "a", { action: "purge" })
  expect(await keys("large/", "part/")).toEqual([])
  await app.execute(Echo, { id: "b", text: textOf("b") })
  await app.skip("60 days")
  await untilValues(0)
  expect(await keys("part/")).toEqual([])
})

it("a run that continues keeps only the values of its round", async () => {
  const Loop = workflow<{ round: number; text: string }, string>("Loop", {
    key: () => "one",
    async run(run, { round, text }): Promise<string> {
      const own = await run.step("write", () => textOf(String(round)))
      if (round < 3) return run.continueWith({ round: round + 1, text: own })
      await run.wait(Go)
      return sumOf(text) + sumOf(own)
    }
  })
  const { app, untilValues } = await start({ workflows: [Loop] })
  await app.start(Loop, { round: 0, text: "" })
  await app.skip(0)
  await untilValues(2)
  expect(JSON.stringify((await app.workflows.show(Loop, "one")).earlierRounds).length).toBeLessThan(20_000)
  await app.emit(Loop, "one", Go)
  expect(await app.execute(Loop, { round: 0, text: "" })).toBe(sumOf(textOf("2")) + sumOf(textOf("3")))
})

it("a restart keeps the earlier values, and frees the later ones", async () => {
  const letters = ["a", "b", "c"]
  const Flow = flowOf(async (run) =>
    sumOf(await run.step("first", () => textOf(letters.shift()!))) +
    sumOf(await run.step("second", () => textOf(letters.shift()!)))
  )
  const { app, untilValues } = await start({ workflows: [Flow] })
  await app.execute(Flow, { id: "a" })
  await app.workflows.repair(Flow, "a", { action: "restart", from: "second" })
  await app.skip(0)
  await untilValues(2)
  expect(await app.execute(Flow, { id: "a" })).toBe(sumOf(textOf("a")) + sumOf(textOf("c")))
})

it("an event that no run has taken keeps its value until an operator retries it", async () => {
  const Flow = flowOf(async (run) => sumOf(await run.wait(Page)))
  const Desk = actor("Desk", { initial: 0, calls: { send: (self) => self.emit(Flow, "a", Page, textOf("l")) } })
  const { app, failed, repair, untilValues } = await start({ actors: [Desk], workflows: [Flow] })
  await app.emit(Flow, "a", Page, textOf("a"))
  await app.execute(Flow, { id: "a" })
  await app.call(Desk, "one").send()
  await app.skip("60 days")
  await untilValues(1)
  await app.start(Flow, { id: "a" })
  const [{ message }] = await failed() as [{ message: string }] & Awaited<ReturnType<typeof failed>>
  await repair((store) => MessageRepairs.retry(store, message))
  expect(await app.execute(Flow, { id: "a" })).toBe(sumOf(textOf("l")))
})

it("list and show have only their sizes, unless show is asked", async () => {
  const { app } = await start({ workflows: [Echo] })
  const text = textOf("a")
  await app.execute(Echo, { id: "a", text })
  const sizes = { payload: { $large: { bytes: 1_500_020 } }, result: { $large: { bytes: 1_500_002 } } }
  expect((await app.workflows.list()).items).toMatchObject([sizes])
  expect(await app.workflows.show(Echo, "a")).toMatchObject({ ...sizes, largeBytes: 3_000_022 })
  const { largeBytes, payload, result } = await app.workflows.show(Echo, "a", { large: true })
  expect([largeBytes, result === text, (payload as { text: string }).text === text]).toEqual([undefined, true, true])
})

it("a saved run has them, and goes on in another store", async () => {
  const Report = workflow("Report", {
    key: ({ id }: { id: string; text: string }) => id,
    run: async (run, { text }) =>
      [
        text,
        await run.step("write", () => textOf("w")),
        await run.wait(Scan),
        await run.wait(Page),
        (await run.wait(Go), await run.wait(Page))
      ].map(sumOf)
  })
  const payload = { id: "a", text: textOf("p") }
  const { app, repair } = await start({ workflows: [Report] })
  await app.start(Report, payload)
  await app.emit(Report, "a", Scan, textOf("s"))
  for (const letter of ["a", "b"]) await app.emit(Report, "a", Page, textOf(letter))
  await app.skip(0)
  const folder = mkdtempSync(`${tmpdir()}/dkv-large-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = `${folder}/run.json`
  writeFileSync(file, JSON.stringify(await repair((store) => SavedRun.save(store, { name: "Report", id: "a" }))))
  await app.close()
  const other = await open({ workflows: [Report] })
  expect(await other.replay(file)).toEqual({ status: "suspended", waits: [{ kind: "event", name: "Go" }] })
  await other.load(file)
  await other.emit(Report, "a", Go)
  expect(await other.execute(Report, payload)).toEqual(["p", "w", "s", "a", "b"].map(textOf).map(sumOf))
})

it("a schema that generates more than a record holds blocks its run", async () => {
  const payload = z.object({ id: z.string(), rows: z.array(z.string().transform((row) => row + Math.random())) })
  const Import = workflow("Import", { payload, key: ({ id }) => id, run: async (_, { rows }) => rows.length })
  const { app } = await start({ workflows: [Import], strict: false })
  await app.start(Import, { id: "a", rows: [textOf("a")] })
  await app.skip(0)
  expect(await app.workflows.show(Import, "a")).toMatchObject({
    status: "blocked",
    error: expect.stringContaining("generates other values at each reading in rows")
  })
})

it("a request over HTTP may be large only if the program allows that", async () => {
  const { app } = await start({ workflows: [Echo], expose: [Echo] })
  const text = textOf("a")
  const post = (requestBytesMax?: number) => {
    const init = { method: "POST", body: JSON.stringify({ id: "a", text }) }
    return app.fetch(new Request("http://localhost/start/Echo", init), { authorize: "public", requestBytesMax })
  }
  expect([(await post()).status, (await post(2 * mebibyte)).ok]).toEqual([413, true])
  await expect(post(17 * mebibyte)).rejects.toThrow("requestBytesMax is")
  await app.skip("2 days")
  const response = await app.fetch(new Request("http://localhost/result/Echo/a"), { authorize: "public" })
  expect((await response.json() as { result: string }).result === text).toBe(true)
})

it("they work in Effect", async () => {
  const payload = { id: Schema.String, text: Schema.String }
  const Twice = Workflow.make("Twice", { payload, success: Schema.String, idempotencyKey: ({ id }) => id })
  const layer = Twice.toLayer(({ text }) =>
    Activity.make({ name: "twice", success: Schema.String, execute: Effect.succeed(text + text) })
  )
  const given = { id: "a", text: textOf("a") }
  const program = Effect.gen(function*() {
    const result = yield* Twice.execute(given)
    const polled = yield* Twice.poll(yield* Twice.executionId(given))
    return [result === given.text + given.text, JSON.stringify(polled).includes(result)]
  })
  expect(await Effect.runPromise(Effect.provide(program, Layer.provideMerge(layer, ActorsTest.layer())))).toEqual([
    true,
    true
  ])
})
