/** A body cannot catch a refusal of dkv. It may catch bad data, which is reported. */
import { randomBytes, randomUUID } from "node:crypto"
import { expect, it } from "vitest"
import { z } from "zod"
import { type Trouble, workflow, type WorkflowRun } from "../../src/promise.ts"
import { Box, flowOf, Go, open } from "./Programs.ts"

const mailOf = (id: () => string, mailed: Array<string> = []) =>
  workflow("Mail", {
    payload: z.object({ id: z.string().default(id), to: z.string() }),
    key: ({ id }) => id,
    run: (run, { to }) => run.step("mail", () => void mailed.push(to))
  })

const Mail = mailOf(randomUUID)
const wrong = undefined as never

it.each<[string, (run: WorkflowRun) => unknown]>([
  ["an unknown option of a start", (run) => run.start(Mail, { to: "ann" }, { delay: 5 } as never)],
  ["a workflow that is undefined", (run) => run.execute(wrong, wrong)],
  ["a step without a function", (run) => run.step("mail", wrong)],
  ["a timeout without its unit", (run) => run.step("mail", () => {}, { timeout: 30 })],
  ["such a timeout of a wait", (run) => run.wait(Go, { timeout: 30 })],
  ["a sleep without a time", (run) => run.sleep("nap", "soon")],
  ["a payload with a class", (run) => run.send(Box, "a").put(new URL("http://localhost"))]
])("%s pauses the run at its line, whatever catches it", async (_, mistake) => {
  let steps = 0
  const Flow = flowOf(async (run) => {
    await Promise.allSettled([(async () => await mistake(run))()])
    await run.step("next", () => steps++)
  })
  const app = await open({ workflows: [Flow, Mail], actors: [Box] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(
    /is paused: \S*BodyRefusals.test.ts:\d+: its body has a mistake/
  )
  expect(steps).toBe(0)
})

it("a message with a wrong delay pauses the run, and names the message", async () => {
  const Flow = flowOf((run) => run.send(Box, "a").put(1, { delay: "soon" }).catch(() => {}))
  const app = await open({ workflows: [Flow], actors: [Box] })
  await expect(app.execute(Flow, { id: "a" })).rejects.toThrow(/is paused: it cannot send "Box\/a\/put": .*soon/)
})

it("a later wait may have the rest of a deadline as its timeout", async () => {
  const Flow = flowOf(async (run) => [await run.wait(Go, { timeout: 1000 }), await run.wait(Go, { timeout: 30 })])
  expect(await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).toEqual([undefined, undefined])
})

it("so may a first wait that has read the clock", async () => {
  const Flow = flowOf(async (run) => {
    const deadline = Date.now() + 60_000
    await run.sleep("work", 59_500)
    return run.wait(Go, { timeout: deadline - Date.now() })
  })
  expect(await (await open({ workflows: [Flow] })).execute(Flow, { id: "a" })).toBeUndefined()
})

it("a payload that its schema refuses can be caught, and is reported once", async () => {
  const troubles: Array<Trouble> = []
  const Flow = flowOf(async (run) => {
    const all = await Promise.allSettled(["ann", 5, 6].map((to) => run.start(Mail, { to: to as string })))
    await run.sleep("replay", "1 hour")
    return all.map(({ status }) => status)
  })
  const app = await open({ workflows: [Flow, Mail], onTrouble: (trouble) => void troubles.push(trouble) })
  expect(await app.execute(Flow, { id: "a" })).toEqual(["fulfilled", "rejected", "rejected"])
  await app.skip("1 minute")
  expect(troubles).toMatchObject([{ title: `the workflow Flow "a" could not send 2 payloads`, error: /Mail.*to:/ }])
})

let count = 0

it.each<[string, () => string]>([
  ["randomUUID", () => randomUUID()],
  ["random bytes", () => randomBytes(8).toString("hex")],
  ["a counter", () => String(count++)]
])("a key from a default with %s names the same child in each replay", async (_, id) => {
  const mailed: Array<string> = []
  const Mail = mailOf(id, mailed)
  const keys = new Set<string>()
  const Flow = flowOf(async (run) => {
    for (const key of await Promise.all([1, 2].map(() => run.start(Mail, { to: "ann" })))) keys.add(key)
    await run.sleep("replay", "1 hour")
    await run.execute(Mail, { to: "bob" })
  })
  await (await open({ workflows: [Flow, Mail] })).execute(Flow, { id: "a" })
  expect([mailed, keys.size]).toEqual([["ann", "ann", "bob"], 2])
})
