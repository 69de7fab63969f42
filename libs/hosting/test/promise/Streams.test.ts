/** Streams of actors and runs, in code and over HTTP. */
import { expect, it } from "vitest"
import * as z from "zod"
import { actor, Failure, stream } from "../../src/promise.ts"
import { checkedFlowOf, flowOf, Go, keysOf, open } from "./Programs.ts"

const Lines = stream("Lines", z.string())
const Recent = stream<number>("Recent", { keep: 3 })
const one = { id: "one" }
const now = { follow: false }

const Room = actor("Room", {
  initial: 0,
  streams: [Lines],
  runAhead: true,
  calls: {
    async say(self, text: string) {
      await self.append(Lines, text)
      if (text === "rude") throw new Failure("no")
    },
    count: (self, times: number) => void Array.from({ length: times }, () => self.append(Recent, ++self.state)),
    flood: (self) => void Array.from({ length: 10_001 }, () => self.append(Lines, "x")),
    spread: (self) => void Array.from({ length: 17 }, (_, at) => self.append(stream(`S${at}`), 1)),
    close: (self) => self.clear()
  }
})

const valuesOf = <A>(entries: AsyncIterable<{ readonly value: A }>) => Array.fromAsync(entries, ({ value }) => value)

it("a handler appends in its commit, and a reader goes on from its position, also after a clear", async () => {
  const app = await open({ actors: [Room] })
  const room = app.call(Room, "one")
  const live = app.read(Room, "one", Lines)[Symbol.asyncIterator]()
  const first = live.next()
  await Promise.allSettled(["a", "rude", "b", "c"].map((text) => room.say(text)))
  const after = (await first).value.position
  expect(await valuesOf(app.read(Room, "one", Lines, { after, ...now }))).toEqual(["b", "c"])
  expect(await valuesOf(app.read(Room, "one", Lines, { last: 1, ...now }))).toEqual(["c"])
  expect([(await live.next()).value.value, (await live.next()).value.value]).toEqual(["b", "c"])
  await room.close()
  await room.say("d")
  expect((await live.next()).value.value).toBe("d")
  expect(await valuesOf(app.read(Room, "one", Lines, { after, ...now }))).toEqual(["d"])
  await live.return!()
})

it("a capped stream frees its old entries, and tells a reader how many it has missed", async () => {
  const { keys, layer } = keysOf()
  const app = await open({ actors: [Room], layer })
  await app.call(Room, "one").count(1)
  const [first] = await Array.fromAsync(app.read(Room, "one", Recent, now))
  for (let times = 0; times < 5; times++) await app.call(Room, "one").count(2)
  expect(await Array.fromAsync(app.read(Room, "one", Recent, { after: first!.position, ...now })))
    .toMatchObject([{ value: 9, missed: 7 }, { value: 10 }, { value: 11 }])
  expect(await keys("stream/")).toHaveLength(2)
})

it("a reader tells a failed attempt from the next, and a replay appends nothing", async () => {
  const Flow = flowOf(async (run) => {
    await run.append(Lines, "question")
    await run.step("answer", async ({ append, attempt }) => {
      await append(Lines, `a${attempt}`)
      await run.append(Lines, `b${attempt}`)
      if (attempt === 1) throw new Error("cut")
    })
    await run.sleep("replay", "1 hour")
    await run.append(Lines, "end")
  })
  const app = await open({ workflows: [Flow], workflowCacheBytes: 0 })
  await app.start(Flow, one)
  const [entries] = await Promise.all([
    Array.fromAsync(app.read(Flow, "one", Lines, { allAttempts: true })),
    app.execute(Flow, one)
  ])
  const grouped = (field: "step" | "attempt") =>
    [...Map.groupBy(entries, (entry) => entry[field]).values()].map((all) => all.map(({ value }) => value).join())
  expect(grouped("attempt")).toEqual(["question,end", "a1,b1", "a2,b2"])
  expect(grouped("step")).toEqual(["question,end", "a1,b1,a2,b2"])
})

it.each([3, 20_000])("%i entries and the labels of a run go with it", async (count) => {
  const { keys, layer } = keysOf()
  const Flow = flowOf((run) => run.step("write", async ({ append }) => {
    run.label({ customer: "acme" })
    for (let at = 0; at < count; at++) await Promise.all([append(Lines, String(at)), append(Recent, at)])
  }))
  const app = await open({ workflows: [Flow], layer })
  for (const id of ["one", "two"]) await app.execute(Flow, { id })
  expect((await valuesOf(app.read(Flow, "one", Lines))).map(Number)).toEqual([...Array(count).keys()])
  expect((await keys("stream/")).length).toBeLessThan(5 + count / 100)
  await app.workflows.repair(Flow, "two", { action: "purge" })
  await app.skip("8 days")
  expect(await keys("stream/", "label/", "request/")).toEqual([])
})

it("a long stream goes with its actor", async () => {
  const { keys, layer } = keysOf()
  const app = await open({ actors: [Room], layer })
  await app.call(Room, "one").flood()
  await app.call(Room, "one").close()
  await app.skip("1 minute")
  expect(await keys("stream/", "output/", "discarded/")).toEqual([])
})

it("mistakes and limits are named", async () => {
  const app = await open({ actors: [Room] })
  await expect(app.call(Room, "one").say(5 as never)).rejects.toThrow("does not fit the stream Lines")
  await expect(app.call(Room, "one").say("é".repeat(600_000))).rejects.toThrow("has 1200002 bytes")
  await expect(app.call(Room, "one").spread()).rejects.toThrow("may have 16 streams")
  await expect(valuesOf(app.read(Room, "one", Lines, { after: "7" }))).rejects.toThrow("is no position")
})

it("server-sent events resume at Last-Event-ID, and end with their run", async () => {
  const Flow = checkedFlowOf(async (run) => {
    await run.append(Lines, "a\n\nid: 1")
    await run.wait(Go)
    await run.append(Lines, "b")
  })
  const app = await open({ workflows: [Flow], expose: [{ workflow: Flow, streams: [Lines] }] })
  const get = (path: string, id = "") =>
    app.fetch(new Request(`http://localhost/stream/Flow/${path}`, { headers: { "last-event-id": id } }), {
      authorize: "public"
    })
  const eventsOf = async (response: Response) =>
    [...(await response.text()).matchAll(/^id: (.*)\ndata: (.*)/gm)].map(([, id, data]) => ({
      id,
      value: JSON.parse(data!).value
    }))
  await app.start(Flow, one)
  const live = await get("one/Lines")
  await app.emit(Flow, "one", Go)
  const all = await eventsOf(live)
  expect(all.map(({ value }) => value)).toEqual(["a\n\nid: 1", "b"])
  expect(await eventsOf(await get("one/Lines?last=0", all[0]!.id))).toEqual(all.slice(1))
  const others = await Promise.all([
    get("one/Lines", all[1]!.id),
    get("one/Recent"),
    get("two/Lines"),
    get("one/Lines?last=x")
  ])
  expect(others.map(({ status }) => status)).toEqual([204, 404, 404, 400])
})

it("a wrong or a late append in a listener pauses the run, and throws nothing there", async () => {
  const listener = Promise.withResolvers<(line: never) => Promise<void>>()
  const Flow = flowOf((run) =>
    run.step("listen", ({ append }) => new Promise(() => listener.resolve((line) => append(Lines, line))))
  )
  const app = await open({ workflows: [Flow] })
  await app.start(Flow, one)
  for (const line of ["a", 5, "late"]) await (await listener.promise)(line as never)
  await app.skip(0)
  expect(await app.workflows.show(Flow, "one")).toMatchObject({ status: "paused", streams: [{ entries: 1 }] })
})

it("read says what it needs if it gets a name in place of a definition", async () => {
  const app = await open({ actors: [Room] })
  for (const [owner, lines] of [["Room", Lines], [Room, "Lines"], [Room, Go], [Room, undefined]]) {
    await expect(valuesOf(app.read(owner as never, "one", lines as never))).rejects.toThrow("read needs")
  }
})

it("a reader that begins after a retry skips the failed attempts, and no other step", async () => {
  const Flow = flowOf(async (run) => {
    await run.append(Lines, "question")
    await Promise.all([
      run.step("ask", async ({ append, attempt }) => {
        await append(Lines, `answer ${attempt}`)
        if (attempt < 3) throw new Error("cut")
      }, { retry: { delay: "1 hour" } }),
      run.step("other", ({ append }) => append(Lines, "other"))
    ])
  })
  const app = await open({ workflows: [Flow] })
  await app.execute(Flow, one)
  const entries = await Array.fromAsync(app.read(Flow, "one", Lines))
  expect(entries.map(({ missed, value }) => missed ?? value)).toEqual(["question", "other", "answer 3"])
  expect(await valuesOf(app.read(Flow, "one", Lines, { after: entries[0]!.position }))).toEqual(["other", "answer 3"])
})

it("a retry that appends nothing replaces the failed attempt too, and server-sent events end", async () => {
  const Flow = checkedFlowOf((run) =>
    run.step("ask", async ({ append, attempt }) => {
      if (attempt > 1) return
      await append(Lines, "half")
      throw new Error("no answer")
    })
  )
  const app = await open({ workflows: [Flow], expose: [{ workflow: Flow, streams: [Lines] }] })
  await app.execute(Flow, one)
  expect(await valuesOf(app.read(Flow, "one", Lines))).toEqual([])
  const headers = { "last-event-id": "0-0" }
  expect(
    (await app.fetch(new Request("http://localhost/stream/Flow/one/Lines", { headers }), { authorize: "public" }))
      .status
  ).toBe(204)
})

it("an attempt that a deploy has cut off is skipped", async () => {
  const releaseOf = (text: string, end: Promise<void>) =>
    flowOf((run) => run.step("ask", ({ append }) => append(Lines, text).then(() => end)))
  const [Old, New] = [releaseOf("half", new Promise(() => {})), releaseOf("whole", Promise.resolve())]
  const app = await open({ workflows: [Old], patience: 50 })
  await app.start(Old, one)
  for await (const _ of app.read(Old, "one", Lines)) break
  await app.deploy({ workflows: [New] })
  await app.execute(New, one)
  expect(await valuesOf(app.read(New, "one", Lines))).toEqual(["whole"])
})

it("the retries of a capped stream go with their entries", async () => {
  const { keys, layer } = keysOf()
  const Flow = flowOf((run) =>
    run.step("count", async ({ append, attempt }) => {
      await append(Recent, attempt)
      if (attempt < 20) throw new Error("cut")
    })
  )
  const app = await open({ workflows: [Flow], layer })
  await app.execute(Flow, one)
  expect(await valuesOf(app.read(Flow, "one", Recent))).toEqual([20])
  expect(await keys("stream/")).toHaveLength(5)
})

it.each([["You owe 1", ""], [{ cents: 1 }, undefined]])(
  "a reader of %j gets a marker if the retry appends nothing, and a later reader gets neither",
  async (value, empty) => {
    const Parts = stream("Parts")
    const wasRead = Promise.withResolvers<void>()
    const Flow = flowOf((run) =>
      run.step("ask", async ({ append, attempt }) => {
        if (attempt > 1) return
        await append(Parts, value)
        await wasRead.promise
        throw new Error("the connection broke")
      })
    )
    const app = await open({ workflows: [Flow] })
    await app.start(Flow, { id: "a" })
    const read = (after?: string) =>
      Array.fromAsync(app.read(Flow, "a", Parts, { after }), (one) => (wasRead.resolve(), one))
    const [[first, marker]] = await Promise.all([read(), wasRead.promise.then(() => app.execute(Flow, { id: "a" }))])
    expect(marker).toMatchObject({ step: first!.step, value: empty, isMarker: true })
    expect(marker!.attempt).not.toBe(first!.attempt)
    expect([await read(first!.position), await read()]).toEqual([[marker], []])
  }
)
