import { expect, it } from "vitest"
import { metrics } from "../../src/promise.ts"
import { flowOf, open } from "./Programs.ts"

it("a program without Effect has the series of its runner", async () => {
  const Flow = flowOf((run) => run.step("work", () => {}))
  const app = await open({ workflows: [Flow] })
  await app.execute(Flow, { id: "a" })
  await app.skip(0)
  expect(metrics()).toContain(`dkv_workflows_total{outcome="completed"} 1\n`)
})
