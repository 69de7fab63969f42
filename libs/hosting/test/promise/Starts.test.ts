/** What a start does if its key has a run. */
import { Effect, Layer, Schema } from "effect"
import { Workflow } from "effect/workflow"
import { describe, expect, it, vi } from "vitest"
import { z } from "zod"
import { client } from "../../src/browser.ts"
import { Workflows } from "../../src/index.ts"
import { actor, type Authorize, event, stream, workflow } from "../../src/promise.ts"
import { Go, keysOf, open } from "./Programs.ts"

const Message = event("Message", z.string(), { repeats: true })
const Lines = stream("Lines", z.string())

/** It books, waits for an hour, and returns its version. */
const jobOf = (log: Array<string> = []) =>
  workflow("Job", {
    payload: z.object({ id: z.string(), version: z.number() }),
    key: ({ id }) => id,
    labels: ({ version }) => ({ version }),
    streams: [Lines],
    run: async (run, { version }) => {
      await run.step("book", () => void log.push(`book ${version}`), { undo: () => void log.push(`undo ${version}`) })
      await run.append(Lines, `begun ${version}`)
      await run.sleep("wait", "1 hour")
      await run.append(Lines, `ended ${version}`)
      return version
    }
  })

/** A session takes so many messages, and then works for a minute without looking. */
const chatOf = (sessions: Array<Array<string>>, messagesMax = 1) =>
  workflow("Chat", {
    payload: z.object({ id: z.string() }),
    key: ({ id }) => id,
    events: [Message],
    run: async (run) => {
      const texts: Array<string> = []
      while (texts.length < messagesMax) {
        const text = await run.wait(Message, { timeout: "10 minutes" })
        if (text === undefined) break
        texts.push(text)
      }
      await run.step("note", () => void sessions.push(texts))
      await run.sleep("close", "1 minute")
    }
  })

const one = { id: "one" }
const version = (version: number) => ({ ...one, version })

describe("ifExists", () => {
  it("rerun leaves a run that has not finished, and begins anew after one that has", async () => {
    const log: Array<string> = []
    const Job = jobOf(log)
    const app = await open({ workflows: [Job], strict: true })
    expect(await app.start(Job, version(1), { ifExists: "rerun" })).toBe("one")
    await app.start(Job, version(2), { ifExists: "rerun" })
    expect(await app.execute(Job, version(1))).toBe(1)
    await app.start(Job, version(3), { ifExists: "keep" })
    await app.start(Job, version(4), { ifExists: "rerun" })
    expect(await app.workflows.show(Job, "one")).toMatchObject({ payload: version(4) })
    expect(await app.execute(Job, version(4))).toBe(4)
    expect(log).toEqual(["book 1", "book 4"])
    expect(await app.workflows.count()).toEqual([{ name: "Job", status: "completed", count: 1 }])
    expect(await app.workflows.count({ labels: { version: 1 } })).toEqual([])
  })

  it("replace undoes the run first. An earlier caller gets the interrupt, and a later one the new result", async () => {
    const log: Array<string> = []
    const Job = jobOf(log)
    const app = await open({ workflows: [Job], strict: true })
    const earlier = app.execute(Job, version(1))
    await app.skip("1 minute")
    await app.start(Job, version(2), { ifExists: "replace" })
    const progress = Array.fromAsync(app.changes(Job, "one"))
    const lines = Array.fromAsync(app.read(Job, "one", Lines))
    expect(await app.execute(Job, version(2))).toBe(2)
    await expect(earlier).rejects.toThrow("interrupted")
    expect(log).toEqual(["book 1", "undo 1", "book 2"])
    expect((await progress).at(-1)).toMatchObject({ status: "completed", labels: { version: "2" } })
    expect((await lines).map(({ value }) => value)).toEqual(["begun 2", "ended 2"])
  })

  it("of the replacements that come during an undo, only the newest runs, and it gets all their events", async () => {
    const seen: Array<unknown> = []
    const Job = workflow("Job", {
      key: ({ id }: { id: string; version: number }) => id,
      run: async (run, { version }) => {
        run.undo(() => run.sleep("slow undo", "1 hour"))
        while (true) {
          const text = await run.wait(Message)
          await run.step("see", () => void seen.push([version, text]))
        }
      }
    })
    const app = await open({ workflows: [Job] })
    for (const number of [1, 2, 3, 4]) {
      await app.start(Job, version(number), { ifExists: "replace", event: Message, value: `with ${number}` })
      await app.skip("1 minute")
    }
    await app.emit(Job, "one", Message, "after")
    await app.skip("2 hours")
    expect(seen).toEqual([[1, "with 1"], [4, "with 2"], [4, "with 3"], [4, "with 4"], [4, "after"]])
  })

  it("a repeated request starts nothing, also after its run has finished or was purged", async () => {
    const log: Array<string> = []
    const Job = jobOf(log)
    const app = await open({ workflows: [Job] })
    for (const [at, ifExists] of (["keep", "rerun", "replace"] as const).entries()) {
      const start = () => app.start(Job, version(at), { ifExists, idempotencyKey: ifExists })
      await Promise.all([start(), start()])
      await app.skip("1 minute")
      await start()
      await app.skip("2 hours")
      await start()
      await app.workflows.repair(Job, "one", { action: "purge" })
      await start()
      await app.skip("2 hours")
    }
    expect(log).toEqual(["book 0", "book 1", "book 2"])
  })

  it("the next run gets no event that was sent before its start", async () => {
    const Flow = workflow("Flow", {
      key: ({ id }: { id: string; waits: boolean }) => id,
      run: async (run, { waits }) =>
        waits
          ? [await run.wait(Message, { timeout: "1 hour" }), await run.wait(Go, { timeout: "1 hour" })]
          : await run.sleep("nap", "1 hour")
    })
    using _ = vi.spyOn(console, "log").mockReturnValue()
    const app = await open({ workflows: [Flow] })
    await app.start(Flow, { ...one, waits: false })
    for (let count = 0; count < 300; count++) await app.emit(Flow, "one", Message, "old")
    await app.emit(Flow, "one", Go)
    await app.skip("2 hours")
    await app.start(Flow, { ...one, waits: true }, { ifExists: "rerun" })
    expect(await app.execute(Flow, { ...one, waits: true })).toEqual([undefined, undefined])
  })

  it("a reader of the old run gets all its entries, and nothing is left of either run in the end", async () => {
    const { keys, layer } = keysOf()
    const Job = jobOf()
    const app = await open({ workflows: [Job], layer })
    await app.start(Job, version(1))
    await app.skip("1 minute")
    const reader = app.read(Job, "one", Lines)[Symbol.asyncIterator]()
    expect((await reader.next()).value.value).toBe("begun 1")
    await app.skip("1 hour")
    await app.start(Job, version(2), { ifExists: "rerun" })
    await app.skip("1 minute")
    expect((await reader.next()).value.value).toBe("ended 1")
    expect((await reader.next()).done).toBe(true)
    await app.skip("9 days")
    expect(await keys("request/", "start/", "stream/", "reply/", "discarded/", "label/", "run/", "ended/")).toEqual([])
  })

  it("an execute after a replacement does not share the result of an earlier caller", async () => {
    const Job = workflow("Job", {
      key: ({ id }: { id: string; version: number }) => id,
      run: async (run, { version }) => {
        run.undo(() => run.sleep("slow undo", "1 day"))
        await run.sleep("wait", "1 hour")
        return version
      }
    })
    using _ = vi.spyOn(console, "log").mockReturnValue()
    const app = await open({ workflows: [Job] })
    const earlier = app.execute(Job, version(1)).catch(String)
    await app.skip("1 minute")
    await app.start(Job, version(2), { ifExists: "replace" })
    const later = app.execute(Job, version(2))
    await app.workflows.repair(Job, "one", { action: "kill" })
    expect(await later).toBe(2)
    expect(await earlier).toContain("killed")
  })

  it("the run that a handler replaces takes no event that the handler sends after that", async () => {
    const seen: Array<unknown> = []
    const Job = workflow("Job", {
      key: ({ id }: { id: string; version: number }) => id,
      run: async (run, { version }) => {
        const text = await run.wait(Message)
        await run.step("see", () => void seen.push([version, text]))
      }
    })
    const Desk = actor("Desk", {
      initial: {},
      calls: {
        async replace(self) {
          await self.start(Job, version(2), { ifExists: "replace" })
          await self.emit(Job, "one", Message, "after")
        }
      }
    })
    const app = await open({ actors: [Desk], workflows: [Job] })
    await app.start(Job, version(1))
    await app.skip("1 minute")
    await app.call(Desk, "one").replace()
    await app.skip("1 minute")
    expect(seen).toEqual([[2, "after"]])
  })

  it("a parent that awaits a key gets the result of the run that replaces it", async () => {
    const Job = jobOf()
    const Parent = workflow("Parent", { key: () => "one", run: (run) => run.execute(Job, version(1)) })
    const app = await open({ workflows: [Job, Parent] })
    await app.start(Parent, {})
    await app.skip("1 minute")
    await app.start(Job, version(2), { ifExists: "replace" })
    expect(await app.execute(Parent, {})).toBe(2)
  })
})

describe("a start with an event", () => {
  it("begins anew until a run has taken that event, and keeps the order", async () => {
    using log = vi.spyOn(console, "log")
    const sessions: Array<Array<string>> = []
    const Chat = chatOf(sessions, 2)
    const app = await open({ workflows: [Chat], strict: true })
    const say = (value: string) => app.start(Chat, one, { event: Message, value })
    for (const text of ["a", "b", "c", "d", "e"]) await say(text)
    await app.skip("1 hour")
    await say("f")
    await app.skip("1 hour")
    expect(sessions).toEqual([["a", "b"], ["c", "d"], ["e"], ["f"]])
    expect(log).not.toHaveBeenCalled()
  })

  it("begins anew if the run that replaces another one ends before it has come to that event", async () => {
    const sessions: Array<Array<string>> = []
    const Chat = chatOf(sessions)
    const Desk = actor("Desk", {
      initial: {},
      calls: {
        async say(self) {
          for (const value of ["a", "b"]) await self.start(Chat, one, { ifExists: "replace", event: Message, value })
        }
      }
    })
    const app = await open({ actors: [Desk], workflows: [Chat] })
    await app.call(Desk, "one").say()
    await app.skip("1 hour")
    expect(sessions).toEqual([["a"], ["b"]])
  })

  it("outlasts the removal of the finished run", async () => {
    const sessions: Array<Array<string>> = []
    const Chat = chatOf(sessions)
    const app = await open({ workflows: [Chat], retention: { workflows: 0 } })
    const texts = Array.from({ length: 20 }, (_, at) => String(at))
    for (const value of texts) await app.start(Chat, one, { event: Message, value })
    await app.skip("1 hour")
    expect(sessions.flat()).toEqual(texts)
  })

  it("begins one run at most, so a body that never takes the event does not loop", async () => {
    using log = vi.spyOn(console, "log").mockReturnValue()
    const sessions: Array<Array<string>> = []
    const Chat = chatOf(sessions, 0)
    const app = await open({ workflows: [Chat] })
    await app.start(Chat, one, { event: Message, value: "a" })
    await app.start(Chat, one, { event: Message, value: "b" })
    await app.skip("1 day")
    expect(sessions).toHaveLength(2)
    expect(log.mock.calls.join()).toContain("has finished with 1 unread events")
  })

  it("is part of the commit of a handler, and a step of a body", async () => {
    const sessions: Array<Array<string>> = []
    const Chat = chatOf(sessions, 2)
    const Desk = actor("Desk", {
      initial: {},
      calls: {
        async say(self, text: string) {
          await self.start(Chat, one, { event: Message, value: text })
          await self.emit(Chat, "one", Message, `${text} again`)
          if (text === "dropped") throw new Error("no")
        }
      }
    })
    const Bot = workflow("Bot", {
      key: () => "one",
      run: async (run) => {
        for (const value of ["x", "y"]) {
          await run.start(Chat, one, { event: Message, value })
          await run.sleep("pause", "1 hour")
        }
      }
    })
    const app = await open({ actors: [Desk], workflows: [Chat, Bot], strict: true })
    for (const text of ["a", "dropped", "b"]) {
      await app.call(Desk, "one").say(text).catch(() => {})
      await app.skip("1 hour")
    }
    await app.execute(Bot, {})
    expect(sessions).toEqual([["a", "a again"], ["b", "b again"], ["x"], ["y"]])
  })

  it("works with Effect", async () => {
    const Text = Workflows.event("Text", { success: Schema.String, repeats: true })
    const Echo = Workflow.make("Echo", {
      payload: { id: Schema.String },
      success: Schema.String,
      idempotencyKey: ({ id }) => id
    })
    const Both = Workflow.make("Both", {
      payload: {},
      success: Schema.Array(Schema.String),
      idempotencyKey: () => "one"
    })
    const say = (value: string) =>
      Effect.andThen(
        Effect.orDie(Workflows.start(Echo, one, { event: Text, value })),
        Effect.andThen(Workflows.sleep("pause", "1 minute"), Echo.execute(one))
      )
    const echo = Echo.toLayer(() => Effect.map(Workflows.wait(Text), (text) => text._tag === "Some" ? text.value : ""))
    const app = await open({ layer: Layer.merge(echo, Both.toLayer(() => Effect.all([say("a")]))) })
    expect(await app.execute(Both, {})).toEqual(["a"])
    await app.start(Echo, one, { event: Text, value: "b" })
    expect(await app.execute(Echo, one)).toBe("b")
  })
})

it.each([
  [{ ifExists: "restart" }, "give one of keep, rerun, replace"],
  [{ event: Go }, "only an event that repeats"],
  [{ event: "Message", value: "a" }, "give what event() has returned"],
  [{ event: Message, value: 5 }, "does not fit its schema"],
  [{ value: "a" }, "a value, but no event"]
])("the options %o are refused, and start nothing", async (options, message) => {
  const Chat = chatOf([])
  const app = await open({ workflows: [Chat] })
  await expect(app.start(Chat, one, options as never)).rejects.toThrow(message)
  expect(await app.workflows.count()).toEqual([])
})

describe("over HTTP", () => {
  const browserOf = async (
    ifExists: ReadonlyArray<"rerun" | "replace">,
    authorize: Authorize | "public" = "public"
  ) => {
    const sessions: Array<Array<string>> = []
    const all = { Job: jobOf(), Chat: chatOf(sessions), Message }
    const workflows = [all.Job, all.Chat]
    const app = await open({
      workflows,
      expose: workflows.map((workflow) => ({ workflow, events: workflow.events, ifExists }))
    })
    const fetch = (url: string, init?: RequestInit) => app.fetch(new Request(url, init), { authorize })
    return { ...all, app, sessions, api: client<typeof all>("http://localhost", { fetch, retryMillis: 0 }) }
  }

  it("a start may do only what expose allows", async () => {
    const { api, app } = await browserOf([])
    await expect(api.start("Job", version(1), { ifExists: "replace" })).rejects.toThrow("ifExists: [\"replace\"]")
    await expect(api.start("Chat", one, { event: "Message", value: "a" })).rejects.toThrow("ifExists: [\"rerun\"]")
    expect(await app.workflows.count()).toEqual([])
  })

  it("a start replaces a run, or carries an event, once for each idempotency key", async () => {
    const { api, app, sessions } = await browserOf(["rerun", "replace"])
    await api.start("Job", version(1))
    await api.start("Job", version(2), { ifExists: "replace" })
    const result = app.fetch(new Request("http://localhost/result/Job/one?timeout=1h"), { authorize: "public" })
    for (const value of ["a", "b", "a"]) {
      await api.start("Chat", one, { event: "Message", value, idempotencyKey: value })
      await app.skip("1 hour")
    }
    // That wait may end just before the run.
    expect(await (await result).json()).toMatchObject({ status: expect.stringMatching(/running|suspended|completed/) })
    expect(await api.result("Job", "one")).toBe(2)
    expect(sessions).toEqual([["a"], ["b"]])
  })

  it("authorize judges the option, the event, and the run that has the key", async () => {
    const { api, app, Job, sessions } = await browserOf(
      ["rerun", "replace"],
      ({ action, ifExists, payload }) =>
        action === "emit"
          ? payload !== "secret"
          : ifExists !== "replace" || (payload as { version: number }).version < 10
    )
    await expect(api.start("Chat", one, { event: "Message", value: "secret" })).rejects.toThrow("does not allow")
    await api.start("Chat", one, { event: "Message", value: "hello" })
    await app.start(Job, version(10))
    await expect(api.start("Job", version(1), { ifExists: "replace" })).rejects.toThrow("does not allow")
    expect(await app.execute(Job, version(10))).toBe(10)
    expect(sessions).toEqual([["hello"]])
  })
})

it.each(
  [
    ["start", { ifExist: "replace" }, "the option ifExist of start is unknown"],
    ["start", "replace", "write { ifExists"],
    ["start", Message, "write { event, value }"],
    ["execute", { ifExists: "replace" }, "give options to start"]
  ] as const
)("a third argument that %s does not know is refused: %o", async (way, options, message) => {
  const Chat = chatOf([])
  const app = await open({ workflows: [Chat] })
  await expect((app[way] as typeof app.start)(Chat, one, options as never)).rejects.toThrow(
    message
  )
})
