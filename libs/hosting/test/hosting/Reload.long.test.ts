/** A program that is loaded again calls `serve` again. */
// @effect-diagnostics asyncFunction:off
import * as FreePorts from "@dkv/testing/FreePorts"
import { afterAll, beforeAll, expect, it, vi } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Singleton } from "effect/cluster"
import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { actor, type Application, event, schedule, type Scheduled, serve, workflow } from "../../src/promise.ts"

vi.setConfig({ hookTimeout: 300_000, testTimeout: 300_000 })

const dataDirectory = mkdtempSync(`${tmpdir()}/dkv-reload-`)
const [port] = await Effect.runPromise(FreePorts.take(1))
const endpoints = `localhost:${port}`
const Go = event("Go")
const Stop = event("Stop", { repeats: true })

const load = (version: string, work: (signal: AbortSignal) => Promise<void> = async () => {}) => {
  const Counter = actor("Counter", { initial: 0, calls: { add: (self) => ++self.state, version: () => version } })
  const Flow = workflow("Flow", {
    key: ({ id }: { id: string }) => id,
    async run(run) {
      const first = await run.step("first", ({ signal }) => work(signal).then(() => version), { until: run.wait(Stop) })
      await run.wait(Go)
      return [first, await run.step("second", () => version)]
    }
  })
  const expose = [{ actor: Counter, calls: ["add"], state: true }]
  return { Counter, Flow, options: { actors: [Counter], workflows: [Flow], expose, dataDirectory, port } }
}

const { Counter, Flow, options } = load("first")
let app: Application
const version = (): Promise<string> => app.call(Counter, "a").version()

beforeAll(async () => {
  const both = await Promise.all([serve(options), serve(load("copy").options)])
  expect(both[0]).toBe(both[1])
  app = both[0]
})

afterAll(async () => {
  await app.close()
  rmSync(dataDirectory, { recursive: true })
})

it("a working step ends with its old code, and its run goes on with the new", async () => {
  const begun = Promise.withResolvers<AbortSignal>()
  const ended = Promise.withResolvers<void>()
  await serve(load("old", (signal) => (begun.resolve(signal), ended.promise)).options)
  const result = app.execute(Flow, { id: "working" })
  const signal = await begun.promise
  await serve(load("new").options)
  expect(signal.aborted).toBe(false)
  await app.emit(Flow, "working", Go)
  ended.resolve()
  expect(await result).toEqual(["old", "new"])
})

it("a reload changes and removes a schedule, and a repeated old call does not bring it back", async () => {
  const withSchedule = (cron: string) => {
    const Report = workflow("Report", { key: ({ key }: Scheduled) => key, run: async () => {} })
    return {
      ...load(cron).options,
      workflows: [Flow, Report],
      schedules: [schedule("report", { workflow: Report, cron })]
    }
  }
  const stored = expect.poll(async () => (await app.schedules.list()).items.map(({ cron }) => cron), {
    timeout: 30_000
  })
  const old = withSchedule("0 0 1 1 *")
  await serve(old)
  await stored.toEqual(["0 0 1 1 *"])
  await serve(withSchedule("0 0 2 1 *"))
  await serve(old)
  await stored.toEqual(["0 0 2 1 *"])
  await serve(load("none").options)
  await stored.toEqual([])
})

it("a step of the old code can still be stopped", async () => {
  const begun = Promise.withResolvers<AbortSignal>()
  const ended = Promise.withResolvers<void>()
  await serve(load("old", (signal) => (begun.resolve(signal), ended.promise)).options)
  await app.start(Flow, { id: "stopped" })
  const signal = await begun.promise
  await serve(load("new").options)
  await app.emit(Flow, "stopped", Stop)
  await expect.poll(() => signal.aborted, { timeout: 30_000 }).toBe(true).finally(ended.resolve)
})

it("calls and open streams go on during reloads", async () => {
  const changes = app.changes(Counter, "busy")[Symbol.asyncIterator]()
  await changes.next()
  const reloads = { areOver: false }
  let count = 0
  const repeat = async (post: () => Promise<Response>): Promise<void> => {
    for (; !reloads.areOver; count++) expect(await (await post()).json()).toEqual(expect.any(Number))
  }
  await Promise.all([
    repeat(() =>
      app.fetch(new Request("http://localhost/call/Counter/busy/add", { method: "POST" }), { authorize: "public" })
    ),
    repeat(async () => Response.json(await app.call(Counter, "busy").add())),
    Promise.all(Array.from({ length: 20 }, (_, at) => serve(load(`v${at}`).options))).then(() => reloads.areOver = true)
  ])
  expect([await version(), await app.state(Counter, "busy")]).toEqual(["v19", count])
  expect((await changes.next()).value).toBeGreaterThan(0)
  await changes.return!()
})

it("a wrong program and a stale copy leave the code as it is", async () => {
  await serve(load("good").options)
  const bad = load("bad").options
  await expect(serve({ ...bad, expose: [...bad.expose, ...bad.expose] })).rejects.toThrow("expose is wrong")
  await expect(serve({ ...bad, layer: Layer.effectDiscard(Effect.die(new Error("no"))) })).rejects.toThrow("no")
  await expect(serve({ ...bad, layer: Singleton.make("one", Effect.void) })).rejects.toThrow("restart the process")
  await expect(serve({ ...bad, prefix: "other/" })).rejects.toThrow("cannot change prefix")
  await serve({ ...options })
  expect(await version()).toBe("good")
})

it("types come, go and come back", async () => {
  const whole = load("back").options
  const Other = actor("Other", { initial: 0, calls: { add: (self) => ++self.state } })
  await serve(whole)
  await serve({ actors: [Other], expose: [{ actor: Other, calls: ["add"] }], dataDirectory, port })
  expect(await app.call(Other, "a").add()).toBe(1)
  expect((await app.fetch(new Request("http://localhost/state/Counter/a"), { authorize: "public" })).status).toBe(404)
  const waiting = version()
  await serve(whole)
  expect(await waiting).toBe("back")
})

it("two calls with endpoints are two runners", async () => {
  const remote = () => serve({ actors: [load("remote").Counter], endpoints, prefix: "remote/" })
  const one = await remote()
  await using other = await remote()
  await one.close()
  expect(await other.call(Counter, "a").add()).toBe(1)
})

it("next build opens no directory, and only calls a remote cluster", async ({ onTestFinished }) => {
  vi.stubEnv("NEXT_PHASE", "phase-production-build")
  onTestFinished(() => void vi.unstubAllEnvs())
  await using local = await serve({ ...options, dataDirectory: `${dataDirectory}/build` })
  await expect(local.state(Counter, "a")).rejects.toThrow("await connection()")
  expect(existsSync(`${dataDirectory}/build`)).toBe(false)
  await using remote = await serve({ actors: [load("build").Counter], endpoints })
  expect(await remote.call(Counter, "a").version()).toBe(await version())
})

it("a call during close starts the application again", async () => {
  const closing = app.close()
  app = await serve(options)
  await closing
  expect(await version()).toBe("first")
})

it("the definitions may be a Set", async () => {
  await serve({ ...options, actors: new Set([load("set").Counter]) as never })
  expect(await version()).toBe("set")
})

it("in next build, a call after close opens no connection", async ({ onTestFinished }) => {
  vi.stubEnv("NEXT_PHASE", "phase-production-build")
  onTestFinished(() => void vi.unstubAllEnvs())
  const remote = await serve({ actors: [Counter], endpoints })
  await remote.close()
  await expect(remote.state(Counter, "a")).rejects.toThrow("is closed")
})

it("a step that calls serve during close gets its own application, and is not repeated", async () => {
  const begun = Promise.withResolvers<void>()
  const isClosing = Promise.withResolvers<void>()
  const old: typeof options = load("old", async () => {
    begun.resolve()
    await isClosing.promise
    await serve(old)
  }).options
  await serve(old)
  await app.start(Flow, { id: "closing" })
  await begun.promise
  const closed = app.close()
  isClosing.resolve()
  await closed
  app = await serve(load("new").options)
  await app.emit(Flow, "closing", Go)
  expect(await app.execute(Flow, { id: "closing" })).toEqual(["old", "new"])
})
