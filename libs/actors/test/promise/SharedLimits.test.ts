/** One key of a limit with different rules: in a run and in its parts, or before and after a deploy. */
import { describe, expect, it } from "vitest"
import { workflow } from "../../src/promise.ts"
import { open } from "./Programs.ts"

const key = ({ id }: { id: string }) => id
const place = { key: "api", concurrent: 1 }
const rate = { key: "api", perMinute: 60 }

describe.each(["step", "child"])("a %s with the key of its run", (kind) => {
  it.each([
    ["blocks a run that holds a place, also if it has only a rate", place, rate, "blocked"],
    ["gets a place if the run has only a rate", rate, place, "completed"]
  ])("%s", async (_, outer, limit, status) => {
    const Part = workflow("Part", { key, limit, run: async () => {} })
    const Whole = workflow("Whole", {
      key,
      limit: outer,
      run: (run, job) => kind === "step" ? run.step("part", () => {}, { limit }) : run.execute(Part, job)
    })
    const app = await open({ workflows: [Part, Whole] })
    await app.start(Whole, { id: "a" })
    await app.skip("1 minute")
    expect((await app.workflows.show(Whole, "a")).status).toBe(status)
  })
})
