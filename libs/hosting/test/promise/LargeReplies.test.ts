/** A reply above the size of a record is delivered if nothing has to store it. Otherwise its call is not tried again. */
import { expect, it } from "vitest"
import { actor } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

const start = async (name: "read" | "write") => {
  const seen = { calls: 0 }
  const text = (): string => (seen.calls++, "x".repeat(2_000_000))
  const Ledger = actor("Ledger", { initial: 0, calls: { read: text, write: (self) => (self.state++, text()) } })
  const Flow = flowOf(async (run) => (await run.call(Ledger, "ann")[name]()).length)
  return { app: await open({ actors: [Ledger], workflows: [Flow], strict: false }), Flow, Ledger, seen }
}

it("a run gets the large reply of a call that only reads", async () => {
  const { app, Flow } = await start("read")
  expect(await app.execute(Flow, { id: "a" })).toBe(2_000_000)
})

it("a run pauses at once if the reply of its call cannot be stored", async () => {
  const { app, Flow, Ledger, seen } = await start("write")
  await app.start(Flow, { id: "a" })
  await app.skip("5 minutes")
  expect(await app.workflows.show(Flow, "a")).toMatchObject({
    status: "paused",
    error: expect.stringMatching(/the reply has 2000\d+ bytes/)
  })
  expect([seen.calls, await app.state(Ledger, "ann")]).toEqual([1, 0])
})

it("a sent message commits, although its handler returns a large value", async () => {
  const { app, Ledger } = await start("write")
  await app.send(Ledger, "ann").write()
  await app.skip("1 second")
  expect(await app.state(Ledger, "ann")).toBe(1)
})

it("a result that cannot be stored repeats no handler", async () => {
  const mailed: Array<string> = []
  const Box = actor("Box", {
    initial: 0,
    calls: { mail: (self) => (mailed.push(self.id), self.state++, new Response()) }
  })
  const Flow = flowOf(async (run) => void await run.call(Box, "called").mail())
  const app = await open({ actors: [Box], workflows: [Flow], strict: false })
  await app.send(Box, "sent").mail()
  await app.start(Flow, { id: "a" })
  await app.skip("1 hour")
  expect([mailed.sort(), await app.state(Box, "sent")]).toEqual([["called", "sent"], 1])
  expect(await app.workflows.show(Flow, "a")).toMatchObject({
    status: "paused",
    error: expect.stringMatching(/Response/)
  })
})
