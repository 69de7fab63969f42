/** A wait that has lost takes no event, and a step that has lost holds nothing up. */
import { expect, it, onTestFinished } from "vitest"
import { z } from "zod"
import { event, Failure, workflow, type WorkflowRun } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

type Race = (run: WorkflowRun<never>, wait: () => Promise<unknown>) => Promise<unknown>

const Other = event("Other", { repeats: true })
const nap = (run: WorkflowRun<never>): Promise<void> => run.sleep("nap", "1 hour")
const decline = (): never => {
  throw new Failure("declined")
}

/** The event comes after two hours. Returns whether the round after the race has got it. */
const reachesNextRound = async (race: Race, repeats: boolean): Promise<boolean> => {
  const Close = event("Close", { repeats })
  const Chat = workflow("Chat", {
    key: ({ id }: { id: string; isFirst: boolean }) => id,
    async run(run, { id, isFirst }): Promise<boolean> {
      if (!isFirst) return await run.wait(Close, { timeout: "1 day" }) === true
      await race(run as WorkflowRun<never>, () => run.wait(Close))
      await run.sleep("pause", "3 hours")
      return run.continueWith({ id, isFirst: false })
    }
  })
  const app = await open({ workflows: [Chat] })
  await app.start(Chat, { id: "a", isFirst: true })
  await app.skip("2 hours")
  await app.emit(Chat, "a", Close)
  return app.execute(Chat, { id: "a", isFirst: true })
}

const losers: Array<[string, Race]> = [
  ["directly", (run, wait) => Promise.race([wait(), nap(run)])],
  ["against a mapped rival", (run, wait) => Promise.race([wait(), nap(run).then(() => {})])],
  ["against an async function", (run, wait) => Promise.any([wait(), (async () => await nap(run))()])],
  ["against a repeated event", (run, wait) => Promise.race([run.wait(Other, { timeout: "1 hour" }), wait()])],
  ["through then", (run, wait) => Promise.race([wait().then(String).then(Number), nap(run)])],
  ["through catch and finally", (run, wait) => Promise.race([wait().catch(String).finally(() => {}), nap(run)])],
  ["through all", (run, wait) => Promise.race([Promise.all([wait(), run.step("load", () => {})]), nap(run)])],
  ["in a set", (run, wait) => Promise.race(new Set([wait(), nap(run)]))],
  ["through two races", (run, wait) => Promise.race([Promise.race([wait(), run.wait(Other)]), nap(run)])],
  ["as until", (run, wait) => run.step("answer", () => {}, { until: wait() })],
  ["as until, through then", (run, wait) => run.step("answer", () => {}, { until: wait().then(String) })]
]

const winners: Array<[string, Race]> = [
  ["directly", (run, wait) => Promise.race([wait(), run.sleep("long", "1 day")])],
  ["through then", (run, wait) => Promise.race([wait().then(String), run.sleep("long", "1 day")])],
  ["as a callback", async (run, wait) => (void wait().then(() => {}), await run.sleep("long", "1 day"))],
  ["after it has lost once", async (run, wait) => {
    const mapped = wait().then(String)
    await Promise.race([mapped, nap(run)])
    await mapped
  }],
  ["long after its event", async (run, wait) => {
    const first = wait()
    await Promise.race([first, nap(run)])
    await run.sleep("long", "1 day")
    await Promise.race([first, nap(run)])
  }],
  ["behind a step that has failed", async (run, wait) => {
    const all = [run.step("card", decline), wait()]
    all[0]!.catch(() => {})
    await run.sleep("long", "1 day")
    await Promise.any(all)
  }],
  ["behind a callback that still waits", async (run, wait) => {
    const all = [run.step("quote", () => {}).then(() => run.sleep("deadline", "30 days")), wait()]
    await run.sleep("long", "1 day")
    await Promise.race(all)
  }],
  ["through an iterator that maps it", async (run, wait) => {
    const all = new Set([wait(), run.sleep("deadline", "30 days")])
    await run.sleep("long", "1 day")
    await Promise.race(all.values().map((one) => one.then(String)))
  }],
  ["through a race that has lost once", async (run, wait) => {
    const stop = Promise.race([wait(), run.sleep("deadline", "30 days")])
    await Promise.race([stop, nap(run)])
    await run.sleep("long", "1 day")
    await stop
  }]
]

for (const repeats of [false, true]) {
  const kind = repeats ? "a repeated" : "a single"
  it.each(losers)(`a wait for ${kind} event that loses %s leaves it`, async (_, race) => {
    expect(await reachesNextRound(race, repeats)).toBe(true)
  })

  it.each(winners)(`a wait for ${kind} event that is used %s takes it`, async (_, race) => {
    expect(await reachesNextRound(race, repeats)).toBe(false)
  })

  it(`${kind} event counts once for its idempotency key, also in the next round`, async () => {
    const Paid = event("Paid", { repeats })
    let months = 0
    const Plan = workflow("Plan", {
      payload: z.object({ id: z.string() }),
      key: ({ id }) => id,
      events: [Paid],
      async run(run, payload): Promise<void> {
        await run.wait(Paid)
        await run.step("extend", () => void months++)
        await run.continueWith(payload)
      }
    })
    const app = await open({ workflows: [Plan], expose: [{ workflow: Plan, events: [Paid] }] })
    await app.start(Plan, { id: "a" })
    const post = (key: string) =>
      app.fetch(
        new Request("http://localhost/emit/Plan/a/Paid", { method: "POST", headers: { "idempotency-key": key } }),
        { authorize: "public" }
      )
    for (const key of ["one", "one", "two", "two"]) {
      expect((await post(key)).status).toBe(202)
      await app.skip("1 second")
      await app.emit(Plan, "a", Paid, undefined, { idempotencyKey: `in code ${key}` })
      await app.skip("1 second")
    }
    expect(months).toBe(4)
  })
}

it("a single event stays if a deadline that has ended comes first in its race", async () => {
  const race: Race = async (run, wait) => {
    const all = [nap(run), wait()]
    await run.sleep("long", "1 day")
    await Promise.race(all)
  }
  expect(await reachesNextRound(race, false)).toBe(true)
})

it("a race that fails is no unhandled rejection if the function catches it", async () => {
  const unhandled: Array<unknown> = []
  const note = (error: unknown): void => void unhandled.push(error)
  process.on("unhandledRejection", note)
  onTestFinished(() => void process.off("unhandledRejection", note))
  const Flow = flowOf(async (run) => {
    const extras = Promise.all([run.step("card", decline), run.step("load", () => {})]).catch(() => "none")
    await nap(run as WorkflowRun<never>)
    return extras
  })
  const app = await open({ workflows: [Flow], strict: true })
  expect(await app.execute(Flow, { id: "a" })).toBe("none")
  expect(unhandled).toEqual([])
})

it("a single event whose lost callback has begun work is not given to the next round", async () => {
  const race: Race = (run, wait) => Promise.race([wait().then(() => run.step("close", () => {})), nap(run)])
  expect(await reachesNextRound(race, false)).toBe(false)
})

it.each([0, 1_000_000])(
  "waits with match take their own events, and leave the others (cache: %i)",
  async (workflowCacheBytes) => {
    const Decision = event<{ tool: string }>("Decision", { repeats: true })
    const Flow = flowOf(async (run) => {
      const own = (tool: string) => run.wait(Decision, { timeout: "1 day", match: (click) => click.tool === tool })
      const all = await Promise.all(["mail", "refund", "never"].map(own))
      return [...all, await run.wait(Decision), await run.wait(Decision)].map((click) => click?.tool)
    })
    const app = await open({ workflows: [Flow], workflowCacheBytes })
    await app.start(Flow, { id: "a" })
    for (const tool of ["other", "refund", "refund", "mail"]) {
      await app.skip("1 minute")
      await app.emit(Flow, "a", Decision, { tool })
    }
    expect(await app.execute(Flow, { id: "a" })).toEqual(["mail", "refund", undefined, "other", "refund"])
  }
)

it("an event at which match throws pauses the run, and is judged again after the fix", async () => {
  const Note = event<string | null>("Note", { repeats: true })
  let match = (text: string | null): boolean => text!.length > 0
  const Flow = flowOf(async (run) => [await run.wait(Note, { match }), await run.wait(Note)])
  const app = await open({ workflows: [Flow], strict: false })
  for (const text of [null, "text"]) await app.emit(Flow, "a", Note, text)
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is paused: .*Losers.test.ts:\d+ that has failed/)
  match = (text) => text !== null
  await app.workflows.repair(Flow, "a", { action: "resume" })
  expect(await app.execute(Flow, { id: "a" })).toEqual(["text", null])
})

it.each([false, true])(
  "a loser that has used its attempts pauses its run only if that awaits it again: %s",
  async (isAwaited) => {
    let attempts = 0
    const Flow = flowOf(async (run) => {
      const first = run.step("first", () => Promise.reject(new Error(String(++attempts))), {
        retry: { attempts: 3, delay: "1 hour" }
      })
      await Promise.any([first.then(String), run.step("second", () => 42)])
      for (const day of [1, 2, 3]) await run.sleep(`day ${day}`, "1 day")
      if (isAwaited) await first
    })
    const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
    await app.start(Flow, { id: "a" })
    await app.skip("60 hours")
    expect(attempts).toBe(3)
    await app.skip("2 days")
    expect((await app.workflows.show(Flow, "a")).status).toBe(isAwaited ? "paused" : "completed")
  }
)

it("an interrupt ends a run whose loser has used its attempts", async () => {
  const Flow = flowOf(async (run) => {
    const down = run.step("down", () => Promise.reject(new Error("down")), { retry: { attempts: 3 } })
    await Promise.race([down, run.sleep("short", 50)])
    await run.sleep("long", "30 days")
  })
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  await app.workflows.repair(Flow, "a", { action: "interrupt" })
  await app.skip("1 hour")
  expect((await app.workflows.show(Flow, "a")).status).toBe("failed")
})
