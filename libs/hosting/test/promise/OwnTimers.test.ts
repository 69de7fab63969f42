/** An operator does not see the timers of dkv itself. */
import { Counts, MessageLists, MessageRepairs, Purging } from "@dkv/runtime/internal/admin"
import { expect, it } from "vitest"
import { schedule, type Scheduled, workflow } from "../../src/promise.ts"
import { keysOf, open, operatorOf } from "./Programs.ts"
import { Layer } from "effect"

it("the timer of a schedule is not listed or counted, and cannot be cancelled or purged", async () => {
  let runs = 0
  const Pulse = workflow("Pulse", { key: ({ key }: Scheduled) => key, run: (run) => run.step("count", () => ++runs) })
  const { layer, repair } = operatorOf()
  const { keys, layer: withKeys } = keysOf()
  const schedules = [schedule("pulse", { workflow: Pulse, every: "1 hour" })]
  const app = await open({
    workflows: [Pulse],
    schedules,
    layer: Layer.merge(layer, withKeys),
    now: "2030-01-01T00:10Z"
  })
  await app.skip("1 minute")
  const entity = { entityType: "dkv/Schedule", entityId: "pulse" }
  const [timer] = await keys("shard/")
  for (const filter of [{}, entity]) {
    expect((await repair((store) => MessageLists.timers(store, filter, {}))).items).toEqual([])
  }
  expect(await repair(Counts.byType)).toMatchObject({ timers: 0 })
  const id = String(BigInt(`0x${timer!.slice(-16)}`))
  await expect(repair((store) => MessageRepairs.cancel(store, entity, id))).rejects.toThrow("schedules pause")
  await expect(repair((store) => Purging.actor(store, entity))).rejects.toThrow("schedules pause")
  await app.skip("2 hours")
  expect(runs).toBe(2)
})
