/** A check builds the whole program, and decodes the values that no replay has come to. */
// @effect-diagnostics asyncFunction:off
import { App } from "@dkv/runtime/internal"
import { Effect, Layer, Schema } from "effect"
import { DurableDeferred } from "effect/workflow"
import { expect, it } from "vitest"
import { z } from "zod"
import { Actors } from "../../src/index.ts"
import { event, type Program, workflow } from "../../src/promise.ts"
import { flowOf, Go, open } from "../promise/Programs.ts"

const start = async (program: Program) => {
  let context: Parameters<typeof App.appOf>[0]
  const layer = Layer.effectDiscard(Effect.map(Effect.context<Actors.Services>(), (own) => context = own))
  const app = await open({ ...program, layer })
  const reasonsOf = async (next: Program): Promise<Array<string>> => {
    await app.skip("1 second")
    const problems = await Effect.runPromiseWith(context)(Actors.checkStored(App.layerOf(next)))
    return problems.map(({ reason }) => reason)
  }
  return { app, reasonsOf }
}

const workflows = [flowOf((run) => run.wait(Go))] as const

it.each([true, false])("an unread event must fit the schema of the program (repeats: %s)", async (repeats) => {
  const name = `Paid ${repeats}`
  const { app, reasonsOf } = await start({ workflows })
  await app.start(workflows[0], { id: "a" })
  await app.emit(workflows[0], "a", event(name, z.object({ amount: z.number() }), { repeats }), { amount: 5 })
  expect(await reasonsOf({ workflows })).toEqual([])
  event(name, z.object({ cents: z.number() }), { repeats })
  expect(await reasonsOf({ workflows })).toEqual([expect.stringMatching(/unread event "Paid.*does not fit.*cents/s)])
})

it("an unread event whose schema is unknown is listed", async () => {
  const { app, reasonsOf } = await start({ workflows })
  await app.start(workflows[0], { id: "a" })
  await app.emit(workflows[0], "a", DurableDeferred.make("Plain", { success: Schema.Int }), 5)
  expect(await reasonsOf({ workflows })).toEqual([expect.stringContaining(`"Plain" cannot be checked`)])
})

it("the payload of a start that waits for its key must fit too", async () => {
  const jobOf = (size: z.ZodNumber) =>
    workflow("Job", {
      payload: z.object({ size }),
      key: () => "one",
      async run(run) {
        run.undo(() => run.sleep("cool off", "1 day"))
        await run.wait(Go)
      }
    })
  const Job = jobOf(z.number())
  const { app, reasonsOf } = await start({ workflows: [Job] })
  await app.start(Job, { size: 1 })
  await app.skip("1 second")
  await app.start(Job, { size: 20 }, { ifExists: "replace" })
  expect(await reasonsOf({ workflows: [Job] })).toEqual([])
  expect(await reasonsOf({ workflows: [jobOf(z.number().max(10))] })).toEqual([expect.stringContaining("next start")])
})
