/** A mistake that would give a wrong result stops the work. */
import { randomUUID } from "node:crypto"
import { expect, it } from "vitest"
import { z } from "zod"
import { actor, workflow } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

const counter = () => actor("Counter", { initial: 0, calls: { add: (self) => ++self.state } })

it.each([
  { actors: [counter(), counter()] },
  { workflows: [flowOf(async () => 1), flowOf(async () => 2)] }
])("two definitions with one name are refused, also by a reload", async (program) => {
  await expect(open(program)).rejects.toThrow("its own name")
  await expect((await open({})).deploy(program)).rejects.toThrow("its own name")
})

it("one definition may be listed twice", async () => {
  const Counter = counter()
  const app = await open({ actors: [Counter, Counter] })
  await app.deploy({ actors: [Counter, Counter] })
  expect(await app.call(Counter, "a").add()).toBe(1)
})

it.each(["a body", "a step"])("%s that reads a key which continueWith has changed pauses", async (place) => {
  const Plan = workflow("Plan", {
    key: ({ round }: { round: number }) => String(round),
    async run(run, { round }): Promise<string> {
      if (round === 1) await run.continueWith({ round: 2 })
      return place === "a body" ? run.key : await run.step("read", () => run.key)
    }
  })
  const app = await open({ workflows: [Plan], strict: false })
  await expect(app.execute(Plan, { round: 1 })).rejects.toThrow(/is paused: .*reads run.key/)
})

it("a start with an idempotency key is refused if its repeat would get another run", async () => {
  let runs = 0
  const Job = workflow("Job", {
    payload: z.object({}),
    key: () => randomUUID(),
    run: (run) => run.step("work", () => ++runs)
  })
  const app = await open({ workflows: [Job], expose: [Job] })
  const init = { method: "POST", body: "{}", headers: { "idempotency-key": "k" } }
  const response = await app.fetch(new Request("http://localhost/execute/Job", init), { authorize: "public" })
  expect([response.status, runs]).toEqual([500, 0])
})
